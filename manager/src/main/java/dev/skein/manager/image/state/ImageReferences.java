package dev.skein.manager.image.state;

import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Image;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The users of each image, in words such as `service web`. A rollback target counts as a user.
public final class ImageReferences {
  /// The users by digest, or by the full tag of a name without a digest.
  private final Map<String, String> users = new HashMap<>();

  private final boolean mayHaveBackups;

  public ImageReferences(ClusterState state) {
    for (var service : state.services().values()) {
      if (!service.getPendingDelete()) {
        ServiceImages.images(service)
            .forEach(name -> add(name, "service " + service.getSpec().getName()));
      }
    }
    ServiceImages.ofStacks(state).forEach(name -> add(name, "a kept revision of a stack"));
    KeptDisks.images(state).forEach(this::add);
    mayHaveBackups = state.objects(Kinds.REPOSITORY).size() > 0;
  }

  private void add(ImageName name, String user) {
    users.putIfAbsent(name.digest().isEmpty() ? name.toString() : name.digest(), user);
  }

  /// Returns a user of this digest, or of this full tag without a digest, or null if none exists.
  public @Nullable String of(String digestOrTag) {
    return users.get(digestOrTag);
  }

  /// Returns a user of the image by digest or by tag, or null if there is none.
  public @Nullable String of(Image image) {
    return Stream.concat(Stream.of(image.getId()), ImageTags.all(image).stream())
        .flatMap(key -> Stream.ofNullable(users.get(key)))
        .findFirst()
        .orElse(
            mayHaveBackups && image.getDiskBase()
                ? "any backup of a disk that was based on it"
                : null);
  }
}
