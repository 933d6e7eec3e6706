package dev.skein.manager.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class ScheduledBackupTest {
  private static final Instant NOON = Instant.parse("2026-03-05T12:00:00Z");
  private static final Instant MIDNIGHT = Instant.parse("2026-03-06T00:00:00Z");

  private final InMemoryStore store = new InMemoryStore();
  private final List<RepositoryWriter.Kind> written = new CopyOnWriteArrayList<>();

  private Cluster backUpTo(Path directory) {
    schedule(directory);
    new ScheduledBackup(store, "m1", this::write, () -> NOON, new SecureRandom()).run();
    return cluster();
  }

  private String write(ClusterBackup backup, String repository, RepositoryWriter.Kind kind) {
    written.add(kind);
    return "0123456789abcdef";
  }

  private Cluster cluster() {
    return Objects.requireNonNull(store.state().cluster());
  }

  private void schedule(Path directory) {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    cluster
        .getSpecBuilder()
        .getBackupBuilder()
        .setSchedule("@daily")
        .setDirectory(directory.toString())
        .setKeep(2)
        .setSecret("pass");
    var secret = Config.newBuilder().setId("s");
    secret
        .getSpecBuilder()
        .setName("pass")
        .setData(ByteString.copyFromUtf8("correct horse battery"));
    store.commit(
        ChangeSets.of(
            NOON,
            ChangeSets.create(cluster.build()),
            ChangeSets.create(Kinds.SECRET, secret.build())));
  }

  @Test
  void aBackupReplacesOnlyTheOldestOfItsOwnCluster(@TempDir Path directory) throws IOException {
    for (var name :
        List.of(
            "skein-c-20260301T000000Z.backup",
            "skein-c-20980101T000000Z.backup",
            "skein-c-20990101T000000Z.backup",
            "skein-c-123.tmp",
            "skein-c-mine.backup",
            "skein-d-20260301T000000Z.backup")) {
      Files.createFile(directory.resolve(name));
    }

    var cluster = backUpTo(directory);

    assertThat(directory.toFile().list())
        .containsExactlyInAnyOrder(
            "skein-c-20260305T120000Z.backup",
            "skein-c-20990101T000000Z.backup",
            "skein-c-mine.backup",
            "skein-d-20260301T000000Z.backup");
    assertThat(Files.getPosixFilePermissions(Path.of(cluster.getBackupStatus().getFile())))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    assertThat(ScheduledBackup.isDue(cluster, MIDNIGHT.minusSeconds(1))).isFalse();
    assertThat(ScheduledBackup.isDue(cluster, MIDNIGHT)).isTrue();
  }

  @Test
  void aCopyMakesNoBackup() {
    schedule(Path.of("/backups"));
    var copy = cluster().toBuilder();
    copy.getRestorationBuilder().setCopy(true);
    store.commit(ChangeSets.of(NOON, ChangeSets.update(copy.build())));
    var now = new AtomicReference<>(NOON);
    var scheduler = new BackupScheduler(store, "m1", this::write, now::get, new SecureRandom());
    var mount = new Semaphore(0);

    // A backup that had begun would be reported as hanging.
    scheduler.look(mount::acquireUninterruptibly);
    now.set(NOON.plus(BackupScheduler.PATIENCE));
    scheduler.look(mount::acquireUninterruptibly);
    mount.release();

    assertThat(cluster().hasBackupStatus()).isFalse();
  }

  @Test
  void aRestoredSwarmKeepsTheBackupsOfTheOriginal(@TempDir Path directory) throws IOException {
    var original = Files.createFile(directory.resolve("skein-c-20260301T000000Z.backup"));
    var own = Files.createFile(directory.resolve("skein-c-r9-20260302T000000Z.backup"));
    var restored = Cluster.newBuilder().setId("c");
    restored.getRestorationBuilder().setIndex(9);

    new BackupDirectory(directory, restored.build()).prune(directory.resolve("latest"), 1);

    assertThat(original).exists();
    assertThat(own).doesNotExist();
  }

  @Test
  void aFailureIsRecordedAndRetriedSoon(@TempDir Path directory) {
    var cluster = backUpTo(directory.resolve("unmounted"));

    assertThat(cluster.getBackupStatus().getError()).contains("m1", "unmounted is no directory");
    assertThat(cluster.getBackupStatus().hasLastSuccessAt()).isFalse();
    assertThat(ScheduledBackup.isDue(cluster, NOON)).isFalse();
    assertThat(ScheduledBackup.isDue(cluster, NOON.plus(ScheduledBackup.RETRY))).isTrue();
  }

  @Test
  void aNewRootOrACorrectedClockMakesABackupDue(@TempDir Path directory) {
    var cluster = backUpTo(directory.resolve("unmounted")).toBuilder();

    assertThat(ScheduledBackup.isDue(cluster.build(), NOON.minus(Duration.ofDays(1)))).isTrue();
    cluster.getRootCaBuilder().setDigest("new");
    assertThat(ScheduledBackup.isDue(cluster.build(), NOON)).isTrue();
  }

  @Test
  @Timeout(60)
  void aRepositoryGetsABackupAfterAChangeAndOtherwiseOnlyOnSchedule() throws Exception {
    schedule(Path.of(""));
    var changed = cluster().toBuilder();
    changed.getSpecBuilder().getBackupBuilder().clearSecret().setRepository("nas");
    store.commit(ChangeSets.of(NOON, ChangeSets.update(changed.build())));
    var now = new AtomicReference<>(NOON);
    var random = new SecureRandom();
    var scheduler = new BackupScheduler(store, "m1", this::write, now::get, random);
    var threads = new LinkedBlockingQueue<Thread>();
    Runnable backup =
        () -> {
          new ScheduledBackup(store, "m1", this::write, now::get, random).run();
          threads.add(Thread.currentThread());
        };

    scheduler.look(backup);
    threads.take().join();
    now.set(NOON.plus(BackupScheduler.GATHER));
    scheduler.look(backup);
    store.commit(ChangeSets.of(NOON, ChangeSets.remove(Kinds.SECRET, "s")));
    now.set(now.get().plus(BackupScheduler.GATHER));
    scheduler.look(backup);
    threads.take().join();

    assertThat(written)
        .containsExactly(RepositoryWriter.Kind.SCHEDULED, RepositoryWriter.Kind.CHANGE);
    assertThat(cluster().getBackupStatus().getFile()).isEqualTo("nas:01234567");
    assertThat(ScheduledBackup.isDue(cluster(), MIDNIGHT.minusSeconds(1))).isFalse();
    assertThat(ScheduledBackup.isDue(cluster(), MIDNIGHT)).isTrue();
  }

  @Test
  @Timeout(60)
  void aBackupThatHangsIsReportedAndDelaysNoneToAnotherDirectory() throws Exception {
    schedule(Path.of("/hung"));
    var now = new AtomicReference<>(NOON);
    var scheduler = new BackupScheduler(store, "m1", this::write, now::get, new SecureRandom());
    var mount = new Semaphore(0);
    try {
      scheduler.look(mount::acquireUninterruptibly);
      scheduler.look(mount::acquireUninterruptibly);
      assertThat(cluster().getBackupStatus().getError()).isEmpty();
      now.set(NOON.plus(BackupScheduler.PATIENCE));
      scheduler.look(mount::acquireUninterruptibly);
      assertThat(cluster().getBackupStatus().getError())
          .startsWith("m1: /hung has not taken the backup that began at 2026-03-05T12:00:00Z");

      var moved = cluster().toBuilder().clearBackupStatus();
      moved.getSpecBuilder().getBackupBuilder().setDirectory("/other");
      store.commit(ChangeSets.of(NOON, ChangeSets.update(moved.build())));
      var begun = new CountDownLatch(1);
      scheduler.look(begun::countDown);
      begun.await();
    } finally {
      mount.release();
    }
  }
}
