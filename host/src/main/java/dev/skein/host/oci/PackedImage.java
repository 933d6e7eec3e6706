package dev.skein.host.oci;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// An image with all its blobs.
///
/// @param blobs each once, and each after those that it refers to
/// @param manifests one for each platform, without attestations; never empty
public record PackedImage(List<Blob> blobs, List<Manifest> manifests, List<String> tags) {
  /// Linux mounts no more layers on one another.
  static final int LAYERS_MAX = 128;

  private static final int DOCUMENTS_MAX = 256;

  /// The image for one platform.
  ///
  /// @param layers the lowest first
  public record Manifest(Blob blob, Blob config, List<Blob> layers) {
    /// A new manifest, whose digest follows from the parts alone.
    public static Manifest of(Blob config, List<Blob> layers) {
      var json = header(Blob.MANIFEST);
      json.add("config", config.descriptor());
      var list = new JsonArray();
      layers.forEach(layer -> list.add(layer.descriptor()));
      json.add("layers", list);
      return new Manifest(Blob.of(Blob.MANIFEST, json), config, layers);
    }

    /// A new manifest for uncompressed layers.
    ///
    /// @param config all but its `rootfs`
    public static Manifest ofLayers(JsonObject config, List<Blob> layers) {
      var digests = new JsonArray();
      layers.forEach(layer -> digests.add(layer.digest()));
      var files = new JsonObject();
      files.addProperty("type", "layers");
      files.add("diff_ids", digests);
      var whole = config.deepCopy();
      whole.add("rootfs", files);
      return of(Blob.of(Blob.CONFIG, whole), layers);
    }

    /// The digests of its layers when they are not compressed.
    public List<String> diffIds() throws IOException {
      return PackedImage.diffIds(config, layers.size());
    }
  }

  /// Where an image's blobs are.
  @FunctionalInterface
  public interface Source {
    /// Null if the blob is not there.
    Blob.@Nullable Content find(String digest, long size) throws IOException;
  }

  /// Its index or manifest, whose digest is the image's.
  public Blob top() {
    return blobs.getLast();
  }

  public PackedImage withTags(List<String> others) {
    return new PackedImage(blobs, manifests, others);
  }

  /// The image of one manifest, or a new index of several.
  public static PackedImage of(List<Manifest> manifests) throws IOException {
    var blobs = new LinkedHashMap<String, Blob>();
    manifests.forEach(manifest -> collect(manifest, blobs));
    if (manifests.size() > 1) {
      var entries = new JsonArray();
      for (var manifest : manifests) {
        var platform = manifest.config.json();
        platform.keySet().retainAll(List.of("architecture", "os", "variant"));
        var entry = manifest.blob.descriptor();
        entry.add("platform", platform);
        entries.add(entry);
      }
      var index = index(entries);
      blobs.put(index.digest(), index);
    }
    return new PackedImage(List.copyOf(blobs.values()), manifests, List.of());
  }

  static Blob index(JsonArray entries) {
    var json = header(Blob.INDEX);
    json.add("manifests", entries);
    return Blob.of(Blob.INDEX, json);
  }

  private static JsonObject header(String mediaType) {
    var json = new JsonObject();
    json.addProperty("schemaVersion", 2);
    json.addProperty("mediaType", mediaType);
    return json;
  }

  private static void collect(Manifest manifest, Map<String, Blob> blobs) {
    manifest.layers.forEach(layer -> blobs.put(layer.digest(), layer));
    blobs.put(manifest.config.digest(), manifest.config);
    blobs.put(manifest.blob.digest(), manifest.blob);
  }

  static List<String> diffIds(Blob config, int layers) throws IOException {
    var digests = new ArrayList<String>();
    for (var digest : JsonFields.list(config.json().get("rootfs"), "diff_ids")) {
      digests.add(JsonFields.digest(digest));
    }
    if (layers != digests.size()) {
      throw new BadArchiveException(
          "an image has %d layers, but its configuration lists %d"
              .formatted(layers, digests.size()));
    }
    if (layers == 0 || layers > LAYERS_MAX) {
      throw new BadArchiveException(
          "an image has %d layers, not 1 to %d".formatted(layers, LAYERS_MAX));
    }
    return digests;
  }

  /// Reads the image below an index or a manifest. Archives often hold only some platforms of an
  /// index: the image then consists of those, and has another digest.
  public static PackedImage read(Blob top, Source source) throws IOException {
    var walk = new Walk(source);
    walk.visit(top);
    if (walk.manifests.isEmpty()) {
      throw new BadArchiveException(
          walk.missing == null
              ? top.digest() + " is no image that can run"
              : "the blob " + walk.missing + " is missing");
    }
    return walk.missing != null
        ? of(walk.manifests)
        : new PackedImage(List.copyOf(walk.blobs.values()), walk.manifests, List.of());
  }

  /// The blob that a descriptor names; null if it is not there.
  static @Nullable Blob described(@Nullable JsonElement descriptor, Source source)
      throws IOException {
    var digest = JsonFields.digest(JsonFields.get(descriptor, "digest"));
    var size = JsonFields.text(descriptor, "size");
    if (!size.matches("[0-9]{1,18}")) {
      throw new BadArchiveException("the size of " + digest + " is missing");
    }
    var content = source.find(digest, Long.parseLong(size));
    return content == null
        ? null
        : new Blob(JsonFields.text(descriptor, "mediaType"), digest, Long.parseLong(size), content);
  }

  private static final class Walk {
    final Source source;
    final Map<String, Blob> blobs = new LinkedHashMap<>();
    final List<Manifest> manifests = new ArrayList<>();
    @Nullable String missing;
    int documents;

    Walk(Source source) {
      this.source = source;
    }

    void visit(Blob document) throws IOException {
      if (++documents > DOCUMENTS_MAX) {
        throw new BadArchiveException("an image has more than " + DOCUMENTS_MAX + " manifests");
      }
      var json = document.json();
      if (!json.has("manifests")) {
        visitManifest(document, json);
        return;
      }
      for (var entry : JsonFields.list(json, "manifests")) {
        var inner = find(entry);
        if (inner != null && !blobs.containsKey(inner.digest())) {
          visit(inner);
        }
      }
      blobs.put(document.digest(), document);
    }

    private void visitManifest(Blob document, JsonObject json) throws IOException {
      var config = find(json.get("config"));
      var layers = new ArrayList<Blob>();
      for (var entry : JsonFields.list(json, "layers")) {
        var layer = find(entry);
        if (layer == null) {
          return;
        }
        layers.add(layer);
      }
      if (config != null) {
        var manifest = new Manifest(document, config, layers);
        collect(manifest, blobs);
        var described = config.json();
        // Attestations are images for an unknown system, or have no files.
        if (described.has("rootfs") && !JsonFields.text(described, "os").equals("unknown")) {
          var _ = manifest.diffIds();
          manifests.add(manifest);
        }
      }
    }

    private @Nullable Blob find(@Nullable JsonElement descriptor) throws IOException {
      var blob = described(descriptor, source);
      if (blob == null) {
        missing = JsonFields.text(descriptor, "digest");
      }
      return blob;
    }
  }
}
