package dev.skein.system.sim;

/// Something happened that must not, or the cluster did not settle in time.
public final class Violation extends RuntimeException {
  Violation(String message) {
    super(message);
  }
}
