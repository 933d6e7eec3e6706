package dev.skein.chaos.experiment;

import dev.skein.common.text.UserText;

/// A problem in an experiment's file.
///
/// @param line from 1
/// @param message what is wrong, with the value and what is possible
public record FileProblem(int line, String message) {

  /// Formats the problem like a compiler's message.
  public String in(String file) {
    return "%s:%d: %s".formatted(file, line, UserText.oneLine(message));
  }
}
