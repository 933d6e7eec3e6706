package dev.skein.cli.framework;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.LossConsent;
import dev.skein.model.review.LossTypes;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;

/// Asks before a command removes many things.
public final class Confirmation {
  public static final Flag FORCE = Flag.bool("force", 'f', "Do not prompt for confirmation");

  public static final Flag STRICT =
      Flag.bool("strict", "Also reject changes with advisory losses, such as a new public port");

  /// A command with this flag asks a user at a terminal before it causes other losses.
  public static final Flag ACCEPT_LOSSES =
      Flag.list(
              "accept-losses",
              "types",
              "Accept risky changes of these types, such as password,backup")
          .reading(Confirmation::lossTypes);

  private Confirmation() {}

  private static String lossTypes(String text) {
    if (!LossTypes.names().containsAll(LossTypes.split(text))) {
      throw new IllegalArgumentException(
          "use one or more of " + String.join(", ", LossTypes.names()));
    }
    return text;
  }

  /// Decides how the command responds when the leader refuses its losses.
  ///
  /// @param flags those of the command
  static void ofLosses(
      CommandContext context, Arguments arguments, List<Flag> flags, EngineClient client) {
    var types =
        arguments.texts(ACCEPT_LOSSES.name()).stream()
            .flatMap(text -> LossTypes.split(text).stream())
            .toList();
    LossConsent consent;
    if (arguments.is("strict")) {
      consent =
          LossConsent.asking(losses -> {
            losses.forEach(context::warn);
            throw new FailureException("Nothing was changed, because of --strict.");
          });
    } else if (arguments.is("dry-run") && types.isEmpty()) {
      return;
    } else if (context.terminal()
        && !arguments.is("dry-run")
        && !(flags.contains(FORCE) && arguments.is("force"))) {
      consent = LossConsent.asking(losses -> canAsk(context) && confirm(context, losses, false));
    } else {
      consent = LossConsent.unattended();
    }
    client.require(consent.withTypes(types));
  }

  /// Makes a command without [#ACCEPT_LOSSES] ask a user at a terminal before it causes losses.
  public static void askAboutLosses(CommandContext context, EngineClient client) {
    if (context.terminal()) {
      client.require(
          LossConsent.asking(losses -> canAsk(context) && confirm(context, losses, false)));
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
    var _ = confirm(context, warnings, arguments.is("force"));
  }

  /// Prints warnings before a command acts, and returns whether a user has confirmed them.
  ///
  /// @throws FailureException if the user declines
  public static boolean confirm(CommandContext context, List<String> warnings, boolean skipsPrompt)
      throws IOException {
    warnings.forEach(context::warn);
    context.err().flush();
    if (warnings.isEmpty() || skipsPrompt || !canAsk(context)) {
      return false;
    } else if (!isConfirmed(context)) {
      throw new FailureException("Nothing was changed.");
    }
    return true;
  }

  /// Whether both standard output and standard input are a terminal.
  public static boolean canAsk(CommandContext context) throws IOException {
    if (!context.terminal()) {
      return false;
    }
    context.requireOwnProcess();
    return !Terminal.size().isEmpty();
  }

  private static boolean isConfirmed(CommandContext context) throws IOException {
    context.out().print("Are you sure you want to continue? [y/N] ");
    context.out().flush();
    String answer =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
    return answer != null && answer.strip().matches("(?i)y|yes");
  }
}
