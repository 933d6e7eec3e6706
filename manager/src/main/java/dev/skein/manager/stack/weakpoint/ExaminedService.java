package dev.skein.manager.stack.weakpoint;

import dev.skein.manager.access.owner.VolumeName;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.OmittedMounts;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.DeviceMapping;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.proto.v1.WeakPointKind;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// A service with the facts that several kinds of weak points depend on.
final class ExaminedService {
  /// Devices that the kernel of any node provides.
  private static final Pattern COMMON_DEVICE =
      Pattern.compile("/dev/(net/tun|fuse|kmsg|null|zero|u?random)");

  final ClusterState state;
  final Service service;
  final ServiceSpec spec;
  final TaskSpec task;
  final String name;

  /// The nodes with the data of its replicas, by slot.
  final Map<Integer, VolumeLocator.Home> homes;

  /// The services that share its volumes, and therefore its node.
  final List<ServiceSpec> partners;

  private final List<ServiceSpec> stack;

  /// @param stack the specs of all services of its stack, whose volumes `shared` has
  ExaminedService(
      ClusterState state, Service service, List<ServiceSpec> stack, SharedVolumes shared) {
    this.state = state;
    this.service = service;
    this.spec = service.getSpec();
    this.task = spec.getTaskTemplate();
    this.name = spec.getName();
    this.stack = stack;
    this.homes = NodeRequirements.of(service).homes(state, service.getId());
    this.partners =
        shared.group(name).stream()
            .map(SharedVolumes.Use::service)
            .filter(other -> !other.getName().equals(name))
            .toList();
  }

  /// Whether the service is meant to keep running. It is no job, has replicas or may get them, and
  /// has not completed. A stopped service counts, because it is examined for its next start.
  static boolean isLongRunning(ClusterState state, Service service) {
    var spec = service.getSpec();
    var tasks = state.tasksOfService(service.getId());
    var isDone =
        !ServiceStates.isMachine(service)
            && tasks.stream().noneMatch(TaskStates::isLive)
            && tasks.stream()
                .filter(each -> each.getSpecVersion() == service.getSpecVersion())
                .anyMatch(each -> ServiceStates.isDone(service, each));
    return !Mode.of(spec).isJob()
        && !ServiceStates.isSkipped(service)
        && !isDone
        && (spec.hasAutoscale() || Defaults.replicas(spec) > 0);
  }

  /// Whether the service is replicated, and its least number of replicas is one.
  boolean isSingle() {
    var least =
        spec.hasAutoscale() ? Defaults.autoscaleMin(spec.getAutoscale()) : Defaults.replicas(spec);
    return Defaults.isReplicated(spec) && least == 1;
  }

  /// Whether a top-level schedule would cover this service, and no other service would make the
  /// deployment fail or have its own settings changed.
  boolean canBackUpStack() {
    var prefix = Stacks.owner(spec) + "_";
    return stack.stream()
        .allMatch(each ->
            !each.hasVolumeBackup()
                && OmittedMounts.undeclared(each).isEmpty()
                && VolumeName.in(each).stream().allMatch(it -> it.start().startsWith(prefix))
                && (VolumeBackupRules.obstacle(each).isEmpty()
                    || DataMount.written(each.getTaskTemplate()).isEmpty()));
  }

  /// Whether the file says what kind of software this is.
  boolean isDeclared() {
    return spec.getWorkload() != Workload.WORKLOAD_UNSPECIFIED;
  }

  boolean is(Workload workload) {
    return spec.getWorkload() == workload;
  }

  /// Whether it is clustered software that has other members, as replicas or in its group.
  boolean isMember() {
    return is(Workload.WORKLOAD_CLUSTERED) && (!spec.getWorkloadGroup().isEmpty() || !isSingle());
  }

  /// The placed tasks of the services in its workload group, or else its own.
  List<Task> members() {
    if (spec.getWorkloadGroup().isEmpty()) {
      return placed();
    }
    return stack.stream()
        .filter(other -> other.getWorkloadGroup().equals(spec.getWorkloadGroup()))
        .map(other -> state.serviceByName(other.getName()))
        .filter(Objects::nonNull)
        .flatMap(other -> placed(other).stream())
        .toList();
  }

  /// Whether nothing in its spec rules out a second replica. Unless it is declared stateless, the
  /// software itself still may.
  boolean canBeDoubled() {
    return (!isDeclared() || is(Workload.WORKLOAD_STATELESS))
        && !ServiceStates.isMachine(service)
        && !ReplicaTraits.of(spec).has(Trait.FIXED_ADDRESS)
        && DataMount.written(task).stream()
            .allMatch(mount -> mount.storage() == DataMount.Storage.HOST_PATH)
        && writtenVolumes().isEmpty()
        && paths().isEmpty()
        && devices().isEmpty()
        && SharedNamespaces.linked(spec, stack).isEmpty();
  }

  /// The volumes on its nodes that it may write to, with the anonymous ones that hold data.
  List<String> writtenVolumes() {
    var named =
        DataMount.written(task).stream()
            .filter(mount -> mount.storage() == DataMount.Storage.NODE_VOLUME)
            .map(mount -> mount.spec().getSource());
    var anonymous =
        homes.entrySet().stream()
            .filter(home -> AnonymousVolumes.isName(home.getValue().claim().getVolume()))
            .map(home -> home.getValue().volume(state, home.getKey()));
    return Stream.concat(named, anonymous).distinct().sorted().toList();
  }

  /// The paths of its node that it binds, each with whether it may write to it. A roaming service
  /// says that its paths are shares, which every node has.
  Map<String, Boolean> paths() {
    Map<String, Boolean> paths = NodePaths.of(task);
    service.getSharesList().forEach(paths::remove);
    return spec.getVolumeRoaming() ? Map.of() : paths;
  }

  /// The devices that another node may lack.
  List<String> devices() {
    return task.getContainerSpec().getDevicesList().stream()
        .map(DeviceMapping::getPathOnHost)
        .filter(path -> !COMMON_DEVICE.matcher(path).matches())
        .toList();
  }

  /// Its tasks that have a node which is not lost.
  List<Task> placed() {
    return placed(service);
  }

  private List<Task> placed(Service owner) {
    return state.tasksOfService(owner.getId()).stream()
        .filter(each -> TaskStates.isPlaced(each) && !SlotHistory.isLost(each, state))
        .toList();
  }

  /// The host names of the nodes that have its tasks or its data.
  List<String> nodes() {
    var running = placed().stream().map(each -> state.nodes().get(each.getNodeId()));
    var holding =
        homes.entrySet().stream()
            .filter(home -> home.getKey() <= Defaults.replicas(spec))
            .map(home -> home.getValue().node());
    return hostnames(Stream.concat(running.filter(Objects::nonNull), holding));
  }

  static List<String> hostnames(Stream<Node> nodes) {
    return nodes.map(node -> node.getDescription().getHostname()).distinct().sorted().toList();
  }

  /// Names its only node in a sentence.
  String node() {
    var nodes = nodes();
    return nodes.size() == 1 ? nodes.getFirst() : "its node";
  }

  /// Begins a weak point of this service.
  WeakPoint.Builder weakPoint(WeakPointKind kind, String text) {
    return WeakPoint.newBuilder().setKind(kind).setService(name).setText(text);
  }

  /// Returns a setting of this service in its Compose file.
  String line(String key, String value) {
    var prefix = Stacks.owner(Kinds.SERVICE, service) + "_";
    var plain = name.startsWith(prefix) ? name.substring(prefix.length()) : name;
    // Dots became dashes in the cluster, but the file's name is an alias in each network.
    var written =
        task.getNetworksList().stream()
            .flatMap(network -> network.getAliasesList().stream())
            .filter(alias -> alias.replace('.', '-').equals(plain))
            .reduce((_, last) -> last)
            .orElse(plain);
    return "services.%s.%s: %s"
        .formatted(written.contains(".") ? quoted(written) : written, key, value);
  }

  /// Returns a YAML string that the Compose reader takes literally.
  static String quoted(String text) {
    return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"").replace("$", "$$") + '"';
  }

  /// Returns the advice for a line below `x-skein`.
  String withSkeinsClient(String advice) {
    return Stacks.isInProject(state, service)
        ? advice
        : (advice + " Deploy with \"skein stack deploy\", because Docker's client drops x-skein.")
            .strip();
  }
}
