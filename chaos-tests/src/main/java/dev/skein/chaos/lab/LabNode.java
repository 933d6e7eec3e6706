package dev.skein.chaos.lab;

import dev.skein.chaos.workload.ManagerEndpoint;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.cli.dev.NodeMachine;
import dev.skein.cli.dev.TaskProcesses;
import dev.skein.host.process.IoRunnable;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.swarm.TaskLeftovers;
import dev.skein.overlay.wiring.Underlay;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/// A node of a lab: a machine with a daemon. All state is on its disk. Thread-safe.
public final class LabNode implements FaultableHost {

  private static final int STOP_SECONDS = 20;
  private static final int LOG_BYTES_MAX = 16 << 20;

  private final Lab lab;
  private final DevNode node;

  LabNode(Lab lab, DevNode node) {
    this.lab = lab;
    this.node = node;
  }

  /// The hostname: `m1`, `w1`, …
  @Override
  public String name() {
    return node.name();
  }

  /// The address in the lab's network.
  @Override
  public String address() {
    return node.address();
  }

  @Override
  public boolean isManager() {
    return node.isManager();
  }

  /// The daemon's state directory.
  public Path data() {
    return node.data();
  }

  /// The daemon's log.
  public Path log() {
    return node.log();
  }

  /// The daemon's control socket.
  public Path socket() {
    return node.socket();
  }

  /// A file of the lab beside the daemon's state, on the machine's disk and not the node's.
  @Override
  public Path beside(String file) {
    return node.directory().resolve(file);
  }

  /// A client of the node's API; the caller closes it.
  ///
  /// @param seconds time limit for an answer
  public EngineClient client(int seconds) {
    return entry().client(seconds);
  }

  ManagerEndpoint entry() {
    return new ManagerEndpoint(name(), new DaemonAddress.Unix(socket().toString()));
  }

  @Override
  public Optional<ProcessHandle> daemon() throws IOException {
    return node.process();
  }

  /// Whether a file in `/proc` passes a test for each thread of the daemon; true without a daemon.
  boolean everyThread(String file, Predicate<String> test) throws IOException {
    var daemon = daemon();
    if (daemon.isEmpty()) {
      return true;
    }
    try (var threads = Files.newDirectoryStream(Path.of("/proc/" + daemon.get().pid(), "task"))) {
      for (var thread : threads) {
        if (!test.test(Files.readString(thread.resolve(file)))) {
          return false;
        }
      }
      return true;
    } catch (IOException | DirectoryIteratorException e) {
      // A thread or the process has ended meanwhile.
      return false;
    }
  }

  /// Whether the daemon answers.
  public boolean answers() throws IOException {
    return DevCluster.answers(node);
  }

  @Override
  public Map<String, List<Long>> tasks() throws IOException {
    return TaskProcesses.byTask(node.data());
  }

  @Override
  public List<Long> proxyProcesses() throws IOException {
    return TaskLeftovers.proxies(node.data());
  }

  /// Starts the daemon and waits until it answers. Does nothing if the daemon runs.
  @Override
  public void start() throws IOException {
    if (!isRunning()) {
      launch();
      lab.cluster().awaitAnswer(node);
    }
  }

  /// Tries twice: if the injecting process died while the daemon was ending, the first attempt
  /// waits for that daemon in vain.
  @Override
  public List<String> startCommand() {
    return List.of(
        "env",
        "SKEIN_DEV_ROOT=" + lab.root(),
        "sh",
        "-c",
        "\"$@\" || { sleep 1; \"$@\"; }",
        "start",
        lab.launcher(),
        "dev",
        "start",
        name());
  }

  /// Starts the daemon without waiting for it.
  public void launch() throws IOException {
    lab.note("start " + name());
    node.start(lab.launcher(this));
  }

  /// Runs an action while the daemon is stopped and none of its threads is in a system call; at
  /// once if the daemon does not run.
  public void whileHeld(IoRunnable intervention) throws IOException {
    if (!isRunning()) {
      intervention.run();
      return;
    }
    node.signalDaemon("STOP");
    try {
      lab.cluster().await(STOP_SECONDS, "the daemon of " + name() + " goes on", this::isHeld);
      intervention.run();
    } finally {
      node.signalDaemon("CONT");
    }
  }

  /// Whether all threads of the daemon have stopped. A system call under way delays that.
  public boolean isHeld() throws IOException {
    return everyThread("stat", stat -> stat.startsWith("T", stat.lastIndexOf(')') + 2));
  }

  /// The daemon's id, which may be older than the node's; empty outside a swarm.
  public Optional<String> daemonId() throws IOException {
    var files = new DaemonFiles(data());
    var record = files.readRecord();
    return record.isEmpty() ? Optional.empty() : Optional.of(files.daemonId(record.get()));
  }

  /// The directory of the node's network namespaces; empty outside a swarm.
  public Optional<Path> namespaces() throws IOException {
    return daemonId().map(Underlay.NODES::resolve);
  }

  /// The rest of the node's machine, if it is isolated.
  public NodeMachine machine() {
    return new NodeMachine(node);
  }

  /// The processes that the running daemon has started.
  public List<Long> programs() throws IOException {
    return node.programs();
  }

  /// Whether the node has its own network and disk.
  public boolean isIsolated() {
    return node.isIsolated();
  }

  @Override
  public List<String> inside(String... words) {
    return node.inside(words);
  }

  /// Cuts the machine's power: everything dies, and data that was not fsynced is lost. The node
  /// then stays off with its disk unmounted, until [#start].
  public void cutPower() throws IOException {
    lab.note("cut the power of " + name());
    // Freeze the daemon first, so that it starts no more tasks.
    node.signalDaemon("STOP");
    var processes = processes();
    LabDisk.fail(node.data());
    powerOff(processes);
  }

  /// Kills everything on the node and unmounts its disk.
  public void powerOff(List<Long> processes) throws IOException {
    lab.cluster()
        .await(
            STOP_SECONDS,
            name() + " does not end, or its disk stays in use",
            () -> {
              DevNode.signal("KILL", processes);
              DevNode.signal("KILL", node.programs());
              node.signalDaemon("KILL");
              return !isRunning() && unmounts();
            });
  }

  private boolean unmounts() {
    try {
      NodeIsolation.unmount(node);
      return true;
    } catch (IOException e) {
      // Killed processes use the disk a moment longer.
      return false;
    }
  }

  /// The daemon's log from a position on, at most 16 MB.
  public String logFrom(long position) throws IOException {
    try (var channel = Files.newByteChannel(log())) {
      var bytes = Channels.newInputStream(channel.position(position)).readNBytes(LOG_BYTES_MAX);
      return new String(bytes, StandardCharsets.UTF_8);
    }
  }

  @Override
  public String toString() {
    return name();
  }
}
