package dev.skein.state;

import java.util.AbstractCollection;
import java.util.Iterator;
import java.util.function.IntSupplier;
import java.util.function.Supplier;

/// A read-only collection computed during iteration.
final class LazyCollection<E> extends AbstractCollection<E> {
  private final Supplier<Iterator<E>> iterators;
  private final IntSupplier size;

  LazyCollection(Supplier<Iterator<E>> iterators, IntSupplier size) {
    this.iterators = iterators;
    this.size = size;
  }

  /// A view that counts its elements by iterating.
  static <E> LazyCollection<E> uncounted(Supplier<Iterator<E>> iterators) {
    return new LazyCollection<>(
        iterators,
        () -> {
          var count = 0;
          for (var each = iterators.get(); each.hasNext(); each.next()) {
            count++;
          }
          return count;
        });
  }

  @Override
  public Iterator<E> iterator() {
    return iterators.get();
  }

  @Override
  public int size() {
    return size.getAsInt();
  }

  @Override
  public boolean isEmpty() {
    return !iterator().hasNext();
  }
}
