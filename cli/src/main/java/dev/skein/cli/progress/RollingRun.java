package dev.skein.cli.progress;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import java.io.IOException;
import java.time.Duration;

/// Follows work that restarts the nodes one by one, the daemon that answers included.
///
/// @param noun what the work is called
/// @param command the command that follows it
/// @param interval the pause between two requests
/// @param patience how long the daemon may be away
public record RollingRun(String noun, String command, Duration interval, Duration patience) {

  /// One look at the work.
  ///
  /// @param stopped whether the work has ended before its last node
  public record Progress(String id, String message, boolean stopped, boolean completed) {}

  /// Prints the progress, and returns the exit code. Reads the options `--stop` and `--detach`.
  public int follow(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      Progress begun,
      EngineClient.Change<Progress> current)
      throws IOException {
    var poller = Poller.armed(context, interval.toNanos(), () -> duringRestarts(current));
    poller.startingWith(begun).toleratingSilence(patience.toNanos(), client);
    String shown = "";
    try {
      while (poller.next()) {
        Progress now = poller.answer();
        if (!now.id().equals(begun.id())) {
          context.err().println("Another " + noun + " has begun: see '" + command + "'.");
          return ExitCode.UNKNOWN;
        }
        if (now.stopped() && !arguments.is("stop")) {
          context.err().println(now.message());
          return ExitCode.FAILURE;
        }
        if (!now.message().equals(shown)) {
          context.announce(now.message());
          shown = now.message();
        }
        if (now.stopped() || now.completed() || arguments.is("detach")) {
          return ExitCode.SUCCESS;
        }
      }
      context.err().println("The " + noun + " continues: see '" + command + "'.");
    } catch (UnreachableException e) {
      context.err().println(e.getMessage() + "\nRun '" + command + "' on another manager.");
    }
    return ExitCode.UNKNOWN;
  }

  /// Takes any refusal for an outage.
  private static Progress duringRestarts(EngineClient.Change<Progress> current) throws IOException {
    try {
      return current.attempt();
    } catch (ApiException e) {
      throw new UnreachableException(String.valueOf(e.getMessage()), e);
    }
  }
}
