package dev.skein.manager.singleton.state;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.Shares;
import dev.skein.manager.volume.state.WrittenFiles;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.Singletons;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.LostWriter;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Keeps the sole writer of a network share from getting a second one while its node is down, where
/// its container may still run. Its task gets a lease if the cluster can afford one. Any other is
/// awaited until its node returns or is removed. Made for one state.
public final class ShareWriters {
  /// With fewer, the failure of one manager would freeze the task.
  private static final int MANAGERS_MIN = 3;

  /// The leases are all in the cluster's own object.
  public static final int LEASES_MAX = 256;

  private final ClusterState state;
  private @Nullable List<Lost> lost;
  private int leasesAdded;

  /// A task that may still write to a share, with its node.
  public record Lost(Node node, LostWriter writer) {}

  public ShareWriters(ClusterState state) {
    this.state = state;
  }

  /// Returns the files on shares to which no other task may write while this one does.
  public static List<String> ownFiles(Service service, Task task) {
    var spec = service.getSpec();
    if (spec.getWorkload() == Workload.WORKLOAD_STATELESS
        || UpdateStates.isStartFirst(spec.getUpdateConfig())
        || Defaults.concurrency(spec.getSchedule())
            == ScheduleConcurrency.SCHEDULE_CONCURRENCY_ALLOW
        || service.hasOneOff()) {
      return List.of();
    }
    return writtenShares(service, task)
        .filter(mount -> !VolumeSharing.of(spec, mount, true).allowsSeveralWriters(spec))
        .map(mount -> WrittenFiles.of(service, mount, task.getSlot()))
        .toList();
  }

  /// Whether the task writes to the files of the lost one, alone or not.
  public static boolean sharesFiles(Service service, Task task, LostWriter writer) {
    return writtenShares(service, task)
        .anyMatch(mount -> overlaps(WrittenFiles.of(service, mount, task.getSlot()), writer));
  }

  private static Stream<DataMount> writtenShares(Service service, Task task) {
    var revision = SpecRevisions.template(service, task.getSpecVersion());
    return task.getSlot() == 0 || revision.getContainerSpec().getMountsCount() == 0
        ? Stream.empty()
        : DataMount.written(revision).stream().filter(mount -> Shares.isShare(service, mount));
  }

  private static boolean overlaps(String files, LostWriter writer) {
    return writer.getFilesList().stream().anyMatch(other -> NodePaths.overlap(files, other));
  }

  /// Whether the task is to run with a lease on this node. Counts the leases that it promises.
  public boolean takeLease(Service service, Task task, Node node) {
    var cluster = state.clusterOrEmpty();
    var takes =
        !task.getSingleton()
            && !ownFiles(service, task).isEmpty()
            && FeatureLevels.level(cluster) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE
            && state.managers().size() >= MANAGERS_MIN
            && Singletons.canFence(node)
            && Singletons.whyNotFence(SpecRevisions.template(service, task.getSpecVersion()))
                == null
            && !LeaseHolders.isIncomplete(cluster)
            && LeaseHolders.all(state).size() + leasesAdded < LEASES_MAX
            // A pinned replica has no successor elsewhere, so a lease would only freeze it.
            && !Replicas.traits(state, service, task).isPinned()
            && !startsFirst(task);
    leasesAdded += takes ? 1 : 0;
    return takes;
  }

  /// A start-first rollback waits for the new task, which therefore can't wait for the lease.
  private boolean startsFirst(Task task) {
    return task.getDesiredState() == TaskState.TASK_STATE_RUNNING
        && Slot.of(task).tasks(state).stream()
            .anyMatch(other -> !other.getId().equals(task.getId()) && TaskStates.isLive(other));
  }

  /// Returns the lost task that this one must wait for, or null.
  public @Nullable Lost findBlocker(Task task) {
    var service = state.service(task.getServiceId());
    var files = service == null ? List.<String>of() : ownFiles(service, task);
    if (service == null || files.isEmpty()) {
      return null;
    }
    return lost().stream()
        .filter(each -> files.stream().anyMatch(it -> overlaps(it, each.writer)))
        .filter(each -> succeeds(service, task, each.writer))
        .findFirst()
        .orElse(null);
  }

  /// Services that run side by side share the files on purpose. A new one may replace a removed
  /// one.
  private boolean succeeds(Service service, Task task, LostWriter writer) {
    if (writer.getService().equals(service.getSpec().getName())) {
      // A declared singleton waits for every lease of its name anyway.
      return !writer.getLeased() || !Singletons.isDeclared(service.getSpec());
    }
    return state.serviceByName(writer.getService()) == null
        && Slot.of(task).tasks(state).stream().noneMatch(Task::hasRunningSince);
  }

  private List<Lost> lost() {
    if (lost == null) {
      lost =
          state.nodes().values().stream()
              .flatMap(node -> node.getLostWritersList().stream().map(it -> new Lost(node, it)))
              .toList();
    }
    return lost;
  }

  /// Says what a task of the service waits for, as in `waits for …`.
  public String describe(Lost blocker, Service service) {
    var node = NodeNames.of(blocker.node);
    for (var lease : LeaseHolders.all(state)) {
      if (lease.getTaskId().equals(blocker.writer.getTaskId()) && NodeStates.isDown(blocker.node)) {
        return LeaseHolders.waitForExpiry(lease, node);
      }
    }
    var wait =
        "waits for the previous task, which may still write to its network share from node " + node;
    return NodeStates.isDown(blocker.node) ? wait + ": " + advise(blocker.node, service) : wait;
  }

  /// Names the ways to end the wait for a node that is down.
  public static String advise(Node node, Service service) {
    var name = NodeNames.of(node);
    var demotion = node.hasManagerStatus() ? "\"skein node demote %s\" and ".formatted(name) : "";
    var advice =
        "bring the node back, or switch its machine off and run %s\"skein node rm %s\""
            .formatted(demotion, name);
    // Another declared workload would be lost.
    return service.getSpec().getWorkload() != Workload.WORKLOAD_UNSPECIFIED
        ? advice
        : "%s, or, if two writers do no harm, run \"skein service update --workload stateless %s\""
            .formatted(advice, service.getSpec().getName());
  }
}
