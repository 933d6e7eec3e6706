package dev.skein.cli.command.doctor;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.CommandContext;
import dev.skein.host.log.DaemonLogReader;
import dev.skein.host.log.SecretScrubber;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The checks that the client can run alone when a daemon does not answer.
final class OfflineChecks {
  private static final String NODE = "(this node)";
  private static final int ANSWER_SECONDS = 10;

  /// These lines suffice for the advice that a daemon with damaged files prints as it ends.
  private static final int LOG_LINES = 20;

  private static final long FREE_BYTES_MIN = 64 << 20;
  private static final Path SERVICE_SOCKET = Path.of("/run/skein/skein.sock");

  /// The daemon's socket; null for a daemon that is reached over TCP.
  private final @Nullable Path socket;

  OfflineChecks(CommandContext context) {
    socket = context.endpoint() instanceof DaemonAddress.Unix unix ? Path.of(unix.path()) : null;
  }

  /// Asks a question that every daemon answers from its memory, to notice a hanging one soon.
  ///
  /// @throws UnreachableException if it does not answer
  static void ruleOut(CommandContext context) throws IOException {
    try (EngineClient client = context.client(ANSWER_SECONDS)) {
      client.object("/version");
    }
  }

  void examine(UnreachableException failure, FindingsPrinter findings) {
    String detail = failure.getMessage() + "\n" + advice();
    try {
      List<String> lines = log().lines().toList();
      List<String> last = lines.subList(Math.max(0, lines.size() - LOG_LINES), lines.size());
      detail +=
          " Its log ends with:\n  " + String.join("\n  ", last).replaceAll("[\\p{Cc}&&[^\n]]", " ");
    } catch (IOException e) {
      findings.add(NODE, "log", FindingsPrinter.SKIPPED, String.valueOf(e.getMessage()));
    }
    findings.add(NODE, "daemon", FindingsPrinter.FAILED, detail);
    if (socket != null) {
      // The places of the package and of `skein dev`.
      File data =
          (socket.equals(SERVICE_SOCKET)
                  ? DevClusterFinder.dataRoot("", true)
                  : socket.resolveSibling("data"))
              .toFile();
      if (data.getTotalSpace() > 0 && data.getUsableSpace() < FREE_BYTES_MIN) {
        findings.add(
            NODE,
            "disk space",
            FindingsPrinter.FAILED,
            data
                + " has "
                + HumanUnits.bytes(data.getUsableSpace())
                + " free. Make room, but delete nothing in raft/.");
      }
    }
  }

  private String advice() {
    if (socket == null) {
      return "Run \"skein doctor\" on that machine.";
    }
    return socket.equals(SERVICE_SOCKET)
        ? "If it is down or hangs, run \"systemctl restart skein\"; tasks keep running."
        : "If it is down or hangs, start it again; tasks keep running. For the system's daemon, run"
            + " this as root without --host.";
  }

  /// The end of the log of the package's service, or of a node of `skein dev`, scrubbed.
  String log() throws IOException {
    if (SERVICE_SOCKET.equals(socket)) {
      return new SecretScrubber().scrub(DaemonLogReader.ofJournal());
    }
    if (socket == null || !Files.isRegularFile(socket.resolveSibling("daemon.log"))) {
      throw new IOException("the place of this daemon's log is unknown");
    }
    return new SecretScrubber().scrub(DaemonLogReader.ofFile(socket.resolveSibling("daemon.log")));
  }
}
