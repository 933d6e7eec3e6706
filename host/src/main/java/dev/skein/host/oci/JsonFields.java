package dev.skein.host.oci;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.host.file.BlobStore;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads documents that come from anybody. A field of another type counts as missing.
final class JsonFields {
  private JsonFields() {}

  static @Nullable JsonElement get(@Nullable JsonElement object, String name) {
    return object instanceof JsonObject fields ? fields.get(name) : null;
  }

  static String text(@Nullable JsonElement value) {
    return value instanceof JsonPrimitive text ? text.getAsString() : "";
  }

  static String text(@Nullable JsonElement object, String name) {
    return text(get(object, name));
  }

  static List<JsonElement> list(@Nullable JsonElement object, String name) {
    return get(object, name) instanceof JsonArray array ? array.asList() : List.of();
  }

  static String digest(@Nullable JsonElement value) throws BadArchiveException {
    if (!BlobStore.isDigest(text(value))) {
      throw new BadArchiveException(
          "a digest is missing, or is not sha256: and 64 hexadecimal digits");
    }
    return text(value);
  }
}
