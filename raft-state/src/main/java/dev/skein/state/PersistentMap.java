package dev.skein.state;

import dev.skein.state.SortedTree.CursorIterator;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/// An immutable map, sorted by its String keys. It shares structure with the maps it was made from:
/// a changed copy of a map of 100,000 entries costs a few hundred bytes. Safe to read from any
/// thread, also while later versions are made.
///
/// Keys and values are never null. Keys are compared as [String#compareTo] does.
public final class PersistentMap<V> {
  private static final PersistentMap<?> EMPTY =
      new PersistentMap<>(SortedTree.<String, Object>empty(KeyOrder.TEXT));

  private final SortedTree<String, V> tree;

  private PersistentMap(SortedTree<String, V> tree) {
    this.tree = tree;
  }

  @SuppressWarnings("unchecked") // The empty map holds no value of any type.
  public static <V> PersistentMap<V> empty() {
    return (PersistentMap<V>) EMPTY;
  }

  public int size() {
    return tree.size();
  }

  public boolean isEmpty() {
    return tree.size() == 0;
  }

  public @Nullable V get(String key) {
    return tree.get(key);
  }

  public boolean containsKey(String key) {
    return tree.get(key) != null;
  }

  /// Starts a batch of changes, which copies each part of the map at most once.
  public Editor<V> edit() {
    return new Editor<>(this);
  }

  /// The keys, in order.
  public Collection<String> keys() {
    return new LazyCollection<>(
        () -> new CursorIterator<>(tree.cursor(), key -> true, (key, value) -> key), this::size);
  }

  /// The values, in the order of their keys.
  public Collection<V> values() {
    return new LazyCollection<>(
        () -> new CursorIterator<>(tree.cursor(), key -> true, (key, value) -> value), this::size);
  }

  /// The values whose keys begin with `prefix`, in order.
  public Collection<V> valuesWithPrefix(String prefix) {
    return LazyCollection.uncounted(() ->
        new CursorIterator<>(
            tree.cursorFrom(prefix), key -> key.startsWith(prefix), (_, value) -> value));
  }

  @Override
  public String toString() {
    return "PersistentMap(size " + size() + ")";
  }

  /// A batch of changes to one map. Owned by one thread.
  public static final class Editor<V> {
    private final SortedTree.Editor<String, V> tree;
    private PersistentMap<V> unchanged;

    private Editor(PersistentMap<V> map) {
      this.tree = map.tree.edit();
      this.unchanged = map;
    }

    public int size() {
      return tree.size();
    }

    public @Nullable V get(String key) {
      return tree.get(key);
    }

    /// Returns the previous value, or null.
    public @Nullable V put(String key, V value) {
      return tree.put(key, value);
    }

    /// Returns the previous value, or null.
    public @Nullable V remove(String key) {
      return tree.remove(key);
    }

    /// The map with all changes so far; the same instance if nothing changed. Later changes by this
    /// editor do not affect it.
    public PersistentMap<V> toMap() {
      var edited = tree.toTree();
      if (edited != unchanged.tree) {
        unchanged = new PersistentMap<>(edited);
      }
      return unchanged;
    }
  }
}
