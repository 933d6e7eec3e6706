package dev.skein.api.http;

import java.time.Duration;

/// The limits of an API server. A request over a limit is refused with a message that names it.
///
/// @param maxBodyBytes for one request's body
/// @param maxBodiesBytes for all bodies being received
/// @param maxConnections across all listeners; further ones are refused
/// @param callTimeout for a request to wait for the managers; streams are exempt
/// @param requestTimeout from a request's first byte to its last
/// @param idleTimeout between requests on a connection
/// @param writeTimeout for a client to read an answer; streams are exempt
public record ApiLimits(
    int maxBodyBytes,
    long maxBodiesBytes,
    int maxConnections,
    Duration callTimeout,
    Duration requestTimeout,
    Duration idleTimeout,
    Duration writeTimeout) {

  /// For the request line.
  public static final int MAX_REQUEST_LINE_BYTES = 16 << 10;

  /// For all header fields together.
  public static final int MAX_HEADER_BYTES = 16 << 10;

  public static final ApiLimits DEFAULT =
      new ApiLimits(
          4 << 20,
          64L << 20,
          256,
          Duration.ofSeconds(10),
          Duration.ofSeconds(30),
          Duration.ofMinutes(3),
          Duration.ofSeconds(60));

  /// For the listener of metrics, which strangers may reach.
  public static final ApiLimits MONITORING =
      new ApiLimits(
          1,
          1,
          32,
          DEFAULT.callTimeout,
          Duration.ofSeconds(5),
          Duration.ofSeconds(7),
          Duration.ofSeconds(10));

  public ApiLimits {
    if (maxBodyBytes < 1 || maxBodiesBytes < maxBodyBytes || maxConnections < 1) {
      throw new IllegalArgumentException(
          "limits must be positive, and all bodies' at least one body's: %s, %s, %s"
              .formatted(maxBodyBytes, maxBodiesBytes, maxConnections));
    }
    for (var timeout : new Duration[] {callTimeout, requestTimeout, idleTimeout, writeTimeout}) {
      if (!timeout.isPositive()) {
        throw new IllegalArgumentException("timeouts must be positive: " + timeout);
      }
    }
  }

  /// These limits with another maximum of connections.
  public ApiLimits withMaxConnections(int changed) {
    return new ApiLimits(
        maxBodyBytes,
        maxBodiesBytes,
        changed,
        callTimeout,
        requestTimeout,
        idleTimeout,
        writeTimeout);
  }
}
