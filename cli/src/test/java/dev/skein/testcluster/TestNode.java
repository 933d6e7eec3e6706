package dev.skein.testcluster;

import com.google.gson.JsonObject;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.FakeClocks;
import dev.skein.cli.dev.TaskProcesses;
import dev.skein.node.directory.DaemonProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A node: a directory, a loopback address and, while it runs, its daemon's process.
public final class TestNode {

  private static final Duration START = Duration.ofMinutes(3);
  private static final Duration STOP = Duration.ofSeconds(90);
  private static final int ANSWER_SECONDS = 40;
  private static final int LOG_TAIL_LINES = 60;

  private static final Pattern NODE_ID = Pattern.compile("node_id: \"(\\w+)\"");

  private final DevNode node;
  private final Map<String, String> variables = new HashMap<>(Map.of("SKEIN_NO_BUILD", "1"));
  private List<String> options = List.of();
  private Path program = Launcher.script();
  private @Nullable Process process;

  TestNode(String name, String address, Path directory) throws IOException {
    node = new DevNode(name, address, Files.createDirectories(directory));
    variables.put("PATH", directory.resolve("bin") + ":" + System.getenv("PATH"));
  }

  /// The node's hostname in the cluster.
  public String name() {
    return node.name();
  }

  /// The node's loopback address.
  public String address() {
    return node.address();
  }

  /// The address at which other nodes reach this one.
  public String rpc() {
    return node.rpc();
  }

  public Path directory() {
    return node.directory();
  }

  /// The daemon's `--data-root`.
  public Path data() {
    return node.data();
  }

  public Path log() {
    return node.log();
  }

  /// The daemon's address for `--host`.
  public String host() {
    return node.host();
  }

  public Cli cli() {
    return new Cli(host());
  }

  /// A client of the daemon's API; the caller closes it.
  public EngineClient client() {
    return new EngineClient(new DaemonAddress.Unix(node.socket().toString()), null, ANSWER_SECONDS);
  }

  /// An object of the API.
  public JsonObject get(String target) throws IOException {
    try (var client = client()) {
      return client.object(target);
    }
  }

  /// The node's id in the cluster.
  public String id() throws IOException {
    return get("/info").getAsJsonObject("Swarm").get("NodeID").getAsString();
  }

  /// Sets more flags for the daemon, from its next start on.
  public void useOptions(String... flags) {
    options = List.of(flags);
  }

  /// Sets a variable for the daemon, from its next start on.
  public void useVariable(String name, String value) {
    variables.put(name, value);
  }

  /// Uses another build of the daemon from its next start on.
  ///
  /// @param launcher that build's `skein` script
  public void useProgram(Path launcher) {
    program = launcher;
  }

  /// Sets this node's clock. The first call takes effect when the daemon starts next, later calls
  /// at once.
  ///
  /// @param offset from the true time, in libfaketime's format: `+400d`, `-10y`, `+0s`
  public void setClock(String offset) throws IOException {
    Files.writeString(clock(), offset + "\n");
  }

  private Path clock() {
    return directory().resolve(FakeClocks.FILE);
  }

  /// Starts the daemon without waiting for it.
  public void launch() throws IOException {
    var environment = new HashMap<>(variables);
    if (Files.exists(clock())) {
      environment.putAll(FakeTime.environment(clock()));
    }
    node.create(environment);
    process = node.start(program.toString(), options.toArray(String[]::new));
  }

  /// Starts the daemon and waits until it answers.
  public void start() throws Exception {
    launch();
    awaitAnswer();
  }

  /// Waits until the daemon answers.
  public void awaitAnswer() throws Exception {
    Await.value(
        name() + " answers",
        START,
        () -> {
          if (!isRunning()) {
            throw new IllegalStateException(name() + " ended at once:\n" + logTail());
          }
          return DevCluster.answers(node) ? Optional.of(true) : Optional.empty();
        });
  }

  public boolean isRunning() {
    return process != null && process.isAlive();
  }

  /// Waits until the daemon ends by itself, and returns its exit code.
  public int awaitEnd() throws InterruptedException {
    var ending = running();
    if (!ending.waitFor(START.toSeconds(), TimeUnit.SECONDS)) {
      throw new AssertionError(name() + "'s daemon goes on:\n" + logTail());
    }
    return ending.exitValue();
  }

  private Process running() {
    return Objects.requireNonNull(process, name() + " was not started");
  }

  /// Kills the daemon; its tasks continue.
  public void kill() throws InterruptedException {
    running().destroyForcibly();
    awaitStop();
  }

  /// Kills the daemon and all its tasks, like a power failure.
  public void killAll() throws IOException, InterruptedException {
    node.signalAll("KILL");
    awaitStop();
  }

  /// Asks the daemon to end, and waits until it has.
  public void terminate() throws InterruptedException {
    running().destroy();
    awaitStop();
  }

  /// Ends the daemon as a shutdown of its machine does. A script gives systemd's answer, because
  /// this machine stays up.
  public void shutDownMachine() throws IOException, InterruptedException {
    var systemctl = Files.createDirectories(directory().resolve("bin")).resolve("systemctl");
    Files.writeString(systemctl, "#!/bin/sh\n[ \"$1\" != is-system-running ] || echo stopping\n");
    Files.setPosixFilePermissions(systemctl, PosixFilePermissions.fromString("rwx------"));
    terminate();
    Files.delete(systemctl);
  }

  private void awaitStop() throws InterruptedException {
    if (!running().waitFor(STOP.toSeconds(), TimeUnit.SECONDS)) {
      throw new AssertionError(name() + "'s daemon does not end");
    }
  }

  /// Freezes the daemon and its tasks.
  public void pause() throws IOException {
    node.signalAll("STOP");
  }

  /// Resumes a frozen node.
  public void resume() throws IOException {
    node.signalAll("CONT");
  }

  /// The processes of this node's tasks, including their supervisors.
  public List<Long> taskProcesses() throws IOException {
    return TaskProcesses.of(data());
  }

  /// The last lines of the daemon's log.
  public String logTail() {
    try {
      if (!Files.exists(log())) {
        return "(no log)";
      }
      var lines = Files.readAllLines(log(), StandardCharsets.UTF_8);
      return String.join(
          "\n", lines.subList(Math.max(0, lines.size() - LOG_TAIL_LINES), lines.size()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Kills everything on the node, without waiting.
  void killNow() throws IOException {
    if (process != null) {
      process.destroyForcibly();
    }
    // Another daemon may have been started in its place.
    node.signalAll("KILL");
  }

  /// Ends everything left of the node, and removes its directory.
  void remove() throws Exception {
    killNow();
    Await.value(
        name() + "'s processes end",
        STOP,
        () -> {
          // A process may have been started while the daemon was being killed.
          killNow();
          return isRunning() || DaemonProcess.of(data()).isPresent() || !taskProcesses().isEmpty()
              ? Optional.empty()
              : Optional.of(true);
        });
    var id = recordedId();
    node.delete();
    var cgroups = Leftovers.cgroups(id);
    if (!cgroups.isEmpty()) {
      throw new AssertionError(name() + " leaves " + cgroups);
    }
  }

  /// The node's id as recorded on its disk; empty outside a swarm.
  private String recordedId() throws IOException {
    var file = data().resolve("node.txt");
    if (!Files.exists(file)) {
      return "";
    }
    var matcher = NODE_ID.matcher(Files.readString(file));
    return matcher.find() ? matcher.group(1) : "";
  }
}
