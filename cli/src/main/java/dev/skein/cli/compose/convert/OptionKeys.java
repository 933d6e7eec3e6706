package dev.skein.cli.compose.convert;

import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.option.ServiceOption;
import dev.skein.cli.option.ServiceOptions;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import java.util.function.Predicate;

/// Maps the keys of a service that have a row in [ServiceOptions]. A key is a path below the
/// service, such as `deploy.restart_policy`.
final class OptionKeys {
  private static final List<ServiceOption> OPTIONS = ServiceOptions.withComposeKey();

  private OptionKeys() {}

  /// Returns a spec with only what one key says. The spec is empty if the key has no row.
  static ServiceSpec read(ComposeKey service, String key) {
    return read(service, key::equals);
  }

  /// Adds the keys directly below `parent` to a spec.
  static void map(ComposeKey service, String parent, ServiceSpec.Builder spec) {
    var prefix = parent + ".";
    spec.mergeFrom(
        read(service, key -> key.startsWith(prefix) && key.indexOf('.', prefix.length()) < 0));
  }

  /// The same for a mapping that the schema has not checked: refuses the keys that have no row.
  static void mapStrictly(ComposeKey service, String parent, ServiceSpec.Builder spec) {
    service.at(parent).allowing(names(parent));
    map(service, parent, spec);
  }

  /// Returns the names that the table has directly below `parent`, in the table's order.
  static List<String> names(String parent) {
    return OPTIONS.stream()
        .map(ServiceOption::composeKey)
        .filter(key -> key.startsWith(parent + "."))
        .map(key -> key.substring(parent.length() + 1).split("\\.", 2)[0])
        .distinct()
        .toList();
  }

  private static ServiceSpec read(ComposeKey service, Predicate<String> keys) {
    var json = new JsonObject();
    for (var option : OPTIONS) {
      if (keys.test(option.composeKey())) {
        option.convert(service, json);
      }
    }
    return ProtoJson.fromAnswer(json, ServiceSpec.getDefaultInstance());
  }
}
