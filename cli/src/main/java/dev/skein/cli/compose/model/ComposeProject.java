package dev.skein.cli.compose.model;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// A Compose project whose files are merged, whose variables are replaced, and whose values have
/// the right types.
///
/// @param directory the absolute path of the project's directory
/// @param root has the shape that `docker compose config` prints: only long forms, absolute paths
///     and the services of active profiles. A dollar sign stands for itself.
/// @param variables the environment and the `.env` files
/// @param inactive the keys of the services that no active profile includes
public record ComposeProject(
    String name,
    Path directory,
    ComposeValue.Mapping root,
    Map<String, String> variables,
    List<String> inactive) {
  /// The key that marks a service's bind whose source was written as a relative path.
  public static final String RELATIVE = "#relative";
}
