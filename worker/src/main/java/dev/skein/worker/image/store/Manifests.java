package dev.skein.worker.image.store;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.containerd.Descriptor;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Platform;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads the documents that an image consists of. Each method throws [IOException] when something
/// is missing that must be there, as the documents come from anybody.
public final class Manifests {

  /// Linux mounts no more layers on one another.
  private static final int LAYERS_MAX = 128;

  private Manifests() {}

  private static <T> T read(ImageName image, Reading<T> reading) throws IOException {
    try {
      return reading.read();
    } catch (NullPointerException | IllegalStateException | ClassCastException e) {
      throw new IOException(image + " has a damaged manifest: " + e.getMessage(), e);
    } catch (NumberFormatException | UnsupportedOperationException e) {
      throw new IOException(image + " has a damaged manifest: " + e.getMessage(), e);
    }
  }

  private interface Reading<T> {
    T read() throws IOException;
  }

  /// Whether the document lists manifests, one for each platform.
  static boolean isIndex(JsonObject document) {
    return document.has("manifests");
  }

  /// An entry of an index.
  ///
  /// @param platform null if the index names none
  /// @param variant of the platform's processor, or ""
  record Entry(Descriptor descriptor, @Nullable Platform platform, String variant) {
    boolean isIndex() {
      var type = descriptor.getMediaType();
      return type.endsWith(".index.v1+json") || type.endsWith(".list.v2+json");
    }
  }

  /// The entries of an index, without attestations.
  static List<Entry> entries(JsonObject index, ImageName image) throws IOException {
    return read(
        image,
        () -> {
          var entries = new ArrayList<Entry>();
          for (var each : index.getAsJsonArray("manifests")) {
            var described =
                each.getAsJsonObject().get("platform") instanceof JsonObject named
                    ? named
                    : new JsonObject();
            var platform = platform(described, image);
            var variant =
                described.get("variant") instanceof JsonPrimitive text ? text.getAsString() : "";
            // Attestations are listed as images for an unknown system.
            if (platform == null || !platform.getOs().equals("unknown")) {
              entries.add(new Entry(descriptor(each), platform, variant));
            }
          }
          return entries;
        });
  }

  /// The platform that a configuration or an index's entry names, or null.
  static @Nullable Platform platform(JsonObject described, ImageName image) throws IOException {
    return described.has("os")
        ? read(
            image,
            () ->
                Platform.newBuilder()
                    .setOs(described.get("os").getAsString())
                    .setArchitecture(described.get("architecture").getAsString())
                    .build())
        : null;
  }

  public static Descriptor config(JsonObject manifest, ImageName image) throws IOException {
    if (!manifest.has("config")) {
      throw new IOException(
          image
              + " has a manifest of a kind that is not supported: push it again with a newer tool");
    }
    return read(image, () -> descriptor(manifest.get("config")));
  }

  /// The packed layers, the lowest first.
  public static List<Descriptor> layers(JsonObject manifest, ImageName image) throws IOException {
    return read(
        image,
        () -> {
          var layers = new ArrayList<Descriptor>();
          for (var layer : manifest.getAsJsonArray("layers")) {
            layers.add(descriptor(layer));
          }
          return layers;
        });
  }

  /// The digests of the unpacked layers, the lowest first.
  static List<String> unpacked(JsonObject config, ImageName image) throws IOException {
    var layers =
        read(
            image,
            () ->
                config.getAsJsonObject("rootfs").getAsJsonArray("diff_ids").asList().stream()
                    .map(JsonElement::getAsString)
                    .toList());
    if (layers.isEmpty() || layers.size() > LAYERS_MAX) {
      throw new IOException(image + " has " + layers.size() + " layers, not 1 to " + LAYERS_MAX);
    }
    return layers;
  }

  /// Returns the name of each layer's snapshot, which identifies the layer and all below it.
  static List<String> chain(JsonObject config, ImageName image) throws IOException {
    var names = new ArrayList<String>();
    for (var layer : unpacked(config, image)) {
      names.add(
          names.isEmpty()
              ? layer
              : ContentStore.digest(
                  (names.getLast() + " " + layer).getBytes(StandardCharsets.UTF_8)));
    }
    return names;
  }

  private static Descriptor descriptor(JsonElement element) {
    var json = element.getAsJsonObject();
    // The digest becomes part of a URL.
    if (!json.get("digest").getAsString().matches("[a-z0-9:]+")) {
      throw new IllegalStateException("a digest is malformed");
    }
    return Descriptor.newBuilder()
        .setMediaType(json.get("mediaType").getAsString())
        .setDigest(json.get("digest").getAsString())
        .setSize(json.get("size").getAsLong())
        .build();
  }
}
