package dev.skein.manager.stack;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.model.AnonymousVolumes;
import dev.skein.model.Principals;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ClusterState;
import dev.skein.state.Tenant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;

/// Finds the volumes that go with a removed stack. Pure.
final class StackVolumes {
  /// A volume on a node.
  record Placed(Node node, String name) {}

  private StackVolumes() {}

  /// The volumes that the nodes list, that the stack's revisions declare under its prefix, and that
  /// no service or job refers to.
  static List<Placed> of(ClusterState state, Stack stack) {
    var own = List.of(stack.getSpec().getName());
    var tenant = new Tenant(Principals.LEADER, state);
    var specs =
        stack.getRevisionsList().stream()
            .flatMap(revision -> Stacks.definition(state, revision).getServicesList().stream())
            .map(each -> withoutExternalVolumes(each.getSpec()))
            .toList();
    var found = new ArrayList<Placed>();
    for (var node : state.nodes().values()) {
      var names = new TreeSet<>(node.getDescription().getVolumes().getWithDataList());
      names.addAll(node.getDescription().getVolumes().getWithoutDataList());
      names.removeIf(name -> !tenant.owners(name, tenant.knownStacks()).equals(own));
      names.removeIf(name -> specs.stream().noneMatch(spec -> mounts(spec, node, name)));
      VolumeReferences.of(state, node, names)
          .getUsersList()
          .forEach(user -> names.remove(user.getVolume()));
      names.forEach(name -> found.add(new Placed(node, name)));
    }
    return found;
  }

  /// The mount of an external volume lacks the stack's label.
  private static ServiceSpec withoutExternalVolumes(ServiceSpec spec) {
    var declared = spec.toBuilder();
    var container = declared.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
    spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
        .filter(mount -> mount.getVolumeOptions().containsLabels(Stacks.LABEL))
        .forEach(container::addMounts);
    return declared.build();
  }

  private static boolean mounts(ServiceSpec spec, Node node, String volume) {
    var service = Service.newBuilder().setSpec(spec).build();
    return AnonymousVolumes.isOf(volume, spec.getName())
        || VolumeReferences.mounted(service, spec, node).containsKey(volume);
  }
}
