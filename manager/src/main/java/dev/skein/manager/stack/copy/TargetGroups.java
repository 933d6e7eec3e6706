package dev.skein.manager.stack.copy;

import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.service.Mode;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Groups the replicas of a deployment by the local volumes that tie them to one node.

final class TargetGroups {
  private final ClusterState state;
  private final StackKeys keys;
  private final List<SourceVolume> sources;

  /// A replica's use of a volume.
  ///
  /// @param source the mount's source with its placeholders, as a claim has it
  record Use(ServiceSpec spec, int slot, String source, String name) {
    VolumeClaim claim() {
      return VolumeClaim.newBuilder()
          .setService(spec.getName())
          .setVolume(source)
          .addSlots(slot)
          .build();
    }
  }

  /// Replicas that must be on one node.
  ///
  /// @param home the id of the node that has their present data; empty if they have none
  record Group(List<Use> uses, String home) {
    List<String> volumes() {
      return uses.stream().map(Use::name).distinct().sorted().toList();
    }
  }

  /// @param lane replicas in different lanes have separate volumes, even under the same name
  private record Replica(List<Use> uses, String home, String lane) {
    boolean sharesVolumeWith(Replica other) {
      var isTogether =
          (home.isEmpty() || other.home.isEmpty())
              ? lane.equals(other.lane)
              : home.equals(other.home);
      return isTogether
          && uses.stream()
              .anyMatch(use -> other.uses.stream().anyMatch(it -> it.name.equals(use.name)));
    }
  }

  /// @param sources tell the anonymous volumes, which only the images declare
  TargetGroups(ClusterState state, StackKeys keys, List<SourceVolume> sources) {
    this.state = state;
    this.keys = keys;
    this.sources = sources;
  }

  List<Group> of(List<ServiceSpec> specs) {
    var open = new ArrayList<Replica>();
    specs.stream()
        .filter(spec -> !Mode.of(spec).isPerNode())
        .forEach(spec -> add(spec, specs, open));
    var groups = new ArrayList<Group>();
    while (!open.isEmpty()) {
      var members = new ArrayList<>(List.of(open.removeFirst()));
      var home = members.getFirst().home;
      for (var i = 0; i < members.size(); i++) {
        for (var others = open.iterator(); others.hasNext(); ) {
          var other = others.next();
          if (members.get(i).sharesVolumeWith(other)
              && (home.isEmpty() || other.home.isEmpty() || home.equals(other.home))) {
            home = home.isEmpty() ? other.home : home;
            members.add(other);
            others.remove();
          }
        }
      }
      groups.add(new Group(members.stream().flatMap(it -> it.uses.stream()).toList(), home));
    }
    return groups;
  }

  private void add(ServiceSpec spec, List<ServiceSpec> all, List<Replica> replicas) {
    var service = Service.newBuilder().setSpec(spec).build();
    var named =
        VolumeLocator.volumesOf(spec.getTaskTemplate()).stream()
            .filter(source -> isCopyable(spec, source, all))
            .toList();
    var homes = VolumeLocator.of(state, service, spec.getTaskTemplate());
    var slots = slots(spec);
    for (var index = 0; index < slots.size(); index++) {
      int slot = slots.get(index);
      var uses =
          Stream.concat(named.stream(), anonymous(service, slot))
              .distinct()
              .map(source -> new Use(spec, slot, source, StackKeys.expand(spec, source, slot)))
              .toList();
      var home = homes.get(slot);
      var lane = spec.getWorkloadGroup().isEmpty() ? "" : spec.getName();
      if (!uses.isEmpty()) {
        replicas.add(
            new Replica(
                uses,
                home == null ? "" : home.node().getId(),
                lane + (SharedVolumes.spreads(spec) ? index : 0)));
      }
    }
  }

  /// Files that the project ships, and that no service changes, come from the copy's own project.
  static boolean isCopyable(ServiceSpec spec, String source, List<ServiceSpec> all) {
    var isShipped =
        all.stream()
            .flatMap(each -> each.getTaskTemplate().getContainerSpec().getMountsList().stream())
            .filter(mount -> mount.getSource().equals(source))
            .allMatch(it -> it.getReadOnly() && !it.getVolumeOptions().getSeedImage().isEmpty());
    return !isShipped && !source.contains(".Node") && !SourceVolumes.hasDriverOptions(spec, source);
  }

  /// The sources of the anonymous volumes that the replica has, or that the source's service has.
  private Stream<String> anonymous(Service service, int slot) {
    var name = service.getSpec().getName();
    var own =
        VolumeClaimHolders.of(state, name).stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .filter(
                claim -> claim.getService().equals(name) && claim.getSlotsList().contains(slot));
    var copied =
        sources.stream()
            .flatMap(volume -> volume.claims().stream())
            .filter(claim -> claim.getService().equals(keys.inSource(name)));
    return Stream.concat(own, copied)
        .map(VolumeClaim::getVolume)
        .filter(AnonymousVolumes::isName)
        .map(source -> AnonymousVolumes.source(name, source))
        .filter(source -> VolumeLocator.mounts(service, source));
  }

  /// Scaling down may have left gaps in the slots. A service without replicas gets data for one.
  private List<Integer> slots(ServiceSpec spec) {
    var count = Math.clamp(SharedVolumes.tasks(spec), 1, VolumeLocator.SLOT_MAX);
    var used = new TreeSet<Integer>();
    var running = state.serviceByName(spec.getName());
    if (running != null && !Mode.of(spec).isJob()) {
      used.addAll(running.getStoppedSlotsList());
      state.tasksOfService(running.getId()).stream()
          .filter(task -> TaskStates.wantsToRun(task) && task.getSlot() > 0)
          .forEach(task -> used.add(task.getSlot()));
    }
    // Any of the present replicas may be among those that stay.
    for (var slot = 1; used.size() < count; slot++) {
      used.add(slot);
    }
    return List.copyOf(used);
  }
}
