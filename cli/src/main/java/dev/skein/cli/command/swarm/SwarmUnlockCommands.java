package dev.skein.cli.command.swarm;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.Terminal;
import dev.skein.common.file.TextFile;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/// `skein swarm unlock` and `unlock-key`
final class SwarmUnlockCommands {
  static final Flag AUTOLOCK =
      Flag.bool("autolock", "Require an unlock key to start a stopped manager");

  private static final int LINE_MAX = 1024;

  private SwarmUnlockCommands() {}

  static Leaf unlock() {
    return Leaf.of("", "Unlock this manager after a restart. The key is read from standard input.")
        .examples("skein swarm unlock", "pass show swarm | skein swarm unlock")
        .does(SwarmUnlockCommands::runUnlock);
  }

  private static int runUnlock(CommandContext context, Arguments arguments) throws IOException {
    String state;
    // A connection of its own: typing the key may take long.
    try (EngineClient client = context.client()) {
      state = Json.text(client.object("/info"), "Swarm.LocalNodeState");
    }
    if (!state.equals("locked")) {
      throw new FailureException(
          state.equals("inactive") ? "This node is not part of a swarm" : "swarm is not locked");
    }
    JsonObject request = new JsonObject();
    request.addProperty("UnlockKey", readKey(context));
    try (EngineClient client = context.client()) {
      client.post("/swarm/unlock", request);
    }
    return ExitCode.SUCCESS;
  }

  private static String readKey(CommandContext context) throws IOException {
    try (Terminal terminal = Terminal.withoutEcho()) {
      if (terminal != null) {
        context.err().print("Enter unlock key: ");
        context.err().flush();
      }
      return readLine();
    }
  }

  private static String readLine() throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    for (int c = System.in.read();
        c >= 0 && c != '\n' && line.size() < LINE_MAX;
        c = System.in.read()) {
      line.write(c);
    }
    return new String(TextFile.unmarked(line.toByteArray()), StandardCharsets.UTF_8);
  }

  static Leaf unlockKey() {
    return Leaf.of("[OPTIONS]", "Show or rotate the manager unlock key.")
        .flags(
            Flag.bool(
                "rotate", "Generate a new key; managers that are down still need the old key"),
            Flag.bool("quiet", 'q', "Print only the key"))
        .examples("skein swarm unlock-key -q", "skein swarm unlock-key --rotate")
        .calls(SwarmUnlockCommands::runUnlockKey);
  }

  private static int runUnlockKey(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (arguments.is("rotate")) {
      SwarmCommands.change(
          client, query -> query.with("rotateManagerUnlockKey", "true"), spec -> {});
      if (!arguments.is("quiet")) {
        context.println("Successfully rotated manager unlock key.\n");
      }
    }
    printKey(context, client, arguments.is("quiet"));
    return ExitCode.SUCCESS;
  }

  static void printKey(CommandContext context, EngineClient client, boolean quiet)
      throws IOException {
    String key = Json.text(client.object("/swarm/unlockkey"), "UnlockKey");
    if (key.isEmpty()) {
      throw new FailureException("no unlock key is set: run 'skein swarm update --autolock'");
    }
    context.println(
        quiet
            ? key
            : "To unlock a swarm manager after it restarts, run 'skein swarm unlock' and"
                + " provide\n"
                + "the following key:\n\n"
                + "    "
                + key
                + "\n\n"
                + "Store it in a password manager: without it, no manager can be restarted.");
  }
}
