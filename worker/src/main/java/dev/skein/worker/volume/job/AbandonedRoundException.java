package dev.skein.worker.volume.job;

import java.io.IOException;

/// The owner can't set a round's last changes aside during a freeze, and would probably freeze its
/// tasks in vain in the next try too.
public final class AbandonedRoundException extends IOException {
  private static final long serialVersionUID = 1;

  public AbandonedRoundException(String message) {
    super(message);
  }
}
