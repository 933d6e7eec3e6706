package dev.skein.state;

import dev.skein.model.image.ImageName;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Holding;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageHolder;
import dev.skein.proto.v1.Node;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The images that were pushed to the cluster: their names and holders. Pure functions.
public final class StoredImages {
  /// How many nodes keep each image.
  public static final int COPIES = 2;

  /// How long an image stays that has no tag and that nothing names.
  public static final Duration GRACE = Duration.ofHours(1);

  /// A shorter prefix could well be meant as the name of a registry's image.
  private static final Pattern ID_PREFIX = Pattern.compile("(?:sha256:)?([0-9a-f]{12,64})");

  private StoredImages() {}

  /// The image with the name's digest, or else with its tag; null if the cluster has none.
  public static @Nullable Image find(ClusterState state, ImageName name) {
    var images = state.objects(Kinds.IMAGE);
    if (!name.digest().isEmpty()) {
      return images.get(name.digest());
    }
    return images.values().stream()
        .filter(ImageTags.hasAnyOf(List.of(name.toString())))
        .findFirst()
        .orElse(null);
  }

  /// The image that a user means by a name, a digest, or at least its first 12 digits.
  public static @Nullable Image find(ClusterState state, String ref) {
    var named = ImageName.isValid(ref) ? find(state, ImageName.parse(ref)) : null;
    var prefix = ID_PREFIX.matcher(ref);
    if (named != null || !prefix.matches()) {
      return named;
    }
    var found =
        state.objects(Kinds.IMAGE).values().stream()
            .filter(image -> image.getId().startsWith("sha256:" + prefix.group(1)))
            .toList();
    return found.size() == 1 ? found.getFirst() : null;
  }

  /// The image's first tag as users write it, or the beginning of its digest.
  public static String name(Image image) {
    return ImageTags.count(image) > 0
        ? familiar(ImageTags.all(image).getFirst())
        : image.getId().substring("sha256:".length()).substring(0, 12);
  }

  /// A node's name as users know it.
  public static String name(Node node) {
    var given = node.getSpec().getName();
    return given.isEmpty() ? node.getDescription().getHostname() : given;
  }

  public static String familiar(String tag) {
    return ImageName.parse(tag).familiar();
  }

  /// Whether retention removes the image once it is old and unused.
  public static boolean isUnderRetention(ClusterState state, Image image) {
    return state.clusterOrEmpty().getSpec().getImageRetention() != 0
        && image.getTagsCount() == 0
        && image.getDeploymentTagsCount() > 0;
  }

  /// The bytes of all its blobs.
  public static long size(Image image) {
    return image.getBlobsList().stream().mapToLong(Blob::getSize).sum();
  }

  /// The nodes that have all blobs of the image and are not down.
  public static List<Node> holders(ClusterState state, Image image) {
    return image.getHoldersList().stream()
        .filter(holder -> holder.getState() == HolderState.HOLDER_STATE_COMPLETE)
        .flatMap(holder -> Stream.ofNullable(state.node(holder.getNodeId())))
        .filter(node -> !NodeStates.isDown(node))
        .toList();
  }

  /// What the image's record says of a node; the default instance if it says nothing.
  public static ImageHolder holder(Image image, String nodeId) {
    return image.getHoldersList().stream()
        .filter(holder -> holder.getNodeId().equals(nodeId))
        .findFirst()
        .orElse(ImageHolder.getDefaultInstance());
  }

  /// Whether a node can be asked for a copy now.
  public static boolean canHold(Node node) {
    return NodeStates.isReady(node) && !node.getStatus().getShuttingDown();
  }

  /// The images that a node is to keep.
  public static Stream<Holding> holdings(ClusterState state, String nodeId) {
    return state.objects(Kinds.IMAGE).values().stream()
        .flatMap(image -> Stream.ofNullable(holding(state, image, nodeId)));
  }

  private static @Nullable Holding holding(ClusterState state, Image image, String nodeId) {
    var holding = Holding.newBuilder().setDigest(image.getId());
    var own = holder(image, nodeId).getState();
    if (own != HolderState.HOLDER_STATE_COMPLETE && holders(state, image).isEmpty()) {
      holding.setLost(true);
    } else if (own == HolderState.HOLDER_STATE_COPYING) {
      holding.setCopy(true);
    } else if (own != HolderState.HOLDER_STATE_COMPLETE) {
      return null;
    }
    return holding.addAllBlobs(image.getBlobsList()).build();
  }

  /// Says that the image has fewer than [#COPIES] copies, and why.
  public static String shortage(ClusterState state, Image image) {
    var holders = holders(state, image);
    if (holders.isEmpty()) {
      return "image %s has no copy on a node that is up: start its holders, or push it again"
          .formatted(name(image));
    }
    var why = "no other node can keep one";
    for (var holder : image.getHoldersList()) {
      var node = state.node(holder.getNodeId());
      if (node == null || holders.contains(node)) {
        continue;
      }
      if (holder.getState() == HolderState.HOLDER_STATE_COPYING && holder.getFailures() == 0) {
        why = name(node) + " is still fetching the second";
        break;
      }
      why = name(node) + (NodeStates.isDown(node) ? " is down" : ": " + holder.getError());
    }
    return "image %s has only one copy, on %s; %s"
        .formatted(name(image), name(holders.getFirst()), why);
  }
}
