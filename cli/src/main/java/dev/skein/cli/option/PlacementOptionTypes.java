package dev.skein.cli.option;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.KeyValue;
import java.util.List;
import java.util.Optional;

/// The types of the placement options that have a notation of their own.
final class PlacementOptionTypes {
  private static final String SPREAD = "Spread.SpreadDescriptor";
  private static final String KIND = "DiscreteResourceSpec.Kind";
  private static final String AMOUNT = "DiscreteResourceSpec.Value";

  static final OptionType CONSTRAINTS =
      OptionType.TEXT_SET.shownEach((sheet, label, each) -> sheet.inner(label, each.getAsString()));

  static final OptionType PREFERENCES =
      OptionType.single(OptionType.Kind.MESSAGES, "pref", text -> text)
          .repeated(PlacementOptionTypes::editPreferences)
          .readEach(given -> Optional.of(preference(given.get("spread").text())))
          .written((placement, field) ->
              placement.each(field).stream()
                  .map(each -> each.at("Spread").take("SpreadDescriptor"))
                  .map(label -> new YamlMapping().put("spread", label))
                  .toList())
          .shownEach((sheet, label, each) -> sheet.inner(label, Json.text(each, SPREAD)));

  static final OptionType GENERIC_RESOURCES =
      OptionType.messages(PlacementOptionTypes::resource, KIND)
          .edited(PlacementOptionTypes::editResources)
          .readEach(given -> Optional.of(resource(given.get("discrete_resource_spec"))))
          .written((reserved, field) -> resources(reserved.each(field)))
          .shownEach(
              (sheet, _, each) -> sheet.inner(Json.text(each, KIND), Json.text(each, AMOUNT)));

  private PlacementOptionTypes() {}

  private static void editPreferences(
      JsonObject spec, String path, Arguments arguments, String flag) {
    JsonArray all = Json.array(spec, path);
    arguments.remove(flag + "-rm", text -> remove(all, SPREAD, spreadLabel(text)));
    for (String text : ListOptionEditor.added(arguments, flag, String.class)) {
      all.add(preference(spreadLabel(text)));
      Json.set(spec, path, all);
    }
  }

  private static String spreadLabel(String text) {
    if (!text.startsWith("spread=") || text.length() == "spread=".length()) {
      throw new UsageException(
          "invalid placement preference \"" + text + "\": want spread=node.labels.NAME");
    }
    return text.substring("spread=".length());
  }

  private static JsonObject preference(String label) {
    JsonObject preference = new JsonObject();
    Json.set(preference, SPREAD, label);
    return preference;
  }

  private static void editResources(
      JsonObject spec, String path, Arguments arguments, String flag) {
    JsonArray all = Json.array(spec, path);
    arguments.remove(flag + "-rm", kind -> remove(all, KIND, kind));
    List<JsonObject> added = ListOptionEditor.added(arguments, flag, JsonObject.class);
    added.forEach(each -> remove(all, KIND, Json.text(each, KIND)));
    for (JsonObject each : added) {
      all.add(each);
      Json.set(spec, path, all);
    }
  }

  private static boolean remove(JsonArray entries, String field, String value) {
    return entries.asList().removeIf(entry -> Json.text(entry, field).equals(value));
  }

  private static JsonObject resource(String text) {
    KeyValue pair = KeyValue.parse(text);
    try {
      long count = Long.parseLong(pair.value());
      if (count > 0) {
        return resource(pair.key(), count);
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw new IllegalArgumentException(
        "want KIND=COUNT: a service asks for a number of a kind, not for a named one");
  }

  private static JsonObject resource(ComposeKey given) {
    return resource(given.get("kind").text(), given.get("value").count().orElse(0L));
  }

  private static JsonObject resource(String kind, long count) {
    JsonObject resource = new JsonObject();
    Json.set(resource, KIND, kind);
    Json.set(resource, AMOUNT, count);
    return resource;
  }

  private static List<YamlMapping> resources(List<UnreadFields> all) {
    return all.stream()
        .filter(each -> each.has("DiscreteResourceSpec"))
        .map(each -> each.at("DiscreteResourceSpec"))
        .map(each ->
            new YamlMapping().put("kind", each.take("Kind")).put("value", each.take("Value")))
        .map(each -> new YamlMapping().put("discrete_resource_spec", each))
        .toList();
  }
}
