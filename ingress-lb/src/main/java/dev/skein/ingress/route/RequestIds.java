package dev.skein.ingress.route;

import io.netty.handler.codec.http.HttpHeaders;
import io.netty.util.AsciiString;
import java.security.SecureRandom;
import java.util.UUID;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/// The IDs that tie a request's line in the request log to the application's own logs. They are
/// unique, but no secrets. Thread-safe.
public final class RequestIds {
  public static final AsciiString HEADER = AsciiString.cached("X-Request-Id");

  private static final int LENGTH_MAX = 128;
  private static final String PUNCTUATION = "-_.:=+/@";

  /// A secure generator would take a lock for each request, so it only provides the seeds.
  private static final ThreadLocal<RandomGenerator> RANDOM =
      ThreadLocal.withInitial(RequestIds::newGenerator);

  private RequestIds() {}

  /// Gives a request its ID, in place of every spelling of the header.
  ///
  /// @param trusted whether the peer is a trusted proxy, whose ID is kept if it is plain text
  static String assign(HttpHeaders headers, boolean trusted) {
    var given = trusted ? headers.get(HEADER) : null;
    var id = given != null && isPlain(given) ? given : next();
    remove(headers);
    headers.add(HEADER, id);
    return id;
  }

  static void remove(HttpHeaders headers) {
    HeaderNames.removeIf(headers, name -> HeaderNames.areAlike(name, HEADER));
  }

  private static boolean isPlain(String id) {
    for (int i = 0; i < id.length(); i++) {
      char c = id.charAt(i);
      if (c > 'z' || !(Character.isLetterOrDigit(c) || PUNCTUATION.indexOf(c) >= 0)) {
        return false;
      }
    }
    return !id.isEmpty() && id.length() <= LENGTH_MAX;
  }

  /// A UUID of version 4, because some frameworks replace an ID of any other form.
  private static String next() {
    var random = RANDOM.get();
    long high = (random.nextLong() & ~0xF000L) | 0x4000L;
    long low = (random.nextLong() >>> 2) | Long.MIN_VALUE;
    return new UUID(high, low).toString();
  }

  private static RandomGenerator newGenerator() {
    var seed = new byte[32];
    new SecureRandom().nextBytes(seed);
    return RandomGeneratorFactory.of("L64X128MixRandom").create(seed);
  }
}
