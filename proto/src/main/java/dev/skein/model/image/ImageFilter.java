package dev.skein.model.image;

import dev.skein.model.filter.FilterValue;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.ImageInfo;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Docker's filters for listing and pruning images.
public final class ImageFilter {
  private ImageFilter() {}

  /// Whether an image passes all filters.
  ///
  /// @param all the images that `before` and `since` may name
  /// @throws IllegalArgumentException if a filter is unknown or malformed
  public static Predicate<ImageInfo> of(List<Filter> filters, List<ImageInfo> all, Instant now) {
    Predicate<ImageInfo> passes = _ -> true;
    for (var filter : filters) {
      var each =
          filter.getValuesList().stream().map(value -> one(filter.getName(), value, all, now));
      passes =
          passes.and(
              filter.getName().equals("reference")
                  ? each.reduce(_ -> false, Predicate::or)
                  : each.reduce(_ -> true, Predicate::and));
    }
    return passes;
  }

  /// As [#of], but an image with a tag passes only with `dangling=false`, and one without always.
  public static Predicate<ImageInfo> ofPrune(
      List<Filter> filters, List<ImageInfo> all, Instant now) {
    var tagged =
        filters.stream()
            .filter(filter -> filter.getName().equals("dangling"))
            .anyMatch(filter -> !FilterValue.isTrue("dangling", filter.getValues(0)));
    var others = filters.stream().filter(filter -> !filter.getName().equals("dangling")).toList();
    return of(others, all, now).and(image -> tagged || image.getRepoTagsCount() == 0);
  }

  private static Predicate<ImageInfo> one(
      String name, String value, List<ImageInfo> all, Instant now) {
    return switch (name) {
      case "dangling" ->
          FilterValue.isTrue(name, value)
              ? image -> image.getRepoTagsCount() == 0
              : image -> image.getRepoTagsCount() > 0;
      case "label" -> labelled(value);
      case "label!" -> labelled(value).negate();
      case "reference" -> named(value);
      case "before" -> before(created(value, all));
      case "since" -> before(created(value, all) + 1).negate();
      case "until" -> before(FilterValue.until(value, now).getEpochSecond());
      default ->
          throw new IllegalArgumentException(
              "invalid filter '%s': use dangling, label, label!, reference, before, since or until"
                  .formatted(name));
    };
  }

  private static Predicate<ImageInfo> labelled(String label) {
    return image -> FilterValue.hasLabel(image.getLabelsMap(), label);
  }

  private static Predicate<ImageInfo> named(String glob) {
    var pattern = FileSystems.getDefault().getPathMatcher("glob:" + glob + "{,:*,@*}");
    return image ->
        Stream.concat(image.getRepoTagsList().stream(), image.getRepoDigestsList().stream())
            .anyMatch(name -> pattern.matches(Path.of(name)));
  }

  private static Predicate<ImageInfo> before(long seconds) {
    return image -> image.getCreated() < seconds;
  }

  private static long created(String ref, List<ImageInfo> all) {
    return all.stream()
        .filter(
            named(ref)
                .or(image -> image.getId().startsWith("sha256:" + ref.replace("sha256:", ""))))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("No such image: " + ref))
        .getCreated();
  }
}
