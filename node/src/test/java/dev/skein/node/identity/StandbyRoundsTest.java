package dev.skein.node.identity;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.RetiredVolume;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.runtime.container.ContainerRuntimeConfig;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.job.StandbyLeases;
import dev.skein.worker.volume.job.VmMigrator;
import dev.skein.worker.volume.job.VolumeJobExecutor;
import dev.skein.worker.volume.round.RoundCopier;
import dev.skein.worker.volume.round.RoundMover;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The test is the leader of nodes with real executors, directories and TLS, but no tasks or
/// leases.
@Tag("root")
@Timeout(60)
final class StandbyRoundsTest {
  private static final List<String> NAMES = List.of("db", "wal");

  @TempDir private Path directory;
  private final List<Node> nodes = new ArrayList<>();
  private TransferLab lab;
  private Node a;
  private Node b;

  private final List<String> leaseCalls = new CopyOnWriteArrayList<>();

  private final class Node {
    final String id;
    final BlockingQueue<VolumeReport> reports = new LinkedBlockingQueue<>();
    final ContainerRuntime containers;
    final VolumeStaging staging;
    final VolumeJobExecutor executor;
    int port;

    /// Runs when this node begins to send a round.
    volatile Callable<?> onRound = () -> "";

    final AtomicInteger freezes = new AtomicInteger();

    Node(String id) throws IOException {
      this.id = id;
      var clock = InstantSource.system();
      var daemon = "rounds-" + directory.getFileName() + "-" + id;
      var own = directory.resolve(id);
      containers =
          ContainerRuntime.open(
              ContainerRuntimeConfig.of(own.resolve("container"), own.resolve("volumes"), daemon),
              clock);
      var machines = new VmRuntime(own.resolve("vm"), daemon, containers, clock);
      staging = new VolumeStaging(containers.volumes(), _ -> false, "boot", clock);
      var leases =
          (StandbyLeases)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(),
                  new Class<?>[] {StandbyLeases.class},
                  (_, method, _) -> {
                    leaseCalls.add(id + " " + method.getName());
                    return method.getName().equals("hold") ? onRound.call() : null;
                  });
      var rounds =
          new RoundCopier(
              lab.worker(id).transfers(),
              staging,
              leases,
              job -> {
                freezes.incrementAndGet();
                return new VolumeFreezer(containers, machines, job, clock);
              });
      executor =
          new VolumeJobExecutor(
              new VolumeJobExecutor.Parts(
                  id,
                  staging,
                  new RoundMover(rounds, clock),
                  rounds,
                  leases,
                  idle(VmMigrator.class),
                  null,
                  null,
                  reports::add,
                  clock,
                  VolumeJobExecutor.PATIENCE));
      nodes.add(this);
    }

    void follow(Node source, VolumeJob.Builder... jobs) {
      var orders = VolumeOrders.newBuilder();
      for (var job : jobs) {
        var order = VolumeOrder.newBuilder().setJob(job).setSourceName(source.id);
        orders.addOrders(
            source == this ? order : order.setSourceAddr("127.0.0.1").setSourcePort(source.port));
      }
      executor.follow(orders.build());
    }

    VolumeReport await(VolumeJob.Builder job, Predicate<VolumeReport> wanted)
        throws InterruptedException {
      while (true) {
        var report = reports.take();
        if (report.getJobId().equals(job.getId())
            && report.getPhase() == job.getPhase()
            && wanted.test(report)) {
          return report;
        }
      }
    }

    /// The first round from now on may have begun already.
    void awaitNewRound(VolumeJob.Builder job) throws InterruptedException {
      reports.clear();
      var latest = await(job, VolumeReport::hasRound).getRound().getNumber();
      await(job, report -> report.getRound().getNumber() >= latest + 2);
    }

    Path volume(String name) throws IOException {
      return staging.store().directory().resolve(name);
    }

    void write(String text) throws IOException {
      for (var name : NAMES) {
        staging.store().acquire(CreateVolumeRequest.newBuilder().setName(name).build(), "t", "/d");
        Files.writeString(volume(name).resolve("_data/f"), text);
      }
    }

    List<RetiredVolume> awaitOldCopies(int count, String latest) throws IOException {
      Wait.upTo(Duration.ofSeconds(30))
          .until(() -> staging.spares().list(_ -> true).size() == count);
      var copies = staging.spares().list(_ -> true);
      assertThat(copies).hasSize(count);
      for (var copy : copies.subList(count - NAMES.size(), count)) {
        assertThat(Path.of(copy.getPath(), "_data/f")).hasContent(latest);
      }
      return copies;
    }
  }

  private static <T> T idle(Class<T> type) {
    return type.cast(
        Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (_, _, _) -> null));
  }

  @BeforeEach
  void start() throws IOException {
    lab = new TransferLab(directory);
    a = new Node("a");
    b = new Node("b");
  }

  @AfterEach
  void stop() throws IOException {
    for (var node : nodes) {
      node.executor.close();
      node.containers.close();
    }
    lab.close();
  }

  private static VolumeJob.Builder standby(String id, Node owner, Node target)
      throws InterruptedException {
    var job =
        VolumeJob.newBuilder()
            .setId(id)
            .setType(VolumeJobType.VOLUME_JOB_TYPE_STANDBY)
            .setPhase(VOLUME_JOB_PHASE_COPYING)
            .addAllVolumes(NAMES)
            .setStandby(StandbyConfig.newBuilder().setEvery(Times.proto(Duration.ofMillis(50))))
            .setSourceNodeId(owner.id)
            .setTargetNodeId(target.id);
    owner.follow(owner, job);
    owner.port = owner.await(job, report -> report.getPort() > 0).getPort();
    target.follow(owner, job);
    return job;
  }

  @Test
  void theOwnerHoldsItsLeaseAfterThePromiseAndBeforeTheFirstRoundIsComplete() throws Exception {
    a.write("first");
    b.await(standby("s1", a, b), VolumeReport::hasRound);
    assertThat(List.copyOf(leaseCalls))
        .filteredOn(call -> !call.endsWith("retain"))
        .startsWith("b promise", "a hold");
  }

  @Test
  void aMoveTakesTheStandbyWithTheLastWritesAndTheFormerOwnerBecomesTheNextStandby()
      throws Exception {
    a.write("first");
    var standby = standby("s1", a, b);
    b.await(standby, VolumeReport::hasRound);

    var move = standby.clone().setId("move").setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE);
    move.setStandbyId("s1").clearStandby();
    for (var phase :
        List.of(
            VOLUME_JOB_PHASE_COPYING,
            VOLUME_JOB_PHASE_STOPPING,
            VOLUME_JOB_PHASE_FINISHING,
            VOLUME_JOB_PHASE_SWITCHING)) {
      if (phase == VOLUME_JOB_PHASE_STOPPING) {
        a.write("last");
      }
      for (var node : List.of(a, b)) {
        node.follow(a, standby, move.setPhase(phase));
        node.await(move, VolumeReport::getDone);
      }
    }
    b.follow(a, standby.setPhase(VOLUME_JOB_PHASE_DONE));
    b.await(standby, VolumeReport::getDone);
    assertThat(b.volume("wal/_data/f")).hasContent("last");
    assertThat(b.volume(".standby")).isEmptyDirectory();
    assertThat(b.staging.spares().list(_ -> true)).isEmpty();

    b.write("moved");
    var back = standby("s2", b, a);
    a.await(back, VolumeReport::hasRound);
    a.follow(b, back.setPhase(VOLUME_JOB_PHASE_DONE).setKeepOld(Times.proto(Duration.ofDays(1))));
    assertThat(a.awaitOldCopies(4, "moved").getLast().hasExpiresAt()).isTrue();
  }

  @Test
  void aRoundNamesItsObstacleAndLeavesTheStandbyWholeWhichOutlastsItsOrder() throws Exception {
    a.write("first");
    b.write("stray");
    var standby = standby("s1", a, b);
    b.await(standby, report -> report.getError().contains("it has another volume db"));
    for (var name : NAMES) {
      Files.move(b.volume(name), directory.resolve(name));
    }
    b.await(standby, VolumeReport::hasRound);

    var restore = standby.clone().setId("restore").build();
    a.staging.seal(restore);
    b.await(standby, report -> report.getError().contains("sealed by job restore"));
    a.staging.unseal(restore);
    a.write("second");
    b.awaitNewRound(standby);

    Files.move(a.volume("wal"), directory.resolve("unmounted"));
    b.await(standby, report -> report.getError().contains("volume wal does not exist"));
    a.staging.store().acquire(CreateVolumeRequest.newBuilder().setName("wal").build(), "t", "/d");
    b.await(standby, report -> report.getError().contains("volume wal was created anew"));
    Files.createFile(b.volume(".standby/.stray"));
    b.follow(a);
    assertThat(b.awaitOldCopies(2, "second")).noneMatch(RetiredVolume::hasExpiresAt);
    a.follow(a);
    assertThat(Wait.upTo(Duration.ofSeconds(30)).until(() -> !Files.exists(a.volume(".spool/s1"))))
        .isTrue();
  }

  @Test
  void aRoundTakesNoInstantOfVolumesThatARestoreHasSealedSinceItBegan() throws Exception {
    a.write("first");
    var restore = VolumeJob.newBuilder().setId("restore").addAllVolumes(NAMES).build();
    a.onRound =
        () -> {
          a.write("half restored");
          a.staging.seal(restore);
          return "";
        };
    b.await(standby("s1", a, b), report -> report.getError().contains("sealed by job restore"));
    assertThat(a.freezes).hasValue(0);
  }

  @Test
  void anUnfinishedMoveWithRsyncFailsAndLeavesTheVolumesOnTheSource() throws Exception {
    a.write("first");
    var move = VolumeJob.newBuilder().setId("move").setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE);
    move.setSourceNodeId("a").setTargetNodeId("b").addAllVolumes(NAMES);
    b.staging.reserve(move.build());
    Files.createDirectories(b.staging.staging(move.build()).resolve("db/_data/partial"));

    a.follow(a, move.setPhase(VOLUME_JOB_PHASE_FINISHING));
    assertThat(a.await(move, it -> !it.getError().isEmpty()).getError())
        .contains("repeat the move");

    for (var node : List.of(a, b)) {
      node.follow(a, move.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED));
      node.await(move, VolumeReport::getDone);
    }
    assertThat(a.staging.isSealed("db", move.build())).isFalse();
    assertThat(a.volume("db/_data/f")).hasContent("first");
    assertThat(b.staging.staging(move.build())).doesNotExist();
  }

  @Test
  void onlyTheStandbysNodeGetsRounds() throws Exception {
    a.write("secret");
    var standby = standby("s1", a, b);
    var other = new Node("c");
    other.follow(a, standby.setTargetNodeId("c"));
    var report = other.await(standby, it -> !it.getError().isEmpty());
    assertThat(report.getError()).contains("no order to send these volumes to this node");
    assertThat(report.hasRound()).isFalse();
  }
}
