package dev.skein.manager.image.plan;

import static dev.skein.proto.v1.HolderState.HOLDER_STATE_COPYING;
import static dev.skein.proto.v1.HolderState.HOLDER_STATE_FAILED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_PREPARING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_REJECTED;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.manager.image.state.RegistryCopies;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageHolder;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import dev.skein.state.StoredImages;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/// Chooses the node that downloads a registry copy, for one round of planning. That node gets the
/// service's login, and may use its own, so it is always one on which the service could run.
///
/// @param wake gets the times at which a choice may change
record DownloadPlacement(
    ClusterState state, ImagePlacement placement, Instant now, Consumer<Instant> wake) {
  /// A new copy waits this long for the service's first pull, whose layers it can then reuse.
  static final Duration PULL_MAX = Duration.ofMinutes(5);

  /// Grows to about three hours, because attempts count against the rate limit that tasks need.
  private static final Backoff RETRY =
      new Backoff(ImagePlacement.PAUSE, ImagePlacement.PAUSE.multipliedBy(2048));

  /// Divides the pause after an update. It does not end the pause, as some services change often.
  private static final int UPDATE_DIVISOR = 16;

  /// The number of failed nodes that stay on record, which is enough for the longest pause.
  static final int FAILED_MAX = 12;

  /// Asks a node to download an image that no node can send, unless it is too early for that.
  void assign(RegistryCopy.Builder copy) {
    var image = copy.getImage();
    var service = state.service(copy.getServiceId());
    if (service == null || image.getHoldersList().stream().anyMatch(this::counts)) {
      return;
    }
    var failed =
        image.getHoldersList().stream()
            .filter(holder -> holder.getState() == HOLDER_STATE_FAILED)
            .sorted(Comparator.comparing(ImageHolder::getSince, Times::compare).reversed())
            .toList();
    if (!failed.isEmpty() && !mayTryAgain(service, failed)) {
      return;
    }
    var tasks = tasksWith(service, ImageName.parse(copy.getName()));
    var pulled =
        tasks.stream()
            .filter(task -> !isPulling(task) && task.getStatus().getState() != TASK_STATE_REJECTED)
            .map(Task::getNodeId)
            .collect(Collectors.toSet());
    if (pulled.isEmpty()
        && tasks.stream().anyMatch(task -> TaskStates.wantsToRun(task) && isPulling(task))
        && !placement.isOver(copy.getCreatedAt(), PULL_MAX)) {
      // Changes of tasks don't wake this planner.
      wake.accept(now.plus(ImagePlanner.GATHER));
      return;
    }
    var requirements = NodeRequirements.of(service);
    state.nodes().values().stream()
        .filter(StoredImages::canHold)
        .filter(node -> RegistryCopies.architecture(node).equals(copy.getArchitecture()))
        .filter(node -> pulled.contains(node.getId()) || requirements.refusalOf(node) == null)
        .min(
            Comparator.<Node>comparingInt(
                    node -> StoredImages.holder(image, node.getId()).getFailures())
                .thenComparing(node -> !pulled.contains(node.getId()))
                .thenComparing(node -> node.getSpec().getEphemeral())
                .thenComparing(Node::getId))
        .ifPresent(
            node -> copy.setDownloader(node.getId()).setImage(asking(node.getId(), image, failed)));
  }

  private boolean counts(ImageHolder holder) {
    var node = state.node(holder.getNodeId());
    return node != null && placement.counts(holder, node);
  }

  /// The pause grows with the failures of all nodes together, because they ask the same registry.
  /// An update of the service, which may bring a new login, shortens it.
  ///
  /// @param failed the latest first
  private boolean mayTryAgain(Service service, List<ImageHolder> failed) {
    var last = failed.getFirst().getSince();
    var failures = failed.stream().mapToInt(ImageHolder::getFailures).sum();
    var isUpdated = Times.compare(service.getUpdatedAt(), last) > 0;
    return placement.isOver(
        last, RETRY.delay(failures - 1).dividedBy(isUpdated ? UPDATE_DIVISOR : 1));
  }

  private List<Task> tasksWith(Service service, ImageName name) {
    return state.tasksOfService(service.getId()).stream()
        .filter(task -> {
          var revision = SpecRevisions.find(service, task.getSpecVersion());
          return revision != null && RegistryCopies.pinned(revision.getTask()).contains(name);
        })
        .toList();
  }

  private static boolean isPulling(Task task) {
    return !TaskStates.isAfter(task.getStatus().getState(), TASK_STATE_PREPARING);
  }

  private Image asking(String nodeId, Image image, List<ImageHolder> failed) {
    var holders = new ArrayList<>(image.getHoldersList());
    holders.removeAll(failed.stream().skip(FAILED_MAX).toList());
    holders.removeIf(holder -> holder.getNodeId().equals(nodeId));
    holders.add(
        StoredImages.holder(image, nodeId).toBuilder()
            .setNodeId(nodeId)
            .setState(HOLDER_STATE_COPYING)
            .setSince(Times.timestamp(now))
            .build());
    return image.toBuilder().clearHolders().addAllHolders(holders).build();
  }
}
