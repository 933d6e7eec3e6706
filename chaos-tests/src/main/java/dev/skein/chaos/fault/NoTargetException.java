package dev.skein.chaos.fault;

import java.io.IOException;

/// A fault found nothing to act on, and did nothing. Count it neither as injected nor as survived.
public final class NoTargetException extends IOException {

  /// Creates the exception with the reason.
  public NoTargetException(String why) {
    super(why);
  }

  /// Returns the reason, which names the missing target.
  public String why() {
    return String.valueOf(getMessage());
  }
}
