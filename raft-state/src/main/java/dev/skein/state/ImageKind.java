package dev.skein.state;

import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.Image;
import java.util.HashSet;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Images. Their rules decide races between changes that were admitted on the same state.
final class ImageKind extends Kind<Image> {
  ImageKind() {
    super(Image.getDefaultInstance(), StateLimits.OBJECTS);
  }

  @Override
  @Nullable String refusal(@Nullable Image before, @Nullable Image after, StateEditor editor) {
    if (after != null) {
      return takenTag(before, after, editor);
    }
    return before == null ? null : user(before, editor);
  }

  @Override
  public Map<String, String> labels(Image image) {
    return image.getLabelsMap();
  }

  private @Nullable String takenTag(@Nullable Image before, Image after, StateEditor editor) {
    var added = new HashSet<>(after.getTagsList());
    if (before != null) {
      before.getTagsList().forEach(added::remove);
    }
    if (!added.isEmpty()) {
      for (var other : editor.values(this)) {
        if (other.getTagsList().stream().anyMatch(added::contains)) {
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
