package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.model.SourceLocation;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.cli.yaml.YamlDocument;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.LetterCase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.nodes.Tag;

/// Reads a project: finds its files, its variables and its name, as Compose does.
public final class ComposeFiles {
  private static final List<String> NAMES =
      List.of("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml");
  private static final List<String> OVERRIDES =
      List.of(
          "compose.override.yml",
          "compose.override.yaml",
          "docker-compose.override.yml",
          "docker-compose.override.yaml");

  /// Stands for `-`, standard input.
  private static final Path INPUT = Path.of("/dev/stdin");

  private final ComposeOptions options;
  private final LoadContext context;
  private final Map<String, String> variables;

  private ComposeFiles(ComposeOptions options, Diagnostics problems) {
    this.options = options;
    context = new LoadContext(options, problems);
    variables = new HashMap<>(options.environment());
    variables.putIfAbsent("PWD", options.workingDirectory().toString());
  }

  /// The project without its invalid values; null if nothing useful can be read. Either way,
  /// `problems` has the errors.
  public static @Nullable ComposeProject load(ComposeOptions options, Diagnostics problems) {
    try {
      return new ComposeFiles(options, problems).load();
    } catch (Diagnostics.LimitException e) {
      return null;
    } catch (InvalidPathException e) {
      problems.error(new SourceLocation(e.getInput(), 0), "", "is not a path: " + e.getReason());
      return null;
    }
  }

  private @Nullable ComposeProject load() {
    var envFiles =
        options.envFiles().isEmpty() ? listed("COMPOSE_ENV_FILES", ",") : options.envFiles();
    var files = paths(options.files());
    // A first .env may name the files, and so lead to a directory with a second one.
    var start = directory(files);
    readVariables(envFiles.isEmpty() ? dotEnv(start) : paths(envFiles));
    if (files.isEmpty()) {
      var separator = variables.getOrDefault("COMPOSE_PATH_SEPARATOR", "");
      files = paths(listed("COMPOSE_FILE", separator.isEmpty() ? ":" : separator));
    }
    if (files.isEmpty()) {
      files = search(start);
    }
    var directory = directory(files);
    if (envFiles.isEmpty() && !directory.equals(start)) {
      readVariables(dotEnv(directory));
    }
    var sources = new ArrayList<IncludeMerger.Source>();
    for (var file : files) {
      var source = source(file);
      if (source != null) {
        sources.add(source);
      }
    }
    if (sources.isEmpty() || sources.size() < files.size()) {
      return null;
    }
    var name = name(sources, directory);
    variables.put("COMPOSE_PROJECT_NAME", name);
    var root = new IncludeMerger(context, directory, variables, List.of()).of(sources);
    var profiles =
        options.profiles().isEmpty() ? listed("COMPOSE_PROFILES", ",") : options.profiles();
    var finished = new ProjectResolver(context, root, variables).finish(name, profiles);
    context.includedVariables.forEach(variables::putIfAbsent);
    return new ComposeProject(
        name,
        directory,
        finished,
        Collections.unmodifiableMap(variables),
        List.copyOf(context.inactive),
        options.isPasted(),
        context.isStackFile());
  }

  /// The variables from which a valid project's secrets get their data, by the secrets' full names.
  /// Includes the secrets that no active service uses.
  public static Map<String, Set<String>> secretVariables(
      ComposeOptions options, Diagnostics problems) {
    var files = new ComposeFiles(options, problems);
    files.load();
    return files.context.secretVariables;
  }

  private List<String> listed(String variable, String separator) {
    var all = new ArrayList<String>();
    for (var part : variables.getOrDefault(variable, "").split(Pattern.quote(separator), 0)) {
      if (!part.isBlank()) {
        all.add(part.strip());
      }
    }
    return all;
  }

  private List<Path> paths(List<String> names) {
    var paths = new ArrayList<Path>();
    for (var name : names) {
      paths.add(name.equals("-") ? INPUT : options.workingDirectory().resolve(name).normalize());
    }
    return paths;
  }

  private Path directory(List<Path> files) {
    if (!options.projectDirectory().isEmpty()) {
      return options.workingDirectory().resolve(options.projectDirectory()).normalize();
    }
    for (var file : files) {
      var parent = file.getParent();
      if (parent != null && !LoadContext.isDescriptor(file)) {
        return parent;
      }
    }
    return options.workingDirectory();
  }

  /// A directory named `.env` is Python's.
  private List<Path> dotEnv(Path directory) {
    var file = directory.resolve(".env");
    var disabled = variables.getOrDefault("COMPOSE_DISABLE_ENV_FILE", "").matches("(?i)1|true");
    return disabled || !Files.exists(file) || Files.isDirectory(file) ? List.of() : List.of(file);
  }

  /// Later files win over earlier files, and the environment over all.
  private void readVariables(List<Path> files) {
    var found = new LinkedHashMap<String, ComposeValue>();
    for (var file : files) {
      EnvFile.read(context, file, null, "", false, variables::get, found);
    }
    found.forEach((name, value) -> variables.putIfAbsent(name, text(value)));
  }

  private List<Path> search(Path start) {
    for (var directory = start; directory != null; directory = directory.getParent()) {
      var files = first(directory, NAMES);
      if (!files.isEmpty()) {
        files.addAll(first(directory, OVERRIDES));
        return files;
      }
    }
    context.error(
        context.place(start),
        "",
        "no compose.yaml or docker-compose.yml is here or above: name a file with -c");
    return List.of();
  }

  /// The first of these files that exists, if any.
  private List<Path> first(Path directory, List<String> names) {
    var found = new ArrayList<Path>();
    for (var name : names) {
      var file = directory.resolve(name);
      if (Files.exists(file) && found.isEmpty()) {
        found.add(file);
      } else if (Files.exists(file)) {
        context.warn(
            context.place(file), "", "is ignored beside " + found.getFirst().getFileName());
      }
    }
    return found;
  }

  private IncludeMerger.@Nullable Source source(Path file) {
    if (!file.equals(INPUT)) {
      var text = context.read(file, null, "");
      return IncludeMerger.Source.parse(context, file, context.place(file).file(), text);
    }
    try {
      var text = TextFile.read(System.in, "the text");
      return IncludeMerger.Source.parse(context, file, "standard input", text);
    } catch (IOException e) {
      context.error(new SourceLocation("standard input", 0), "", FailureMessages.message(e));
      return null;
    }
  }

  private String name(List<IncludeMerger.Source> sources, Path directory) {
    var given =
        options.name().isEmpty()
            ? variables.getOrDefault("COMPOSE_PROJECT_NAME", "")
            : options.name();
    if (!given.isEmpty()) {
      return given;
    }
    var name =
        normalized(
            String.valueOf(Objects.requireNonNullElse(directory.getFileName(), Path.of(""))));
    for (var source : sources) {
      var written = source.topLevel("name");
      if (written != null && !written.getTag().equals(Tag.NULL)) {
        try {
          var own = normalized(Interpolation.of(written.getValue(), variables::get, _ -> {}));
          if (own.isEmpty()) {
            var place = new SourceLocation(source.shown(), YamlDocument.line(written));
            context.error(place, "name", "write a name of a-z, 0-9, _ and -");
          } else {
            name = own;
          }
        } catch (IllegalArgumentException e) {
          // The error is reported when the whole file is read. No other name may stand in.
          return "";
        }
      }
    }
    if (name.isEmpty()) {
      context.error(
          new SourceLocation(sources.getFirst().shown(), 0),
          "name",
          "the directory's name has none of a-z and 0-9: add \"name: NAME\" to the file");
    }
    return name;
  }

  private static String normalized(String name) {
    return LetterCase.lower(name).replaceAll("[^a-z0-9_-]+", "").replaceFirst("^[_-]+", "");
  }
}
