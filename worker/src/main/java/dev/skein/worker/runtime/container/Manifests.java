package dev.skein.worker.runtime.container;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.containerd.Descriptor;
import dev.skein.model.ImageName;
import dev.skein.proto.v1.Platform;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;

/// Reads the documents that an image consists of. Each method throws [IOException] when something
/// is missing that must be there, as the documents come from anybody.
final class Manifests {

  /// Linux mounts no more layers on one another.
  private static final int LAYERS_MAX = 128;

  /// This machine's, in the words of images.
  private static final String ARCHITECTURE =
      switch (System.getProperty("os.arch", "")) {
        case "x86_64" -> "amd64";
        case "aarch64" -> "arm64";
        default -> System.getProperty("os.arch", "");
      };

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

  /// The manifest for this machine.
  static Descriptor choose(JsonObject index, ImageName image) throws IOException {
    return read(
        image,
        () -> {
          var offered = new TreeSet<String>();
          var unnamed = new ArrayList<JsonElement>();
          var byVariant = new TreeMap<String, JsonElement>();
          for (var each : index.getAsJsonArray("manifests")) {
            var platform = each.getAsJsonObject().getAsJsonObject("platform");
            if (platform == null) {
              unnamed.add(each);
              continue;
            }
            var os = platform.get("os").getAsString();
            var architecture = platform.get("architecture").getAsString();
            if (os.equals("linux") && architecture.equals(ARCHITECTURE)) {
              byVariant.putIfAbsent(
                  platform.get("variant") instanceof JsonPrimitive variant
                      ? variant.getAsString()
                      : "",
                  each);
            }
            offered.add(os + "/" + architecture);
          }
          if (!byVariant.isEmpty()) {
            // The lowest runs on every processor; amd64/v3, for example, needs AVX2.
            return descriptor(byVariant.firstEntry().getValue());
          }
          if (!unnamed.isEmpty()) {
            // An index need not name platforms.
            return descriptor(unnamed.getFirst());
          }
          offered.remove("unknown/unknown");
          throw new IOException(
              "%s has nothing for linux/%s; it is made for %s"
                  .formatted(image, ARCHITECTURE, String.join(", ", offered)));
        });
  }

  /// The platforms of an index or of a configuration; none if a part of it runs anywhere.
  static List<Platform> platforms(JsonObject document, ImageName image) throws IOException {
    return read(
        image,
        () -> {
          var described =
              isIndex(document)
                  ? document.getAsJsonArray("manifests").asList().stream()
                      .map(each -> each.getAsJsonObject().getAsJsonObject("platform"))
                      .toList()
                  : List.of(document);
          if (described.stream().anyMatch(each -> each == null || !each.has("os"))) {
            return List.of();
          }
          return described.stream()
              .map(
                  each ->
                      Platform.newBuilder()
                          .setOs(each.get("os").getAsString())
                          .setArchitecture(each.get("architecture").getAsString())
                          .build())
              // Attestations are listed as images for an unknown system.
              .filter(platform -> !platform.getOs().equals("unknown"))
              .distinct()
              .toList();
        });
  }

  static Descriptor config(JsonObject manifest, ImageName image) throws IOException {
    if (!manifest.has("config")) {
      throw new IOException(
          image
              + " has a manifest of a kind that is not supported: push it again with a newer tool");
    }
    return read(image, () -> descriptor(manifest.get("config")));
  }

  /// The packed layers, the lowest first.
  static List<Descriptor> layers(JsonObject manifest, ImageName image) throws IOException {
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

  /// For each layer the name of its snapshot: it tells the layer and all below it.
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
    // It becomes part of an address.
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
