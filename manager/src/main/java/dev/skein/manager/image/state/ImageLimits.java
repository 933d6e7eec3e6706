package dev.skein.manager.image.state;

import dev.skein.proto.v1.Image;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;

/// The limits of cluster images, and the commands that make room below them. Pure functions.
public final class ImageLimits {
  private static final int TAGS_MAX = 20_000;

  /// Leaves room in a change set for the image's holders and owners.
  private static final int BYTES_MAX = 992 << 10;

  /// Every image has room for this many tags, however large it is.
  private static final int TAGS_MIN = 100;

  private ImageLimits() {}

  /// Returns how many tags the image can have, if further ones are as long as its present ones.
  public static int tags(Image image) {
    var fitting = (long) ImageTags.count(image) * BYTES_MAX / image.getSerializedSize();
    return Math.clamp(fitting, TAGS_MIN, TAGS_MAX);
  }

  /// Returns the commands that remove images, as a sentence without its period.
  public static String fewerImages(ClusterState state) {
    return advice(
        !new ImageRetention(state).expired(ImageRetention.ADVISED).isEmpty(),
        "\"skein image prune --cluster --all\" removes all unused images, including those that"
            + " users pushed");
  }

  /// Returns the commands that remove tags of the image, as a sentence without its period.
  public static String fewerTags(ClusterState state, Image image) {
    return advice(
        new ImageRetention(state).expired(ImageRetention.ADVISED).containsKey(image.getId()),
        "\"skein image rm NAME:TAG\" removes a tag that \"skein image ls --cluster\" lists");
  }

  /// Returns the advice to switch retention on, as a sentence without its period.
  public static String retention() {
    return "\"skein swarm update --image-retention %d\" removes the old, unused tags and images that deployments created"
        .formatted(ImageRetention.ADVISED);
  }

  private static String advice(boolean retentionHelps, String byHand) {
    return retentionHelps ? retention() + "; " + byHand : byHand;
  }
}
