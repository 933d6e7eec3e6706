package dev.skein.worker;

import dev.skein.proto.v1.GenericResource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.regex.Pattern;

/// Parses a node's resources besides CPU and memory: a count of a kind (`ssd=3`), or named ones
/// (`gpu=uuid-1`, once for each).
public final class GenericResources {

  /// The most resources of one node.
  public static final int COUNT_MAX = 1_024;

  private static final Pattern KIND = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_-]{0,63}");
  private static final Pattern COUNT = Pattern.compile("[0-9]{1,18}");

  private GenericResources() {}

  /// Parses `KIND=COUNT` and `KIND=NAME`.
  ///
  /// @throws IllegalArgumentException naming the invalid resource and what to do
  public static List<GenericResource> parse(List<String> texts) {
    if (texts.size() > COUNT_MAX) {
      throw new IllegalArgumentException(
          "%d resources exceed the limit of %d".formatted(texts.size(), COUNT_MAX));
    }
    var resources = new ArrayList<GenericResource>(texts.size());
    var discrete = new HashMap<String, Boolean>();
    var seen = new HashSet<String>();
    for (var text : texts) {
      var equals = text.indexOf('=');
      var kind = equals < 0 ? text : text.substring(0, equals);
      var value = equals < 0 ? "" : text.substring(equals + 1);
      if (!KIND.matcher(kind).matches() || value.isBlank()) {
        throw new IllegalArgumentException(
            "\"%s\": give KIND=COUNT or KIND=NAME, such as ssd=3 or gpu=uuid-1".formatted(text));
      }
      var isCount = COUNT.matcher(value).matches();
      var before = discrete.putIfAbsent(kind, isCount);
      if (before != null && (before || isCount)) {
        throw new IllegalArgumentException(
            "\"%s\": %s was given before: give one number, or a name for each"
                .formatted(text, kind));
      }
      if (!seen.add(text)) {
        throw new IllegalArgumentException("\"%s\" was given twice".formatted(text));
      }
      var resource = GenericResource.newBuilder();
      if (isCount) {
        resource.getDiscreteResourceSpecBuilder().setKind(kind).setValue(Long.parseLong(value));
      } else {
        resource.getNamedResourceSpecBuilder().setKind(kind).setValue(value);
      }
      resources.add(resource.build());
    }
    return List.copyOf(resources);
  }
}
