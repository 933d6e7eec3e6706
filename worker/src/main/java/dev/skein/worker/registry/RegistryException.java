package dev.skein.worker.registry;

import java.io.IOException;
import java.io.Serial;

/// A registry answered, and refused.
public final class RegistryException extends IOException {
  @Serial private static final long serialVersionUID = 1L;
  private final int status;

  RegistryException(int status, String message) {
    super(message);
    this.status = status;
  }

  /// Whether it wants another login.
  public boolean isDenied() {
    return status == 401 || status == 403;
  }

  /// Whether it does not have what was asked for.
  public boolean isNotFound() {
    return status == 404;
  }
}
