package dev.skein.worker.agent.log.request;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;

/// Finds a fixed text in bytes, with Horspool's algorithm. The daemon's compiler has no fast
/// `String.indexOf`, and this needs no copy. Immutable.
final class BytePattern {
  private final byte[] text;
  private final int[] shifts = new int[256];

  /// @param text not empty
  BytePattern(String text) {
    this.text = text.getBytes(UTF_8);
    var last = this.text.length - 1;
    Arrays.fill(shifts, last + 1);
    for (var i = 0; i < last; i++) {
      shifts[this.text[i] & 0xff] = last - i;
    }
  }

  /// Returns the index after the first occurrence within `from` and `to`, or -1.
  int endIn(byte[] bytes, int from, int to) {
    var last = text.length - 1;
    for (var at = from + last; at < to; at += shifts[bytes[at] & 0xff]) {
      var i = last;
      while (i >= 0 && bytes[at - last + i] == text[i]) {
        i--;
      }
      if (i < 0) {
        return at + 1;
      }
    }
    return -1;
  }
}
