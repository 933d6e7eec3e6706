package dev.skein.ingress.balance;

/// A token bucket that holds one second's tokens. Confined to one thread.
public final class RateLimit {
  private static final double NANOS_PER_SECOND = 1e9;

  private double tokens = Double.POSITIVE_INFINITY;
  private long filledNanos;

  /// Takes a token; false when there is none.
  public boolean tryTake(int perSecond, long nowNanos) {
    tokens = Math.min(perSecond, tokens + (nowNanos - filledNanos) / NANOS_PER_SECOND * perSecond);
    filledNanos = nowNanos;
    if (tokens < 1) {
      return false;
    }
    tokens--;
    return true;
  }
}
