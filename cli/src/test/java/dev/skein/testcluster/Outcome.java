package dev.skein.testcluster;

import java.util.List;

/// The result of a command.
///
/// @param line the command, for messages
/// @param millis duration in milliseconds
public record Outcome(String line, int code, String out, String err, long millis) {

  /// This result; fails unless the command succeeded.
  public Outcome ok() {
    if (code != 0) {
      throw new AssertionError("it should succeed: " + this);
    }
    return this;
  }

  /// This result; fails unless the command failed.
  public Outcome failed() {
    if (code == 0) {
      throw new AssertionError("it should fail: " + this);
    }
    return this;
  }

  /// The output, without blank space around it.
  public String text() {
    return out.strip();
  }

  /// The output's lines, without blank ones.
  public List<String> lines() {
    return out.lines().filter(line -> !line.isBlank()).toList();
  }

  @Override
  public String toString() {
    return "%s\nexit code %d after %d ms\n%s%s".formatted(line, code, millis, out, err);
  }
}
