package dev.skein.cli.image;

import dev.skein.model.image.ImageName;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;

/// An image to build.
///
/// @param tags its names in the cluster; services refer to the first
/// @param context an absolute path, or a URL that the builder understands
/// @param dockerfile an absolute path, or a path within a remote context; "" if `inline` is given
/// @param inline the text of the Dockerfile, or ""
/// @param platforms such as `linux/amd64`; empty until [NodePlatforms] has chosen them
/// @param secrets by their ids
/// @param options further arguments that all builders take, such as `--target=test`
/// @param always whether to build even if the inputs are unchanged
public record BuildSpec(
    List<String> tags,
    String context,
    String dockerfile,
    String inline,
    Map<String, String> args,
    Map<String, String> additionalContexts,
    List<String> platforms,
    Map<String, Secret> secrets,
    List<String> options,
    boolean always) {
  /// The same build for other platforms.
  public BuildSpec withPlatforms(List<String> others) {
    return new BuildSpec(
        tags,
        context,
        dockerfile,
        inline,
        args,
        additionalContexts,
        others,
        secrets,
        options,
        always);
  }

  /// The same build under other names.
  BuildSpec withTags(List<String> others) {
    return new BuildSpec(
        others,
        context,
        dockerfile,
        inline,
        args,
        additionalContexts,
        platforms,
        secrets,
        options,
        always);
  }

  /// The same build with other names for the project's images: its own, and those that it uses.
  public BuildSpec withImageNames(UnaryOperator<String> rename) {
    var scheme = "docker-image://";
    var contexts = new LinkedHashMap<>(additionalContexts);
    contexts.replaceAll((_, value) -> {
      var image = value.startsWith(scheme) ? value.substring(scheme.length()) : "";
      var tag = ImageName.isValid(image) ? ImageName.parse(image).familiar() : image;
      return rename.apply(tag).equals(tag) ? value : scheme + rename.apply(tag);
    });
    return new BuildSpec(
        tags.stream().map(rename).toList(),
        context,
        dockerfile,
        inline,
        args,
        contexts,
        platforms,
        secrets,
        options,
        always);
  }

  /// A secret that the build may read.
  public sealed interface Secret {
    record InFile(Path file) implements Secret {}

    record Given(String value) implements Secret {
      @Override
      public String toString() {
        return "Given";
      }
    }
  }
}
