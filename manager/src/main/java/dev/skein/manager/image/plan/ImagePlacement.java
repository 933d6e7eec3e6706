package dev.skein.manager.image.plan;

import static dev.skein.proto.v1.HolderState.HOLDER_STATE_COMPLETE;
import static dev.skein.proto.v1.HolderState.HOLDER_STATE_COPYING;
import static dev.skein.proto.v1.HolderState.HOLDER_STATE_FAILED;
import static dev.skein.state.StoredImages.COPIES;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.image.ImageName;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageHolder;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.StoredImages;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Chooses the holders of images for one round of planning.
final class ImagePlacement {
  /// A holder that is down still counts this long, so that a restart moves no bytes.
  static final Duration DOWN_MAX = Duration.ofSeconds(30);

  /// A copy that takes longer than this, plus a second for each MiB, is tried elsewhere.
  static final Duration COPY_MAX = Duration.ofMinutes(5);

  /// The same limit for the first download of a registry copy, whose size is not known yet.
  static final Duration DOWNLOAD_MAX = Duration.ofHours(1);

  /// The pause before a retry, which doubles with each failure of a node.
  static final Duration PAUSE = Duration.ofSeconds(5);

  private static final Backoff RETRY = new Backoff(PAUSE, PAUSE.multipliedBy(128));

  /// With this many holders on record, only those that have failed are asked again.
  private static final int HOLDERS_MAX = 32;

  private final ClusterState state;
  private final Collection<Image> images;
  private final Instant now;
  private final Consumer<Instant> wake;

  /// The blobs that each node has or is to fetch, by node id. Filled on first use.
  private final Map<String, Set<Blob>> held = new HashMap<>();

  /// @param images all that are placed by these rules
  /// @param wake gets the times at which a choice may change
  ImagePlacement(
      ClusterState state, Collection<Image> images, Instant now, Consumer<Instant> wake) {
    this.state = state;
    this.images = images;
    this.now = now;
    this.wake = wake;
  }

  /// The holders that the image should have on record.
  List<ImageHolder> holders(Image image) {
    var holders = new LinkedHashMap<String, ImageHolder>();
    var counted = 0;
    for (var holder : image.getHoldersList()) {
      var node = state.node(holder.getNodeId());
      if (node != null) {
        var checked = isStuck(image, holder, node) ? failed(holder) : holder;
        holders.put(node.getId(), checked);
        counted += counts(checked, node) ? 1 : 0;
      }
    }
    var sources = StoredImages.holders(state, image);
    if (sources.size() >= COPIES) {
      holders.values().removeIf(holder -> holder.getState() != HOLDER_STATE_COMPLETE);
      // A node that has just come back may yet find that it has lost the blobs.
      sources.stream()
          .filter(StoredImages::canHold)
          .sorted(Comparator.comparing(node -> node.getStatus().getSince(), Times::compare))
          .skip(COPIES)
          .forEach(node -> holders.remove(node.getId()));
    } else if (!sources.isEmpty() && counted < COPIES) {
      var node = choose(image, holders);
      if (node != null) {
        var holder =
            holders.getOrDefault(node.getId(), ImageHolder.getDefaultInstance()).toBuilder()
                .setNodeId(node.getId())
                .setState(HOLDER_STATE_COPYING)
                .setSince(Times.timestamp(now));
        holders.put(node.getId(), holder.build());
        blobsOf(node.getId()).addAll(image.getBlobsList());
      }
    }
    return List.copyOf(holders.values());
  }

  private boolean isStuck(Image image, ImageHolder holder, Node node) {
    var limit =
        image.getBlobsCount() == 0
            ? DOWNLOAD_MAX
            : COPY_MAX.plusSeconds(StoredImages.size(image) >> 20);
    return holder.getState() == HOLDER_STATE_COPYING
        && (NodeStates.isDown(node) || hasLasted(holder.getSince(), limit));
  }

  private ImageHolder failed(ImageHolder holder) {
    return holder.toBuilder()
        .setState(HOLDER_STATE_FAILED)
        .setSince(Times.timestamp(now))
        .setFailures(holder.getFailures() + 1)
        .setError("the node did not finish its copy")
        .build();
  }

  /// Whether the holder has a copy or is making one, and has not been down for long.
  boolean counts(ImageHolder holder, Node node) {
    return holder.getState() != HOLDER_STATE_FAILED
        && !(NodeStates.isDown(node) && hasLasted(node.getStatus().getSince(), DOWN_MAX));
  }

  private boolean hasLasted(Timestamp from, Duration length) {
    return isOver(Times.timestamp(WatchedTime.since(state.cluster(), Times.instant(from))), length);
  }

  /// Whether a wait has ended. Asks to be woken at its end otherwise.
  boolean isOver(Timestamp from, Duration length) {
    var end = new RecordedWait(Times.instant(from), length).end(now);
    if (now.isBefore(end)) {
      wake.accept(end);
    }
    return !now.isBefore(end);
  }

  private @Nullable Node choose(Image image, Map<String, ImageHolder> holders) {
    var none = ImageHolder.getDefaultInstance();
    return state.nodes().values().stream()
        .filter(StoredImages::canHold)
        .filter(node ->
            holders.containsKey(node.getId())
                ? mayTryAgain(holders.get(node.getId()))
                : holders.size() < HOLDERS_MAX)
        .min(
            Comparator.<Node>comparingInt(
                    node -> holders.getOrDefault(node.getId(), none).getFailures())
                .thenComparing(node -> node.getSpec().getEphemeral())
                .thenComparingLong(node -> bytesToFetch(image, node))
                .thenComparing(node -> !runsTasksOf(image, node))
                .thenComparingInt(node -> blobsOf(node.getId()).size())
                .thenComparing(Node::getId))
        .orElse(null);
  }

  private boolean mayTryAgain(ImageHolder holder) {

    return holder.getState() == HOLDER_STATE_FAILED
        && isOver(holder.getSince(), RETRY.delay(holder.getFailures() - 1));
  }

  private long bytesToFetch(Image image, Node node) {
    var has = blobsOf(node.getId());
    return image.getBlobsList().stream()
        .filter(blob -> !has.contains(blob))
        .mapToLong(Blob::getSize)
        .sum();
  }

  /// Tasks of an earlier version of the image count too, since the node will want this version
  /// next.
  private boolean runsTasksOf(Image image, Node node) {
    return state.tasksOfNode(node.getId()).stream()
        .filter(TaskStates::wantsToRun)
        .map(Task::getServiceId)
        .distinct()
        .flatMap(id -> Stream.ofNullable(state.service(id)))
        .map(service -> service.getSpec().getTaskTemplate().getContainerSpec().getImage())
        .filter(ImageName::isValid)
        .map(ImageName::parse)
        .anyMatch(name ->
            name.digest().equals(image.getId())
                || ImageTags.has(image, name.withDigest("").toString()));
  }

  private Set<Blob> blobsOf(String nodeId) {
    if (held.isEmpty()) {
      for (var image : images) {
        for (var holder : image.getHoldersList()) {
          if (holder.getState() != HOLDER_STATE_FAILED) {
            held.computeIfAbsent(holder.getNodeId(), _ -> new HashSet<>())
                .addAll(image.getBlobsList());
          }
        }
      }
    }
    return held.computeIfAbsent(nodeId, _ -> new HashSet<>());
  }
}
