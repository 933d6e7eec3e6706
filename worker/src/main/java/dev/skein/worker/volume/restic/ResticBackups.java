package dev.skein.worker.volume.restic;

import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.DiskSpace;
import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PrivateMount;
import dev.skein.model.stack.SeedManifests;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.ForgetQuestion;
import dev.skein.proto.v1.ForgetSeriesQuestion;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.SnapshotQuestion;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.ProgressWatch;
import dev.skein.worker.volume.copy.LocalVolumeCopy;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.job.BackupEngine;
import dev.skein.worker.volume.store.OutsideFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// [BackupEngine] with restic. A snapshot has the volume's directory `_data`, so that its owner and
/// mode are kept too.
public final class ResticBackups implements BackupEngine {
  private static final Pattern TOTAL_SIZE = Pattern.compile("\"total_size\":(\\d+)");
  private static final Pattern TOTAL_FILES = Pattern.compile("\"total_file_count\":(\\d+)");

  private static final Pattern MISSING = Pattern.compile("does not exist|no such file|not found");

  /// Wildcards, and the characters that a daemon without a locale can't pass to a program.
  private static final String SPECIAL = "(?:[^ -~]|[\\\\*?\\[])";

  private static final int UNLOCKED_TRIES = 3;

  private final ContainerRuntime containers;
  private final VmRuntime vms;
  private final Path cache;
  private final InstantSource clock;

  /// The drafts of the jobs that wait for their tasks to stop, by the first volume's name, so that
  /// those of a cancelled job are replaced. Without them the last pass only takes longer.
  private final Map<String, Drafts> drafts = new ConcurrentHashMap<>();

  /// @param copiedAt when the copies got the last changes, or null
  private record Drafts(String jobId, List<BackupPasses> passes, @Nullable Instant copiedAt) {}

  /// @param cache restic's own directory; made at the first use
  public ResticBackups(
      ContainerRuntime containers, VmRuntime vms, Path cache, InstantSource clock) {
    this.vms = vms;
    this.containers = containers;
    this.cache = cache;
    this.clock = clock;
  }

  @Override
  public VolumeReport backUp(VolumeOrder order, Path volumes, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var job = order.getJob();
    var found = drafts.remove(job.getVolumes(0));
    var earlier = found != null && found.jobId.equals(job.getId()) ? found : null;
    var limit = BackupSettings.pauseLimit(job.getBackup());
    var end = clock.instant().plus(limit);
    ProgressWatch stopLimit =
        _ -> {
          if (clock.instant().isAfter(end)) {
            throw new VolumeFreezer.PauseTimeoutException("started again", limit);
          }
        };
    var isFinishing = job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
    if (earlier != null && isFinishing && !job.getUploading()) {
      earlier = copyStopped(earlier, stopLimit);
      if (earlier.copiedAt != null) {
        drafts.put(job.getVolumes(0), earlier);
        return VolumeReport.newBuilder().setCopied(true).build();
      }
    }
    var copiedAt = earlier == null ? null : earlier.copiedAt;
    if (job.getUploading() && copiedAt == null) {
      throw new IOException("the daemon has restarted during the upload");
    }
    try (var restic = new Restic(cache, clock, progress);
        var outside =
            new OutsideFiles(containers.volumes(), job, new ReplicaBinds(containers, job))) {
      var id = restic.open(order.getRepository(), true);
      var run = new BackupRun(restic, job, clock);
      var passes = earlier == null ? run.begin(volumes, outside) : earlier.passes;
      var users = new BackupTasks(containers, vms, job, clock);
      var report =
          copiedAt != null
              ? run.upload(passes, copiedAt)
              : isFinishing
                  ? run.stopped(passes, stopLimit)
                  : backUpRunning(run, passes, users, outside);
      var warnings = new ArrayList<>(passes.getFirst().warning());
      warnings.addAll(outside.warnings());
      warnings.addAll(users.uncovered());
      if (BackupSettings.consistency(job.getBackup())
          == BackupConsistency.BACKUP_CONSISTENCY_FREEZE) {
        warnings.addAll(users.unflushed());
      }
      return report.setWarning(String.join("; ", warnings)).setResticId(id).build();
    }
  }

  /// Gives the copies the last changes, without a call to the repository.
  private Drafts copyStopped(Drafts made, ProgressWatch limit)
      throws IOException, InterruptedException {
    try {
      if (BackupRun.haveCopies(made.passes)) {
        var now = clock.instant();
        BackupRun.updateCopies(made.passes, now, limit);
        return new Drafts(made.jobId, made.passes, now);
      }
    } catch (LocalVolumeCopy.Impossible noRoom) {
      for (var volume : made.passes) {
        volume.giveUpCopy(noRoom);
      }
    }
    return made;
  }

  private VolumeReport.Builder backUpRunning(
      BackupRun run, List<BackupPasses> passes, BackupTasks users, OutsideFiles outside)
      throws IOException, InterruptedException {
    var job = run.job();
    var consistency = job.getBackup().getConsistency();
    if (consistency == BackupConsistency.BACKUP_CONSISTENCY_COMMAND) {
      run.restic().say("running the backup's command", 0, 0);
      users.runCommand(BackupTasks.COMMAND_LIMIT);
      outside.refresh();
      return run.upload(passes, clock.instant());
    } else if (consistency == BackupConsistency.BACKUP_CONSISTENCY_STOP) {
      run.prepare(passes);
      drafts.put(job.getVolumes(0), new Drafts(job.getId(), passes, null));
      return VolumeReport.newBuilder();
    }
    try {
      return run.freezing(passes, users.freezer(), outside);
    } finally {
      for (var volume : passes) {
        volume.dropCopy();
      }
    }
  }

  @Override
  public VolumeReport tidy(VolumeOrder order, Consumer<VolumeProgress> progress)
      throws InterruptedException {
    try (var restic = new Restic(cache, clock, progress)) {
      restic.open(order.getRepository(), false);
      new BackupRun(restic, order.getJob(), clock).tidy();
      return VolumeReport.getDefaultInstance();
    } catch (IOException e) {
      var warning = "the backup is complete, but old snapshots were not cleared: " + e.getMessage();
      return VolumeReport.newBuilder().setWarning(warning).build();
    }
  }

  @Override
  public VolumeReport restore(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var job = order.getJob();
    try (var restic = new Restic(cache, clock, progress)) {
      var id = restic.open(order.getRepository(), false);
      var isWhole = job.getPathsCount() == 0;
      var stats = isWhole ? stats(restic, job, "restore-size") : List.<String>of();
      var sizes = isWhole ? numbers(stats, TOTAL_SIZE) : List.of(sizeOfPaths(restic, job));
      var total = sum(sizes);
      var makesHoles = restic.restoreHas("--sparse");
      var disk = Files.getFileStore(staging);
      var files = sum(numbers(stats, TOTAL_FILES));
      var inodes = DiskCaches.makeRoomForFiles(staging, files).inodes().free();
      var free = DiskCaches.makeRoom(staging, total + DiskSpace.reserve(disk));
      var tooLarge =
          "the restore needs %d MiB, but the node has only %d MiB free for volumes"
              .formatted(Math.ceilDiv(total, 1 << 20), free >> 20);
      if (total > free && !makesHoles) {
        throw new IOException(tooLarge + "; holes in files count, unless restic is 0.15 or later");
      } else if (total > free
          && isWhole
          && sum(numbers(stats(restic, job, "raw-data"), TOTAL_SIZE)) > free) {
        throw new IOException(tooLarge);
      }
      // The total includes the holes of sparse files, so only the attempt tells whether they fit.
      ProgressWatch room =
          _ -> {
            if (total > free && disk.getUsableSpace() < free / 5) {
              throw new IOException(tooLarge);
            }
            // Likewise, the number of files includes hard links.
            if (files > inodes && DiskSpace.of(staging).inodes().free() < inodes / 5) {
              throw new IOException(
                  "the restore has %d files, but the node has only %d inodes free for volumes"
                      .formatted(files, inodes));
            }
          };
      var flags = new ArrayList<>(makesHoles ? List.of("--sparse") : List.<String>of());
      flags.addAll(restic.labelFlags(staging));
      for (var path : job.getPathsList()) {
        flags.add("--include=/_data/" + path.replaceAll(SPECIAL, "?"));
      }
      for (var i = 0; i < sizes.size(); i++) {
        var snapshot = job.getSnapshots(i);
        var name = job.getVolumesCount() == 1 ? job.getVolumes(0) : snapshot.getVolume();
        if (!job.getVolumesList().contains(name)) {
          throw new IOException("snapshot " + snapshot.getId() + " is of another volume");
        }
        // The repository chooses the names and links that restic writes.
        try (var directory = PathHandle.open(staging);
            var mount = PrivateMount.of(directory, PrivateMount.Option.NO_FOLLOW)) {
          restore(restic, snapshot.getId(), sizes.get(i), mount.path().resolve(name), flags, room);
        } catch (IOException e) {
          // restic may use up the disk between two checks, and does not say what ran out.
          room.tick(0);
          throw e;
        }
      }
      return VolumeReport.newBuilder().setBytes(total).setResticId(id).build();
    }
  }

  /// The output of `restic stats` for each of the job's snapshots.
  private static List<String> stats(Restic restic, VolumeJob job, String mode)
      throws IOException, InterruptedException {
    var stats = new ArrayList<String>();
    for (var snapshot : job.getSnapshotsList()) {
      stats.add(stats(restic, snapshot, mode));
    }
    return stats;
  }

  private static List<Long> numbers(List<String> stats, Pattern field) {
    return stats.stream()
        .map(field::matcher)
        .map(number -> number.find() ? Long.parseLong(number.group(1)) : 0L)
        .toList();
  }

  static long size(Restic restic, VolumeSnapshot snapshot, String mode)
      throws IOException, InterruptedException {
    return numbers(List.of(stats(restic, snapshot, mode)), TOTAL_SIZE).getFirst();
  }

  private static String stats(Restic restic, VolumeSnapshot snapshot, String mode)
      throws IOException, InterruptedException {
    return restic.text(
        List.of("stats", "--json", "--no-lock", "--mode=" + mode, "--", snapshot.getId()));
  }

  /// The bytes at and below the job's paths. Throws if the snapshot lacks one, which restic
  /// ignores.
  private static long sizeOfPaths(Restic restic, VolumeJob job)
      throws IOException, InterruptedException {
    var id = job.getSnapshots(0).getId();
    var paths = job.getPathsList().stream().map(path -> "/_data/" + path).toList();
    var missing = new TreeSet<>(paths);
    var arguments = new ArrayList<>(List.of("ls", "--json", "--no-lock", "--recursive", "--", id));
    paths.forEach(path -> arguments.add(path.replaceFirst("(?s)/[^/]*" + SPECIAL + ".*", "")));
    ToLongFunction<ResticFileEntry> count =
        file -> {
          missing.remove(file.path());
          return SeedManifests.isWithin(file.path(), paths) ? file.size() : 0;
        };
    var bytes =
        restic.run(
            Path.of("/"),
            arguments,
            out -> ResticFileEntry.all(out).mapToLong(count).sum(),
            _ -> {});
    if (!missing.isEmpty()) {
      throw new IOException(
          "snapshot %.8s has no %s: give the path from the volume's top, or an earlier --snapshot"
              .formatted(id, missing.first().substring("/_data/".length())));
    }
    return bytes.output();
  }

  private static long sum(List<Long> sizes) {
    return sizes.stream().mapToLong(Long::longValue).sum();
  }

  private static void restore(
      Restic restic, String id, long size, Path target, List<String> flags, ProgressWatch room)
      throws IOException, InterruptedException {
    var arguments = new ArrayList<>(List.of("restore", "--verify", "--target=" + target));
    arguments.addAll(flags);
    arguments.addAll(List.of("--", id));
    var activity = "restoring and verifying " + target.getFileName();
    ProgressWatch watch =
        written -> {
          room.tick(written);
          restic.say(activity, Math.min(written, size), size);
        };
    try {
      restic.run(Path.of("/"), arguments, output -> output.lines().count(), watch);
    } catch (ResticProcess.Locked _) {
      // The lock's node may be the one whose loss this restore mends. The files are verified.
      arguments.add(1, "--no-lock");
      restic.run(Path.of("/"), arguments, output -> output.lines().count(), watch);
    }
    if (!Files.isDirectory(target.resolve("_data"), LinkOption.NOFOLLOW_LINKS)) {
      throw new IOException("snapshot " + id + " holds no volume");
    }
  }

  @Override
  public void check(RepositoryAccess repository) throws IOException, InterruptedException {
    try (var restic = new Restic(cache, clock, _ -> {})) {
      restic.open(repository, false);
      // restic refuses to read a part of no data.
      var isEmpty = restic.text(List.of("list", "index", "--no-lock")).isBlank();
      unlocked(() ->
          restic.text(
              isEmpty
                  ? List.of("check", "--no-lock")
                  : List.of("check", "--no-lock", "--read-data-subset=1G")));
    }
  }

  /// Without a lock, a retention may remove files meanwhile. Real losses stay missing.
  private static void unlocked(Restic.Attempt reading) throws IOException, InterruptedException {
    for (var tries = 1; ; tries++) {
      try {
        reading.run();
        return;
      } catch (ResticProcess.Outdated repeated) {
        throw repeated;
      } catch (IOException e) {
        if (tries == UNLOCKED_TRIES || !MISSING.matcher(String.valueOf(e.getMessage())).find()) {
          throw e;
        }
      }
    }
  }

  @Override
  public void forget(ForgetQuestion question) throws IOException, InterruptedException {
    try (var restic = new Restic(cache, clock, _ -> {})) {
      restic.open(question.getRepository(), false);
      forget(restic, List.of(question.getSnapshot()));
    }
  }

  @Override
  public void forgetSeries(ForgetSeriesQuestion question) throws IOException, InterruptedException {
    try (var restic = new Restic(cache, clock, _ -> {})) {
      restic.open(question.getRepository(), false);
      var series = question.getSnapshotsList().stream().map(ResticSnapshots::series).distinct();
      var ids = question.getSnapshotsList().stream().map(VolumeSnapshot::getId).toList();
      // Drafts go first, because no listing shows them once their backups are gone.
      forget(restic, ResticSnapshots.read(restic, series.toList()).draftsLeftBy(Set.copyOf(ids)));
      forget(restic, ids);
    }
  }

  private static void forget(Restic restic, List<String> ids)
      throws IOException, InterruptedException {
    if (!ids.isEmpty()) {
      var arguments = Stream.concat(Stream.of("forget", "--"), ids.stream()).toList();
      restic.patiently(Duration.ofSeconds(30), () -> restic.text(arguments));
    }
  }

  @Override
  public VolumeAnswer snapshots(SnapshotQuestion question)
      throws IOException, InterruptedException {
    var tags = question.getVolumesList().stream().map(name -> "volume=" + name).toList();
    try (var restic = new Restic(cache, clock, _ -> {})) {
      var id = restic.open(question.getRepository(), question.getCreate());
      var found =
          ResticSnapshots.read(restic, tags.isEmpty() ? List.of(ResticSnapshots.BACKUP) : tags);
      return VolumeAnswer.newBuilder()
          .addAllSnapshots(found.backups(ResticSnapshots.BACKUP))
          .setResticId(id)
          .build();
    }
  }
}
