package dev.skein.manager.image.query;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_IMAGES_ACCUMULATING;

import dev.skein.manager.image.state.ImageLimits;
import dev.skein.manager.image.state.ImageRetention;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.StateLimits;
import dev.skein.state.StoredImages;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Warns while there is still time: when cluster images or an image's tags have used half of their
/// limit, and when old builds use as much of a disk as is left. Pure.
public final class ImageGrowthProblems {
  /// Old builds below this size are not why a disk fills.
  private static final long BYTES_MIN = 64 << 20;

  private ImageGrowthProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    var images = state.objects(Kinds.IMAGE);
    if (images.isEmpty()) {
      return List.of();
    }
    var problems = new ArrayList<Problem>();
    if (2 * images.size() >= StateLimits.IMAGES) {
      var cause =
          "The cluster has %d images, and deployments that build one will fail at %d."
              .formatted(images.size(), StateLimits.IMAGES);
      problems.add(problem("cluster", "cluster", cause, ImageLimits.fewerImages(state)));
    }
    for (var image : images.values()) {
      var limit = ImageLimits.tags(image);
      if (2 * ImageTags.count(image) >= limit) {
        var cause =
            "The image %s has %d tags, and deployments that add one will fail at about %d."
                .formatted(StoredImages.name(image), ImageTags.count(image), limit);
        var repair = ImageLimits.fewerTags(state, image);
        problems.add(problem("image", StoredImages.name(image), cause, repair));
      }
    }
    problems.addAll(ofDisks(seen));
    return problems;
  }

  private static List<Problem> ofDisks(Observation seen) {
    var state = seen.state();
    var retention = new ImageRetention(state);
    var expired = retention.expired(ImageRetention.ADVISED);
    if (expired.isEmpty()) {
      return List.of();
    }
    var freed = new HashMap<String, Set<Blob>>();
    var staying = new ArrayList<Image>();
    for (var image : state.objects(Kinds.IMAGE).values()) {
      if (retention.goesWith(image, expired.getOrDefault(image.getId(), List.of()))) {
        blobsOfHolders(freed, state, image).forEach(blobs -> blobs.addAll(image.getBlobsList()));
      } else {
        staying.add(image);
      }
    }
    for (var image : staying) {
      blobsOfHolders(freed, state, image)
          .forEach(blobs -> image.getBlobsList().forEach(blobs::remove));
    }
    var problems = new ArrayList<Problem>();
    for (var node : state.nodes().values()) {
      var bytes =
          freed.getOrDefault(node.getId(), Set.of()).stream().mapToLong(Blob::getSize).sum();
      if (bytes >= BYTES_MIN && isShort(seen, node, bytes)) {
        var cause =
            "Old images that deployments built use %d MiB on node %s, and will fill its disk."
                .formatted(bytes >> 20, NodeNames.of(node));
        problems.add(problem("node", NodeNames.of(node), cause, ImageLimits.retention()));
      }
    }
    return problems;
  }

  private static List<Set<Blob>> blobsOfHolders(
      Map<String, Set<Blob>> byNode, ClusterState state, Image image) {
    return StoredImages.holders(state, image).stream()
        .map(node -> byNode.computeIfAbsent(node.getId(), _ -> new HashSet<>()))
        .toList();
  }

  private static boolean isShort(Observation seen, Node node, long bytes) {
    var description = node.getDescription();
    var stats = seen.stats().getOrDefault(node.getId(), NodeStats.getDefaultInstance());
    return (description.hasVolumeRoom() && bytes >= description.getVolumeRoom())
        || stats.getOutlook().getDisksCount() > 0;
  }

  private static Problem problem(String kind, String name, String cause, String repair) {
    return Problems.degraded(PROBLEM_TYPE_IMAGES_ACCUMULATING, kind, name, cause, repair + ".")
        .build();
  }
}
