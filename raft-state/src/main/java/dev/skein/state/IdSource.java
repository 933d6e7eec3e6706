package dev.skein.state;

import java.nio.ByteBuffer;
import java.util.random.RandomGenerator;

/// Makes object ids: 25 characters of base 36 that hold 128 random bits, as Docker's are.
/// Thread-safe if its generator is.
public record IdSource(RandomGenerator random) {
  /// Characters of an id.
  public static final int LENGTH = 25;

  private static final int RADIX = 36;

  public String next() {
    var bytes = new byte[16];
    random.nextBytes(bytes);
    // A long division, word by word: BigInteger makes more than a kilobyte of garbage for each id.
    var words = new int[bytes.length / Integer.BYTES];
    ByteBuffer.wrap(bytes).asIntBuffer().get(words);
    var digits = new char[LENGTH];
    for (var digit = LENGTH - 1; digit >= 0; digit--) {
      var rest = 0L;
      for (var i = 0; i < words.length; i++) {
        var part = rest << Integer.SIZE | Integer.toUnsignedLong(words[i]);
        var quotient = part / RADIX;
        words[i] = (int) quotient;
        rest = part - quotient * RADIX;
      }
      digits[digit] = Character.forDigit((int) rest, RADIX);
    }
    return new String(digits);
  }
}
