package dev.skein.worker.volume.job;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FAILED;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.DiskCaches;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.ForgetQuestion;
import dev.skein.proto.v1.ForgetSeriesQuestion;
import dev.skein.proto.v1.InventoryQuestion;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.SnapshotQuestion;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.volume.store.VolumeStaging;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The test is the leader, and decides how each transfer ends. The directories are real.
@Timeout(60)
class VolumeJobExecutorTest {
  private static final String HERE = "here";
  private static final String ONE_OFF = "a".repeat(64);
  private static final CreateVolumeRequest DB =
      CreateVolumeRequest.newBuilder().setName("db").build();
  private static final VolumeJob MOVE =
      VolumeJob.newBuilder()
          .setId("job1")
          .setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE)
          .addVolumes("db")
          .setSourceNodeId("there")
          .setTargetNodeId("there")
          .build();
  private static final VolumeJob OUT = MOVE.toBuilder().setSourceNodeId(HERE).build();
  private static final VolumeJob IN = MOVE.toBuilder().setTargetNodeId(HERE).build();

  private final Set<String> running = ConcurrentHashMap.newKeySet();
  private final BlockingQueue<VolumeReport> reports = new LinkedBlockingQueue<>();

  /// How the next pulls end; "" for success.
  private final BlockingQueue<String> endings = new LinkedBlockingQueue<>();

  /// The steps that were taken with a VM.
  private final List<JobStep> taken = new CopyOnWriteArrayList<>();

  private final AtomicInteger pulling = new AtomicInteger();
  private final AtomicInteger ports = new AtomicInteger();
  private final AtomicInteger backedUp = new AtomicInteger();
  @TempDir Path root;
  private VolumeStore store;
  private VolumeJobExecutor site;
  private VolumeQueryHandler answers;
  private long index;

  private final class Scripted implements VolumeCopier, VmMigrator, BackupEngine {
    @Override
    public void check(RepositoryAccess repository) {}

    @Override
    public void forget(ForgetQuestion question) {}

    @Override
    public void forgetSeries(ForgetSeriesQuestion question) {}

    @Override
    public void mirror(VolumeJob job, Consumer<VolumeProgress> progress) {
      progress.accept(VolumeProgress.newBuilder().setActivity("copying disks").build());
      taken.add(JobStep.MIRROR);
    }

    @Override
    public void handOver(VolumeJob job, Consumer<VolumeProgress> progress) {
      taken.add(JobStep.HAND_OVER);
    }

    @Override
    public void leave(VolumeJob job) {
      taken.add(JobStep.LEAVE);
    }

    @Override
    public void receive(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
        throws IOException, InterruptedException {
      pull(order, staging, progress);
    }

    @Override
    public List<PortConfig> awaitGuest(VolumeJob job) {
      return List.of(PortConfig.newBuilder().setTargetPort(80).build());
    }

    @Override
    public void continueGuest(VolumeJob job) {
      taken.add(JobStep.CONTINUE);
    }

    @Override
    public Duration moveIn(VolumeJob job) {
      return Duration.ofSeconds(1);
    }

    @Override
    public void undo(VolumeJob job) {
      taken.add(JobStep.UNDO);
    }

    @Override
    public void retain(Set<String> jobIds) {}

    @Override
    public Serving serve(VolumeOrder order, Path volumes) {
      ports.incrementAndGet();
      return new Serving() {
        @Override
        public int port() {
          return 7946;
        }

        @Override
        public void close() {
          ports.decrementAndGet();
        }
      };
    }

    @Override
    public long pull(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
        throws IOException, InterruptedException {
      pulling.incrementAndGet();
      try {
        var ending = endings.take();
        if (!ending.isEmpty()) {
          throw ending.equals("full") ? new PermanentFailure(ending) : new IOException(ending);
        }
        Files.createDirectories(staging.resolve("db/_data"));
        ChecksummedFile.write(staging.resolve("db/volume"), new byte[0], false);
        return 42;
      } finally {
        pulling.decrementAndGet();
      }
    }

    @Override
    public VolumeReport backUp(VolumeOrder order, Path volumes, Consumer<VolumeProgress> progress) {
      return VolumeReport.newBuilder().setBytes(backedUp.incrementAndGet()).build();
    }

    @Override
    public VolumeReport tidy(VolumeOrder order, Consumer<VolumeProgress> progress) {
      return VolumeReport.newBuilder().setWarning("tidied").build();
    }

    @Override
    public VolumeReport restore(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
        throws IOException {
      throw new IOException("wrong password");
    }

    @Override
    public VolumeAnswer snapshots(SnapshotQuestion question) throws IOException {
      throw new IOException("wrong password");
    }
  }

  @BeforeEach
  void start() {
    var clock = InstantSource.system();
    store = new VolumeStore(root, clock);
    var shelf = new VolumeStaging(store, running::contains, "boot", clock);
    var scripted = new Scripted();
    var parts =
        new VolumeJobExecutor.Parts(
            HERE,
            shelf,
            scripted,
            null,
            (StandbyLeases)
                Proxy.newProxyInstance(
                    getClass().getClassLoader(),
                    new Class<?>[] {StandbyLeases.class},
                    (_, _, _) -> null),
            scripted,
            scripted,
            null,
            reports::add,
            clock,
            Duration.ofMillis(700));
    site = new VolumeJobExecutor(parts);
    answers = new VolumeQueryHandler(site, parts);
  }

  @AfterEach
  void stop() {
    answers.close();
    site.close();
  }

  private void restart() {
    stop();
    reports.clear();
    start();
  }

  private static VolumeOrder.Builder order(VolumeJob job, VolumeJobPhase phase) {
    return VolumeOrder.newBuilder()
        .setJob(job.toBuilder().setPhase(phase))
        .setSourceName("w1")
        .setTargetName("w2")
        .setSourcePort(7946);
  }

  private void tell(VolumeOrder.Builder... orders) {
    var all = VolumeOrders.newBuilder().setIndex(++index);
    List.of(orders).forEach(all::addOrders);
    site.follow(all.build());
  }

  private VolumeReport report(Predicate<VolumeReport> wanted) throws InterruptedException {
    while (true) {
      var report = reports.take();
      if (wanted.test(report)) {
        return report;
      }
    }
  }

  private VolumeReport result(VolumeJob job, VolumeJobPhase phase) throws InterruptedException {
    tell(order(job, phase));
    return report(each ->
        each.getJobId().equals(job.getId())
            && each.getPhase() == phase
            && (each.getDone() || !each.getError().isEmpty()));
  }

  private void waits(String reason) throws InterruptedException {
    report(each -> each.getProgress().getActivity().contains(reason));
  }

  private static void await(Callable<Boolean> condition) throws Exception {
    Wait.upTo(Duration.ofMinutes(2))
        .every(Duration.ofMillis(10))
        .require("the executor", condition::call);
  }

  private VolumeAnswer ask(VolumeQuestion.Builder question) throws InterruptedException {
    return answers.answer(question.setId("q").build());
  }

  @Test
  void aSourceServesSealsAndRetiresAcrossRestarts() throws Exception {
    var job = OUT.toBuilder().setKeepOld(Times.proto(Duration.ofMillis(500))).build();
    store.acquire(DB, "task", "/d");
    running.add("task");
    assertThat(result(job, VOLUME_JOB_PHASE_COPYING).getPort()).isEqualTo(7946);
    tell(order(job, VOLUME_JOB_PHASE_STOPPING));
    waits("to stop");
    running.clear();
    report(each -> each.getDone() && each.getPhase() == VOLUME_JOB_PHASE_STOPPING);
    assertThat(ports).hasValue(1);

    restart();
    tell();
    assertThat(ports).hasValue(0);
    assertThat(store.guard().sealOf("db")).isEqualTo("job1");
    assertThat(site.straySeals()).singleElement().asString().contains("job1", "db/seal");
    assertThat(result(job, VOLUME_JOB_PHASE_FINISHING).getPort()).isEqualTo(7946);
    assertThat(site.straySeals()).isEmpty();
    assertThat(result(job, VOLUME_JOB_PHASE_SWITCHING).getDone()).isTrue();
    assertThat(ports).hasValue(0);
    assertThat(root.resolve(".retired/job1/db")).exists();

    restart();
    tell();
    await(() -> root.toFile().list().length == 2 && !Files.exists(root.resolve(".retired/job1")));
  }

  @Test
  void aTargetTriesAgainAndPlacesItsCopyEvenIfItMissedTheSwitch() throws Exception {
    endings.addAll(List.of("connection refused", "", ""));
    assertThat(result(IN, VOLUME_JOB_PHASE_COPYING).getBytes()).isEqualTo(42);
    assertThat(result(IN, VOLUME_JOB_PHASE_FINISHING).getDone()).isTrue();
    restart();
    assertThat(result(IN, VOLUME_JOB_PHASE_FINISHING).getDone()).as("without a pull").isTrue();
    assertThat(store.names()).isEmpty();
    assertThat(result(IN, VOLUME_JOB_PHASE_DONE).getDone()).isTrue();
    assertThat(store.names()).containsExactly("db");
  }

  private static VolumeJob migration(VolumeJob move) {
    return move.toBuilder()
        .setType(VolumeJobType.VOLUME_JOB_TYPE_MIGRATION)
        .setTaskId("vm")
        .build();
  }

  @Test
  void aMigrationSealsUnderItsRunningMachineButUnderNoOtherTask() throws Exception {
    var job = migration(OUT);
    store.acquire(DB, "vm", "/");
    running.add("vm");
    tell(order(job, VOLUME_JOB_PHASE_COPYING));
    assertThat(report(each -> !each.getDone()).getPort()).isEqualTo(7946);
    assertThat(result(job, VOLUME_JOB_PHASE_FINISHING).getDone()).isTrue();
    assertThat(store.guard().sealOf("db")).isEqualTo("job1");
    assertThat(result(job, VOLUME_JOB_PHASE_FAILED).getDone()).isTrue();
    assertThat(taken).containsExactly(JobStep.MIRROR, JobStep.HAND_OVER, JobStep.UNDO);
    assertThat(ports).hasValue(0);

    store.acquire(DB, "other", "/d");
    running.add("other");
    assertThat(result(job.toBuilder().setId("job2").build(), VOLUME_JOB_PHASE_COPYING).getError())
        .isEqualTo("another task runs with volume db");
  }

  @Test
  void aTargetThatMissedTheSwitchPlacesTheVolumesAndLeavesTheGuestToItsAssignment()
      throws Exception {
    var job = migration(IN);
    endings.add("");
    assertThat(result(job, VOLUME_JOB_PHASE_COPYING).getDone()).isTrue();
    assertThat(root.resolve(".staging/job1/.kept")).doesNotExist();
    assertThat(result(job, VOLUME_JOB_PHASE_FINISHING).getTaskPortsCount()).isOne();
    restart();
    assertThat(result(job, VOLUME_JOB_PHASE_DONE).getPause().getSeconds()).isOne();
    assertThat(store.names()).containsExactly("db");
    assertThat(taken).isEmpty();
  }

  @Test
  void aCopyGivesUpAfterItsPatienceOrAtOnceOnAFullDisk() throws Exception {
    endings.addAll(List.of("refused", "refused", "full", ""));
    assertThat(result(IN, VOLUME_JOB_PHASE_COPYING).getError())
        .isEqualTo("cannot copy from node w1: refused");
    assertThat(result(IN, VOLUME_JOB_PHASE_FINISHING).getError()).isEqualTo("full");
    assertThat(result(IN, VOLUME_JOB_PHASE_FAILED).getDone()).isTrue();
    assertThat(root.resolve(".staging")).isEmptyDirectory();
  }

  @Test
  void twoCopiesRunAtOnceAndEndWithTheirOrders() throws Exception {
    var orders = new VolumeOrder.Builder[3];
    for (var i = 0; i < orders.length; i++) {
      var job = IN.toBuilder().setId("job" + i).setVolumes(0, "db" + i).build();
      orders[i] = order(job, VOLUME_JOB_PHASE_COPYING);
    }
    tell(orders);
    waits("other jobs");
    await(() -> pulling.get() == VolumeJobScheduler.SLOTS);
    site.follow(VolumeOrders.newBuilder().setIndex(index - 1).build());
    assertThat(site.isOrdered("job0")).isTrue();

    tell();
    await(() -> Objects.requireNonNull(root.resolve(".staging").toFile().list()).length == 0);
    assertThat(pulling).hasValue(0);
    await(() -> root.toFile().list().length == 1);
  }

  @Test
  void aRunningOneOffContainerFailsAJobThatWouldWaitForIt() throws Exception {
    store.acquire(DB, ONE_OFF, "/d");
    running.add(ONE_OFF);
    assertThat(result(OUT, VOLUME_JOB_PHASE_COPYING).getError())
        .isEqualTo("container aaaaaaaaaaaa runs with volume db: stop it first");
  }

  @Test
  void aLostSourceRetiresItsCopyOnceItsTaskHasStopped() throws Exception {
    var restore =
        OUT.toBuilder().setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE).setSourceLost(true);
    store.acquire(DB, "task", "/d");
    running.add("task");
    var back = IN.toBuilder().setId("back").build();
    endings.add("");
    tell(order(back, VOLUME_JOB_PHASE_COPYING), order(restore.build(), VOLUME_JOB_PHASE_DONE));
    waits("earlier job");
    assertThat(store.names()).containsExactly("db");
    running.clear();
    report(each -> each.getDone() && each.getJobId().equals("back"));
    assertThat(root.resolve(".retired/job1/db")).exists();
  }

  @Test
  void aBackupIsNotRepeatedAndATaskWaitsForItsEnd() throws Exception {
    var stop = BackupConsistency.BACKUP_CONSISTENCY_STOP;
    var job =
        OUT.toBuilder()
            .setType(VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
            .clearTargetNodeId()
            .setBackup(VolumeBackupConfig.newBuilder().setConsistency(stop));
    store.acquire(DB, "task", "/d");
    assertThat(result(job.build(), VOLUME_JOB_PHASE_FINISHING).getBytes()).isEqualTo(1);
    restart();
    result(job.setSourceDone(VOLUME_JOB_PHASE_FINISHING).build(), VOLUME_JOB_PHASE_FINISHING);
    assertThat(backedUp).hasValue(1);

    store
        .guard()
        .setReplicas(_ -> {
          tell(order(job.build(), VOLUME_JOB_PHASE_DONE));
          return "db.1";
        });
    store.acquire(DB, "next", "/d");
    assertThat(report(each -> each.getPhase() == VOLUME_JOB_PHASE_DONE).getWarning())
        .isEqualTo("tidied");
  }

  @Test
  void theInventoryCountsHardLinksOnceAndHolesNotAtAll() throws Exception {
    var data = Path.of(store.acquire(DB, ONE_OFF, "/d").getMountpoint());
    running.add(ONE_OFF);
    Files.createLink(data.resolve("link"), Files.write(data.resolve("file"), new byte[1 << 20]));
    try (var sparse = new RandomAccessFile(data.resolve("sparse").toFile(), "rw")) {
      sparse.setLength(1L << 30);
    }
    var plain = VolumeQuestion.newBuilder().setInventory(InventoryQuestion.getDefaultInstance());
    await(() -> ask(plain).getInventory().getVolumes(0).getFiles() == 3);

    Files.createFile(data.resolve("more"));
    var measure = InventoryQuestion.newBuilder().addMeasure("db").addMeasure("absent");
    var inventory = ask(VolumeQuestion.newBuilder().setInventory(measure)).getInventory();
    assertThat(inventory.getVolumes(0).getFiles()).isEqualTo(4);
    assertThat(inventory.getVolumes(0).getBytes()).isBetween(1L << 20, 3L << 19);
    assertThat(inventory.getVolumes(0).getContainersList()).containsExactly(ONE_OFF);
    assertThat(inventory.getFreeBytes()).isPositive();
    assertThat(inventory.getFreeFiles()).isPositive();
    assertThat(ask(VolumeQuestion.newBuilder().setDiscard("x")).getError()).contains("no such");
  }

  @Test
  void theInventoryCountsCachesAsFreeWithoutDeletingThem() throws Exception {
    var size = 1L << 50;
    var cache =
        new DiskCaches.Cache() {
          @Override
          public DiskCaches.Amount reclaimable(Path path) {
            return path.startsWith(root)
                ? new DiskCaches.Amount(size, size)
                : DiskCaches.Amount.NONE;
          }

          @Override
          public boolean reclaim(Path path, DiskCaches.Goal goal) {
            assertThat(path.startsWith(root)).isFalse();
            return false;
          }
        };
    DiskCaches.register(cache);
    try {
      var plain = VolumeQuestion.newBuilder().setInventory(InventoryQuestion.getDefaultInstance());
      var inventory = ask(plain).getInventory();
      assertThat(inventory.getFreeBytes()).isGreaterThan(size);
      assertThat(inventory.getFreeFiles()).isGreaterThan(size);
    } finally {
      DiskCaches.unregister(cache);
    }
  }

  /// A new leader does not know it, and the first report in its session may be dropped.
  @Test
  void aSourceRepeatsItsPortAfterItsWorkIsRecorded() throws Exception {
    store.acquire(DB, "task", "/d");
    result(
        OUT.toBuilder().setSourceDone(VOLUME_JOB_PHASE_COPYING).build(), VOLUME_JOB_PHASE_COPYING);
    assertThat(reports.take().getPort()).isEqualTo(7946);
  }
}
