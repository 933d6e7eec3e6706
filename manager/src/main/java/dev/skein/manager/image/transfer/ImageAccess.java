package dev.skein.manager.image.transfer;

import dev.skein.manager.image.state.RegistryCopies;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import dev.skein.state.StoredImages;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// The images that one node may get from other nodes, in one state. A node that is not a member
/// gets none.
final class ImageAccess {
  private final ClusterState state;
  private final String nodeId;
  private final boolean manager;
  private final Set<String> repositories = new HashSet<>();
  private final Set<String> used = new HashSet<>();

  /// The services of the node's tasks and standbys, by the id of the task or of the service.
  private final Map<String, String> services = new HashMap<>();

  /// @param debugImages the images of the node's `exec --image` sessions
  ImageAccess(ClusterState state, String nodeId, List<String> debugImages) {
    this.state = state;
    this.nodeId = nodeId;
    var node = state.node(nodeId);
    manager = node != null && node.hasManagerStatus();
    var tasks =
        Stream.concat(state.tasksOfNode(nodeId).stream(), Migrations.arrivingOn(state, nodeId))
            .filter(task -> node != null && TaskStates.wantsToRun(task))
            .toList();
    var standbys = VolumeStandbys.servicesOn(state, nodeId).toList();
    tasks.forEach(task -> services.put(task.getId(), task.getServiceId()));
    standbys.forEach(service -> services.put(service.getId(), service.getId()));
    var ofTasks = tasks.stream().flatMap(this::images);
    var ofStandbys =
        standbys.stream()
            .flatMap(service -> TaskImages.of(service.getSpec().getTaskTemplate()).stream());
    var ofSessions = debugImages.stream().filter(_ -> node != null);
    Stream.concat(Stream.concat(ofTasks, ofStandbys), ofSessions)
        .distinct()
        .filter(ImageName::isValid)
        .map(ImageName::parse)
        .forEach(this::add);
  }

  private Stream<String> images(Task task) {
    var revision = SpecRevisions.of(state, task);
    return Stream.concat(
        revision == null ? Stream.empty() : TaskImages.of(revision.getTask()).stream(),
        TaskImages.awaited(task, task.getStatus()).stream());
  }

  private void add(ImageName name) {
    var pushed = StoredImages.find(state, name);
    if (pushed == null) {
      repositories.add(name.fullRepository());
    } else {
      used.add(pushed.getId());
    }
  }

  /// Whether a task of the node has an image from this repository of a registry, or the node is to
  /// download one.
  boolean covers(String repository) {
    return repositories.contains(repository)
        || RegistryCopies.all(state).stream()
            .filter(copy -> RegistryCopies.isDownloading(copy, nodeId))
            .anyMatch(copy -> RegistryCopies.repository(copy).equals(repository));
  }

  /// Returns the copy of a registry's image that is kept for one of these users on the node. The
  /// copy of another service never counts, because the registry may refuse this service's login.
  ///
  /// @param users the ids of tasks, or of services with standbys
  Optional<Image> copyFor(ImageName name, List<String> users) {
    var node = state.node(nodeId);
    if (node == null) {
      return Optional.empty();
    }
    return users.stream()
        .flatMap(user -> Stream.ofNullable(services.get(user)))
        .map(service -> RegistryCopies.id(service, RegistryCopies.architecture(node), name))
        .flatMap(id -> Stream.ofNullable(state.objects(Kinds.REGISTRY_COPY).get(id)))
        .map(RegistryCopy::getImage)
        .filter(image -> !StoredImages.holders(state, image).isEmpty())
        .findFirst();
  }

  /// The registry copies of the services that have a task or standby on the node, and those that
  /// the node is to hold.
  private Stream<Image> copies() {
    var own = Set.copyOf(services.values());
    return RegistryCopies.all(state).stream()
        .filter(copy -> own.contains(copy.getServiceId()) || isHolder(copy.getImage()))
        .map(RegistryCopy::getImage);
  }

  /// Whether the node is a manager, has a task with this pushed image, or is to hold it.
  boolean covers(Image image) {
    return manager || used.contains(image.getId()) || isHolder(image);
  }

  private boolean isHolder(Image image) {
    return state.node(nodeId) != null
        && image.getHoldersList().stream().anyMatch(each -> each.getNodeId().equals(nodeId));
  }

  /// The covered images and registry copies that have one of these blobs.
  ///
  /// @param usable which of the registry copies count
  Stream<Image> imagesWith(Set<String> blobs, Predicate<Image> usable) {
    return Stream.concat(
            state.objects(Kinds.IMAGE).values().stream().filter(this::covers),
            copies().filter(usable))
        .filter(
            image -> image.getBlobsList().stream().map(Blob::getDigest).anyMatch(blobs::contains));
  }
}
