package dev.skein.cli.client;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// No daemon answered: nothing listens, the address is refused, TLS failed, the connection broke,
/// or the time ran out. Nothing was changed; if a change may have reached the daemon,
/// [UnknownOutcomeException] is thrown instead.
public final class UnreachableException extends IOException {
  /// @param message full sentences for the user
  public UnreachableException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
