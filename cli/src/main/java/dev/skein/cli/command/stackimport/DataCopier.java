package dev.skein.cli.command.stackimport;

import dev.skein.cli.command.cluster.ScriptRun;
import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.TerminalOutput;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;

/// Brings one copy on the node up to date with `blocks.pl` and rsync, round by round. Between two
/// machines, this process carries their bytes, so that neither machine needs a login to the other.
final class DataCopier {
  /// rsync's exit codes for files that change or vanish while it reads.
  private static final Set<String> OF_RUNNING_SOURCE = Set.of("23", "24");

  private static final int BUFFER_BYTES = 256 << 10;
  private static final long SHOW_NANOS = 250_000_000;

  private final CommandContext context;
  private final Copy copy;
  private final ImportHost source;
  private final ImportHost node;
  private final String data;
  private final String stage;

  /// Files that have changed after this time of Docker's machine are compared by their contents. An
  /// earlier command may have left any file behind its source.
  private long since;

  private long shownAt;

  /// Finds the copy's place on the node.
  ///
  /// @param verb `prepare` renames what is in the way to `aside`, and `locate` changes nothing
  DataCopier(
      CommandContext context,
      Copy copy,
      ImportHost source,
      ImportHost node,
      String verb,
      String aside)
      throws IOException {
    this.context = context;
    this.copy = copy;
    this.source = source;
    this.node = node;
    var parentModes =
        copy.place() == ImportPlan.Place.PATH
            ? source.ask("parents", copy.path()).getOrDefault("modes", "")
            : "";
    var place = node.ask(verb, copy.destination(), aside, copy.stack(), parentModes);
    data = place.getOrDefault("data", "");
    stage = place.getOrDefault("stage", "");
  }

  /// @param isLast whether the source is stopped, so that every file must arrive, which is then
  ///   verified
  void round(boolean isLast) throws IOException {
    var report = source.isSameAs(node) ? onOneMachine(isLast) : betweenMachines(isLast);
    if (context.terminal()) {
      TerminalOutput.draw(context.err(), "\r\u001b[K");
      context.err().flush();
    }
    var sender = report.getOrDefault("sender", "");
    var receiver = report.getOrDefault("receiver", "");
    // The receiver repeats the sender's code, but the sender never learns of the receiver's errors.
    var hasChanged =
        OF_RUNNING_SOURCE.contains(sender)
            && (receiver.equals("0") || OF_RUNNING_SOURCE.contains(receiver));
    if (sender.equals("0") && receiver.equals("0")) {
      // File times come from a coarse clock.
      since = ImportHost.number(report, "now") - 1;
    } else if (isLast || !hasChanged) {
      var cause = source.errors() + (source.isSameAs(node) ? "" : " " + node.errors());
      throw new FailureException(
          "%s could not be copied: %s"
              .formatted(copy.origin(), cause.isBlank() ? "the connection broke" : cause.strip()));
    }
    if (isLast) {
      verify();
    }
  }

  private Map<String, String> onOneMachine(boolean isLast) throws IOException {
    return node.ask(
        ImportHost.COPY_LIMIT,
        (key, value) -> {
          if (key.equals("copied")) {
            show(ImportHost.number(Map.of(key, value), key));
          }
        },
        List.of("copy", copy.path(), Long.toString(since), Boolean.toString(isLast), stage));
  }

  private Map<String, String> betweenMachines(boolean isLast) throws IOException {
    try (var sender =
            source.start(
                ImportHost.COPY_LIMIT,
                List.of("send", copy.path(), Long.toString(since), Boolean.toString(isLast)));
        var receiver = node.start(ImportHost.COPY_LIMIT, List.of("receive", stage))) {
      var now = sender.readUntil("ready", ScriptRun.Listener.NONE).getOrDefault("now", "");
      var _ = receiver.readUntil("ready", ScriptRun.Listener.NONE);
      var from = sender.handOver();
      var to = receiver.handOver();
      Thread.ofPlatform()
          .daemon()
          .start(() -> carry(to.getInputStream(), from.getOutputStream(), _ -> {}));
      carry(from.getInputStream(), to.getOutputStream(), this::show);
      return Map.of(
          "now", now,
          "sender", Integer.toString(sender.exitCode()),
          "receiver", Integer.toString(receiver.exitCode()));
    }
  }

  private static void carry(InputStream in, OutputStream out, LongConsumer progress) {
    try (in;
        out) {
      var buffer = new byte[BUFFER_BYTES];
      var total = 0L;
      for (int count; (count = in.read(buffer)) >= 0; ) {
        out.write(buffer, 0, count);
        out.flush();
        total += count;
        progress.accept(total);
      }
    } catch (IOException _) {
      // One end has gone, and rsync's exit code tells why.
    }
  }

  private void show(long bytes) {
    if (context.terminal() && context.nanoTime() - shownAt > SHOW_NANOS) {
      shownAt = context.nanoTime();
      TerminalOutput.draw(
          context.err(),
          "\r\u001b[K" + UserText.oneLine(copy.origin()) + ": " + HumanUnits.bytes(bytes));
      context.err().flush();
    }
  }

  /// Compares the names, types, sizes and link targets of both ends, after the last round. Reading
  /// the contents again would make the downtime grow with the data.
  void verify() throws IOException {
    try (var listing = source.start(ImportHost.STEP_LIMIT, List.of("summary", copy.path()))) {
      var copied = node.ask("summary", stage);
      var original = listing.finish(ScriptRun.Listener.NONE);
      if (!original.equals(copied)) {
        throw new FailureException(
            ("the copy of %s (%d files) differs from its source (%d files) in names or sizes: check"
                    + " that no other program writes to %s on %s or to %s on %s")
                .formatted(
                    copy.origin(),
                    ImportHost.number(copied, "files"),
                    ImportHost.number(original, "files"),
                    copy.path(),
                    source.name(),
                    stage,
                    node.name()));
      }
    }
  }

  /// Gives the copy its name, unless that was done before. A file's volume has it as `file`.
  void place() throws IOException {
    var _ =
        node.ask(
            "place",
            stage,
            data,
            copy.isFile() && copy.place() == ImportPlan.Place.PATH ? "file" : "directory");
  }
}
