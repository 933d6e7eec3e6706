package dev.skein.chaos.exercise;

import java.util.BitSet;

/// The numbers that the cluster acknowledged to a customer who counts upwards. An acknowledged
/// number is lost once the cluster holds a lower one. Each loss is counted once, whatever is
/// written later.
///
/// Thread-safe.
final class AcknowledgedWrites {

  /// The highest number: enough for some hours of writes.
  static final int NUMBERS_MAX = 1 << 20;

  // Acknowledged numbers that are not known to be lost.
  private final BitSet acknowledged = new BitSet();
  private long count;
  private long lost;

  /// Records a number that the cluster has acknowledged.
  ///
  /// @param number from 1 to [#NUMBERS_MAX]
  synchronized void acknowledged(int number) {
    acknowledged.set(number);
    count++;
  }

  /// Records the number that the cluster holds. Higher acknowledged numbers are lost.
  ///
  /// @param number 0 for none
  synchronized void found(long number) {
    var first = (int) Math.min(number + 1, NUMBERS_MAX + 1L);
    var gone = acknowledged.get(first, NUMBERS_MAX + 1).cardinality();
    lost += gone;
    acknowledged.clear(first, NUMBERS_MAX + 1);
  }

  /// The highest acknowledged number not known to be lost; 0 for none.
  synchronized long highest() {
    return Math.max(0, acknowledged.length() - 1);
  }

  /// The number of acknowledged writes, including lost ones.
  synchronized long count() {
    return count;
  }

  /// The number of lost writes.
  synchronized long lost() {
    return lost;
  }
}
