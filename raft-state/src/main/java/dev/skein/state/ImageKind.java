package dev.skein.state;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.Image;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Images. Their rules decide races between changes that were admitted on the same state.
final class ImageKind extends Kind<Image> {
  /// The feature level that raised the limit of images. A replayed log can have older entries.
  private static final int RAISED_LIMIT_LEVEL = 12;

  ImageKind() {
    super(Image.getDefaultInstance(), StateLimits.IMAGES);
  }

  @Override
  int bytes() {
    return StateLimits.BYTES_PER_SET;
  }

  @Override
  @Nullable String refusal(@Nullable Image before, @Nullable Image after, StateEditor editor) {
    if (before == null && editor.size(this) >= StateLimits.OBJECTS && hasOlderManagers(editor)) {
      return "the cluster has its limit of %d images".formatted(StateLimits.OBJECTS);
    }
    if (after != null) {
      return takenTag(before, after, editor);
    }
    return before == null ? null : user(before, editor);
  }

  @Override
  public Map<String, String> labels(Image image) {
    return image.getLabelsMap();
  }

  /// They refuse an image beyond their limit, and all managers must apply the log alike.
  private static boolean hasOlderManagers(StateEditor editor) {
    return editor.values(Kinds.CLUSTER).stream()
        .anyMatch(cluster -> FeatureLevels.level(cluster) < RAISED_LIMIT_LEVEL);
  }

  private @Nullable String takenTag(@Nullable Image before, Image after, StateEditor editor) {
    var added = ImageTags.notIn(after, before == null ? none() : before);
    if (!added.isEmpty()) {
      var isRival = ImageTags.hasAnyOf(added);
      for (var other : editor.values(this)) {
        if (isRival.test(other)) {
          return "a tag of image %s is taken by image %s".formatted(after.getId(), other.getId());
        }
      }
    }
    return null;
  }

  private static @Nullable String user(Image image, StateEditor editor) {
    var pin = "@" + image.getId();
    for (var service : editor.values(Kinds.SERVICE)) {
      var named = TaskImages.of(service.getSpec().getTaskTemplate());
      if (!service.getPendingDelete()
          && named.stream().anyMatch(name -> name.endsWith(pin) && ImageName.isValid(name))) {
        return "image %s is in use by service %s".formatted(image.getId(), service.getId());
      }
    }
    return null;
  }
}
