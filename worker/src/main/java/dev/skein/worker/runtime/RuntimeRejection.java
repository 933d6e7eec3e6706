package dev.skein.worker.runtime;

/// This node can't run the task as specified. The message is for the user.
public final class RuntimeRejection extends Exception {
  /// Makes a rejection with this reason.
  public RuntimeRejection(String message) {
    super(message);
  }
}
