package dev.skein.cli.compose.read;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// What a command says about the project to read. Paths are relative to `workingDirectory`.
///
/// @param workingDirectory an absolute path
/// @param files in the order of merging, `-` for standard input; none to search for the usual names
/// @param envFiles replace `.env`
/// @param projectDirectory "" for the directory of the first file
/// @param name "" for the name that the project gives itself
/// @param services must exist, and their profiles become active. The project has the others too.
/// @param skipInterpolation leaves variables as written. The project is then only fit for printing.
/// @param pasted the texts of the only files that exist; empty for the files of this machine
public record ComposeOptions(
    Path workingDirectory,
    List<String> files,
    List<String> envFiles,
    List<String> profiles,
    String projectDirectory,
    String name,
    Map<String, String> environment,
    List<String> services,
    boolean skipInterpolation,
    Map<Path, String> pasted) {

  /// The options of a command without flags and arguments.
  public static ComposeOptions in(Path workingDirectory, Map<String, String> environment) {
    return new ComposeOptions(
        workingDirectory,
        List.of(),
        List.of(),
        List.of(),
        "",
        "",
        environment,
        List.of(),
        false,
        Map.of());
  }

  /// The options for a project that has only these two texts, and no environment.
  ///
  /// @param variables is its `.env`
  public static ComposeOptions pasted(String name, String file, String variables) {
    var root = Path.of("/");
    return new ComposeOptions(
        root,
        List.of("compose.yaml"),
        List.of(".env"),
        List.of(),
        "",
        name,
        // A bind of ${PWD}/data is then relative, and so names no path of a node.
        Map.of("PWD", "."),
        List.of(),
        false,
        Map.of(root.resolve("compose.yaml"), file, root.resolve(".env"), variables));
  }

  /// Returns the path of a pasted project's variables, or null unless it has some.
  @Nullable Path pastedVariables() {
    return pasted.keySet().stream()
        .filter(file -> file.endsWith(".env") && !pasted.getOrDefault(file, "").isBlank())
        .findFirst()
        .orElse(null);
  }

  boolean isPasted() {
    return !pasted.isEmpty();
  }

  /// These options with the services of all profiles.
  public ComposeOptions withAllProfiles() {
    return new ComposeOptions(
        workingDirectory,
        files,
        envFiles,
        List.of("*"),
        projectDirectory,
        name,
        environment,
        services,
        skipInterpolation,
        pasted);
  }
}
