package dev.skein.worker.volume.restic;

import static dev.skein.proto.v1.BackupConsistency.BACKUP_CONSISTENCY_COMMAND;
import static dev.skein.proto.v1.BackupConsistency.BACKUP_CONSISTENCY_FREEZE;
import static dev.skein.proto.v1.BackupConsistency.BACKUP_CONSISTENCY_STOP;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.host.file.SelinuxLabel;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Subprocess;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.ForgetSeriesQuestion;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.sandbox.Server;
import dev.skein.worker.volume.FileCache;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// With the real restic, sshd and containerd. Each run of restic takes most of a second to derive
/// its key, so most variants are left to a release.
@Tag("root")
class ResticBackupsTest {
  /// Never has a higher number in `b` than in `a`, nor one that is lower by more than 1.
  private static final String WRITER =
      "i=0; while :; do i=$((i+1)); echo $i >/a/n.new; mv /a/n.new /a/n; echo $i >/b/n.new; mv"
          + " /b/n.new /b/n; usleep 20000; done";

  private static final String DESCRIBE =
      "find . -printf '%p %y %U:%G %m %T@ %n %l\\n"
          + "' | sort; find . -type f | sort | xargs -d '\\n"
          + "' cksum";

  // Null without root.
  private static ContainerLab containers;

  @TempDir private Path directory;
  private BackupLab lab;

  @BeforeAll
  static void start() throws Exception {
    containers = new ContainerLab();
  }

  @AfterAll
  static void stop() throws Exception {
    if (containers != null) {
      containers.close();
    }
  }

  @BeforeEach
  void open() throws IOException {
    lab = new BackupLab(containers.runtime(), directory);
  }

  /// Starts a task of the service `db` with the volumes `NAME-a` and `NAME-b`.
  private RunningTask writer(String id, String name) throws Exception {
    var mount = "mounts {type: MOUNT_TYPE_VOLUME source: '%1$s-%2$s' target: '/%2$s'}";
    var spec =
        ContainerLab.script(
            id, containers.image, mount.formatted(name, "a") + mount.formatted(name, "b"), WRITER);
    var metadata = AssignedTask.newBuilder().setServiceName("db").build().toByteString();
    var task = containers.run(spec, new StartResources(Map.of(), metadata, null, List.of()));
    ContainerLab.await(() -> Files.exists(lab.data(name + "-b").resolve("n")));
    return task;
  }

  private static long number(Path data) throws IOException {
    return Long.parseLong(Files.readString(data.resolve("n")).strip());
  }

  private void awaitWrites(String volume) throws Exception {
    var before = number(lab.data(volume));
    ContainerLab.await(() -> number(lab.data(volume)) > before + 1);
  }

  @Test
  void aVolumeComesBackAsItWas() throws Exception {
    var data = lab.data("whole");
    lab.run(
        data,
        """
        mkdir -p 'a dir/empty'; echo one >'a dir/ö'; ln 'a dir/ö' hard; ln -s /nowhere link; mkfifo pipe
        echo two >tool; chown -hR 70:71 .; chmod 4750 tool; chmod 2700 .; touch -d 2001-02-03T04:05:06.789 . tool
        """);
    Files.setAttribute(data.resolve("tool"), "user:colour", new byte[] {1, 2});
    var before = lab.run(data, DESCRIBE);
    Files.writeString(data.resolveSibling("volume"), "tags");
    var order = lab.stopped("whole");

    var report = lab.backUp(order);
    var snapshot = report.getSnapshots(0);
    assertThat(snapshot.toBuilder().clearId().clearTime().build())
        .isEqualTo(order.getJob().getSnapshots(0));
    assertThat(report.getBytes()).isEqualTo(16);
    assertThat(report.getResticId()).hasSize(64);
    var copy = lab.restore(snapshot);
    assertThat(lab.run(copy, DESCRIBE)).isEqualTo(before).isEqualTo(lab.run(data, DESCRIBE));
    assertThat((byte[]) Files.getAttribute(copy.resolve("tool"), "user:colour"))
        .containsExactly(1, 2);
    assertThat(copy.resolveSibling("volume")).hasContent("tags");
  }

  /// Under SELinux, restored files get a label that restic may not remove. Here a directory has one
  /// beforehand.
  @Test
  void labelsOfSelinuxFailNoRestore() throws Exception {
    var data = lab.data("labelled");
    Files.setAttribute(
        Files.writeString(data.resolve("file"), "one"), "user:colour", new byte[] {1});
    Libc.call("setxattr", data, "user.a/" + SelinuxLabel.ATTRIBUTE, "b", 1, 0);
    var snapshot = lab.backUp(lab.stopped("labelled")).getSnapshots(0);
    var staging = directory.resolve("staging");
    var copy = Files.createDirectories(staging.resolve("copy/_data"));
    for (var labelled : List.of(staging, copy)) {
      Libc.call("setxattr", labelled, SelinuxLabel.ATTRIBUTE, "own", 3, 0);
    }

    var order = VolumeOrder.newBuilder().setRepository(lab.access);
    order.getJobBuilder().addVolumes("copy").addSnapshots(snapshot);
    lab.backups.restore(order.build(), staging, _ -> {});

    assertThat(SelinuxLabel.isAssignedIn(copy)).isTrue();
    assertThat((byte[]) Files.getAttribute(copy.resolve("file"), "user:colour")).containsExactly(1);
    assertThat(Libc.call("getxattr", copy, "user.a/" + SelinuxLabel.ATTRIBUTE, 0, 0)).isOne();
  }

  /// The words are those of restic 0.17, which has no flag for labels.
  @Test
  void aRestoreThatStumblesOverLabelsFailsAndNamesTheRepair() throws Exception {
    var script =
        """
        echo 'ignoring error for /a: xattr.LRemove /v/a security.selinux: permission denied' >&2
        echo 'Fatal: There were 1 errors' >&2
        exit 1
        """;
    var restic =
        new ResticProcess(Subprocess.of("sh", "-c", script), Path.of("/dev/null"), "", _ -> {});
    assertThatThrownBy(
            () -> restic.await(out -> out.lines().count(), Duration.ofMinutes(1), _ -> {}))
        .hasMessageContaining("install restic 0.18 or later");
  }

  @Test
  void frozenVolumesAreOfOneMoment() throws Exception {
    writer("frozen", "frozen");
    var order = lab.order(BACKUP_CONSISTENCY_FREEZE, "frozen-a", "frozen-b");
    var made = lab.backUp(order).getSnapshotsList();
    awaitWrites("frozen-b");
    containers.runtime().remove("frozen");

    assertThat(number(lab.restore(made.get(0))) - number(lab.restore(made.get(1))))
        .isBetween(0L, 1L);
    assertThat(made.get(0).getTime()).isEqualTo(made.get(1).getTime());
    assertThat(lab.list()).containsExactlyInAnyOrderElementsOf(made);
    lab.run(
        directory,
        "restic restore latest --tag skein,volume=frozen-a --target plain; test -s plain/_data/n");
    var next = lab.order(BACKUP_CONSISTENCY_STOP, "frozen-a");
    lab.backUp(next);
    order.getJobBuilder().clearSnapshots().addAllSnapshots(made);
    assertThat(lab.backups.tidy(order.build(), _ -> {}).getWarning()).isEmpty();
    assertThat(lab.run(directory, "restic snapshots"))
        .as("the parents of the next backups stay, and the drafts of the next job")
        .contains("6 snapshots");
  }

  @Test
  @ReleaseOnly(cheaper = {"LargeFilesTest", "ResticBackupsTest#aVolumeComesBackAsItWas"})
  void stoppedVolumesAreCopiedWithoutTheRepositoryAndOnlyWhereTheyChanged() throws Exception {
    var data = lab.data("staged");
    lab.run(
        data,
        "head -c 5M /dev/urandom >cold; echo old >same; echo l >one; ln one two; chmod 640 cold");
    var settled = InstantSource.offset(InstantSource.system(), Duration.ofSeconds(10));
    var backups =
        new ResticBackups(
            containers.runtime(),
            BackupLab.vms(containers.runtime(), directory),
            directory.resolve("cache"),
            settled);
    var order = lab.order(BACKUP_CONSISTENCY_STOP, "staged");
    backups.backUp(order.build(), lab.volumes, _ -> {});
    lab.run(data, "touch -r same ../time; echo new >same; touch -r ../time same; echo more >added");
    var before = lab.run(data, DESCRIBE);

    lab.run(directory, "mv 're po' away");
    order.getJobBuilder().setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING);
    assertThat(backups.backUp(order.build(), lab.volumes, _ -> {}).getCopied()).isTrue();
    var kibibytes = lab.run(lab.volumes, "du -s .staging/" + order.getJob().getId() + " | cut -f1");
    assertThat(Long.parseLong(kibibytes.strip())).isLessThan(1024);

    lab.run(directory, "mv away 're po'");
    lab.run(data, "echo late >cold; rm added");
    order.getJobBuilder().setUploading(true);
    var made = backups.backUp(order.build(), lab.volumes, _ -> {}).getSnapshots(0);
    assertThat(lab.run(lab.restore(made), DESCRIBE)).isEqualTo(before);
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#aVolumeComesBackAsItWas")
  void aCheckFindsDamagedData() throws Exception {
    lab.run(lab.data("checked"), "head -c 1M /dev/urandom >file");
    lab.backUp(lab.stopped("checked"));
    lab.backups.check(lab.access.build());
    lab.run(
        directory,
        "echo damage | dd of=\"$(find 're po/data' -size +500k)\" bs=1 seek=99 conv=notrunc");
    assertThatThrownBy(() -> lab.backups.check(lab.access.build()))
        .hasMessageContaining("exit code 1");
  }

  @Test
  void aFreezeEndsWithItsLimitAStopOrTheNextDaemon() throws Exception {
    var task = writer("limit", "limit");
    var job = lab.order(BACKUP_CONSISTENCY_FREEZE, "limit-a").getJob();
    var users =
        new VolumeFreezer(
            containers.runtime(),
            BackupLab.vms(containers.runtime(), containers.directory),
            job,
            InstantSource.system());
    assertThatThrownBy(() ->
            users.whileFrozen(Duration.ofMillis(100), _ -> containers.runtime().awaitThaw("limit")))
        .hasMessageContaining("thawed after the limit of 100ms");
    awaitWrites("limit-b");

    assertThatThrownBy(() ->
            users.whileFrozen(
                Duration.ofMinutes(1),
                _ -> containers.runtime().stop("limit", Signal.KILL, Duration.ZERO).join()))
        .isInstanceOf(VolumeFreezer.TaskChangedException.class);
    assertThat(task.exit().get().signal()).isEqualTo(Signal.KILL);

    writer("adopted", "adopted");
    var prepared = containers.runtime().prepareFreeze("adopted", Duration.ofHours(1));
    awaitWrites("adopted-b");
    prepared.close();
    prepared.start();
    awaitWrites("adopted-b");
    try (var freeze = containers.runtime().freeze("adopted", Duration.ofHours(1))) {
      assertThat(freeze.settle()).isTrue();
      containers.withoutRuntime(() -> {});
      containers.runtime().adopt();
      awaitWrites("adopted-b");
    }
    containers.runtime().remove("adopted");
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#frozenVolumesAreOfOneMoment")
  void aTaskThatStartsAfterTheDraftIsFrozenToo() throws Exception {
    lab.data("late-a");
    var passes = new AtomicInteger();
    lab.progress =
        now -> {
          if (now.getFrozen() && passes.getAndIncrement() == 0) {
            assertThatNoException().isThrownBy(() -> writer("late", "late"));
          }
        };
    var report = lab.backUp(lab.order(BACKUP_CONSISTENCY_FREEZE, "late-a"));
    containers.runtime().remove("late");
    assertThat(lab.list()).isEqualTo(report.getSnapshotsList());
    assertThat(number(lab.restore(report.getSnapshots(0)))).isPositive();
  }

  @Test
  @ReleaseOnly(cheaper = {"LargeFilesTest", "ResticBackupsTest#aVolumeComesBackAsItWas"})
  void writesThroughAMappingDuringTheFirstPassAreNotLost() throws Exception {
    var file = lab.data("mapped").resolve("[d] $b*");
    var order = lab.order(BACKUP_CONSISTENCY_STOP, "mapped");
    try (var channel =
        FileChannel.open(
            file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      var memory = channel.map(FileChannel.MapMode.READ_WRITE, 0, 8);
      var first = new FutureTask<>(() -> lab.backUp(order));
      Thread.ofVirtual().start(first);
      ContainerLab.await(() -> memory.putLong(0, memory.getLong(0) + 1) != null && first.isDone());
      assertThat(first.get().getSnapshotsList()).isEmpty();
    }
    assertThat(lab.list()).as("drafts").isEmpty();
    order.getJobBuilder().setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING);
    assertThat(lab.backUp(order).getCopied()).isTrue();
    order.getJobBuilder().setUploading(true);
    var copy = lab.restore(lab.backUp(order).getSnapshots(0));
    assertThat(copy.resolve(file.getFileName())).hasSameBinaryContentAs(file);
  }

  @Test
  void aCommandRunsInTheTaskAndItsFailureHasTheEndOfItsOutput() throws Exception {
    writer("command", "command");
    var job =
        lab.order(BACKUP_CONSISTENCY_COMMAND, "command-a").getJobBuilder().setBackupService("db");
    command(job, "echo dump >/a/dump").runCommand(BackupTasks.COMMAND_LIMIT);
    assertThat(lab.data("command-a").resolve("dump")).hasContent("dump");

    assertThatThrownBy(() ->
            command(job, "seq 99999; echo no room; exit 4").runCommand(BackupTasks.COMMAND_LIMIT))
        .hasMessageContaining("exit code 4")
        .hasMessageEndingWith("99999\\nno room");
    assertThatThrownBy(() -> command(job, "sleep 999").runCommand(Duration.ofMillis(1)))
        .hasMessageContaining("was killed after 1ms");
    assertThatThrownBy(() ->
            command(job.setBackupService("web"), "true").runCommand(BackupTasks.COMMAND_LIMIT))
        .hasMessageContaining("no task of web runs");
    containers.runtime().remove("command");
  }

  private static BackupTasks command(VolumeJob.Builder job, String script) {
    job.getBackupBuilder().clearCommand().addAllCommand(List.of("sh", "-c", script));
    return new BackupTasks(
        containers.runtime(),
        BackupLab.vms(containers.runtime(), containers.directory),
        job.build(),
        InstantSource.system());
  }

  @Test
  void theRetentionFollowsAMoveAndSparesOtherSeriesAndBackupsByHand() throws Exception {
    Files.writeString(lab.data("kept").resolve("file"), "one");
    var otherReplica = lab.stopped("kept");
    otherReplica.getJobBuilder().getSnapshotsBuilder(0).setReplicas(0, "db.2");
    var otherSwarm = lab.stopped("kept");
    otherSwarm.getJobBuilder().getSnapshotsBuilder(0).setSwarm("other");
    var moved = lab.stopped("kept");
    moved.getJobBuilder().getSnapshotsBuilder(0).setNode("w2");
    var first = lab.stopped("kept");
    first.getJobBuilder().setOrigin("schedule");
    moved.getJobBuilder().setOrigin("schedule").getBackupBuilder().setKeepLast(1);
    var made = new ArrayList<VolumeSnapshot>();
    for (var order : List.of(first, lab.stopped("kept"), otherReplica, otherSwarm, moved)) {
      made.addFirst(lab.backUp(order).getSnapshots(0));
    }

    assertThat(lab.run(directory, "restic cat snapshot " + made.getFirst().getId()))
        .contains(made.get(3).getId());
    var ofNewOwner = moved.clone();
    ofNewOwner
        .getJobBuilder()
        .setRetentionSince(Times.timestamp(Times.instant(made.get(4).getTime()).plusMillis(1)));
    assertThat(lab.backups.tidy(ofNewOwner.build(), _ -> {}).getWarning()).isEmpty();
    assertThat(lab.list("kept", "unknown")).isEqualTo(made);
    assertThat(lab.backups.tidy(moved.build(), _ -> {}).getWarning()).isEmpty();
    assertThat(lab.list("kept", "unknown")).isEqualTo(made.subList(0, 4));
  }

  @Test
  @ReleaseOnly(
      cheaper = "ResticBackupsTest#theRetentionFollowsAMoveAndSparesOtherSeriesAndBackupsByHand")
  void aPartialBackupIsNotListedEvenIfALockKeepsItThere() throws Exception {
    var data = lab.data("deep");
    var good = lab.backUp(lab.stopped("deep")).getSnapshotsList();
    var other = lab.shell(directory, "exec restic backup --stdin").start();
    try {
      // Even root can't read a path that is this long. Only GNU's mkdir makes it.
      lab.run(data, "/usr/bin/mkdir -p $(for i in $(seq 20); do printf '%0250d/' 0; done)");
      ContainerLab.await(() -> lab.run(directory, "ls 're po/locks'").length() > 1);
      assertThatThrownBy(() -> lab.backUp(lab.stopped("deep")))
          .hasMessageContaining("volume deep can be read only in part");
      assertThat(lab.list()).isEqualTo(good);
    } finally {
      other.destroyForcibly().waitFor();
      lab.run(data, "rm -r 0*");
    }
    assertThat(lab.backups.tidy(lab.stopped("another").build(), _ -> {}).getWarning())
        .as("despite the stale lock")
        .isEmpty();
    assertThat(lab.list()).as("after the retention of another volume").isEqualTo(good);
    assertThat(lab.run(directory, "restic snapshots")).contains("1 snapshots");
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#aVolumeComesBackAsItWas")
  void holesNeedNoRoomIfResticCanMakeThem() throws Exception {
    lab.run(lab.data("sparse"), "echo start >file; truncate -s 100M file");
    lab.run(lab.data("dense"), "head -c 20M /dev/urandom >file");
    var made = lab.backUp(lab.stopped("dense", "sparse")).getSnapshotsList();
    var small = Files.createDirectory(directory.resolve("small"));
    var order = VolumeOrder.newBuilder().setRepository(lab.access);
    var job = order.getJobBuilder().addVolumes("copy").addSnapshots(made.get(0));
    ThrowingCallable restore = () -> lab.backups.restore(order.build(), small, _ -> {});
    lab.run(small, "mount -t tmpfs -o size=16m none $PWD; mkdir $PWD/copy");
    try {
      assertThatThrownBy(restore)
          .hasMessageContaining("needs 20 MiB, but the node has only 16 MiB");
      assertThat(small.resolve("copy")).isEmptyDirectory();

      job.setSnapshots(0, made.get(1));
      if (lab.run(directory, "restic restore --help").contains("--sparse")) {
        assertThatNoException().isThrownBy(restore);
        assertThat(small.resolve("copy/_data/file"))
            .hasSameBinaryContentAs(lab.data("sparse").resolve("file"));
      } else {
        assertThatThrownBy(restore).hasMessageContaining("holes in files count");
      }
    } finally {
      lab.run(directory, "umount small");
    }
  }

  @Test
  @ReleaseOnly(cheaper = "XfsRoundTest#aStandbyTakesTheInodesOfCaches")
  void aRestoreTakesTheSpaceAndInodesOfCachesAndSaysWhenInodesRunOut() throws Exception {
    lab.run(lab.data("many"), "head -c 6M /dev/urandom >file; seq 300 | xargs touch");
    var order = VolumeOrder.newBuilder().setRepository(lab.access);
    var made = lab.backUp(lab.stopped("many")).getSnapshots(0);
    order.getJobBuilder().addVolumes("copy").addSnapshots(made);
    var small = Files.createDirectory(directory.resolve("small"));
    ThrowingCallable restore = () -> lab.backups.restore(order.build(), small, _ -> {});
    lab.run(directory, "mount -t tmpfs -o size=16m,nr_inodes=1000 none small");
    try {
      for (var filler : List.of("head -c 12M /dev/zero >file", "seq 800 | xargs touch")) {
        lab.run(small, "rm -rf copy; mkdir copy cache; cd cache; " + filler);
        try (var _ = new FileCache(List.of(small.resolve("cache")))) {
          assertThatNoException().isThrownBy(restore);
        }
        assertThat(small.resolve("cache")).doesNotExist();
        assertThat(small.resolve("copy/_data/300")).exists();
      }

      lab.run(small, "rm -rf copy; mkdir copy; seq 800 | xargs touch");
      assertThatThrownBy(restore)
          .hasMessageMatching("the restore has 30\\d files, but the node has only 19\\d inodes.*");
    } finally {
      lab.run(directory, "umount small");
    }
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#onlyTheKnownRepositoryIsUsed")
  void aSilentRepositoryIsNamedWhileTheBackupWaitsAndWhenItFails() throws Exception {
    lab.data("silent");
    var activities = new ArrayList<String>();
    lab.progress = now -> activities.add(now.getActivity());
    lab.access.setKeys(ByteString.copyFromUtf8("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n"));
    try (var server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      lab.spec().setKeysSecret("keys");
      lab.spec().setUrl("s3:http://127.0.0.1:%d/bucket".formatted(server.getLocalPort()));
      var name = "repository safe at " + lab.spec().getUrl();

      assertThatThrownBy(() -> lab.backUp(lab.stopped("silent")))
          .hasMessageStartingWith(name + ": no answer for 30s");
      assertThat(activities).contains("waiting for " + name);
    }
  }

  @Test
  void onlyTheKnownRepositoryIsUsed() throws Exception {
    lab.data("known");
    assertThatThrownBy(lab::list)
        .hasMessageContaining("repository safe: this node finds no repository");
    lab.access.getRepositoryBuilder().setResticId("0".repeat(64));
    assertThatThrownBy(() -> lab.backUp(lab.stopped("known")))
        .hasMessageContaining("same shared file system");
    assertThat(Path.of(lab.spec().getUrl())).doesNotExist();
    lab.run(directory, "restic init");
    assertThatThrownBy(lab::list).hasMessageContaining("finds another repository");
    lab.access.setPassword(ByteString.copyFromUtf8("hunter2"));
    assertThatThrownBy(lab::list)
        .hasMessageContaining("the password is wrong")
        .hasMessageNotContaining("hunter2");
    assertThat(lab.backups.tidy(lab.stopped("known").build(), _ -> {}).getWarning())
        .contains("password is wrong");
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#onlyTheKnownRepositoryIsUsed")
  void anSftpServerNeedsTheRightKeys() throws Exception {
    lab.run(
        directory,
        "mkdir -p /run/sshd; for k in host user other; do ssh-keygen -q -t ed25519 -N '' -f $k;"
            + " done");
    int port;
    try (var free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    var config =
        """
        ListenAddress 127.0.0.1:%2$d
        HostKey %1$s/host
        AuthorizedKeysFile %1$s/user.pub
        PidFile %1$s/pid
        StrictModes no
        Subsystem sftp internal-sftp
        """
            .formatted(directory, port);
    Server.create(
        directory.resolve("sshd"), config, "listening", List.of(), "/usr/sbin/sshd", "-De", "-f");
    var sshd =
        ProcessHandle.of(
                Long.parseLong(
                    lab.run(directory, "until test -s pid; do sleep 0.1; done; cat pid").strip()))
            .orElseThrow();
    var host = "[127.0.0.1]:" + port + " ";
    try {
      lab.spec()
          .setUrl("sftp://root@127.0.0.1:%d/%s/far".formatted(port, directory))
          .setKeysSecret("key");
      lab.spec().setTrust(host + Files.readString(directory.resolve("other.pub")));
      lab.access.setKeys(ByteString.copyFromUtf8(Files.readString(directory.resolve("other"))));
      assertThatThrownBy(lab::list).hasMessageContaining("host key is not a trusted one");
      lab.spec().setTrust(host + Files.readString(directory.resolve("host.pub")));
      assertThatThrownBy(lab::list).hasMessageContaining("refuses the SSH key");

      var key = Files.readString(directory.resolve("user")).strip().replace("\n", "\r\n");
      lab.access.setKeys(ByteString.copyFrom(key, StandardCharsets.UTF_16));
      Files.writeString(lab.data("far").resolve("file"), "far away");
      var copy = lab.restore(lab.backUp(lab.stopped("far")).getSnapshots(0));
      assertThat(copy.resolve("file")).hasContent("far away");
    } finally {
      sshd.destroyForcibly();
      sshd.onExit().join();
    }
    assertThatThrownBy(lab::list).hasMessageContaining("can't be reached");
  }

  @Test
  @ReleaseOnly(
      cheaper = "ResticBackupsTest#theRetentionFollowsAMoveAndSparesOtherSeriesAndBackupsByHand")
  void theRetentionKeepsTheNewBackupEvenIfAnOlderOneHasALaterTime() throws Exception {
    lab.data("skewed");
    var ahead = InstantSource.offset(InstantSource.system(), Duration.ofHours(1));
    new ResticBackups(
            containers.runtime(),
            BackupLab.vms(containers.runtime(), directory),
            directory.resolve("cache"),
            ahead)
        .backUp(lab.stopped("skewed").build(), lab.volumes, _ -> {});
    var order = lab.stopped("skewed");
    var made = lab.backUp(order).getSnapshots(0);
    order.getJobBuilder().setSnapshots(0, made).getBackupBuilder().setKeepLast(1);

    assertThat(lab.backups.tidy(order.build(), _ -> {}).getWarning()).isEmpty();

    assertThat(lab.list()).contains(made);
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#aVolumeComesBackAsItWas")
  void aDirectoryThatIsSwappedForALinkLeadsResticNowhere() throws Exception {
    var data = lab.data("swapped");
    var outside = Files.createDirectory(directory.resolve("outside"));
    Files.createDirectory(data.resolve("d"));
    for (var i = 0; i < 2000; i++) {
      Files.writeString(data.resolve("d/" + i), "inside");
      Files.writeString(outside.resolve("" + i), "outside");
    }
    Files.createSymbolicLink(data.resolve("link"), outside);
    // restic may find the link under both names, and then reads none of the swapped files.
    Files.writeString(data.resolve("steady"), "inside");
    var draft = new FutureTask<>(() -> lab.backUp(lab.order(BACKUP_CONSISTENCY_STOP, "swapped")));
    Thread.ofVirtual().start(draft);
    var exchange = 2;
    while (!draft.isDone()) {
      Libc.call("renameat2", 0, data.resolve("d"), 0, data.resolve("link"), exchange);
      Wait.sleep(Duration.ofNanos(100_000));
    }
    draft.get();

    assertThat(lab.run(directory, "restic list blobs"))
        .contains(Sha256.hex("inside".getBytes(StandardCharsets.UTF_8)))
        .doesNotContain(Sha256.hex("outside".getBytes(StandardCharsets.UTF_8)));
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#aVolumeComesBackAsItWas")
  void onlyTheGivenPathsAreRestored() throws Exception {
    lab.run(
        lab.data("some"),
        "mkdir -p a/b c; touch a/b/one a/other \"c/$(printf '\\303\\266') [1]\" c/other; chown 70"
            + " a");
    var snapshot = lab.backUp(lab.stopped("some")).getSnapshots(0);
    assertThat(
            lab.run(lab.restore(snapshot, "a/b", "c/ö [1]"), "find . -type f | sort; stat -c %u a")
                .lines())
        .containsExactly("./a/b/one", "./c/ö [1]", "70");
    assertThatThrownBy(() -> lab.restore(snapshot, "a/*")).hasMessageContaining("has no a/*");
  }

  @Test
  @ReleaseOnly(cheaper = "ResticBackupsTest#frozenVolumesAreOfOneMoment")
  void aFreezeNeedsNoRepository() throws Exception {
    writer("alone", "alone");
    var moves = new ArrayList<Boolean>();
    var repository = directory.resolve("re po").toFile();
    var away = directory.resolve("away").toFile();
    lab.progress =
        now -> {
          if (now.getActivity().startsWith("the tasks are")) {
            moves.add(now.getFrozen() ? repository.renameTo(away) : away.renameTo(repository));
          }
        };
    var order = lab.order(BACKUP_CONSISTENCY_FREEZE, "alone-a");
    order.getJobBuilder().getBackupBuilder().getPauseLimitBuilder().setSeconds(120);
    var report = lab.backUp(order);
    containers.runtime().remove("alone");
    assertThat(moves).containsExactly(true, true);
    assertThat(report.getWarning()).isEmpty();
    assertThat(number(lab.restore(report.getSnapshots(0)))).isPositive();
  }

  @ParameterizedTest
  @CsvSource({"'', mount a named volume", "shop_db.1, its first data is new"})
  void anAnonymousVolumeWithDataIsNamedAsUncovered(String replica, String advice) throws Exception {
    containers.runtime().volumes().setReplicas(id -> id.equals("part") ? replica : "");
    var mounts =
        "mounts [{type: MOUNT_TYPE_VOLUME source: 'part' target: '/a'}, {type: MOUNT_TYPE_VOLUME"
            + " target: '/b'}, {type: MOUNT_TYPE_VOLUME target: '/empty'}]";
    containers.run(
        ContainerLab.script("part", containers.image, mounts, "echo rows >/b/n; exec sleep 999"),
        new StartResources(Map.of(), ByteString.EMPTY, null, List.of()));
    var users = command(lab.order(BACKUP_CONSISTENCY_COMMAND, "part").getJobBuilder(), "true");
    ContainerLab.await(() -> !users.uncovered().isEmpty());
    assertThat(users.uncovered()).singleElement().asString().contains("volume at /b: " + advice);
    containers.runtime().remove("part");
  }

  @Test
  void aRestoreDoesNotWaitForTheLockOfAPruneThatHasDied() throws Exception {
    Files.writeString(lab.data("locked").resolve("file"), "kept");
    lab.run(lab.data("locked"), "head -c 100000 /dev/urandom >slow");
    var snapshot = lab.backUp(lab.stopped("locked")).getSnapshots(0);
    // A check takes the same exclusive lock, and a stopped process keeps it from going stale.
    var prune = lab.shell(directory, "exec restic --limit-download 1 check --read-data").start();
    try {
      ContainerLab.await(() -> lab.run(directory, "ls 're po/locks'").matches("[0-9a-f]{64}\n"));
      lab.run(directory, "kill -STOP " + prune.pid());
      assertThat(lab.run(directory, "ls 're po/locks'")).isNotBlank();

      assertThat(lab.restore(snapshot).resolve("file")).hasContent("kept");
    } finally {
      prune.destroyForcibly().waitFor();
    }
  }

  @Test
  void forgettingTheLastBackupOfASeriesAlsoForgetsItsDrafts() throws Exception {
    Files.writeString(lab.data("preview").resolve("file"), "data");
    Files.writeString(lab.data("production").resolve("file"), "data");
    var freeze = BackupConsistency.BACKUP_CONSISTENCY_FREEZE;
    var first = lab.backUp(lab.order(freeze, "preview", "production")).getSnapshotsList();
    var second = lab.backUp(lab.order(freeze, "preview")).getSnapshots(0);
    var question = ForgetSeriesQuestion.newBuilder().setRepository(lab.access);
    var series = ResticSnapshots.series(second);

    lab.backups.forgetSeries(question.addSnapshots(first.getFirst()).build());
    assertThat(lab.run(directory, "restic snapshots --json --tag skein-draft")).contains(series);

    lab.backups.forgetSeries(question.setSnapshots(0, second).build());
    assertThat(lab.run(directory, "restic snapshots --json"))
        .doesNotContain(series)
        .contains(ResticSnapshots.DRAFT);
    assertThat(lab.list()).containsExactly(first.getLast());
  }
}
