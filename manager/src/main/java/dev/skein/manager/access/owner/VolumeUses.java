package dev.skein.manager.access.owner;

import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/// The named volumes that a state shows, with the stacks that mount them and the nodes that list
/// them. Anonymous volumes belong to their replicas, and are left out.
public final class VolumeUses {
  private final Map<String, Set<String>> stacks = new HashMap<>();
  private final Map<String, Set<String>> nodes = new HashMap<>();
  private final Map<VolumeName, Set<String>> templates = new HashMap<>();

  private final Map<String, Set<VolumeName>> externalByStack = new HashMap<>();

  public VolumeUses(ClusterState state) {
    for (var service : state.services().values()) {
      var stack = Stacks.owner(Kinds.SERVICE, service);
      mounted(state, service).forEach(name -> add(stacks, name, stack));
      // The mounts of a stack's own volumes have its label.
      service.getSpec().getTaskTemplate().getContainerSpec().getMountsList().stream()
          .filter(mount ->
              mount.getType() == MountType.MOUNT_TYPE_VOLUME && !mount.getSource().isEmpty())
          .filter(mount -> !mount.getVolumeOptions().containsLabels(Stacks.LABEL))
          .map(mount -> VolumeName.of(service.getSpec(), mount.getSource()))
          .forEach(name -> externalByStack.computeIfAbsent(stack, _ -> new HashSet<>()).add(name));
      VolumeName.in(service.getSpec()).stream()
          .filter(VolumeName::isOpen)
          .forEach(name -> templates.computeIfAbsent(name, _ -> new TreeSet<>()).add(stack));
    }
    for (var node : state.nodes().values()) {
      var listed = node.getDescription().getVolumes();
      listed.getWithDataList().forEach(name -> add(nodes, name, node.getId()));
      listed.getWithoutDataList().forEach(name -> add(nodes, name, node.getId()));
    }
  }

  private static void add(Map<String, Set<String>> index, String name, String value) {
    if (Mounts.isName(name) && !AnonymousVolumes.isName(name)) {
      index.computeIfAbsent(name, _ -> new TreeSet<>()).add(value);
    }
  }

  /// A name with placeholders is known once its task has a node.
  private static List<String> mounted(ClusterState state, Service service) {
    var volumes = VolumeName.in(service.getSpec());
    var names = new ArrayList<String>();
    volumes.stream().filter(each -> !each.isOpen()).forEach(each -> names.add(each.start()));
    if (names.size() < volumes.size()) {
      for (var task : state.tasksOfService(service.getId())) {
        var node = state.node(task.getNodeId());
        if (node != null) {
          VolumeName.sources(SpecRevisions.template(service, task.getSpecVersion()))
              .forEach(source -> names.add(TemplateExpander.expanded(source, service, node, task)));
        }
      }
    }
    return names;
  }

  public Set<String> names() {
    var names = new TreeSet<>(stacks.keySet());
    names.addAll(nodes.keySet());
    return names;
  }

  /// Whether the stack mounts the volume as an external one.
  boolean isExternal(String name, String stack) {
    return externalByStack.getOrDefault(stack, Set.of()).stream()
        .anyMatch(each -> each.covers(new VolumeName(name, false)));
  }

  Set<String> stacksMounting(String name) {
    return stacks.getOrDefault(name, Set.of());
  }

  /// Includes the stacks whose earlier tasks may have mounted the volume through placeholders,
  /// unless the placeholders would have had to complete the name of another stack.
  Set<String> stacksEverMounting(String name, Owners owners) {
    var all = new TreeSet<>(stacksMounting(name));
    templates.forEach((template, users) -> {
      if (name.startsWith(template.start())
          && owners.ofVolume(template.start()).equals(owners.ofVolume(name))) {
        all.addAll(users);
      }
    });
    return all;
  }

  Set<String> nodesListing(String name) {
    return nodes.getOrDefault(name, Set.of());
  }
}
