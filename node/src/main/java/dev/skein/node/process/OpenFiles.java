package dev.skein.node.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Shares out the daemon's open files. Clients of published ports, the API and the RPCs each have a
/// limit, so that the storage, Raft and the tasks always have enough.
///
/// @param limit the process's soft limit, which the JVM raises to the hard limit at startup
public record OpenFiles(int limit) {

  /// A lower limit leaves room for only a few clients. A manager without tasks or clients has about
  /// 100 files open.
  static final int LIMIT_MIN = 512;

  private static final int RESERVE_MIN = 384;

  /// Enough for ten thousand tasks, with one file each, and connections from as many nodes to the
  /// leader.
  private static final int RESERVE_MAX = 163_840;

  private static final int API_CONNECTIONS_MAX = 256;

  private static final Path LIMITS = Path.of("/proc/self/limits");
  private static final String LIMIT_LINE = "Max open files";

  /// Checks the limit.
  ///
  /// @throws IOException if the limit is too low for a daemon, with advice
  static OpenFiles of(int limit) throws IOException {
    if (limit < LIMIT_MIN) {
      throw new IOException(
          "the daemon may open only %d files at once, and needs at least %d: raise the hard limit"
              .concat(" (ulimit -Hn in its shell, LimitNOFILE= in its systemd unit)")
              .formatted(limit, LIMIT_MIN));
    }
    return new OpenFiles(limit);
  }

  /// This process's present limit.
  ///
  /// @throws IOException if the limit is too low for a daemon, with advice
  public static OpenFiles here() throws IOException {
    // A system without /proc is only for trials: assume no limit.
    return of(Files.exists(LIMITS) ? parse(Files.readString(LIMITS)) : Integer.MAX_VALUE);
  }

  /// Reads the soft limit from the text of `/proc/PID/limits`.
  static int parse(String limits) throws IOException {
    for (var line : limits.lines().toList()) {
      if (line.startsWith(LIMIT_LINE)) {
        var soft = line.substring(LIMIT_LINE.length()).strip().split("\\s+", 2)[0];
        return soft.equals("unlimited")
            ? Integer.MAX_VALUE
            : (int) Math.min(Long.parseLong(soft), Integer.MAX_VALUE);
      }
    }
    throw new IOException(LIMITS + " has no line \"" + LIMIT_LINE + "\"");
  }

  /// Files that clients of published ports can't use.
  int reserve() {
    return Math.clamp(limit / 4, RESERVE_MIN, RESERVE_MAX);
  }

  /// Files for clients of published ports.
  public int mesh() {
    return limit - reserve();
  }

  /// Connections to the control API: at most a sixth of the reserve.
  public int apiConnections() {
    return Math.min(reserve() / 6, API_CONNECTIONS_MAX);
  }

  /// Connections to each of a manager's two ports for nodes. A larger reserve can spare a larger
  /// share, because the daemon's own files don't grow with it.
  public int rpcConnections() {
    return Math.max(reserve() / 8, (reserve() - RESERVE_MIN) / 4);
  }
}
