package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.LogFrames;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;

/// `skein service logs`
public final class ServiceLogsCommand {
  public static final List<Flag> FLAGS =
      List.of(
          Flag.bool("follow", 'f', "Follow log output"),
          Flag.string("since", "string", "Show logs since this time, such as 42m"),
          Flag.string("until", "string", "Show logs before this time"),
          Flag.string("grep", "pattern", "Show only lines that match this regular expression"),
          Flag.bool("ignore-case", 'i', "Make --grep case-insensitive"),
          Flag.bool("all", 'a', "Include removed tasks (implied by --since, --until and --grep)"),
          Flag.string("tail", 'n', "string", "Number of lines to show from the end of each log")
              .byDefault("all"),
          Flag.bool("timestamps", 't', "Show timestamps"),
          Flag.bool("details", "Show extra details from the log driver"),
          Flag.bool("raw", "Omit the task prefix"),
          Flag.bool("no-resolve", "Print IDs instead of names"),
          Flag.bool("no-task-ids", "Omit task IDs"),
          ListingFlags.NO_TRUNC);

  private static final String DETAIL = "com.docker.swarm.";

  private ServiceLogsCommand() {}

  public static Leaf leaf() {
    return Leaf.of("[OPTIONS] SERVICE|TASK", "Show the logs of a service or task.")
        .flags(FLAGS)
        .naming(Naming.SERVICES)
        .examples(
            "skein service logs --follow --tail 20 web",
            "skein service logs --since 5m -t web",
            "skein service logs --since 12h -i --grep 'error|panic' web")
        .does(ServiceLogsCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    String reference = arguments.argument(0);
    return new LogSearchRequest("", List.of(reference))
        .print(
            context,
            arguments,
            () -> {
              try (EngineClient client = context.client()) {
                return List.of(path(client, reference));
              }
            });
  }

  /// Checks the options that all log commands have.
  public static void requireValidSearch(Arguments arguments) {
    arguments.refuseEmpty("grep");
    if (arguments.is("ignore-case") && !arguments.has("grep")) {
      throw new UsageException("--ignore-case needs --grep");
    }
    if (arguments.has("until") && arguments.is("follow")) {
      throw new UsageException("--until and --follow do not go together");
    }
    String tail = arguments.text("tail");
    if (tail != null && !tail.equals("all")) {
      try {
        Flag.readUnsigned(tail);
      } catch (IllegalArgumentException e) {
        throw UsageException.invalid(tail, "-n, --tail", "must be a number or all");
      }
    }
  }

  /// Prints the logs of the services or tasks at these paths of the API: in turn, or all at once
  /// when it follows them.
  ///
  /// @return whether there was a line
  static boolean print(CommandContext context, Arguments arguments, List<String> paths)
      throws IOException {
    try (EngineClient names = context.client()) {
      Writer writer = new Writer(context, arguments, names);
      if (paths.size() > 1 && arguments.is("follow")) {
        followAll(context, arguments, paths, writer);
      } else {
        for (String path : paths) {
          copy(context.client(), query(context, arguments, path), writer::write);
        }
      }
      return writer.hadLine;
    }
  }

  /// Prints the answer to one request for logs.
  static void print(CommandContext context, Arguments arguments, RequestTarget query)
      throws IOException {
    try (EngineClient names = context.client()) {
      copy(context.client(), query, new Writer(context, arguments, names)::write);
    }
  }

  /// Takes a frame, and tells whether to go on.
  private interface Sink {
    boolean write(LogFrames.Frame frame) throws IOException;
  }

  private static void copy(EngineClient client, RequestTarget query, Sink sink) throws IOException {
    try (client) {
      LogFrames frames = new LogFrames(client.stream(query.toString()).body());
      LogFrames.Frame frame = frames.next();
      while (frame != null && sink.write(frame)) {
        frame = frames.next();
      }
    }
  }

  /// Ends when all logs have ended, one has failed, or the output is closed.
  private static void followAll(
      CommandContext context, Arguments arguments, List<String> paths, Writer writer)
      throws IOException {
    var end = new CompletableFuture<Optional<IOException>>();
    var open = new AtomicInteger(paths.size());
    var turn = new ReentrantLock();
    Sink wholeLines =
        frame -> {
          if (!turn.isHeldByCurrentThread()) {
            turn.lock();
          }
          boolean more = writer.write(frame);
          if (!more) {
            end.complete(Optional.empty());
          } else if (!writer.inLine) {
            turn.unlock();
          }
          return more;
        };
    for (String path : paths) {
      EngineClient client = context.client();
      RequestTarget query = query(context, arguments, path);
      Runnable follow =
          () -> {
            try {
              copy(client, query, wholeLines);
            } catch (IOException e) {
              end.complete(Optional.of(e));
            } finally {
              if (turn.isHeldByCurrentThread()) {
                writer.inLine = false;
                turn.unlock();
              }
              if (open.decrementAndGet() == 0) {
                end.complete(Optional.empty());
              }
            }
          };
      Thread.ofPlatform().daemon().start(follow);
    }
    Optional<IOException> failure = end.join();
    if (failure.isPresent()) {
      throw failure.get();
    }
  }

  /// The path of the service, or else of the task, that a user names.
  private static String path(EngineClient client, String reference) throws IOException {
    for (String kind : List.of("/services", "/tasks")) {
      Optional<JsonObject> found = client.find(RequestTarget.of(kind, reference).toString());
      if (found.isPresent()) {
        return kind + "/" + Json.text(found.get(), "ID");
      }
    }
    throw new FailureException("no such task or service: " + reference);
  }

  static RequestTarget query(CommandContext context, Arguments arguments, String path) {
    RequestTarget query = RequestTarget.of(path).path("/logs").with("stdout", 1).with("stderr", 1);
    query.withSwitch("follow", arguments.is("follow"));
    ListingFlags.time(context, arguments, "since", query);
    query.withSwitch("timestamps", arguments.is("timestamps"));
    // The details name each line's task.
    query.withSwitch("details", !arguments.is("raw") || arguments.is("details"));
    query.withSwitch("names", !arguments.is("raw"));
    return query.with("tail", arguments.text("tail", "all")).with("notices", 1);
  }

  /// Prints lines with their tasks. Fetches node names over a separate connection, because the log
  /// occupies its own.
  private static final class Writer {
    private final CommandContext context;
    private final Arguments arguments;
    private final EngineClient client;
    private final Map<String, String> nodes = new HashMap<>();
    private int width;
    private boolean hadLine;

    /// Whether the last frame ended within a line, which the next one continues.
    private boolean inLine;

    Writer(CommandContext context, Arguments arguments, EngineClient client) {
      this.context = context;
      this.arguments = arguments;
      this.client = client;
    }

    boolean write(LogFrames.Frame frame) throws IOException {
      byte[] payload = frame.payload();
      if (frame.stream() == LogFrames.SYSTEM_ERROR) {
        throw new FailureException(
            "error from the daemon in the log: "
                + new String(payload, StandardCharsets.UTF_8).strip());
      }
      if (frame.stream() == LogFrames.NOTICE) {
        context.err().print("skein: " + new String(payload, StandardCharsets.UTF_8));
        context.err().flush();
        return true;
      }
      hadLine = true;
      PrintStream out = frame.stream() == LogFrames.STDERR ? context.err() : context.out();
      int written = 0;
      if (!inLine && !arguments.is("raw")) {
        written = afterBlanks(payload, arguments.is("timestamps") ? 2 : 1);
        out.print(prefix(new String(payload, 0, written, StandardCharsets.UTF_8)));
      }
      // The task's output, byte for byte.
      out.write(payload, written, payload.length - written);
      inLine = payload.length > 0 && payload[payload.length - 1] != '\n';
      out.flush();
      return !out.checkError();
    }

    /// The index after the given number of blanks; the end if the text has fewer.
    private static int afterBlanks(byte[] text, int blanks) {
      int at = 0;
      for (int left = blanks; left > 0 && at < text.length; at++) {
        if (text[at] == ' ') {
          left--;
        }
      }
      return at;
    }

    /// The printed prefix for a line's time and details.
    private String prefix(String text) throws IOException {
      String time = "";
      String rest = text;
      if (arguments.is("timestamps")) {
        int blank = rest.indexOf(' ');
        time = rest.substring(0, blank + 1);
        rest = rest.substring(blank + 1);
      }
      int blank = rest.indexOf(' ');
      String details = blank < 0 ? "" : rest.substring(0, blank);
      Map<String, String> swarm = new HashMap<>();
      StringBuilder others = new StringBuilder();
      for (String detail : details.split(",", -1)) {
        int equals = detail.indexOf('=');
        if (equals > 0 && detail.startsWith(DETAIL)) {
          swarm.put(
              detail.substring(DETAIL.length(), equals), unescape(detail.substring(equals + 1)));
        } else if (!detail.isEmpty()) {
          others.append(others.isEmpty() ? "" : ",").append(detail);
        }
      }
      if (swarm.isEmpty()) {
        throw new FailureException("missing context in log message: " + text.strip());
      }
      String shown = arguments.is("details") && !others.isEmpty() ? others + " " : "";
      return time + label(swarm) + "    | " + shown;
    }

    private String label(Map<String, String> swarm) throws IOException {
      String taskId = swarm.getOrDefault("task.id", "");
      String name = swarm.getOrDefault("task.name", taskId);
      if (arguments.is("no-resolve")) {
        // Keep the part after the service's name: the slot or the node.
        int dot = name.lastIndexOf('.');
        name = dot < 0 ? name : swarm.getOrDefault("service.id", "") + name.substring(dot);
      }
      StringBuilder label = new StringBuilder(name);
      if (!arguments.is("no-task-ids")) {
        label.append('.').append(HumanUnits.id(taskId, arguments.is("no-trunc")));
      }
      label.append('@').append(nodeName(swarm.getOrDefault("node.id", "")));
      width = Math.max(width, label.length());
      return label.repeat(' ', width - label.length()).toString();
    }

    private String nodeName(String id) throws IOException {
      if (arguments.is("no-resolve")) {
        return HumanUnits.id(id, arguments.is("no-trunc"));
      }
      if (!nodes.containsKey(id)) {
        nodes.putAll(client.names("/nodes", "Description.Hostname"));
        // The next new node may come after the daemon has given up an idle connection.
        client.close();
        // A node that was removed is asked for only once.
        nodes.putIfAbsent(id, "");
      }
      String name = nodes.getOrDefault(id, "");
      return name.isEmpty() ? HumanUnits.shortId(id) : name;
    }

    private static String unescape(String value) {
      return java.net.URLDecoder.decode(value, StandardCharsets.UTF_8);
    }
  }
}
