package dev.skein.cli.dev;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Programs;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.function.LongPredicate;

/// What an isolated node has besides its daemon and its tasks: a network cable, helper processes,
/// and an answer to the question whether it shuts down.
public record NodeMachine(DevNode node) {

  private static final String CONTAINERD = "containerd";

  /// The command that connects the node to the others again. It does no harm at any time.
  public List<String> plugCommand() {
    return link("up");
  }

  /// Disconnects the node, so that its kernel neither answers nor forwards. [DevNode#start] and the
  /// signal `CONT` to the whole node connect it again.
  public void unplug() throws IOException {
    Programs.output(link("down"));
  }

  private List<String> link(String state) {
    return List.of("ip", "-n", node.isolation().hub(), "link", "set", node.name(), state);
  }

  /// Undoes [#unplug] and [#announceShutdown].
  void switchOn() throws IOException {
    Files.deleteIfExists(systemctl());
    // The link is missing if the node was made only in part.
    Programs.succeeds(plugCommand().toArray(String[]::new));
  }

  /// The processes that the node's daemons have left in its network, such as the log relay, the
  /// watchdog of leases and `wireguard-go`. Other programs there are none of the node's.
  public List<Long> helpers() throws IOException {
    var data = node.data() + "/";
    return inNetwork(pid ->
        String.join("", ProcFs.table(pid + "/cgroup")).contains(":/skein-process-")
            || program(pid).equals("wireguard-go")
            || ProcFs.variable(pid, "SKEIN_RELAY").orElse("").startsWith(data)
            || ProcFs.arguments(pid).stream().anyMatch(word -> word.startsWith(data)));
  }

  /// The containerd that runs in the node's network.
  public List<Long> containerd() throws IOException {
    return inNetwork(pid -> program(pid).equals(CONTAINERD));
  }

  /// As [#containerd], with its shims.
  public List<Long> containerdAndShims() throws IOException {
    return inNetwork(pid -> program(pid).startsWith(CONTAINERD));
  }

  /// Whether [DevNode#start] starts the node's containerd.
  public boolean startsContainerd() {
    return new NodeContainerd(node).exists();
  }

  private static String program(long pid) {
    return String.join("", ProcFs.table(pid + "/comm"));
  }

  private List<Long> inNetwork(LongPredicate test) throws IOException {
    return ProcFs.processes().stream()
        .map(ProcessStat::pid)
        .filter(pid -> isInNetwork(pid) && test.test(pid))
        .toList();
  }

  private boolean isInNetwork(long pid) {
    try {
      return Files.isSameFile(Path.of("/proc/" + pid, "ns/net"), node.namespace().file());
    } catch (IOException ended) {
      return false;
    }
  }

  /// The daemon's `PATH`, which begins with the directory for [#announceShutdown].
  String searchPath(String usual) {
    return programs() + File.pathSeparator + usual;
  }

  private Path programs() {
    return node.directory().resolve("bin");
  }

  private Path systemctl() {
    return programs().resolve("systemctl");
  }

  /// Makes the daemon take its next SIGTERM for a shutdown of the machine. The daemon asks
  /// `systemctl`, and a local node has no systemd of its own that could answer.
  ///
  /// @return false if the daemon does not run, or would not find the answer
  public boolean announceShutdown() throws IOException {
    var path = node.process().flatMap(daemon -> ProcFs.variable(daemon.pid(), "PATH"));
    if (!path.orElse("").startsWith(searchPath(""))) {
      return false;
    }
    Files.createDirectories(programs());
    Files.writeString(systemctl(), "#!/bin/sh\necho stopping\nexit 1\n");
    Files.setPosixFilePermissions(systemctl(), PosixFilePermissions.fromString("rwx------"));
    return true;
  }
}
