package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.value.KeyValue;
import java.util.ArrayList;
import java.util.List;

/// The placement options besides constraints and preferences: the strategy, and the generic
/// resources that each task needs.
public final class PlacementFlags {
  private static final Flag GENERIC =
      Flag.list("generic-resource", "list", "Generic resource for each task, for example gpu=1")
          .reading(PlacementFlags::generic);
  private static final String RESERVED = "TaskTemplate.Resources.Reservations.GenericResources";

  private PlacementFlags() {}

  /// The placement strategy, for a service or as the swarm's default.
  public static Flag strategy(String description) {
    return Flag.choice("placement-strategy", description, "spread", "binpack");
  }

  static List<Flag> create() {
    return List.of(
        GENERIC, strategy("Whether tasks go to the least or the most loaded nodes first"));
  }

  static List<Flag> update() {
    return List.of(
        GENERIC.named("generic-resource-add", "Add or change a generic resource"),
        Flag.list("generic-resource-rm", "list", "Remove a generic resource by its kind"),
        strategy("Whether tasks go to the least or the most loaded nodes first"));
  }

  private record Generic(String kind, long count) {}

  private static Generic generic(String text) {
    KeyValue pair = KeyValue.parse(text);
    try {
      long count = Long.parseLong(pair.value());
      if (count > 0) {
        return new Generic(pair.key(), count);
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw new IllegalArgumentException(
        "want KIND=COUNT: a service asks for a number of a kind, not for a named one");
  }

  /// Applies the given options.
  static void apply(JsonObject spec, Arguments arguments) {
    arguments.copy("placement-strategy", spec, "TaskTemplate.Placement.Strategy");
    List<Generic> added = new ArrayList<>(arguments.all("generic-resource", Generic.class));
    added.addAll(arguments.all("generic-resource-add", Generic.class));
    if (added.isEmpty() && !arguments.has("generic-resource-rm")) {
      return;
    }
    JsonArray all = Json.array(spec, RESERVED);
    arguments.remove("generic-resource-rm", kind -> remove(all, kind));
    added.forEach(each -> remove(all, each.kind));
    for (Generic each : added) {
      JsonObject resource = new JsonObject();
      Json.set(resource, "DiscreteResourceSpec.Kind", each.kind);
      Json.set(resource, "DiscreteResourceSpec.Value", each.count);
      all.add(resource);
    }
    Json.set(spec, RESERVED, all);
  }

  private static boolean remove(JsonArray resources, String kind) {
    return resources
        .asList()
        .removeIf(old -> Json.text(old, "DiscreteResourceSpec.Kind").equals(kind));
  }
}
