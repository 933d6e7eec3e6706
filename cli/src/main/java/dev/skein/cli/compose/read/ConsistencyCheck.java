package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.text;
import static dev.skein.cli.compose.read.ValueAccess.texts;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import dev.skein.cli.compose.model.ComposeValue.Sequence;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;

/// Checks that the parts of a project fit together, and removes the references that lead nowhere.
final class ConsistencyCheck {
  /// Keys of a service, each with the keys below `deploy` that say the same.
  private static final List<List<String>> TWINS =
      List.of(
          List.of("scale", "replicas"),
          List.of("cpus", "resources.limits.cpus"),
          List.of("mem_limit", "resources.limits.memory"),
          List.of("mem_reservation", "resources.reservations.memory"),
          List.of("pids_limit", "resources.limits.pids"));

  /// The first words of a health check. The last two are Skein's own.
  private static final List<String> TESTS = List.of("CMD", "CMD-SHELL", "NONE", "HTTP", "TCP");

  private final LoadContext context;
  private final Mapping root;
  private final SequencedMap<String, ComposeValue> services;
  private final Set<String> inactive;

  /// @param inactive the services that no active profile includes
  ConsistencyCheck(LoadContext context, Mapping root, Set<String> inactive) {
    this.context = context;
    this.root = root;
    this.inactive = inactive;
    services = entries(child(root, "services"));
  }

  void check() {
    // Compose files set limits under deploy too.
    if (services.values().stream()
        .flatMap(service -> entries(child(service, "deploy")).keySet().stream())
        .anyMatch(key -> !key.equals("resources"))) {
      context.stackFile();
    }
    for (var entry : services.entrySet()) {
      var key = ComposeProject.pathOf(entry.getKey(), entry.getValue());
      checkService(entry.getValue(), key);
      checkReferences(entry.getValue(), key);
      for (var step : items(child(entry.getValue(), "pre_start"))) {
        checkReferences(step, key + ".pre_start");
      }
      checkDependencies(entry.getValue(), key + ".depends_on");
    }
    checkCircles();
    checkSources("secrets", List.of("file", "environment"));
    checkSources("configs", List.of("file", "environment", "content"));
  }

  private void checkService(ComposeValue service, String key) {
    var origins = List.of("image", "build", "provider", "extends");
    if (origins.stream()
            .noneMatch(origin -> has(service, origin) || context.failed(key + "." + origin))
        && !text(service, "x-skein", "runtime").equals("process")
        && !context.failed(key)) {
      context.error(service.place(), key, "has no image: add \"image\" or \"build\"");
    }
    if (child(service, "build") instanceof Mapping build
        && has(build, "dockerfile")
        && has(build, "dockerfile_inline")) {
      context.error(
          build.place(), key + ".build", "keep dockerfile or dockerfile_inline, not both");
    }
    var test = items(child(service, "healthcheck", "test"));
    if (!test.isEmpty() && !TESTS.contains(text(test.getFirst()))) {
      var place = test.getFirst().place();
      context.error(place, key + ".healthcheck.test", "begin the list with CMD, CMD-SHELL or NONE");
      entries(child(service, "healthcheck")).put("test", texts(place, List.of("NONE")));
    }
    for (var twins : TWINS) {
      var other = "deploy." + twins.getLast();
      if (child(service, twins.getFirst()) instanceof Scalar first
          && child(service, other.split("\\.")) instanceof Scalar second
          && !first.text().equals(second.text())) {
        context.error(
            first.place(),
            key + "." + twins.getFirst(),
            "differs from " + other + ": keep one of the two");
      }
    }
  }

  private static boolean has(ComposeValue record, String key) {
    var value = child(record, key);
    return value instanceof Scalar scalar ? !scalar.text().isEmpty() : value != null;
  }

  private void checkReferences(ComposeValue service, String key) {
    for (var section : ServiceSelection.SECTIONS) {
      var declared = entries(child(root, section)).keySet();
      var unknown = new HashSet<String>();
      for (var reference : ServiceSelection.references(service, section)) {
        var name = reference.text();
        if (declared.contains(name)
            || !unknown.add(name)
            || context.failed(section)
            || context.failed(section + "." + name)) {
          continue;
        }
        var otherwise = "declare it under the top-level key \"" + section + "\"";
        if (section.equals("volumes")) {
          otherwise += ", or begin a path with ./";
        }
        var advice = context.advice(name, declared, otherwise);
        context.error(
            reference.place(),
            key + "." + section,
            LoadContext.quoted(name) + " is not declared: " + advice);
      }
      entries(child(service, section)).keySet().removeAll(unknown);
      for (var list :
          new ComposeValue[] {child(service, section), child(service, "build", section)}) {
        if (list instanceof Sequence uses) {
          uses.items().removeIf(use -> unknown.contains(text(use, "source")));
        }
      }
    }
  }

  private void checkDependencies(ComposeValue service, String key) {
    var dependencies = entries(child(service, "depends_on"));
    for (var entry : new LinkedHashMap<>(dependencies).entrySet()) {
      var name = entry.getKey();
      var place = entry.getValue().place();
      if (services.containsKey(name)) {
        continue;
      }
      dependencies.remove(name);
      if (child(service, "links") instanceof Sequence links) {
        context.spend(links);
        links.items().removeIf(link -> (text(link) + ":").startsWith(name + ":"));
      }
      if (!inactive.contains(name) && !context.failed("services." + name)) {
        var advice = context.advice(name, services.keySet(), "remove it, or add the service");
        report(
            entry.getValue(),
            key,
            "there is no service " + LoadContext.quoted(name) + ": " + advice);
      } else if (inactive.contains(name) && text(entry.getValue(), "required").equals("true")) {
        context.error(
            place,
            key,
            LoadContext.quoted(name)
                + " is in no active profile: add --profile, or \"required: false\"");
      }
    }
  }

  /// Docker's client knows no conditions, so a dependency with one is meant to count.
  private void report(ComposeValue dependency, String key, String message) {
    if (text(dependency, "condition").equals("service_started")) {
      context.tolerate(dependency.place(), key, message);
    } else {
      context.error(dependency.place(), key, message);
    }
  }

  /// A depth-first search without recursion, because a chain may be as long as the project.
  private void checkCircles() {
    var seen = new HashSet<String>();
    for (var start : services.keySet()) {
      var path = new LinkedHashMap<String, Iterator<Map.Entry<String, ComposeValue>>>();
      if (seen.add(start)) {
        path.put(start, dependenciesOf(start));
      }
      while (!path.isEmpty()) {
        var last = path.lastEntry();
        if (!last.getValue().hasNext()) {
          path.pollLastEntry();
          continue;
        }
        var next = last.getValue().next();
        if (path.containsKey(next.getKey())) {
          context.spend(next.getValue().place(), path.size());
          var names = new ArrayList<>(path.keySet());
          names.add(next.getKey());
          var circle = names.subList(names.indexOf(next.getKey()), names.size());
          report(
              next.getValue(),
              ComposeProject.pathOf(last.getKey(), services.get(last.getKey())) + ".depends_on",
              "closes the circle " + String.join(" -> ", circle) + ": remove one dependency");
          last.getValue().remove();
        } else if (seen.add(next.getKey())) {
          path.put(next.getKey(), dependenciesOf(next.getKey()));
        }
      }
    }
  }

  private Iterator<Map.Entry<String, ComposeValue>> dependenciesOf(String name) {
    return entries(child(services.get(name), "depends_on")).entrySet().iterator();
  }

  private void checkSources(String section, List<String> sources) {
    for (var entry : entries(child(root, section)).entrySet()) {
      var key = section + "." + entry.getKey();
      var resource = entry.getValue();
      var count =
          sources.stream()
              .filter(
                  source -> child(resource, source) != null || context.failed(key + "." + source))
              .count();
      var elsewhere = text(resource, "external").equals("true") || has(resource, "driver");
      // The conversion checks the keys and values below x-skein.
      if (count > 1 || (count == 0 && !elsewhere && !has(resource, "x-skein"))) {
        var choices = String.join(", ", sources);
        context.error(
            resource.place(), key, "write exactly one of " + choices + " and \"external: true\"");
      }
    }
  }
}
