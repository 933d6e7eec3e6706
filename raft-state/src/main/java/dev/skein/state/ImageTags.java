package dev.skein.state;

import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.DeploymentTags;
import dev.skein.proto.v1.Image;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// The tags of a cluster image. `Image.tags` has only the permanent ones, so read tags through this
/// class. All names are full ones, such as `docker.io/library/web:1`. Pure functions.
public final class ImageTags {
  /// A tag that a deployment created.
  ///
  /// @param push numbers the pushes of all images, so the newest tag has the highest
  public record Deployed(String repository, String tag, long push) {
    public String name() {
      return repository + ":" + tag;
    }
  }

  private ImageTags() {}

  /// Returns all tags, the permanent ones first.
  public static List<String> all(Image image) {
    var all = new ArrayList<>(image.getTagsList());
    for (var group : image.getDeploymentTagsList()) {
      group.getTagsList().forEach(tag -> all.add(group.getRepository() + ":" + tag));
    }
    return all;
  }

  public static int count(Image image) {
    var count = image.getTagsCount();
    for (var group : image.getDeploymentTagsList()) {
      count += group.getTagsCount();
    }
    return count;
  }

  public static boolean has(Image image, String name) {
    for (var group : image.getDeploymentTagsList()) {
      var length = group.getRepository().length();
      if (name.startsWith(group.getRepository())
          && name.startsWith(":", length)
          && group.getTagsList().contains(name.substring(length + 1))) {
        return true;
      }
    }
    return image.getTagsList().contains(name);
  }

  /// Returns a test for the images that have one of the names. It builds no strings, because it
  /// runs on all images at each push.
  public static Predicate<Image> hasAnyOf(Collection<String> names) {
    var full = new HashSet<>(names);
    var byRepository = new HashMap<String, Set<String>>();
    for (var name : full) {
      var colon = name.lastIndexOf(':');
      byRepository
          .computeIfAbsent(name.substring(0, Math.max(0, colon)), _ -> new HashSet<>())
          .add(name.substring(colon + 1));
    }
    return image -> {
      for (var i = 0; i < image.getDeploymentTagsCount(); i++) {
        var group = image.getDeploymentTags(i);
        var wanted = byRepository.get(group.getRepository());
        if (wanted != null && !Collections.disjoint(wanted, group.getTagsList())) {
          return true;
        }
      }
      return !Collections.disjoint(full, image.getTagsList());
    };
  }

  /// Returns those of the names that the image has as tags.
  public static List<String> among(Image image, Collection<String> names) {
    return names.stream().filter(name -> has(image, name)).toList();
  }

  public static boolean areSame(Image one, Image other) {
    return one.getTagsList().equals(other.getTagsList())
        && one.getDeploymentTagsList().equals(other.getDeploymentTagsList());
  }

  /// Returns the tags of `image` that `other` lacks.
  public static List<String> notIn(Image image, Image other) {
    if (areSame(image, other)) {
      return List.of();
    }
    var others = new HashSet<>(all(other));
    return all(image).stream().filter(tag -> !others.contains(tag)).toList();
  }

  public static Stream<Deployed> deployed(Image image) {
    return image.getDeploymentTagsList().stream()
        .flatMap(group ->
            IntStream.range(0, group.getTagsCount())
                .mapToObj(i ->
                    new Deployed(group.getRepository(), group.getTags(i), group.getPushes(i))));
  }

  public static Image.Builder without(Image image, Collection<String> names) {
    var gone = new HashSet<>(names);
    var left = image.toBuilder().clearTags().clearDeploymentTags();
    image.getTagsList().stream().filter(tag -> !gone.contains(tag)).forEach(left::addTags);
    for (var group : image.getDeploymentTagsList()) {
      var kept = DeploymentTags.newBuilder().setRepository(group.getRepository());
      for (var i = 0; i < group.getTagsCount(); i++) {
        if (!gone.contains(group.getRepository() + ":" + group.getTags(i))) {
          kept.addTags(group.getTags(i)).addPushes(group.getPushes(i));
        }
      }
      if (kept.getTagsCount() > 0) {
        left.addDeploymentTags(kept);
      }
    }
    return left;
  }

  /// Adds a deployment's tag, which the image must not have yet.
  public static void add(Image.Builder image, String name, long push) {
    var parsed = ImageName.parse(name);
    group(image, parsed.fullRepository()).addTags(parsed.tag()).addPushes(push);
  }

  private static DeploymentTags.Builder group(Image.Builder image, String repository) {
    for (var group : image.getDeploymentTagsBuilderList()) {
      if (group.getRepository().equals(repository)) {
        return group;
      }
    }
    return image.addDeploymentTagsBuilder().setRepository(repository);
  }
}
