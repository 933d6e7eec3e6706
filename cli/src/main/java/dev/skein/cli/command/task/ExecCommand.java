package dev.skein.cli.command.task;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.LogFrames;
import dev.skein.cli.client.Query;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.Terminal;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.List;

/// `skein exec`
public final class ExecCommand {
  /// How often the terminal's size is read: Java has no public API for SIGWINCH.
  private static final long RESIZE_NANOS = 300_000_000;

  private ExecCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE[.SLOT|.NODE]|TASK COMMAND [ARG...]",
            "Run a command in a running task, on whichever node it is, and exit with its code. A"
                + " service alone means its first running task.")
        .flags(
            Flag.bool("interactive", 'i', "Pass standard input to the command"),
            Flag.bool("tty", 't', "Give the command a terminal"),
            Flag.list("env", 'e', "list", "Set an environment variable"),
            Flag.string("user", 'u', "string", "Run as this user: name|uid[:group|gid]"),
            Flag.string("workdir", 'w', "string", "Run in this directory"))
        .optionsFirst()
        .naming(Naming.SERVICES)
        .examples(
            "skein exec -it web sh",
            "skein exec web.2 cat /etc/hosts",
            "skein exec -i db psql -U postgres < dump.sql")
        .does(ExecCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    String target = ForEachArgument.requireName(arguments.argument(0));
    boolean tty = arguments.is("tty");
    boolean interactive = arguments.is("interactive");
    List<Integer> size = tty ? Terminal.size() : List.of();
    String exec;
    try (EngineClient client = context.client();
        Terminal _ = tty && interactive ? Terminal.raw() : null) {
      String create = Query.of("/skein/v1/services", target).path("/exec").toString();
      exec = "/exec/" + Json.text(client.post(create, config(context, arguments, size)), "Id");
      EngineClient.Duplex streams = client.duplex(exec + "/start");
      if (interactive) {
        Thread.ofPlatform().daemon().start(() -> sendInput(streams.sent()));
      }
      if (!size.isEmpty()) {
        Thread.ofPlatform().daemon().start(() -> followSize(context, exec, size));
      }
      if (!print(context, new LogFrames(streams.received()))) {
        return ExitCode.FAILURE;
      }
    }
    try (EngineClient client = context.client()) {
      return (int) Json.number(client.object(exec + "/json"), "ExitCode", ExitCode.UNKNOWN);
    }
  }

  private static JsonObject config(
      CommandContext context, Arguments arguments, List<Integer> size) {
    List<String> words = arguments.positional();
    List<String> command = words.subList(words.get(1).equals("--") ? 2 : 1, words.size());
    JsonArray env = new JsonArray();
    for (String variable : arguments.texts("env")) {
      String own = context.environment().get(variable);
      env.add(own == null ? variable : variable + "=" + own);
    }
    JsonArray consoleSize = new JsonArray();
    size.forEach(consoleSize::add);
    JsonObject config = new JsonObject();
    config.add("Cmd", Json.strings(command));
    config.add("Env", env);
    config.add("ConsoleSize", consoleSize);
    config.addProperty("User", arguments.text("user"));
    config.addProperty("WorkingDir", arguments.text("workdir"));
    config.addProperty("Tty", arguments.is("tty"));
    config.addProperty("AttachStdin", arguments.is("interactive"));
    config.addProperty("AttachStdout", true);
    config.addProperty("AttachStderr", true);
    return config;
  }

  /// False if nobody reads the output any more.
  private static boolean print(CommandContext context, LogFrames frames) throws IOException {
    for (LogFrames.Frame frame = frames.next(); frame != null; frame = frames.next()) {
      PrintStream stream = frame.stream() == LogFrames.STDOUT ? context.out() : context.err();
      stream.write(frame.payload());
      if (stream.checkError()) {
        return false;
      }
    }
    return true;
  }

  private static void sendInput(OutputStream sent) {
    try (sent) {
      System.in.transferTo(sent);
    } catch (IOException ended) {
      // The command ended before it had read everything.
    }
  }

  private static void followSize(CommandContext context, String exec, List<Integer> first) {
    List<Integer> known = first;
    while (!context.interrupts().await(RESIZE_NANOS)) {
      try (EngineClient client = context.client()) {
        List<Integer> size = Terminal.size();
        if (!size.isEmpty() && !size.equals(known)) {
          client.post(
              Query.of(exec + "/resize").with("h", size.get(0)).with("w", size.get(1)).toString(),
              null);
          known = size;
        }
      } catch (IOException busy) {
        // The next round tries again.
      }
    }
  }
}
