package dev.skein.state;

import java.io.IOException;

/// The stored state is intact, but a newer program wrote it. Nothing was changed: the newer program
/// can continue from it.
public final class NewerStateException extends IOException {
  public NewerStateException(String message) {
    super(message);
  }
}
