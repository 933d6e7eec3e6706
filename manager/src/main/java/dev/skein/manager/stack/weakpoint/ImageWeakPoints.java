package dev.skein.manager.stack.weakpoint;

import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_ONE_IMAGE_COPY;

import dev.skein.common.time.Times;
import dev.skein.manager.image.state.RegistryCopies;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskImages;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageHolder;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import dev.skein.state.StoredImages;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Finds the images of a service or cron job that fewer than two nodes have. A node has an image if
/// it holds a copy, or runs one of the service's tasks with it.
final class ImageWeakPoints {
  private ImageWeakPoints() {}

  static List<WeakPoint.Builder> of(ClusterState state, Service service) {
    if (!ExaminedService.isLongRunning(state, service) && !service.getSpec().hasSchedule()) {
      return List.of();
    }
    return TaskImages.of(service.getSpec().getTaskTemplate()).stream()
        .filter(ImageName::isValid)
        .flatMap(image -> of(state, service, image).stream())
        .toList();
  }

  private static Optional<WeakPoint.Builder> of(ClusterState state, Service service, String text) {
    var name = ImageName.parse(text);
    var pushed = StoredImages.find(state, name);
    var image = pushed == null ? scarcestCopy(state, service, name) : pushed;
    // Tasks can't send their image to other nodes, so they don't make up for a copy that fails.
    var isFailing =
        pushed == null && image.getHoldersList().stream().anyMatch(it -> it.getFailures() > 0);
    var nodes =
        Stream.concat(
                StoredImages.holders(state, image).stream(),
                isFailing ? Stream.empty() : running(state, service, text))
            .distinct()
            .toList();
    if (nodes.size() >= StoredImages.COPIES) {
      return Optional.empty();
    }
    var hostnames = ExaminedService.hostnames(nodes.stream());
    var subject =
        "%sthe image %s of %s"
            .formatted(
                isFailing ? "a copy of " : "",
                (name.tag().isEmpty() ? name : name.withDigest("")).familiar(),
                service.getSpec().getName());
    var cause =
        nodes.isEmpty()
            ? "No node is known to have %s, so a new task".formatted(subject)
            : "Only %s has %s, so after the loss of that node a new task"
                .formatted(hostnames.getFirst(), subject);
    return Optional.of(
        WeakPoint.newBuilder()
            .setKind(WEAK_POINT_KIND_ONE_IMAGE_COPY)
            .setService(service.getSpec().getName())
            .addAllNodes(hostnames)
            .setText(cause + (pushed == null ? " depends on the registry." : " can't start."))
            .setAdvice(
                pushed == null
                    ? advice(state, service, text, image)
                    : "See \"skein image ls --cluster\": the %s."
                        .formatted(StoredImages.shortage(state, pushed))));
  }

  /// The copy for the architecture with the fewest holders; the default instance if there is none.
  private static Image scarcestCopy(ClusterState state, Service service, ImageName name) {
    return state.nodes().values().stream()
        .map(RegistryCopies::architecture)
        .distinct()
        .map(architecture -> RegistryCopies.id(service.getId(), architecture, name))
        .flatMap(id -> Stream.ofNullable(state.objects(Kinds.REGISTRY_COPY).get(id)))
        .map(RegistryCopy::getImage)
        .min(Comparator.comparingInt(image -> StoredImages.holders(state, image).size()))
        .orElse(Image.getDefaultInstance());
  }

  private static Stream<Node> running(ClusterState state, Service service, String image) {
    return state.tasksOfService(service.getId()).stream()
        .filter(TaskStates::isRunning)
        .filter(task ->
            TaskImages.of(SpecRevisions.template(service, task.getSpecVersion())).contains(image))
        .flatMap(task -> Stream.ofNullable(state.node(task.getNodeId())))
        .filter(node -> !NodeStates.isDown(node));
  }

  private static String advice(ClusterState state, Service service, String image, Image copy) {
    if (state.nodes().values().stream().filter(StoredImages::canHold).count()
        < StoredImages.COPIES) {
      return "Add a second node, or bring one back; see \"skein node ls\".";
    }
    var task = service.getSpec().getTaskTemplate();
    var isOwn = task.getContainerSpec().getImage().equals(image);
    if (isOwn && PullPolicy.isNever(task)) {
      return "With pull_policy: never, store the image in the cluster: \"skein image push\".";
    }
    if (ImageName.parse(image).digest().isEmpty()) {
      // A deployment does not resolve the images of mounts.
      return "Skein keeps copies only of images that are pinned to a digest. Write the image as"
          + (isOwn
              ? " NAME@DIGEST, or deploy with \"--resolve-image always\", which takes the image"
                  + " that the tag has now."
              : " NAME@DIGEST.");
    }
    if (copy.getId().isEmpty()) {
      return "Skein makes the copies once an available node can run the service.";
    }
    return copy.getHoldersList().stream()
        .filter(holder -> holder.getFailures() > 0)
        .max(Comparator.comparing(ImageHolder::getSince, Times::compare))
        .map(holder -> failure(state, holder))
        .orElse("Skein is still making the copies.");
  }

  private static String failure(ClusterState state, ImageHolder holder) {
    var node = state.node(holder.getNodeId());
    return "Skein keeps trying to make a copy. The last attempt failed on %s: %s"
        .formatted(node == null ? "a removed node" : StoredImages.name(node), holder.getError());
  }
}
