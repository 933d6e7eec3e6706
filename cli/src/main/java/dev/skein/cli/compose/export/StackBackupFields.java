package dev.skein.cli.compose.export;

import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Writes the backup settings that services have from their stack as the top-level key.
final class StackBackupFields {
  private static final List<String> OF_MOUNTS = List.of("include", "exclude");

  private final Set<String> heirs = new HashSet<>();

  /// Notes whether a service's settings are the stack's.
  void read(String key, UnreadFields spec) {
    if (spec.has("VolumeBackup") && spec.at("VolumeBackup").flag("Inherited")) {
      heirs.add(key);
    }
  }

  /// Moves the settings to the top level. They stay with the services if these differ in a way that
  /// the top-level key would change.
  void addTo(YamlMapping file, YamlMapping services) {
    var shared = heirs.stream().map(key -> settings(services, key)).distinct().toList();
    var keys = services.json().keySet();
    if (shared.size() != 1
        || keys.stream()
            .filter(key -> backup(services, key) != null)
            .anyMatch(
                key -> !settings(services, key).keySet().containsAll(shared.getFirst().keySet()))) {
      return;
    }
    for (var key : keys) {
      var service = new YamlMapping(services.json().getAsJsonObject(key));
      var own = service.remove("x-skein");
      if (heirs.contains(key)) {
        var backup = own.remove("backup");
        backup.json().keySet().retainAll(OF_MOUNTS);
        own.put("backup", backup);
      } else if (!own.json().has("backup")) {
        own.set("backup", false);
      }
      service.put("x-skein", own);
    }
    file.set("x-skein", new YamlMapping().set("backup", new YamlMapping(shared.getFirst())));
  }

  private static JsonObject settings(YamlMapping services, String key) {
    var settings = Objects.requireNonNullElseGet(backup(services, key), JsonObject::new).deepCopy();
    OF_MOUNTS.forEach(settings::remove);
    return settings;
  }

  private static @Nullable JsonObject backup(YamlMapping services, String key) {
    return services.json().getAsJsonObject(key).get("x-skein") instanceof JsonObject own
            && own.get("backup") instanceof JsonObject backup
        ? backup
        : null;
  }
}
