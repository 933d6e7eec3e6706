package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Gives the steps of `pre_start` what they inherit. A step is merged over its service as an
/// override file would be.
final class PreStartSteps {
  /// A step has its own command, and nothing that would attract the service's traffic.
  private static final Set<String> NEVER_INHERITED =
      Set.of(
          """
          pre_start command hostname labels mac_address ports healthcheck networks.*.aliases \
          networks.*.ipv4_address networks.*.ipv6_address networks.*.mac_address x-skein.ports \
          x-skein.routes x-skein.health_http x-skein.health_tcp\
          """
              .split(" "));

  /// The keys of a step, each with a key of the service that would contradict it.
  private static final Map<String, String> SUPERSEDED =
      Map.of(
          "networks", "network_mode",
          "network_mode", "networks",
          "cpus", "deploy.resources.limits.cpus",
          "mem_limit", "deploy.resources.limits.memory",
          "pids_limit", "deploy.resources.limits.pids",
          "mem_reservation", "deploy.resources.reservations.memory");

  private PreStartSteps() {}

  /// Lists a step's `!reset` and `!override` in its copy. They also apply to what it inherits,
  /// which is known only when all files are merged, and they must survive printing.
  static void recordTags(LoadContext context, Mapping step, Mapping copy) {
    var paths = new TreeSet<>(notInherited(step));
    addTagged(context, step, "", paths);
    if (!paths.isEmpty()) {
      var list = ValueAccess.texts(step.place(), List.copyOf(paths));
      copy.entries().put(ComposeProject.NOT_INHERITED, list);
    }
  }

  private static void addTagged(
      LoadContext context, ComposeValue value, String path, Set<String> paths) {
    entries(value)
        .forEach((name, inner) -> {
          if (context.replaces(inner)) {
            paths.add(ValueAccess.below(path, name));
          } else {
            addTagged(context, inner, ValueAccess.below(path, name), paths);
          }
        });
  }

  private static List<String> notInherited(ComposeValue step) {
    return items(child(step, ComposeProject.NOT_INHERITED)).stream().map(it -> text(it)).toList();
  }

  /// A service, and then its steps.
  static List<ComposeValue> withSteps(ComposeValue service) {
    return Stream.concat(Stream.of(service), items(child(service, "pre_start")).stream()).toList();
  }

  /// Adds [ComposeProject#INHERITED] to each step of a service.
  static void inherit(LoadContext context, ComposeValue service) {
    for (var step : items(child(service, "pre_start"))) {
      var omitted = new TreeSet<>(NEVER_INHERITED);
      omitted.addAll(notInherited(step));
      SUPERSEDED.forEach((own, other) -> {
        var isReset = omitted.contains(own) && other.startsWith("deploy.");
        if (isReset || child(step, own) != null) {
          omitted.add(other);
        }
      });
      var inherited = without(service, "", omitted);
      context.spend(inherited);
      var merged = entries(ValueMerger.of(context, ComposeSchema.SERVICE, inherited, step));
      entries(step).put(ComposeProject.INHERITED, new Mapping(step.place(), merged));
    }
  }

  private static ComposeValue without(ComposeValue value, String path, Set<String> omitted) {
    if (!(value instanceof Mapping mapping)) {
      return value;
    }
    var kept = new LinkedHashMap<String, ComposeValue>();
    mapping
        .entries()
        .forEach((name, inner) -> {
          var below = ValueAccess.below(path, name);
          var inAnyNetwork = path.startsWith("networks.") && omitted.contains("networks.*." + name);
          if (!omitted.contains(below) && !inAnyNetwork) {
            kept.put(name, without(inner, below, omitted));
          }
        });
    return new Mapping(mapping.place(), kept);
  }

  /// Whether a step has given up the networks of its service without naming others.
  static boolean needsDefaultNetwork(ComposeValue service, ComposeValue step) {
    var key = child(service, "network_mode") == null ? "networks" : "network_mode";
    return notInherited(step).contains(key)
        && child(step, "network_mode") == null
        && entries(child(step, "networks")).isEmpty();
  }
}
