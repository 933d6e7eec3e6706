package dev.skein.manager.volume.state;

import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeUser;
import dev.skein.proto.v1.VolumeUsers;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/// Finds the services and jobs that refer to a node's volumes, whether or not a task runs. Pure.
public final class VolumeReferences {
  private VolumeReferences() {}

  /// The users of the volumes with these names on a node.
  public static VolumeUsers of(ClusterState state, Node node, Collection<String> volumes) {
    var found = VolumeUsers.newBuilder();
    var asked = Set.copyOf(volumes);
    for (var volume : volumes) {
      var job = VolumeJobs.of(state, node.getId(), List.of(volume));
      if (job != null && !VolumeJobs.isFinished(job)) {
        found.addUsersBuilder().setVolume(volume).setUser("volume job " + job.getId());
      }
    }
    for (var service : services(state)) {
      var mounted = mounted(service, service.getSpec(), node);
      var all = mounted(service, service.getPreviousSpec(), node);
      for (var volume : volumes) {
        if (AnonymousVolumes.isOf(volume, service.getSpec().getName())) {
          (VolumeLocator.mounts(service, volume) ? mounted : all).put(volume, 0);
        }
      }
      all.putAll(mounted);
      all.keySet().retainAll(asked);
      for (var volume : all.keySet()) {
        var isStale = !mounted.containsKey(volume) || isElsewhere(state, service, node, volume);
        found.addUsers(user(state, service, node, volume).setStale(isStale));
      }
    }
    return found.build();
  }

  /// The services, and those that a running deployment has yet to create.
  public static List<Service> services(ClusterState state) {
    var services = new ArrayList<Service>();
    state.services().values().stream().filter(it -> !it.getPendingDelete()).forEach(services::add);
    state.objects(Kinds.STACK).values().stream()
        .filter(Stacks::isDeploying)
        .flatMap(it ->
            Stacks.deployed(Stacks.definition(state, Stacks.latest(it)), Stacks.latest(it))
                .stream())
        .filter(it -> state.serviceByName(it.getSpec().getName()) == null)
        .forEach(it -> services.add(Service.newBuilder().setSpec(it.getSpec()).build()));
    return services;
  }

  /// The names that a spec's volumes can have on a node, each with the first slot that mounts it.
  public static Map<String, Integer> mounted(Service service, ServiceSpec spec, Node node) {
    var slots = new TreeMap<String, Integer>();
    for (MountSpec mount : spec.getTaskTemplate().getContainerSpec().getMountsList()) {
      var source = mount.getSource();
      if (mount.getType() == MountType.MOUNT_TYPE_VOLUME) {
        // The tasks of a global service have the slot 0.
        var last = source.contains("{{") && source.contains("Slot") ? VolumeLocator.SLOT_MAX : 1;
        for (var slot :
            IntStream.concat(IntStream.rangeClosed(1, last), IntStream.of(0)).toArray()) {
          var task = Task.newBuilder().setSlot(slot).setNodeId(node.getId()).build();
          slots.putIfAbsent(TemplateExpander.expanded(source, service, node, task), slot);
        }
      }
    }
    return slots;
  }

  private static VolumeUser.Builder user(
      ClusterState state, Service service, Node node, String volume) {
    var name = service.getSpec().getName();
    var user = VolumeUser.newBuilder().setVolume(volume).setUser("service " + name);
    state.tasksOfServiceOnNode(service.getId(), node.getId()).stream()
        .filter(task ->
            Replicas.traits(state, service).isPinned()
                && TaskStates.isLive(task)
                && task.getSlot() > 0)
        .filter(task -> VolumeGroup.volumesOf(state, task, node.getId()).contains(volume))
        .forEach(task -> user.addReplicas(name + "." + task.getSlot()));
    return user;
  }

  /// Whether only other members have the service's claims to the volume. A claim of a removed node,
  /// or of this host's former node, does not show that another copy exists.
  private static boolean isElsewhere(
      ClusterState state, Service service, Node node, String volume) {
    var holders =
        VolumeClaimHolders.of(state).stream()
            .filter(it -> claims(state, it, service, volume))
            .map(Node::getId)
            .toList();
    var former = node.getDescription().getFormerNodeIdsList();
    return holders.stream().anyMatch(id -> state.node(id) != null)
        && holders.stream().noneMatch(id -> id.equals(node.getId()) || former.contains(id));
  }

  private static boolean claims(ClusterState state, Node node, Service service, String volume) {
    return node.getVolumeClaimsList().stream()
        .filter(claim -> claim.getService().equals(service.getSpec().getName()))
        .anyMatch(claim ->
            claim.getSlotsList().stream()
                .anyMatch(
                    slot -> VolumeGroup.name(state, node.getId(), claim, slot).equals(volume)));
  }
}
