package dev.skein.worker.runtime.oci;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Objects;

/// The fixed parts and JSON builders of OCI runtime specs.
public final class OciJson {

  private static final JsonObject FIXED =
      JsonParser.parseString(resource("container.json")).getAsJsonObject();

  private OciJson() {}

  /// A new specification with the parts that never vary.
  public static JsonObject base() {
    return FIXED.deepCopy();
  }

  /// The texts as a JSON list.
  public static JsonArray array(Collection<String> texts) {
    var array = new JsonArray();
    texts.forEach(array::add);
    return array;
  }

  static String resource(String name) {
    try (var source = Objects.requireNonNull(OciJson.class.getResourceAsStream(name))) {
      return new String(source.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
