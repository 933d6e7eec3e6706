package dev.skein.worker.runtime;

import java.io.Serial;

/// This node can't run the task as specified. The message is for the user.
public final class RuntimeRejection extends Exception {
  @Serial /// Makes a rejection with this reason.
  public RuntimeRejection(String message) {
    super(message);
  }
}
