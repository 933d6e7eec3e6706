package dev.skein.cli.framework;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.LossConsent;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;

/// Asks before a command removes many things.
public final class Confirmation {
  public static final Flag FORCE = Flag.bool("force", 'f', "Do not prompt for confirmation");

  /// A command with this flag asks a user at a terminal before it causes losses.
  public static final Flag STRICT =
      Flag.bool(
          "strict",
          "Reject changes that remove a protection (such as backups) or expose a service");

  private Confirmation() {}

  /// Makes the leader refuse the command's losses, so that the user reads them first. A script
  /// without [#STRICT] gets them as warnings.
  static void ofLosses(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (arguments.is("strict")) {
      client.require(
          new LossConsent(losses -> {
            losses.forEach(context::warn);
            throw new FailureException("Nothing was changed, because of --strict.");
          }));
    } else if (context.terminal() && !arguments.is("dry-run")) {
      client.require(new LossConsent(losses -> warnFirst(context, arguments, losses)));
    }
  }

  /// Whether [#FORCE] is given, or the user answers yes.
  public static boolean ask(CommandContext context, Arguments arguments, String warning)
      throws IOException {
    if (arguments.is("force")) {
      return true;
    }
    context.out().print("WARNING! " + warning + "\n");
    return isConfirmed(context);
  }

  /// Prints warnings before a command acts. Only a user at a terminal is asked, unless `--force` is
  /// given.
  ///
  /// @throws FailureException if that user declines
  public static void warnFirst(CommandContext context, Arguments arguments, List<String> warnings)
      throws IOException {
    warnings.forEach(context::warn);
    context.err().flush();
    var asks = !warnings.isEmpty() && !arguments.is("force") && context.terminal();
    if (asks) {
      context.requireOwnProcess();
      if (!Terminal.size().isEmpty() && !isConfirmed(context)) {
        throw new FailureException("Nothing was changed.");
      }
    }
  }

  private static boolean isConfirmed(CommandContext context) throws IOException {
    context.out().print("Are you sure you want to continue? [y/N] ");
    context.out().flush();
    String answer =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
    return answer != null && answer.strip().matches("(?i)y|yes");
  }
}
