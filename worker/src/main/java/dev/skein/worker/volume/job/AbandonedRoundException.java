package dev.skein.worker.volume.job;

import java.io.IOException;

/// The owner has frozen its tasks for a round in vain, and would probably do so in the next try.
public final class AbandonedRoundException extends IOException {
  private static final long serialVersionUID = 1;

  public AbandonedRoundException(String message) {
    super(message);
  }
}
