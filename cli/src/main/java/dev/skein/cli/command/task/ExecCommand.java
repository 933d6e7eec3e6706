package dev.skein.cli.command.task;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.LogFrames;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.Terminal;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// `skein exec` and `skein console`
public final class ExecCommand {
  public static final List<Flag> FLAGS =
      List.of(
          Flag.list("env", 'e', "list", "Set an environment variable"),
          Flag.string("user", 'u', "string", "Run as this user: name|uid[:group|gid]"),
          Flag.string("workdir", 'w', "string", "Working directory"));

  /// How often the terminal's size is read: Java has no public API for SIGWINCH.
  private static final long RESIZE_NANOS = 300_000_000;

  private static final Input ALL = InputStream::transferTo;

  /// Decides how much of standard input is sent.
  private interface Input {
    void copy(InputStream from, OutputStream to) throws IOException;
  }

  private ExecCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE[.SLOT|.NODE]|TASK COMMAND [ARG...]",
            "Run a command in a running task on any node, and return its exit code. If"
                + " you give only a service name, Skein uses its first running task.")
        .flags(
            Flag.bool("interactive", 'i', "Pass standard input to the command"),
            Flag.bool("tty", 't', "Allocate a pseudo-TTY"),
            Flag.string(
                "image",
                "string",
                "Run the command in a temporary container from this image, which shares the"
                    + " task's network and processes, and has the task's files in /task"))
        .flags(FLAGS)
        .optionsFirst()
        .naming(Naming.SERVICES)
        .examples(
            "skein exec -it web sh",
            "skein exec -it --image busybox web sh",
            "skein exec web.2 cat /etc/hosts",
            "skein exec -i db psql -U postgres < dump.sql")
        .does(ExecCommand::run);
  }

  public static Leaf console() {
    return Leaf.of(
            "[OPTIONS] SERVICE[.SLOT|.NODE]|TASK",
            "Attach to the serial console of a VM on any node, starting with its recent"
                + " output. Press Ctrl-] to detach and leave the VM running.")
        .flags(
            Flag.string(
                    "detach-keys", "string", "Key sequence for detaching, such as ctrl-p,ctrl-q")
                .reading(DetachKeys::parse))
        .naming(Naming.SERVICES)
        .examples("skein console erp", "skein console --detach-keys ctrl-p,ctrl-q erp.2")
        .does(ExecCommand::attach);
  }

  private static int attach(CommandContext context, Arguments arguments) throws IOException {
    List<DetachKeys> given = arguments.all("detach-keys", DetachKeys.class);
    DetachKeys keys = given.isEmpty() ? DetachKeys.parse("ctrl-]") : given.getLast();
    boolean tty = !Terminal.size().isEmpty();
    JsonObject config = new JsonObject();
    config.addProperty("Console", "serial");
    config.addProperty("Tty", tty);
    config.addProperty("AttachStdin", true);
    config.addProperty("AttachStdout", true);
    if (tty) {
      context.err().println("Press " + keys.names() + " to detach.");
      context.err().flush();
    }
    int code =
        connect(context, arguments.argument(0), config, tty, tty ? keys::copy : ALL, List.of());
    if (tty) {
      context.err().println();
    }
    return code;
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    List<String> words = arguments.positional();
    List<String> command = words.subList(words.get(1).equals("--") ? 2 : 1, words.size());
    var image = arguments.text("image", "");
    if (arguments.has("image") && image.isEmpty()) {
      throw new FailureException("--image needs the name of an image, such as busybox");
    }
    return run(
        context,
        arguments,
        words.getFirst(),
        command,
        image,
        arguments.is("tty"),
        arguments.is("interactive"));
  }

  /// Runs a command in a task with the [#FLAGS], and returns its exit code.
  ///
  /// @param image runs it beside the task, unless empty
  public static int run(
      CommandContext context,
      Arguments arguments,
      String target,
      List<String> command,
      String image,
      boolean tty,
      boolean interactive)
      throws IOException {
    List<Integer> size = tty ? Terminal.size() : List.of();
    JsonObject config = config(context, arguments, command, size);
    config.addProperty("Tty", tty);
    config.addProperty("AttachStdin", interactive);
    if (!image.isEmpty()) {
      config.addProperty("Image", image);
    }
    return connect(context, target, config, tty && interactive, interactive ? ALL : null, size);
  }

  private static int connect(
      CommandContext context,
      String name,
      JsonObject config,
      boolean raw,
      @Nullable Input input,
      List<Integer> size)
      throws IOException {
    String target = ForEachArgument.requireName(name);
    String exec;
    try (EngineClient client = context.client();
        Terminal _ = raw ? Terminal.raw() : null) {
      String create = RequestTarget.of("/skein/v1/services", target).path("/exec").toString();
      exec = "/exec/" + Json.text(client.post(create, config), "Id");
      EngineClient.Duplex streams = client.duplex(exec + "/start");
      if (input != null) {
        Thread.ofPlatform().daemon().start(() -> sendInput(input, streams.sent()));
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
      CommandContext context, Arguments arguments, List<String> command, List<Integer> size) {
    JsonArray consoleSize = new JsonArray();
    size.forEach(consoleSize::add);
    JsonObject config = new JsonObject();
    config.add("Cmd", Json.strings(command));
    config.add("Env", Json.strings(variables(context, arguments)));
    config.add("ConsoleSize", consoleSize);
    config.addProperty("User", arguments.text("user"));
    config.addProperty("WorkingDir", arguments.text("workdir"));

    config.addProperty("AttachStdout", true);
    config.addProperty("AttachStderr", true);
    return config;
  }

  /// The values of `--env`. A bare name takes the client's value.
  public static List<String> variables(CommandContext context, Arguments arguments) {
    var own = context.environment();
    return arguments.texts("env").stream()
        .map(each -> own.containsKey(each) ? each + "=" + own.get(each) : each)
        .toList();
  }

  /// Carries the streams of a started exec to their end; false if nobody reads the output any more.
  public static boolean carry(
      CommandContext context,
      String exec,
      EngineClient.Duplex streams,
      boolean tty,
      boolean interactive)
      throws IOException {
    try (Terminal _ = tty && interactive ? Terminal.raw() : null) {
      if (interactive) {
        Thread.ofPlatform().daemon().start(() -> sendInput(ALL, streams.sent()));
      }
      if (tty) {
        Thread.ofPlatform().daemon().start(() -> followSize(context, exec, List.of()));
      }
      return print(context, new LogFrames(streams.received()));
    }
  }

  /// False if nobody reads the output any more.
  public static boolean print(CommandContext context, LogFrames frames) throws IOException {
    for (LogFrames.Frame frame = frames.next(); frame != null; frame = frames.next()) {
      PrintStream stream = frame.stream() == LogFrames.STDOUT ? context.out() : context.err();
      stream.write(frame.payload());
      if (stream.checkError()) {
        return false;
      }
    }
    return true;
  }

  private static void sendInput(Input input, OutputStream sent) {
    try (sent) {
      input.copy(System.in, sent);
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
              RequestTarget.of(exec + "/resize")
                  .with("h", size.get(0))
                  .with("w", size.get(1))
                  .toString(),
              null);
          known = size;
        }
      } catch (IOException busy) {
        // The next round tries again.
      }
    }
  }
}
