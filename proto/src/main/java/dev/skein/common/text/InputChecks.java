package dev.skein.common.text;

/// Refuses invalid input with a message for the user.
public final class InputChecks {

  private InputChecks() {}

  /// Throws an [IllegalArgumentException] with the message unless the condition holds.
  public static void require(boolean holds, String message) {
    if (!holds) {
      throw new IllegalArgumentException(message);
    }
  }
}
