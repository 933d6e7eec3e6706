package dev.skein.host.oci;

import static dev.skein.common.text.InputChecks.require;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.common.text.CommandWords;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// Makes an image of a root file system. The same files and settings give the same digest.
public final class ImageImport {
  private final JsonObject document = new JsonObject();
  private final JsonObject config = new JsonObject();

  /// @param platform such as `linux/arm/v7`
  /// @param changes instructions of a Dockerfile
  /// @throws IllegalArgumentException if one of these is invalid
  public ImageImport(String platform, List<String> changes) {
    if (!platform.matches("[a-z0-9]+(/[a-z0-9_]+){1,2}")) {
      throw new IllegalArgumentException(
          "invalid platform \"" + platform + "\": write it like linux/amd64");
    }
    var parts = platform.split("/", -1);
    document.addProperty("architecture", parts[1]);
    document.addProperty("os", parts[0]);
    if (parts.length > 2) {
      document.addProperty("variant", parts[2]);
    }
    document.add("config", config);
    for (var change : changes.stream().flatMap(String::lines).map(String::strip).toList()) {
      try {
        if (!change.isEmpty()) {
          apply(change);
        }
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(
            "invalid change \"" + change + "\": " + e.getMessage(), e);
      }
    }
  }

  /// The image, which can be read until `files` is closed.
  public PackedImage of(SpoolFile files) throws IOException {
    var _ = TarEntries.header(files, 0);
    return of(List.of(Blob.hashed(Blob.LAYER, files.content())), Map.of());
  }

  /// The image of uncompressed layers, with further labels.
  public PackedImage of(List<Blob> layers, Map<String, String> labels) throws IOException {
    labels.forEach((name, value) -> object("Labels").addProperty(name, value));
    return PackedImage.of(List.of(PackedImage.Manifest.ofLayers(document, layers)));
  }

  /// The labels that the changes have set.
  public Map<String, String> labels() {
    var labels = new LinkedHashMap<String, String>();
    if (config.get("Labels") instanceof JsonObject given) {
      given.asMap().forEach((name, value) -> labels.put(name, value.getAsString()));
    }
    return labels;
  }

  private void apply(String change) {
    var words = change.split("\\s+", 2);
    require(words.length == 2, "write an instruction and its value");
    var value = words[1];
    switch (words[0].toUpperCase(Locale.ROOT)) {
      case "CMD" -> config.add("Cmd", list(value, List.of("/bin/sh", "-c", value)));
      case "ENTRYPOINT" -> config.add("Entrypoint", list(value, List.of("/bin/sh", "-c", value)));
      case "USER" -> config.addProperty("User", value);
      case "WORKDIR" ->
          config.addProperty("WorkingDir", value.startsWith("/") ? value : "/" + value);
      case "STOPSIGNAL" -> config.addProperty("StopSignal", value);
      case "ENV" -> pairs(value).forEach(this::setVariable);
      case "LABEL" -> pairs(value).forEach(object("Labels")::addProperty);
      case "EXPOSE" -> CommandWords.split(value).forEach(this::expose);
      case "VOLUME" ->
          list(value, List.of(value.split("\\s+")))
              .forEach(path -> object("Volumes").add(path.getAsString(), new JsonObject()));
      default ->
          throw new IllegalArgumentException(
              "use CMD, ENTRYPOINT, ENV, EXPOSE, LABEL, STOPSIGNAL, USER, VOLUME or WORKDIR");
    }
  }

  private JsonObject object(String name) {
    return config.asMap().computeIfAbsent(name, _ -> new JsonObject()).getAsJsonObject();
  }

  private void setVariable(String name, String value) {
    var variables = config.asMap().computeIfAbsent("Env", _ -> new JsonArray()).getAsJsonArray();
    variables.asList().removeIf(earlier -> earlier.getAsString().startsWith(name + "="));
    variables.add(name + "=" + value);
  }

  private void expose(String port) {
    if (!port.matches("[1-9][0-9]{0,4}(/(tcp|udp|sctp))?")
        || Integer.parseInt(port.split("/", -1)[0]) > 65_535) {
      throw new IllegalArgumentException("write a port like 80 or 53/udp");
    }
    object("ExposedPorts").add(port.contains("/") ? port : port + "/tcp", new JsonObject());
  }

  /// A JSON list of texts, or else the other form.
  private static JsonArray list(String value, List<String> otherwise) {
    try {
      if (JsonParser.parseString(value) instanceof JsonArray list
          && list.asList().stream()
              .allMatch(word -> word.isJsonPrimitive() && word.getAsJsonPrimitive().isString())) {
        return list;
      }
    } catch (JsonParseException _) {
      // As in a Dockerfile, it is the other form then.
    }
    var list = new JsonArray();
    otherwise.forEach(list::add);
    return list;
  }

  /// `KEY=VALUE…`, or the older `KEY VALUE`.
  private static Map<String, String> pairs(String text) {
    var older = text.split("\\s+", 2);
    if (older.length == 2 && !older[0].contains("=")) {
      return Map.of(older[0], String.join(" ", CommandWords.split(older[1])));
    }
    var pairs = new LinkedHashMap<String, String>();
    for (var word : CommandWords.split(text)) {
      var equals = word.indexOf('=');
      require(equals > 0, "write KEY=VALUE");
      pairs.put(word.substring(0, equals), word.substring(equals + 1));
    }
    return pairs;
  }
}
