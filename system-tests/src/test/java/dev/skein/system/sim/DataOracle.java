package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.Commit;
import dev.skein.system.sim.SimulatedMount.Storage;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Checks that a replica never runs without its data, and that data with one writer never gets a
/// second one. It judges by the markers that tasks write and by the specs as users wrote them, and
/// calls none of Skein's logic.
final class DataOracle {
  /// The environment variable of an application whose replicas each keep their own data.
  static final String DATA_PER_REPLICA = "DATA=per-replica";

  /// The time in which a connected node has reported a write.
  private static final Duration REPORTED_AFTER = SimulatedStorage.REPORT_INTERVAL.plusSeconds(1);

  private final SimulatedCluster cluster;
  private final Map<String, Markers> snapshots;
  private final Map<DataId, DataSet> dataSets = new LinkedHashMap<>();
  private final Map<String, Writer> writers = new LinkedHashMap<>();

  /// The tasks whose service has declared, at some time in their life, that replicas share data.
  private final Set<String> sharingTasks = new HashSet<>();

  /// The same for services with several replicas, which declares it for network shares.
  private final Set<String> replicatedTasks = new HashSet<>();

  /// The host paths whose first writer was one of several replicas, which share it as in Compose.
  private final Set<String> sharedPaths = new HashSet<>();

  private int markers;

  /// @param service empty unless the data is an anonymous volume, which no other service can name
  /// @param slot 0 if the data is the same for all replicas
  private record DataId(Storage storage, String source, String service, int slot) {}

  /// What a user regards as one set of data, wherever it is.
  private static final class DataSet {
    final Markers written = new Markers();
    final Set<String> replicas = new HashSet<>();
    @Nullable Writer lastWriter;
    @Nullable Markers lastDirectory;
    Instant firstWrite = Instant.MAX;

    /// Whether its node has had the time to report it.
    boolean isReported;
  }

  private static final class Writer {
    final Task task;
    final String service;
    final SimulatedWorker node;
    final Instant startedAt;
    final Map<SimulatedMount, DataSet> mounts = new LinkedHashMap<>();

    Writer(AssignedTask assigned, SimulatedWorker node, Instant startedAt) {
      this.task = assigned.getTask();
      this.service = assigned.getServiceName();
      this.node = node;
      this.startedAt = startedAt;
    }

    boolean canWrite() {
      return node.isRunning(task.getId()) && !node.leases().isFenced(task.getId());
    }

    String replica() {
      return service + "." + task.getSlot();
    }

    @Override
    public String toString() {
      return "%s (task %.6s on %s)".formatted(replica(), task.getId(), node.id());
    }
  }

  /// @param snapshots the content of each snapshot, by its id
  DataOracle(SimulatedCluster cluster, Map<String, Markers> snapshots) {
    this.cluster = cluster;
    this.snapshots = snapshots;
  }

  /// Checks a task whose process has just started, and lets it write.
  void checkStart(SimulatedWorker node, AssignedTask assigned, List<SimulatedMount> mounts) {
    var writer = new Writer(assigned, node, cluster.now());
    cluster.trace("%s starts", writer);
    var isPerReplica =
        assigned.getSpec().getContainerSpec().getEnvList().contains(DATA_PER_REPLICA);
    for (var mount : mounts) {
      var isAnonymous = mount.storage() == Storage.ANONYMOUS_VOLUME;
      var slot = isAnonymous || isPerReplica ? writer.task.getSlot() : 0;
      var id = new DataId(mount.storage(), mount.source(), isAnonymous ? writer.service : "", slot);
      var data = dataSets.get(id);
      if (data == null || (isAnonymous && mayBeMissed(data, mount))) {
        data = new DataSet();
        dataSets.put(id, data);
      }
      if (declaresVolumeEach(assigned.getSpec())) {
        checkNotOfOtherReplica(writer, mount, data);
      } else if (mount.directory().isEmpty() && replicatedTasks.contains(writer.task.getId())) {
        sharedPaths.add(mount.source());
      }
      writer.mounts.put(mount, data);
    }
    writers.put(writer.task.getId(), writer);
    write(writer);
  }

  /// The first writes to an anonymous volume count only once its node could report them, unless
  /// that node has been connected all along.
  private static boolean mayBeMissed(DataSet data, SimulatedMount mount) {
    var last = data.lastWriter;
    return last != null
        && !mount.directory().equals(data.lastDirectory)
        && !data.isReported
        && !last.node.isConnectedSince(last.startedAt);
  }

  private static boolean declaresVolumeEach(TaskSpec spec) {
    var placement = spec.getPlacement();
    return placement.getMaxReplicas() > 0 || placement.getPreferencesCount() > 0;
  }

  private void checkNotOfOtherReplica(Writer writer, SimulatedMount mount, DataSet own) {
    for (var other : dataSets.values()) {
      require(
          other == own || !mount.directory().equals(other.lastDirectory),
          "wrong data: %s starts on the %s of %s",
          writer,
          mount.describe(),
          other.lastWriter);
    }
  }

  /// Checks all running tasks, and lets them write.
  void tick() {
    writers.values().removeIf(writer -> !writer.node.isRunning(writer.task.getId()));
    writers.values().stream().filter(Writer::canWrite).forEach(this::write);
    var since = cluster.now().minus(REPORTED_AFTER);
    for (var data : dataSets.values()) {
      var last = data.lastWriter;
      data.isReported |=
          last != null && data.firstWrite.isBefore(since) && last.node.isConnectedSince(since);
    }
  }

  private void write(Writer writer) {
    writer.mounts.forEach((mount, data) -> {
      checkSoleWriter(writer, mount);
      var missing = mount.directory().countMissing(data.written);
      require(
          missing == 0,
          "missing data: %s lacks %d markers in the %s, last written by %s",
          writer,
          missing,
          mount.describe(),
          Objects.requireNonNullElse(data.lastWriter, "a restore"));
      mount.directory().add(++markers);
      data.written.add(markers);
      data.replicas.add(writer.replica());
      data.lastWriter = writer;
      data.lastDirectory = mount.directory();
      data.firstWrite = Collections.min(List.of(data.firstWrite, cluster.now()));
    });
  }

  private void checkSoleWriter(Writer writer, SimulatedMount mount) {
    for (var other : writers.values()) {
      require(
          other == writer
              || !other.mounts.containsKey(mount)
              || !other.canWrite()
              || mayShare(writer, mount)
              || mayShare(other, mount),
          "second writer: %s writes to the %s beside %s%s",
          writer,
          mount.describe(),
          other,
          other.task.getServiceId().equals(writer.task.getServiceId())
              ? ""
              : " of another service");
    }
  }

  private boolean mayShare(Writer writer, SimulatedMount mount) {
    var id = writer.task.getId();
    var isPerReplica =
        dataSets.containsKey(
            new DataId(mount.storage(), mount.source(), "", writer.task.getSlot()));
    return switch (mount.storage()) {
      case ANONYMOUS_VOLUME -> false;
      case VOLUME -> sharingTasks.contains(id);
      case HOST_PATH ->
          sharingTasks.contains(id)
              || (replicatedTasks.contains(id)
                  && !isPerReplica
                  && sharedPaths.contains(mount.source()));
      case SHARE -> replicatedTasks.contains(id) && !isPerReplica;
    };
  }

  /// Follows the declarations in the specs and the restores, and checks which replicas go first.
  void observe(Commit commit) {
    var serviceIds = new TreeSet<String>();
    for (var change : commit.changes()) {
      if (change.object() instanceof Task task) {
        serviceIds.add(task.getServiceId());
      } else if (change.object() instanceof Service service) {
        serviceIds.add(service.getId());
      } else if (change.before() instanceof Node node
          && change.isRemove()
          && node.getSpec().getEphemeral()) {
        forgetUnused(node, commit.after().services().values());
      }
    }
    for (var id : serviceIds) {
      var service = commit.after().service(id);
      if (service != null) {
        recordDeclarations(service.getSpec(), commit.after().tasksOfService(id));
        checkScaleDown(service, commit);
      }
    }
    for (var job : SimulatedVolumeJobs.switched(commit)) {
      if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_RESTORE) {
        expectRestored(job.getVolumes(0), job.getSnapshots(0).getId());
      }
    }
  }

  /// Data that no service uses ends with its ephemeral node. A later service is a new one.
  private void forgetUnused(Node node, Collection<Service> services) {
    var specs =
        services.stream().filter(it -> !it.getPendingDelete()).map(Service::getSpec).toList();
    dataSets
        .entrySet()
        .removeIf(entry -> {
          var id = entry.getKey();
          var last = entry.getValue().lastWriter;
          return id.storage != Storage.SHARE
              && last != null
              && last.node.id().equals(node.getId())
              && specs.stream().noneMatch(spec -> uses(spec, id.slot, id));
        });
  }

  private static boolean uses(ServiceSpec service, int slot, DataId id) {
    return id.service.equals(service.getName())
        || service.getTaskTemplate().getContainerSpec().getMountsList().stream()
            .map(mount -> mount.getSource().replace("{{.Task.Slot}}", Integer.toString(slot)))
            .anyMatch(id.source::equals);
  }

  private void recordDeclarations(ServiceSpec spec, Collection<Task> tasks) {
    if (spec.getMode().getReplicated().getReplicas() > 1) {
      var ids = tasks.stream().map(Task::getId).toList();
      replicatedTasks.addAll(ids);
      if (spec.getVolumeTogether() || spec.containsLabels(CarelessStack.TOGETHER_LABEL)) {
        sharingTasks.addAll(ids);
      }
    }
  }

  private void expectRestored(String volume, String snapshotId) {
    var restored = new DataSet();
    restored.written.addAll(Objects.requireNonNull(snapshots.get(snapshotId)));
    var replaced = dataSets.put(new DataId(Storage.VOLUME, volume, "", 0), restored);
    if (replaced != null) {
      restored.replicas.addAll(replaced.replicas);
    }
    for (var writer : writers.values()) {
      if (writer.node.isConnectedSince(writer.startedAt)) {
        writer.mounts.replaceAll((_, data) -> data == replaced ? restored : data);
      }
    }
  }

  /// A replica with its own data must outlast those without data, and those with a higher slot
  /// unless they are clearly older.
  private void checkScaleDown(Service service, Commit commit) {
    var kept = wantedSlots(commit.after().tasksOfService(service.getId()));
    var removed = wantedSlots(commit.before().tasksOfService(service.getId()));
    if (removed.size() <= service.getSpec().getMode().getReplicated().getReplicas()
        || service.getPendingDelete()
        || service.getStopped()) {
      return;
    }
    removed.removeAll(kept);
    dataSets.forEach((id, data) -> {
      var last = data.lastWriter;
      if (last != null
          && data.isReported
          && last.task.getServiceId().equals(service.getId())
          && removed.contains(id.slot)) {
        for (var slot : kept) {
          var since = firstWrite(service.getSpec(), slot);
          require(
              since.isBefore(slot < id.slot ? Instant.MAX : data.firstWrite.minus(REPORTED_AFTER)),
              "wrong replica removed: %s has data in %s, but the newer replica %d stays",
              last.replica(),
              id.source,
              slot);
        }
      }
    });
  }

  private Instant firstWrite(ServiceSpec service, int slot) {
    return dataSets.entrySet().stream()
        .filter(entry ->
            entry.getKey().slot == slot
                ? uses(service, slot, entry.getKey())
                : entry.getValue().replicas.contains(service.getName() + "." + slot))
        .map(entry -> entry.getValue().firstWrite)
        .min(Comparator.naturalOrder())
        .orElse(Instant.MAX);
  }

  private static Set<Integer> wantedSlots(Collection<Task> tasks) {
    return tasks.stream()
        .filter(task -> task.getDesiredStateValue() <= TaskState.TASK_STATE_RUNNING_VALUE)
        .map(Task::getSlot)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /// Checks that an accepted deployment leaves each running replica the mounts that hold its data.
  void checkMountsKept(ServiceSpec before, ServiceSpec after) {
    var old = before.getTaskTemplate().getContainerSpec().getMountsCount();
    if (old == after.getTaskTemplate().getContainerSpec().getMountsCount()) {
      return;
    }
    for (var writer : writers.values()) {
      writer.mounts.forEach((mount, data) ->
          require(
              !writer.service.equals(before.getName())
                  || !data.isReported
                  || !isWanted(writer.task)
                  || (old == 0
                      ? !mount.source().equals(CarelessStack.TARGET)
                      : mount.storage() == Storage.ANONYMOUS_VOLUME),
              "dropped mount: a deployment takes the %s away from %s",
              mount.describe(),
              writer));
    }
  }

  private boolean isWanted(Task task) {
    var stored = cluster.state().task(task.getId());
    return stored != null && stored.getDesiredState() == TaskState.TASK_STATE_RUNNING;
  }

  /// Records that the user has given up the data that a replica has on its node. Data that another
  /// replica is using is not lost, so it still counts.
  void abandon(ServiceSpec service, int slot) {
    for (var id : List.copyOf(dataSets.keySet())) {
      if (id.storage != Storage.SHARE
          && (id.slot == 0 || id.slot == slot)
          && uses(service, slot, id)) {
        dataSets.computeIfPresent(id, (_, data) -> isInUse(data) ? data : null);
      }
    }
  }

  private boolean isInUse(DataSet data) {
    return writers.values().stream()
        .anyMatch(it -> it.mounts.containsValue(data) && it.canWrite() && isWanted(it.task));
  }
}
