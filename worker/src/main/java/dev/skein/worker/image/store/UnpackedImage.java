package dev.skein.worker.image.store;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.util.List;

/// An image that is unpacked on this node.
///
/// @param name its full name, with its digest
/// @param snapshot the name of its files' snapshot
/// @param config what the image says of its containers; empty when it says nothing
public record UnpackedImage(String name, String snapshot, JsonObject config) {

  /// The digest of its index or manifest.
  public String id() {
    return name.substring(name.indexOf('@') + 1);
  }

  /// A text of the configuration, or "".
  public String text(String field) {
    return has(field) ? config.get(field).getAsString() : "";
  }

  /// A list of the configuration; empty when it has none.
  public List<String> list(String field) {
    return has(field)
        ? config.getAsJsonArray(field).asList().stream().map(JsonElement::getAsString).toList()
        : List.of();
  }

  private boolean has(String field) {
    return config.has(field) && !config.get(field).isJsonNull();
  }
}
