package dev.skein.worker.volume.restic;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.RepositorySpec;
import dev.skein.proto.v1.SnapshotQuestion;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.vm.VmRuntime;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.function.Consumer;

/// Backups of a node's volumes with the real restic, into a directory at first.
final class BackupLab {
  static final String PASSWORD = "open sesame 4711";

  final ResticBackups backups;
  final Path volumes;
  final RepositoryAccess.Builder access = RepositoryAccess.newBuilder();
  Consumer<VolumeProgress> progress = _ -> {};
  private final Path directory;
  private int jobs;

  BackupLab(ContainerRuntime runtime, Path directory) throws IOException {
    this.directory = directory;
    volumes = runtime.volumes().directory();
    backups =
        new ResticBackups(
            runtime, vms(runtime, directory), directory.resolve("cache"), InstantSource.system());
    access.setPassword(ByteString.copyFromUtf8("\uFEFF" + PASSWORD + "\r\n"));
    spec().setName("safe").setUrl(directory.resolve("re po").toString());
  }

  RepositorySpec.Builder spec() {
    return access.getRepositoryBuilder().getSpecBuilder();
  }

  Path data(String volume) throws IOException {
    return Files.createDirectories(volumes.resolve(volume).resolve("_data"));
  }

  /// An order in the phase COPYING, for volumes of the replica `db.1`.
  VolumeOrder.Builder order(BackupConsistency consistency, String... names) {
    var order = VolumeOrder.newBuilder().setRepository(access);
    var job = order.getJobBuilder().setId("job" + jobs++).addAllVolumes(List.of(names));
    job.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
        .getBackupBuilder()
        .setConsistency(consistency);
    for (var name : names) {
      job.addSnapshotsBuilder()
          .setVolume(name)
          .setNode("w1")
          .setSwarm("swarm")
          .addReplicas("db.1")
          .addClaims(VolumeClaim.newBuilder().setService("db").setVolume(name).addSlots(1))
          .setConsistency(consistency);
    }
    return order;
  }

  /// An order for the last pass of a backup whose tasks have stopped.
  VolumeOrder.Builder stopped(String... names) {
    var order = order(BackupConsistency.BACKUP_CONSISTENCY_STOP, names);
    order.getJobBuilder().setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING);
    return order;
  }

  VolumeReport backUp(VolumeOrder.Builder order) throws Exception {
    return backups.backUp(order.build(), volumes, progress);
  }

  List<VolumeSnapshot> list(String... names) throws Exception {
    var question =
        SnapshotQuestion.newBuilder().setRepository(access).addAllVolumes(List.of(names));
    return backups.snapshots(question.build()).getSnapshotsList();
  }

  /// Restores under another name, and returns the volume's files.
  Path restore(VolumeSnapshot snapshot, String... paths) throws Exception {
    var staging = Files.createTempDirectory(directory, "staging");
    var order = VolumeOrder.newBuilder().setRepository(access);
    order.getJobBuilder().addVolumes("copy").addSnapshots(snapshot).addAllPaths(List.of(paths));
    var target = Files.createDirectory(staging.resolve("copy"));
    backups.restore(order.build(), staging, progress);
    return target.resolve("_data");
  }

  /// A shell in which plain restic uses the repository.
  ProcessBuilder shell(Path where, String script) {
    var builder = new ProcessBuilder("sh", "-ec", script).directory(where.toFile());
    builder.environment().put("RESTIC_PASSWORD", PASSWORD);
    builder.environment().put("RESTIC_REPOSITORY", spec().getUrl());
    builder.environment().put("RESTIC_CACHE_DIR", directory.resolve("cache").toString());
    return builder.redirectErrorStream(true);
  }

  String run(Path where, String script) throws Exception {
    var process = shell(where, script).start();
    var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  /// A runtime without VMs.
  static VmRuntime vms(ContainerRuntime containers, Path directory) {
    return new VmRuntime(directory.resolve("vm"), "test", containers, InstantSource.system());
  }
}
