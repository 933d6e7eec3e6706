package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.volume.job.JobStep;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/// The directories that the tasks of a [CarelessRun] mount: volumes, host paths, network shares and
/// a backup repository. Replaces the classes `VolumeStore` and `VolumeWatcher` of the nodes.
final class SimulatedStorage {
  /// How often a node looks for data in its anonymous volumes.
  static final Duration REPORT_INTERVAL = Duration.ofSeconds(2);

  /// Where every node has mounted the same network file system.
  static final String SHARE = "/mnt/nfs";

  /// The `VOLUME` paths of the images, by repository.
  private static final Map<String, List<String>> IMAGE_VOLUMES =
      Map.of("db", List.of("/data"), "broker", List.of("/data", "/state"));

  private final SimulatedCluster cluster;
  private final DataOracle oracle;
  private final Map<String, Markers> shares = new HashMap<>();
  private final Map<String, Map<String, Markers>> pathsByNode = new HashMap<>();

  /// The newest first.
  private final List<VolumeSnapshot> snapshots = new ArrayList<>();

  private final Map<String, Markers> snapshotContents = new HashMap<>();

  /// The anonymous volumes in which their nodes have found data.
  private final Set<Markers> noticed = new HashSet<>();

  SimulatedStorage(SimulatedCluster cluster) {
    this.cluster = cluster;
    this.oracle = new DataOracle(cluster, snapshotContents);
  }

  DataOracle oracle() {
    return oracle;
  }

  /// Returns the volumes on the node's disk that a task uses and that outlive it.
  static List<String> volumesOf(WorkerTask task) {
    var names = new ArrayList<>(VolumeLocator.volumesOf(task.spec()));
    var replica = task.assignment().getReplica();
    if (!replica.isEmpty()) {
      anonymousTargets(task).forEach(target -> names.add(AnonymousVolumes.name(replica, target)));
    }
    return names;
  }

  private static List<String> anonymousTargets(WorkerTask task) {
    var container = task.spec().getContainerSpec();
    var image = container.getImage();
    var targets =
        new ArrayList<>(
            IMAGE_VOLUMES.getOrDefault(image.substring(0, image.indexOf(':')), List.of()));
    container.getMountsList().forEach(mount -> targets.remove(mount.getTarget()));
    return targets;
  }

  /// Gives a task that has just started its directories.
  void mount(SimulatedWorker worker, WorkerTask task) {
    var mounts = new ArrayList<SimulatedMount>();
    for (var mount : task.spec().getContainerSpec().getMountsList()) {
      mounts.add(resolve(worker, mount));
    }
    var replica = task.assignment().getReplica();
    for (var target : anonymousTargets(task)) {
      var directory =
          replica.isEmpty()
              ? new Markers()
              : volume(worker, AnonymousVolumes.name(replica, target));
      mounts.add(new SimulatedMount(SimulatedMount.Storage.ANONYMOUS_VOLUME, target, directory));
    }
    oracle.checkStart(worker, task.assignment(), mounts);
  }

  private SimulatedMount resolve(SimulatedWorker worker, MountSpec mount) {
    var source = mount.getSource();
    if (source.startsWith(SHARE) || mount.getVolumeOptions().hasDriverConfig()) {
      var directory = shares.computeIfAbsent(source, _ -> new Markers());
      return new SimulatedMount(SimulatedMount.Storage.SHARE, source, directory);
    } else if (mount.getType() == MountType.MOUNT_TYPE_BIND) {
      var directory = paths(worker).computeIfAbsent(source, _ -> new Markers());
      return new SimulatedMount(SimulatedMount.Storage.HOST_PATH, source, directory);
    }
    return new SimulatedMount(SimulatedMount.Storage.VOLUME, source, volume(worker, source));
  }

  private static Markers volume(SimulatedWorker worker, String name) {
    return Objects.requireNonNull(worker.volumes().volumes.get(name)).markers;
  }

  private Map<String, Markers> paths(SimulatedWorker worker) {
    return pathsByNode.computeIfAbsent(worker.id(), _ -> new TreeMap<>());
  }

  /// Returns the anonymous volumes with data of a task that has just ended.
  List<String> findWrittenAnonymous(SimulatedWorker worker, String taskId) {
    return worker.volumesOf(taskId).stream()
        .filter(name -> AnonymousVolumes.isName(name) && worker.volumes().volumes.containsKey(name))
        .filter(name -> !volume(worker, name).isEmpty())
        .toList();
  }

  /// Copies the content of a volume, if that step of a job does so.
  void copyMarkers(SimulatedWorker worker, JobStep step, VolumeJob job, String name) {
    switch (step) {
      case PULL ->
          staged(worker, job, name).addAll(volume(cluster.worker(job.getSourceNodeId()), name));
      case RESTORE -> {
        var snapshot = snapshotContents.get(job.getSnapshots(0).getId());
        staged(worker, job, name).addAll(Objects.requireNonNull(snapshot));
      }
      case BACK_UP -> takeSnapshot(worker, job, name);
      default -> {}
    }
  }

  private void takeSnapshot(SimulatedWorker worker, VolumeJob job, String name) {
    var content = new Markers();
    content.addAll(volume(worker, name));
    var id = cluster.ids().next();
    snapshotContents.put(id, content);
    snapshots.addFirst(
        VolumeSnapshot.newBuilder()
            .setId(id)
            .setVolume(name)
            .setTime(Times.timestamp(cluster.now()))
            .setNode(worker.id())
            .setSwarm(BackupRepositories.swarm(cluster.state()))
            .addAllClaims(job.getClaimsList())
            .addAllReplicas(VolumeGroup.replicas(job.getClaimsList()))
            .build());
  }

  private static Markers staged(SimulatedWorker worker, VolumeJob job, String name) {
    return Objects.requireNonNull(worker.volumes().staging(job).get(name)).markers;
  }

  List<VolumeSnapshot> snapshots() {
    return snapshots;
  }

  /// Updates a node's list of volumes.
  ///
  /// @param scans whether the node also looks for new data in anonymous volumes
  void report(SimulatedWorker worker, boolean scans) {
    worker.reportVolumes(list(worker, scans));
  }

  private NodeVolumeNames list(SimulatedWorker worker, boolean scans) {
    var names = NodeVolumeNames.newBuilder();
    worker
        .volumes()
        .volumes
        .forEach((name, copy) -> {
          if (!copy.markers.isEmpty()
              && (scans || noticed.contains(copy.markers) || !AnonymousVolumes.isName(name))) {
            noticed.add(copy.markers);
            names.addWithData(name);
          } else {
            names.addWithoutData(name);
          }
        });
    return names.build();
  }

  /// Responds to a question of the leader.
  VolumeAnswer respond(SimulatedWorker worker, VolumeQuestion question) {
    var response = VolumeAnswer.newBuilder().setId(question.getId());
    if (question.hasInventory()) {
      var inventory = response.getInventoryBuilder().setFreeBytes(1L << 40).setFreeFiles(1 << 20);
      worker
          .volumes()
          .volumes
          .forEach((name, copy) ->
              inventory
                  .addVolumesBuilder()
                  .setName(name)
                  .setBytes(1)
                  .setFiles(1)
                  .setSealedBy(Objects.requireNonNullElse(copy.sealedBy, "")));
    } else if (question.hasSnapshots()) {
      var wanted = question.getSnapshots().getVolumesList();
      snapshots.stream()
          .filter(snapshot -> wanted.isEmpty() || wanted.contains(snapshot.getVolume()))
          .forEach(response::addSnapshots);
    } else if (question.hasData()) {
      var found = response.setVolumes(list(worker, true)).getFoundBuilder();
      question.getData().getPathsList().stream()
          .filter(path -> paths(worker).containsKey(path) || shares.containsKey(path))
          .forEach(found::addPaths);
    } else {
      throw new IllegalStateException("no simulated node responds to " + question);
    }
    return response.build();
  }
}
