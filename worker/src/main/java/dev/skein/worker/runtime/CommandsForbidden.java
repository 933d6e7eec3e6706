package dev.skein.worker.runtime;

import java.io.IOException;

/// The task is set up to run no commands, which says nothing about its health. The message tells
/// the user what to change.
public final class CommandsForbidden extends IOException {
  private static final long serialVersionUID = 1;

  public CommandsForbidden(String message) {
    super(message);
  }
}
