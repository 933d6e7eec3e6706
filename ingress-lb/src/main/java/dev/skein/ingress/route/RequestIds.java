package dev.skein.ingress.route;

import dev.skein.model.log.RequestFilters;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.util.AsciiString;
import java.security.SecureRandom;
import java.util.UUID;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

/// The IDs that tie a request's line in the request log to the application's own logs. A client may
/// choose its own, so they prove nothing, and can repeat. Thread-safe.
public final class RequestIds {
  public static final AsciiString HEADER = AsciiString.cached("X-Request-Id");

  /// A secure generator would take a lock for each request, so it only provides the seeds.
  private static final ThreadLocal<RandomGenerator> RANDOM =
      ThreadLocal.withInitial(RequestIds::newGenerator);

  private RequestIds() {}

  /// Returns a request's ID, and adds the header if the request has none. A client's header stays
  /// unchanged, because some webhooks sign it.
  static String assign(HttpHeaders headers) {
    var id = RequestFilters.leadingId(headers.get(HEADER, ""));
    if (id.isEmpty()) {
      id = next();
      headers.set(HEADER, id);
    }
    return id;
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
