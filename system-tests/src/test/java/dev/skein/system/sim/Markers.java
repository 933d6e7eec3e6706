package dev.skein.system.sim;

import java.util.BitSet;

/// The content of a simulated directory: the numbers of the writes that it holds. Two objects are
/// two directories, even if their content is the same.
final class Markers {
  private final BitSet numbers = new BitSet();

  void add(int marker) {
    numbers.set(marker);
  }

  void addAll(Markers other) {
    numbers.or(other.numbers);
  }

  boolean isEmpty() {
    return numbers.isEmpty();
  }

  /// Counts the markers of `expected` that this directory lacks.
  int countMissing(Markers expected) {
    var missing = (BitSet) expected.numbers.clone();
    missing.andNot(numbers);
    return missing.cardinality();
  }
}
