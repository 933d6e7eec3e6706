package dev.skein.chaos.lab;

import dev.skein.cli.dev.DevNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// A node whose processes this process can reach. Process and packet filter faults need one.
public interface FaultableHost extends ChaosNode {

  /// The daemon's process, if it exists, paused or not.
  Optional<ProcessHandle> daemon() throws IOException;

  @Override
  default boolean isRunning() throws IOException {
    return daemon().isPresent();
  }

  /// Returns a file for experiments on the host, beside the daemon's state.
  Path beside(String file) throws IOException;

  /// The processes of the daemon, its tasks and its HTTP proxy.
  default List<Long> processes() throws IOException {
    var pids = new ArrayList<Long>();
    daemon().map(ProcessHandle::pid).ifPresent(pids::add);
    pids.addAll(taskProcesses());
    pids.addAll(proxyProcesses());
    return pids;
  }

  /// The processes of the node's tasks.
  default List<Long> taskProcesses() throws IOException {
    return tasks().values().stream().flatMap(List::stream).toList();
  }

  /// The processes of each running task, ordered by the task's id.
  Map<String, List<Long>> tasks() throws IOException;

  /// The processes of the node's HTTP proxy.
  List<Long> proxyProcesses() throws IOException;

  /// Kills the daemon; its tasks continue.
  default void kill() throws IOException {
    kill(daemon().map(ProcessHandle::pid).stream().toList());
  }

  private void kill(List<Long> processes) throws IOException {
    var daemon = daemon();
    DevNode.signal("KILL", processes);
    if (daemon.isPresent() && !DevNode.awaitEnd(daemon.get(), Duration.ofSeconds(20))) {
      throw new IOException("the daemon of %s does not end".formatted(name()));
    }
  }

  /// Kills the daemon and all tasks at once. Unlike in a power failure, writes without fsync
  /// survive.
  default void crash() throws IOException {
    kill(processes());
  }

  /// Starts the daemon and waits until it runs. Does nothing if the daemon runs.
  void start() throws IOException;

  /// A command that starts the daemon if this process can't. It may fail if the daemon runs.
  List<String> startCommand() throws IOException;

  /// The environment for the start command, which only this user can read.
  default Map<String, String> startEnvironment() {
    return Map.of();
  }

  /// Freezes the daemon and all tasks.
  default void pause() throws IOException {
    DevNode.signal("STOP", processes());
  }

  /// Returns why the packet filter can't cut the node off from other nodes, or empty if it can.
  default Optional<String> unfiltered(List<? extends ChaosNode> others) {
    return Optional.empty();
  }

  /// A command that runs in the node's network.
  List<String> inside(String... words);
}
