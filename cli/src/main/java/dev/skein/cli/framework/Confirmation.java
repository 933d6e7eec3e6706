package dev.skein.cli.framework;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;

/// Asks before a command removes many things.
public final class Confirmation {
  public static final Flag FORCE = Flag.bool("force", 'f', "Do not ask for confirmation");

  private Confirmation() {}

  /// Whether [#FORCE] is given, or the user answers yes.
  public static boolean ask(CommandContext context, Arguments arguments, String warning)
      throws IOException {
    if (arguments.is("force")) {
      return true;
    }
    context.out().print("WARNING! " + warning + "\nAre you sure you want to continue? [y/N] ");
    context.out().flush();
    String answer =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
    return answer != null && answer.strip().matches("(?i)y|yes");
  }
}
