package dev.skein.manager.access.owner;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.Stream;

/// Decides which stack the anonymous volumes and VM disks of a service name belong to. They are
/// named after their service and outlive it, and `shop_prod_db` can be a service of `shop`, of
/// `shop_prod` or of no stack. So an [Ownership] records the stack of each service whose name
/// doesn't imply it. Pure.
public final class ServiceNames {
  /// The id of a record is this prefix and the service's name.
  public static final String PREFIX = "service/";

  private ServiceNames() {}

  /// Whether a service of this name may get the anonymous volumes of a service outside the stack.
  public static boolean isForeign(ClusterState state, String name, String stack) {
    var record = state.objects(Kinds.OWNERSHIP).get(PREFIX + name);
    return record != null
        ? !record.getStacksList().contains(stack)
        : areRecorded(state) && !impliesStack(name, stack) && hasData(state, name);
  }

  /// Whether the stack is known to have had the last service of this name.
  public static boolean isOwn(ClusterState state, String name, String stack) {
    var record = state.objects(Kinds.OWNERSHIP).get(PREFIX + name);
    return record != null ? record.getStacksList().contains(stack) : impliesStack(name, stack);
  }

  /// Whether the last service of this name is known to have been outside the stack.
  public static boolean isRecordedForOthers(ClusterState state, String name, String stack) {
    var record = state.objects(Kinds.OWNERSHIP).get(PREFIX + name);
    return record != null && !record.getStacksList().contains(stack);
  }

  /// The names of the services, present or removed, that have a record or a listed volume.
  public static Stream<String> listNames(ClusterState state) {
    var listed =
        state.nodes().values().stream()
            .flatMap(node -> node.getDescription().getVolumes().getWithDataList().stream())
            .flatMap(volume -> Stream.ofNullable(AnonymousVolumes.parse(volume)))
            .map(AnonymousVolumes.Owner::service);
    return Stream.concat(listRecords(state).stream().map(ServiceNames::getName), listed).distinct();
  }

  /// The records of removed services, whose data neither a node's list nor a claim shows.
  public static List<Ownership> listUnusedRecords(ClusterState state) {
    return listRecords(state).stream()
        .filter(it -> state.serviceByName(getName(it)) == null && !hasData(state, getName(it)))
        .toList();
  }

  /// Whether a deployer of another stack than the service's could choose its name.
  static boolean isAmbiguous(Service service) {
    var name = service.getSpec().getName();
    return name.contains("_") && !impliesStack(name, Stacks.owner(Kinds.SERVICE, service));
  }

  /// A leader of the previous release would remove the records.
  static boolean areRecorded(ClusterState state) {
    return FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
  }

  private static boolean impliesStack(String name, String stack) {
    return name.startsWith(stack + "_") && name.indexOf('_') == name.lastIndexOf('_');
  }

  private static boolean hasData(ClusterState state, String name) {
    return !state.nodesWithAnonymousVolumesOf(name).isEmpty()
        || VolumeClaimHolders.of(state, name).stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .anyMatch(
                it -> it.getService().equals(name) && AnonymousVolumes.isName(it.getVolume()));
  }

  private static List<Ownership> listRecords(ClusterState state) {
    return state.objects(Kinds.OWNERSHIP).values().stream()
        .filter(record -> record.getId().startsWith(PREFIX))
        .toList();
  }

  private static String getName(Ownership record) {
    return record.getId().substring(PREFIX.length());
  }
}
