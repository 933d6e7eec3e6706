package dev.skein.system.released;

import com.google.gson.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/// What a release documents for its users. Commands, flags, metrics and endpoints need no lookup,
/// because their references are generated from the program.
///
/// @param text the tutorials, guides and reference pages
/// @param schemas the types in the OpenAPI document, which the manual offers as the API's reference
record Manual(String text, Set<String> schemas) {
  /// A variable for one port or resource, such as `SKEIN_PORT_80`, is documented by its prefix.
  private static final Pattern SUFFIX = Pattern.compile("(?<=^SKEIN_PORT_|^DOCKER_RESOURCE_).*");

  static Manual read(Path checkout, JsonObject openApi) throws IOException {
    var text = new StringBuilder();
    for (var part : List.of("start", "guides", "reference")) {
      try (var pages = Files.list(checkout.resolve("docs").resolve(part))) {
        for (var page : pages.toList()) {
          text.append(Files.readString(page));
        }
      }
    }
    var schemas = openApi.getAsJsonObject("components").getAsJsonObject("schemas").keySet();
    return new Manual(text.toString(), Set.copyOf(schemas));
  }

  /// Removes the undocumented entries from the interface lists in a directory.
  void removeUndocumented(Path directory) throws IOException {
    retain(directory.resolve("variables.txt"), this::hasVariable);
    retain(directory.resolve("task-variables.txt"), this::hasVariable);
    retain(directory.resolve("json.txt"), this::hasJsonField);
    retain(directory.resolve("protobuf.txt"), this::hasProtobufField);
  }

  private boolean hasVariable(String name) {
    var start = SUFFIX.matcher(name).replaceFirst("");
    return Pattern.compile("\\b" + start + (start.endsWith("_") ? "" : "\\b")).matcher(text).find();
  }

  /// The entry names a nested message without its outer message.
  private boolean hasJsonField(String entry) {
    var type = entry.substring(0, entry.indexOf('.'));
    return schemas.contains(type) || schemas.stream().anyMatch(it -> it.endsWith("." + type));
  }

  private boolean hasProtobufField(String entry) {
    return schemas.contains(entry.replaceFirst("\\w+ skein\\.v1\\.(\\S+)\\.\\w+ = .*", "$1"));
  }

  private static void retain(Path list, Predicate<String> isDocumented) throws IOException {
    Recorder.write(list, Files.readAllLines(list).stream().filter(isDocumented).toList());
  }
}
