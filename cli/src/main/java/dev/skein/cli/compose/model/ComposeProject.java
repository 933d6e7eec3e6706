package dev.skein.cli.compose.model;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A Compose project whose files are merged, whose variables are replaced, and whose values have
/// the right types.
///
/// @param directory the absolute path of the project's directory
/// @param root has the shape that `docker compose config` prints: only long forms, absolute paths
///   and the services of active profiles. A dollar sign stands for itself.
/// @param variables the environment and the `.env` files
/// @param inactive the keys of the services that no active profile includes
/// @param pasted whether it is a text that somebody has sent, which may use no file of this machine
/// @param stackFile whether it may be written for `docker stack deploy`
public record ComposeProject(
    String name,
    Path directory,
    ComposeValue.Mapping root,
    Map<String, String> variables,
    List<String> inactive,
    boolean pasted,
    boolean stackFile) {
  /// The key that marks a service's bind whose source was written as a relative path.
  public static final String RELATIVE = "#relative";

  /// The key of a service that holds the top-level backup of the included project that it is from.
  public static final String INCLUDED_BACKUP = "x-included-backup";

  /// The key that marks a job. In [#root], jobs are among the services.
  public static final String TRIGGERS = "triggers";

  /// The key under which a step of `pre_start` has its settings together with those that it
  /// inherits, in the shape of a service.
  public static final String INHERITED = "#inherited";

  /// The key under which a step of `pre_start` lists the paths that have `!reset` or `!override`.
  public static final String NOT_INHERITED = "x-not-inherited";

  public static boolean isJob(@Nullable ComposeValue service) {
    return service instanceof ComposeValue.Mapping keys && keys.entries().containsKey(TRIGGERS);
  }

  /// The path that a service or a job has in the files.
  public static String pathOf(String name, @Nullable ComposeValue service) {
    return (isJob(service) ? "jobs." : "services.") + name;
  }

  /// The file that a value names. Whatever converts a project gets its files from here.
  ///
  /// @param advice what a pasted file can say instead
  /// @throws IllegalArgumentException if the project is pasted
  public Path file(String path, String advice) {
    if (pasted) {
      throw new IllegalArgumentException(notPasted("other files", advice));
    }
    return directory.resolve(path);
  }

  /// The error for something that only a project in a folder can have.
  public static String notPasted(String what, String advice) {
    return "a pasted file has no %s: %s, or run \"skein stack deploy\" in the project's folder"
        .formatted(what, advice);
  }
}
