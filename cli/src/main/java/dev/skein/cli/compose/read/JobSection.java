package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import java.util.LinkedHashMap;
import java.util.Map;

/// Moves the top-level `jobs` among the services, and back. Jobs share their names and nearly all
/// their keys with services, so the same rules apply to both once the files are merged.
public final class JobSection {
  private JobSection() {}

  /// Removes `jobs` from the root, and adds its entries to the services.
  static void moveToServices(
      LoadContext context, Mapping root, Map<String, ComposeValue> services) {
    entries(root.entries().remove("jobs"))
        .forEach((name, job) -> {
          var key = "jobs." + name;
          var triggers = child(job, ComposeProject.TRIGGERS);
          if (triggers == null) {
            entries(job).put(ComposeProject.TRIGGERS, ValueAccess.mapping(job.place()));
          }
          if (context.errors() == 0
              && child(triggers, "manual") == null
              && child(triggers, "schedule") == null) {
            context.error(
                job.place(),
                key,
                "has no trigger: add \"triggers: {manual: true}\", or a schedule below"
                    + " \"triggers:\"");
          }
          var other = services.putIfAbsent(name, job);
          if (other != null) {
            context.error(
                job.place(), key, "the service at " + other.place() + " has this name: rename one");
          }
        });
  }

  /// Returns a project's root with the jobs in their own section.
  public static Mapping separated(Mapping root) {
    var services = new LinkedHashMap<>(entries(child(root, "services")));
    var jobs = new LinkedHashMap<>(services);
    services.values().removeIf(ComposeProject::isJob);
    jobs.keySet().removeAll(services.keySet());
    var sections = new LinkedHashMap<>(root.entries());
    sections.put("services", new Mapping(root.place(), services));
    sections.put("jobs", new Mapping(root.place(), jobs));
    return new Mapping(root.place(), sections);
  }
}
