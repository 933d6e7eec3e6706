package dev.skein.system.sim;

import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// What one task asks for, as the checks read it from a service's spec. This class and
/// [PlacementOracle] must not use the planners' code, or they would share its mistakes.
///
/// @param version the revision of the service
record Demand(Service service, long version, TaskSpec task, EndpointSpec endpoint) {
  /// A mount to which a task can write, and whose data outlives the task.
  ///
  /// @param source as in the spec, with its placeholders
  record Storage(Kind kind, String source) {
    enum Kind {
      LOCAL_VOLUME,
      /// The path may be on the node's disk, or on a share that all nodes have mounted.
      BIND,
      NETWORK_VOLUME
    }

    boolean isPerSlot() {
      return source.contains(".Task.Slot");
    }
  }

  static Demand current(Service service) {
    var spec = service.getSpec();
    return new Demand(
        service, service.getSpecVersion(), spec.getTaskTemplate(), spec.getEndpointSpec());
  }

  static Demand of(Task task, ClusterState state) {
    var service = Objects.requireNonNull(state.service(task.getServiceId()));
    for (var revision : service.getRevisionsList()) {
      if (revision.getVersion() == task.getSpecVersion()) {
        return new Demand(
            service, revision.getVersion(), revision.getTask(), revision.getEndpoint());
      }
    }
    return current(service);
  }

  /// Whether a task of one revision can keep running under the other.
  boolean runsTheSameAs(Demand other) {
    return endpoint.equals(other.endpoint) && content().equals(other.content());
  }

  private TaskSpec content() {
    return task.toBuilder().clearPlacement().clearRestartPolicy().build();
  }

  boolean isPerNode() {
    return service.getSpec().getMode().hasGlobal() || service.getSpec().getMode().hasGlobalJob();
  }

  boolean isJob() {
    var mode = service.getSpec().getMode();
    return mode.hasReplicatedJob() || mode.hasGlobalJob();
  }

  long nanoCpus() {
    return task.getResources().getReservations().getNanoCpus();
  }

  /// A VM without a reservation reserves its memory.
  long memoryBytes() {
    var reserved = task.getResources().getReservations().getMemoryBytes();
    return reserved > 0 ? reserved : task.getVm().getMemoryBytes();
  }

  List<GenericResource> genericResources() {
    return task.getResources().getReservations().getGenericResourcesList();
  }

  /// The fixed ports that the task takes on its node, such as `9000/tcp`.
  List<String> hostPorts() {
    return endpoint.getPortsList().stream()
        .filter(port -> port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST)
        .filter(port -> port.getPublishedPort() != 0)
        .map(port -> port.getPublishedPort() + "/" + protocol(port))
        .toList();
  }

  private static String protocol(PortConfig port) {
    return switch (port.getProtocol()) {
      case PROTOCOL_UDP -> "udp";
      case PROTOCOL_SCTP -> "sctp";
      case PROTOCOL_UNSPECIFIED, PROTOCOL_TCP, UNRECOGNIZED -> "tcp";
    };
  }

  /// The names of the services whose namespaces the task joins.
  List<String> namespaceOwners() {
    var owners = task.getContainerSpec().getNamespaceOwners();
    return Stream.of(owners.getNetwork(), owners.getPid(), owners.getIpc())
        .filter(name -> !name.isEmpty())
        .distinct()
        .toList();
  }

  /// Empty outside a stack.
  String stack() {
    return service.getSpec().getLabelsOrDefault("com.docker.stack.namespace", "");
  }

  boolean isClustered() {
    return service.getSpec().getWorkload() == Workload.WORKLOAD_CLUSTERED;
  }

  /// The services whose replicas are members of the same cluster, or else only this service.
  List<Service> members(ClusterState state) {
    var group = service.getSpec().getWorkloadGroup();
    return group.isEmpty()
        ? List.of(service)
        : state.services().values().stream()
            .filter(other -> other.getSpec().getWorkloadGroup().equals(group))
            .filter(other -> !other.getPendingDelete() && current(other).stack().equals(stack()))
            .toList();
  }

  /// A stateless service has declared that what it writes does not matter.
  List<Storage> writableStorage() {
    var isStateless = service.getSpec().getWorkload() == Workload.WORKLOAD_STATELESS;
    return storage(mount -> !isStateless && !mount.getReadOnly());
  }

  /// The storage that ties a replica to its node: local volumes, writable bind mounts, and a VM's
  /// disk.
  List<Storage> pinnedData() {
    if (service.getSpec().getVolumeRoaming() || isPerNode()) {
      return List.of();
    }
    var pinned =
        storage(mount -> mount.getType() == MountType.MOUNT_TYPE_VOLUME || !mount.getReadOnly());
    pinned.removeIf(storage -> storage.kind == Storage.Kind.NETWORK_VOLUME);
    if (keepsUnnamedDisk()) {
      var name = service.getSpec().getName() + ".{{.Task.Slot}}.disk";
      pinned.add(new Storage(Storage.Kind.LOCAL_VOLUME, name));
    }
    return pinned;
  }

  private boolean keepsUnnamedDisk() {
    var spec = service.getSpec();
    return task.getRuntime().equals("vm")
        && task.getContainerSpec().getMountsList().stream()
            .noneMatch(it -> it.getTarget().equals("/"))
        && !isJob()
        && !spec.getVolumeDiscard()
        && spec.getUpdateConfig().getOrder() != UpdateOrder.UPDATE_ORDER_START_FIRST
        && spec.getRollbackConfig().getOrder() != UpdateOrder.UPDATE_ORDER_START_FIRST;
  }

  /// The storage that another node may lack. With roaming, a bind mount counts as a network share.
  List<Storage> dataOnNode() {
    var roams = service.getSpec().getVolumeRoaming();
    return writableStorage().stream()
        .filter(
            it -> it.kind == Storage.Kind.LOCAL_VOLUME || (it.kind == Storage.Kind.BIND && !roams))
        .toList();
  }

  /// The network shares on which the spec tolerates no second writer, even from a lost node.
  List<Storage> ownShares() {
    var spec = service.getSpec();
    if (isPerNode()
        || spec.getUpdateConfig().getOrder() == UpdateOrder.UPDATE_ORDER_START_FIRST
        || spec.getSchedule().getConcurrency() == ScheduleConcurrency.SCHEDULE_CONCURRENCY_ALLOW) {
      return List.of();
    }
    var slots =
        spec.hasAutoscale()
            ? spec.getAutoscale().getMax()
            : Math.max(
                spec.getMode().getReplicated().getReplicas(),
                spec.getMode().getReplicatedJob().getTotalCompletions());
    var isShared = slots > 1 || spec.getVolumeTogether();
    return writableStorage().stream()
        .filter(it -> !dataOnNode().contains(it) && (it.isPerSlot() || !isShared))
        .toList();
  }

  private List<Storage> storage(Predicate<MountSpec> filter) {
    var found = new ArrayList<Storage>();
    for (var mount : task.getContainerSpec().getMountsList()) {
      var source = mount.getSource();
      if (!filter.test(mount) || source.isEmpty() || source.contains(".Task.ID")) {
        continue;
      }
      if (mount.getType() == MountType.MOUNT_TYPE_BIND && !source.endsWith(".sock")) {
        found.add(new Storage(Storage.Kind.BIND, source));
      } else if (mount.getType() == MountType.MOUNT_TYPE_VOLUME) {
        var type = mount.getVolumeOptions().getDriverConfig().getOptionsOrDefault("type", "");
        var kind = type.equals("nfs") ? Storage.Kind.NETWORK_VOLUME : Storage.Kind.LOCAL_VOLUME;
        found.add(new Storage(kind, source));
      }
    }
    return found;
  }
}
