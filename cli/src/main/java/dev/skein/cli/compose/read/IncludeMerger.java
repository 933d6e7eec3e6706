package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.put;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Empty;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import dev.skein.cli.compose.model.ComposeValue.Sequence;
import dev.skein.cli.compose.model.SourceLocation;
import dev.skein.cli.compose.read.SchemaType.Kind;
import dev.skein.cli.yaml.YamlDocument;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;

/// Joins files into one value: it follows `include` and `extends`, merges, and fills in defaults.
/// An included project has an assembly of its own.
final class IncludeMerger {
  /// Maximum length of a chain of `include`, and of a chain of `extends`.
  static final int CHAIN_MAX = 32;

  /// A file's YAML.
  record Source(Path path, String shown, List<Node> documents) {
    /// Parses a text; null after an error.
    static @Nullable Source parse(
        LoadContext context, Path path, String shown, @Nullable String text) {
      if (text == null) {
        return null;
      }
      try {
        return new Source(path, shown, YamlDocument.parseAll(text));
      } catch (YamlDocument.InvalidException e) {
        var message = String.valueOf(e.getMessage());
        context.error(
            new SourceLocation(shown, e.line()),
            "",
            message + (message.contains("not YAML") ? "; " + advice(text) : ""));
        return null;
      }
    }

    /// Text that is copied from a web page may have spaces that YAML does not know.
    private static String advice(String text) {
      var odd = text.indexOf('\u00a0');
      return odd < 0
          ? "check the indentation, and put a value with special characters in quotes"
          : "replace the no-break space on line " + text.substring(0, odd + 1).lines().count();
    }

    /// The last text under a top-level key, as written.
    @Nullable ScalarNode topLevel(String key) {
      ScalarNode found = null;
      for (var document : documents) {
        for (var tuple :
            document instanceof MappingNode root ? root.getValue() : List.<NodeTuple>of()) {
          if (tuple.getKeyNode() instanceof ScalarNode name
              && name.getValue().equals(key)
              && tuple.getValueNode() instanceof ScalarNode value) {
            found = value;
          }
        }
      }
      return found;
    }
  }

  private final LoadContext context;
  private final Path directory;
  private final Map<String, String> variables;
  private final List<Path> including;

  /// The entries of the files that `extends` names, by their top-level key.
  private final Map<Path, Map<String, SequencedMap<String, ComposeValue>>> extended =
      new HashMap<>();

  /// @param including the files whose `include` leads here
  IncludeMerger(
      LoadContext context, Path directory, Map<String, String> variables, List<Path> including) {
    this.context = context;
    this.directory = directory;
    this.variables = variables;
    this.including = including;
  }

  /// The merged files. The result shares no mapping with anything, and may be changed.
  Mapping of(List<Source> sources) {
    ComposeValue merged = ValueAccess.mapping(new SourceLocation(sources.getFirst().shown(), 0));
    for (var source : sources) {
      var version = source.topLevel("version");
      if (version != null && version.getValue().startsWith("3")) {
        context.stackFile();
      }
      for (var document : source.documents()) {
        ComposeValue file =
            new ComposeYamlReader(context, source.shown(), directory, variables).read(document);
        for (var include : items(entries(file).remove("include"))) {
          file = ValueMerger.of(context, ComposeSchema.FILE, included(include, source), file);
        }
        for (var section : List.of("services", "jobs")) {
          var services = entries(child(file, section));
          for (var name : List.copyOf(services.keySet())) {
            extend(section, services, name, new ArrayList<>());
          }
        }
        merged = ValueMerger.of(context, ComposeSchema.FILE, merged, file);
      }
    }
    return new Mapping(merged.place(), entries(completed(merged, ComposeSchema.FILE, "")));
  }

  private @Nullable Source source(ComposeValue path, String key) {
    if (text(path).matches(".*/(oci|https?|git|ssh):/.*|.*/git@.*")) {
      context.error(path.place(), key, "only local files are read: download the file");
      return null;
    }
    var file = Path.of(text(path));
    return Source.parse(context, file, context.place(file).file(), context.read(file, path, key));
  }

  private @Nullable ComposeValue included(ComposeValue include, Source from) {
    var chain = new ArrayList<>(including);
    chain.add(from.path());
    var sources = new ArrayList<Source>();
    for (var path : items(child(include, "path"))) {
      if (chain.contains(Path.of(text(path)))) {
        context.error(path.place(), "include", text(path) + " includes itself: end the circle");
      } else if (chain.size() > CHAIN_MAX) {
        context.error(path.place(), "include", "is nested deeper than " + CHAIN_MAX + " files");
      } else {
        Optional.ofNullable(source(path, "include")).ifPresent(sources::add);
      }
    }
    if (sources.isEmpty()) {
      if (child(include, "path") == null) {
        context.error(include.place(), "include", "\"path\" is missing: name a file");
      }
      return null;
    }
    var own = text(include, "project_directory");
    var home = own.isEmpty() ? sources.getFirst().path().resolveSibling("") : Path.of(own);
    var inner = variablesOf(include, home);
    var project = new IncludeMerger(context, home, inner, chain).of(sources);
    SkeinExtension.passToServices(context, project);
    project
        .entries()
        .keySet()
        .removeIf(key -> !ComposeSchema.FILE.child(key).name().startsWith("{"));
    passOnVariables(project, inner);
    return project;
  }

  private Map<String, String> variablesOf(ComposeValue include, Path home) {
    var found = new LinkedHashMap<String, ComposeValue>();
    var files = items(child(include, "env_file"));
    if (files.isEmpty() && context.has(home.resolve(".env"), Files::isRegularFile)) {
      files = List.of(new Scalar(include.place(), home.resolve(".env").toString()));
    }
    for (var file : files) {
      EnvFile.read(context, Path.of(text(file)), file, "include", false, variables::get, found);
    }
    var inner = new HashMap<>(variables);
    found.forEach((name, value) -> inner.putIfAbsent(name, text(value)));
    context.spend(include.place(), inner.size());
    return inner;
  }

  /// Keeps the variables that hold secrets and configs, which are read later.
  private void passOnVariables(Mapping project, Map<String, String> inner) {
    for (var section : List.of("secrets", "configs")) {
      for (var entry : entries(child(project, section)).entrySet()) {
        var name = text(entry.getValue(), "environment");
        var value = inner.get(name);
        var other = value == null ? null : context.includedVariables.putIfAbsent(name, value);
        if (other != null && !other.equals(value)) {
          context.error(
              entry.getValue().place(),
              section + "." + entry.getKey(),
              "another included project gives " + name + " another value: rename one of the two");
        }
      }
    }
  }

  /// Replaces a service by its merger with the service that it extends.
  ///
  /// @param section `services` or `jobs`: an entry extends one of its own kind
  /// @param chain the `extends` that lead here
  private @Nullable ComposeValue extend(
      String section,
      SequencedMap<String, ComposeValue> services,
      String name,
      List<ComposeValue> chain) {
    var service = services.get(name);
    var link = child(service, "extends");
    if (service == null || !(link instanceof Mapping)) {
      return service;
    }
    var key = section + "." + name + ".extends";
    var type = ComposeSchema.FILE.child(section).item();
    if (chain.contains(link) || chain.size() >= CHAIN_MAX) {
      var problem = "forms a circle, or a chain of more than " + CHAIN_MAX + " services";
      context.error(link.place(), key, problem);
      return null;
    }
    chain.add(link);
    var file = child(link, "file");
    var others = file == null ? services : entriesOf(file, section, key);
    var wanted = text(link, "service");
    ComposeValue base = null;
    if (others != null && others.containsKey(wanted)) {
      base = extend(section, others, wanted, chain);
    } else if (others != null) {
      var advice = context.advice(wanted, others.keySet(), "name one under \"service\"");
      context.error(
          link.place(),
          key,
          "there is no " + type.name() + " " + LoadContext.quoted(wanted) + ": " + advice);
    }
    var entries = new LinkedHashMap<>(entries(service));
    if (base != null) {
      context.spend(base);
      entries = new LinkedHashMap<>(entries(ValueMerger.of(context, type, base, service)));
    }
    entries.remove("extends");
    var merged = new Mapping(service.place(), entries);
    services.put(name, context.replaces(service) ? context.replacing(merged) : merged);
    return merged;
  }

  private @Nullable SequencedMap<String, ComposeValue> entriesOf(
      ComposeValue file, String section, String key) {
    var path = Path.of(text(file));
    var source = extended.containsKey(path) ? null : source(file, key);
    if (source != null) {
      var reader =
          new ComposeYamlReader(context, source.shown(), path.resolveSibling(""), variables);
      var sections = new HashMap<String, SequencedMap<String, ComposeValue>>();
      for (var document : source.documents()) {
        reader
            .read(document)
            .entries()
            .forEach((name, value) ->
                sections.computeIfAbsent(name, _ -> new LinkedHashMap<>()).putAll(entries(value)));
      }
      extended.put(path, sections);
    }
    var sections = extended.get(path);
    return sections == null ? null : sections.getOrDefault(section, new LinkedHashMap<>());
  }

  /// Returns a deep copy with defaults and after each `!reset`; null if a required key is missing.
  private @Nullable ComposeValue completed(ComposeValue value, SchemaType type, String key) {
    if (value instanceof Sequence sequence) {
      var items = new ArrayList<ComposeValue>();
      for (var item : sequence.items()) {
        // After merging, an item's index would not be the one in its file.
        var complete = completed(item, type.item(), key);
        if (complete != null) {
          items.add(complete);
        }
      }
      return new Sequence(value.place(), items);
    }
    if (!(value instanceof Mapping mapping)) {
      return value instanceof Empty && context.replaces(value) ? null : value;
    }
    var copy = ValueAccess.mapping(value.place());
    for (var entry : mapping.entries().entrySet()) {
      var name = entry.getKey();
      var complete = completed(entry.getValue(), type.child(name), ValueAccess.below(key, name));
      if (complete != null) {
        copy.entries().put(name, complete);
      }
    }
    if (type.name().equals(ComposeSchema.STEP.name())) {
      PreStartSteps.recordTags(context, mapping, copy);
    }
    for (var entry : type.fields().entrySet()) {
      var name = entry.getKey();
      var field = entry.getValue();
      if (copy.entries().containsKey(name)) {
        continue;
      }
      if (field.required()) {
        if (!context.failed(ValueAccess.below(key, name))) {
          var advice = ScalarRules.expected(field.type()).replaceFirst(", in quotes.*", "");
          context.error(value.place(), key, '"' + name + "\" is missing: add it, with " + advice);
        }
        return null;
      } else if (!field.fallback().isEmpty()) {
        put(
            copy,
            name,
            field.type().kind() == Kind.CONTEXT ? directory.toString() : field.fallback());
      }
    }
    return copy;
  }
}
