package dev.skein.cli.image;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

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
