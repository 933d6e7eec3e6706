package dev.skein.cli.framework;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.UnknownOutcomeException;
import dev.skein.cli.client.UnreachableException;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// Turns a failure into a message and an exit code.
public final class FailureMessages {
  private FailureMessages() {}

  /// Prints a failure.
  ///
  /// @return the exit code
  public static int report(CommandContext context, IOException failure) {
    String message = message(failure);
    // The client's own advice may have several lines.
    context
        .err()
        .println(
            failure instanceof ApiException ? indentedLinesOnly(message) : UserText.lines(message));
    if (failure instanceof UnreachableException) {
      return ExitCode.UNREACHABLE;
    }
    return failure instanceof UnknownOutcomeException ? ExitCode.UNKNOWN : ExitCode.FAILURE;
  }

  /// The daemon quotes users' text. Only its indented lines, such as the marked place in a
  /// template, stay lines: they can't pass for another message.
  private static String indentedLinesOnly(String message) {
    List<String> lines = new ArrayList<>(List.of(message.split("\n(?=  )", -1)));
    lines.replaceAll(UserText::oneLine);
    return String.join("\n", lines);
  }

  public static String message(IOException e) {
    return switch (e) {
      case ApiException refusal -> "Error response from daemon: " + refusal.getMessage();
      case java.nio.file.NoSuchFileException missing -> missing.getFile() + ": no such file";
      case java.nio.file.AccessDeniedException denied -> denied.getFile() + ": permission denied";
      default -> e.getMessage() == null ? e.toString() : e.getMessage();
    };
  }
}
