package dev.skein.manager.stack;

import dev.skein.manager.access.owner.ServiceNames;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.model.access.Principals;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ClusterState;
import dev.skein.state.Tenant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// Finds the volumes that go with a removed stack. Pure.
final class StackVolumes {
  /// A volume on a node.
  record Placed(Node node, String name) {}

  private StackVolumes() {}

  /// The volumes that the nodes list, that the stack's revisions declare under its prefix and never
  /// as external, that no other stack owns, and that no service or job refers to.
  static List<Placed> of(ClusterState state, Stack stack) {
    var own = stack.getSpec().getName();
    var tenant = new Tenant(Principals.LEADER, state);
    var specs =
        stack.getRevisionsList().stream()
            .flatMap(revision -> Stacks.definition(state, revision).getServicesList().stream())
            .map(StackService::getSpec)
            .toList();
    // An older revision may name a service whose name another stack has used since.
    var services =
        specs.stream()
            .map(ServiceSpec::getName)
            .distinct()
            .filter(name -> !ServiceNames.isRecordedForOthers(state, name, own))
            .toList();
    var found = new ArrayList<Placed>();
    for (var node : state.nodes().values()) {
      var names = new TreeSet<>(node.getDescription().getVolumes().getWithDataList());
      names.addAll(node.getDescription().getVolumes().getWithoutDataList());
      names.removeIf(name -> !name.startsWith(own + "_"));
      names.removeIf(name -> !tenant.owners(name, tenant.knownStacks()).equals(List.of(own)));
      names.removeIf(name -> !tenant.owners().ofVolume(name).equals(List.of(own)));
      if (names.isEmpty()) {
        continue;
      }
      var declared = mounted(specs, node, false);
      names.removeIf(name ->
          !declared.contains(name)
              && services.stream().noneMatch(it -> AnonymousVolumes.isOf(name, it)));
      names.removeAll(mounted(specs, node, true));
      VolumeReferences.of(state, node, names)
          .getUsersList()
          .forEach(user -> names.remove(user.getVolume()));
      names.forEach(name -> found.add(new Placed(node, name)));
    }
    return found;
  }

  /// The specs' external volumes on a node, whose mounts lack the stack's label, or the others.
  private static Set<String> mounted(List<ServiceSpec> specs, Node node, boolean external) {
    var names = new HashSet<String>();
    for (var spec : specs) {
      var part = spec.toBuilder();
      var container = part.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
      spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
          .filter(mount -> mount.getVolumeOptions().containsLabels(Stacks.LABEL) != external)
          .forEach(container::addMounts);
      var service = Service.newBuilder().setSpec(spec).build();
      names.addAll(VolumeReferences.mounted(service, part.build(), node).keySet());
    }
    return names;
  }
}
