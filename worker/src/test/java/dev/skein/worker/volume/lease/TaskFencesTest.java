package dev.skein.worker.volume.lease;

import static dev.skein.worker.runtime.container.ContainerLab.await;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Signal;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.runtime.container.ContainerRuntime;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// With a real container, whose only link leads to a namespace of the test.
@Tag("root")
class TaskFencesTest {
  private static final String ID = "db";
  private static final long HOUR = 3_600_000;

  /// Leaves a file if it gets its stop signal.
  private static final String SCRIPT =
      "trap 'touch /data/stopped; exit' TERM; touch /data/started; while :; do usleep 10000; done";

  // Null without root.
  private static ContainerLab lab;

  private final List<String> thawed = new CopyOnWriteArrayList<>();
  private ContainerRuntime runtime;
  private Namespace network;
  private Namespace peer;
  private RunningTask task;
  private TaskFences fences;

  @BeforeAll
  static void open() throws Exception {
    lab = new ContainerLab();
  }

  @AfterAll
  static void close() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  @BeforeEach
  void start() throws Exception {
    runtime = lab.runtime();
    network = Namespace.create(lab.directory.resolve("task.net"));
    peer = Namespace.create(lab.directory.resolve("peer.net"));
    network.ip(
        List.of(
            "link set lo up",
            "link add eth0 up type veth peer name eth0 netns " + peer.file(),
            "address add 192.0.2.1/24 dev eth0"));
    peer.ip(List.of("link set eth0 up", "address add 192.0.2.2/24 dev eth0"));
    var mount = "mounts {type: MOUNT_TYPE_VOLUME source: 'data' target: '/data'}";
    var given = new StartResources.Network(network.file(), List.of(), List.of());
    task = lab.run(ContainerLab.script(ID, lab.image, mount, SCRIPT), StartResources.of(given));
    await(() -> Files.deleteIfExists(data("started")));
    fences = fences();
  }

  private TaskFences fences() {
    return new TaskFences(lab.daemonId, _ -> runtime, (id, _) -> thawed.add(id));
  }

  @AfterEach
  void stop() throws Exception {
    fences.close();
    fences.abandon();
    runtime.remove(ID);
    network.delete();
    peer.delete();
    await(() -> watchdogs().isEmpty());
  }

  private static Path data(String name) {
    return lab.directory.resolve("volumes/data/_data").resolve(name);
  }

  private static List<ProcessHandle> watchdogs() {
    return ProcessHandle.current()
        .children()
        .filter(it -> ProcFs.arguments(it.pid()).contains("/run/skein-lease/" + lab.daemonId))
        .toList();
  }

  private long leaseFor(long millis) throws IOException {
    var deadline = ProcFs.uptimeMillis() + millis;
    fences.apply(Map.of(ID, deadline));
    return deadline;
  }

  private boolean isFrozen() throws IOException {
    var freezer = runtime.freezer(ID);
    return Files.readAllLines(freezer.state()).contains(freezer.settled());
  }

  /// The kernel tells a sender of UDP that the packet filter has dropped its datagram.
  private boolean canSendTo(String address) throws IOException {
    try (var socket = network.call(DatagramSocket::new)) {
      socket.send(new DatagramPacket(new byte[1], 1, InetAddress.ofLiteral(address), 9));
      return true;
    } catch (IOException e) {
      assertThat(e).hasMessageContaining("not permitted");
      return false;
    }
  }

  @Test
  void withoutDaemonAndWatchdogTheKernelStopsTheTrafficAtTheDeadline() throws Exception {
    var deadline = leaseFor(700);
    fences.close();
    await(() -> watchdogs().stream().anyMatch(ProcessHandle::destroyForcibly));

    await(() -> !canSendTo("192.0.2.2"));

    assertThat(ProcFs.uptimeMillis()).isGreaterThan(deadline - 50);
    assertThat(canSendTo("127.0.0.1")).isTrue();

    fences = fences();
    leaseFor(HOUR);
    assertThat(canSendTo("192.0.2.2")).isTrue();
    assertThat(watchdogs()).hasSize(1);

    network.nft("flush ruleset");
    leaseFor(2 * HOUR);
    assertThat(network.run("nft", "list", "ruleset"))
        .contains("ipv4 timeout", "ipv6 timeout", "table arp");
    fences.apply(Map.of());
    assertThat(network.run("nft", "list", "ruleset")).isEmpty();
  }

  @Test
  void aGrantThawsButLeavesABackupsFreezeAndANewDaemonKeepsTheDeadline() throws Exception {
    var calm = runtime.awaitThaw(ID);
    leaseFor(0);
    await(this::isFrozen);
    var probe = new FutureTask<>(() -> runtime.awaitThaw(ID));
    Thread.startVirtualThread(probe);
    assertThat(runtime.warnings().get(ID)).anyMatch(it -> it.contains("lease"));
    assertThat(probe).isNotDone();

    try (var backup = runtime.freeze(ID, Duration.ofHours(1))) {
      await(() -> {
        leaseFor(HOUR);
        return !runtime.freezer(ID).isFenced();
      });
      assertThat(backup.holds()).isTrue();
    }

    await(() -> {
      leaseFor(HOUR);
      return !isFrozen();
    });
    assertThat(thawed).contains(ID);
    assertThat(probe.get()).isNotEqualTo(calm);

    fences.close();
    fences = fences();
    fences.apply(Map.of(ID, 0L));
    assertThat(canSendTo("192.0.2.2")).isTrue();
  }

  @Test
  void aGracefulStopDoesNotLetAFencedTaskRun() throws Exception {
    leaseFor(0);
    await(this::isFrozen);

    var exit = runtime.stop(ID, null, Duration.ofMillis(300)).get();

    assertThat(exit.signal()).isEqualTo(Signal.KILL);
    assertThat(data("stopped")).doesNotExist();
  }

  @Test
  void aDeposedTaskDiesWithoutItsPendingSignalAndItsGateStaysClosed() throws Exception {
    var deadline = leaseFor(0);
    await(this::isFrozen);
    runtime.signal(ID, Signal.TERM);

    fences.kill(ID);

    assertThat(ContainerLab.exitOf(task).signal()).isEqualTo(Signal.KILL);
    assertThat(data("stopped")).doesNotExist();
    fences.apply(Map.of(ID, deadline));
    assertThat(canSendTo("192.0.2.2")).isFalse();
  }
}
