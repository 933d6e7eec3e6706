package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Narrows a project to some of its services, and to what they use.
public final class ServiceSelection {
  static final List<String> SECTIONS =
      List.of("networks", "volumes", "secrets", "configs", "models");

  /// An option of a route that names a secret. The rest of the route may still have variables.
  private static final Pattern ROUTE_SECRET =
      Pattern.compile(
          "(?i)(?:^|,)\\s*(?:certificate|basic[-_]auth|maintenance(?!\\s*=\\s*(?:true|false|1|0)\\s*(?:,|$)))"
              + "\\s*=\\s*([\\w.-]+)\\s*(?=,|$)");

  private ServiceSelection() {}

  /// The project with only these services and all that they depend on. No names mean all.
  public static ComposeProject of(ComposeProject project, List<String> names) {
    if (names.isEmpty()) {
      return project;
    }
    var services = new LinkedHashMap<>(entries(child(project.root(), "services")));
    var chosen = new HashSet<String>();
    var waiting = new ArrayDeque<>(names);
    while (!waiting.isEmpty()) {
      var name = waiting.remove();
      if (chosen.add(name)) {
        waiting.addAll(entries(child(services.get(name), "depends_on")).keySet());
      }
    }
    services.keySet().retainAll(chosen);
    var root = new Mapping(project.root().place(), new LinkedHashMap<>(project.root().entries()));
    root.entries().put("services", new Mapping(root.place(), services));
    return new ComposeProject(
        project.name(),
        project.directory(),
        withoutUnused(root),
        project.variables(),
        project.inactive(),
        project.pasted(),
        project.stackFile());
  }

  static Mapping withoutUnused(Mapping root) {
    var narrowed = new LinkedHashMap<>(root.entries());
    for (var section : SECTIONS) {
      if (narrowed.get(section) instanceof Mapping all) {
        var kept = new LinkedHashMap<>(all.entries());
        kept.keySet().retainAll(used(root, section));
        narrowed.put(section, new Mapping(all.place(), kept));
      }
    }
    return new Mapping(root.place(), narrowed);
  }

  /// The names in a top-level section that the services refer to.
  static Set<String> used(Mapping root, String section) {
    var names = new HashSet<String>();
    for (var service : entries(child(root, "services")).values()) {
      for (var container : PreStartSteps.withSteps(service)) {
        references(container, section).forEach(reference -> names.add(reference.text()));
      }
    }
    return names;
  }

  /// The names in a top-level section that a service refers to, each at the place of its use.
  static List<Scalar> references(ComposeValue service, String section) {
    var references = new ArrayList<Scalar>();
    entries(child(service, section))
        .forEach((name, use) -> references.add(new Scalar(use.place(), name)));
    var uses = new ArrayList<>(items(child(service, section)));
    uses.addAll(items(child(service, "build", section)));
    for (var use : uses) {
      var isNamed = !section.equals("volumes") || text(use, "type").equals("volume");
      if (isNamed && child(use, "source") instanceof Scalar name && !name.text().isEmpty()) {
        references.add(name);
      }
    }
    if (section.equals("volumes")) {
      var disks = new ArrayList<>(items(child(service, "x-skein", "vm", "disks")));
      Optional.ofNullable(child(service, "x-skein", "vm", "keep_disk")).ifPresent(disks::add);
      for (var disk : disks) {
        if ((disk instanceof Scalar ? disk : child(disk, "source")) instanceof Scalar name) {
          references.add(name);
        }
      }
    }
    if (section.equals("secrets")) {
      addRouteSecrets(child(service, "x-skein", "routes"), "", references);
      for (var value : entries(child(service, "x-skein", "secret_env")).values()) {
        if (value instanceof Scalar name) {
          references.add(name);
        }
      }
    }
    return references;
  }

  /// @param option `KEY=` within a route that is a mapping
  private static void addRouteSecrets(
      @Nullable ComposeValue value, String option, List<Scalar> names) {
    items(value).forEach(item -> addRouteSecrets(item, option, names));
    // A mapping below an option has headers, whose names are no options.
    if (option.isEmpty()) {
      entries(value).forEach((key, inner) -> addRouteSecrets(inner, key + "=", names));
    }
    if (value instanceof Scalar scalar) {
      ROUTE_SECRET
          .matcher(option + scalar.text())
          .results()
          .forEach(found -> names.add(new Scalar(scalar.place(), found.group(1))));
    }
  }
}
