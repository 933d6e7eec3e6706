package dev.skein.api.route.image;

import static dev.skein.api.http.ApiException.badRequest;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.api.backend.Host;
import dev.skein.api.http.ApiException;
import dev.skein.host.file.BlobStore;
import dev.skein.model.Times;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Platform;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Reads and checks the index, manifests and configurations of one image, in Docker's formats or in
/// OCI's. Throws a 400 that names the document if one is malformed. For one thread.
final class ImageDocuments {
  static final int DOCUMENT_BYTES_MAX = 4 << 20;
  private static final int DEPTH_MAX = 8;
  private static final int MANIFESTS_MAX = 64;
  private static final int BLOBS_MAX = 1024;

  /// Linux mounts no more layers on one another.
  private static final int LAYERS_MAX = 128;

  private static final int LABELS_KEPT = 64;
  private static final int CHARACTERS_KEPT = 256;

  /// A timestamp must be earlier.
  private static final Instant YEAR_10000 = Instant.parse("+10000-01-01T00:00:00Z");

  private static final List<String> INDEX_TYPES =
      List.of(
          "application/vnd.oci.image.index.v1+json",
          "application/vnd.docker.distribution.manifest.list.v2+json");
  private static final List<String> MANIFEST_TYPES =
      List.of(
          "application/vnd.oci.image.manifest.v1+json",
          "application/vnd.docker.distribution.manifest.v2+json");

  /// Opens a blob by its digest.
  @FunctionalInterface
  interface Source {
    InputStream open(String digest) throws IOException, InterruptedException;
  }

  private final Source source;
  private final Map<String, Long> sizes = new LinkedHashMap<>();
  private final Map<Platform, JsonObject> configs = new LinkedHashMap<>();
  private final String digest;
  private final String mediaType;
  private int manifests;

  /// @param digest of the manifest or index
  ImageDocuments(String digest, Source source) throws IOException, InterruptedException {
    this.digest = digest;
    this.source = source;
    mediaType = visit(digest, 1, true);
    if (configs.isEmpty()) {
      throw badRequest("the index %s lists no image".formatted(digest));
    }
  }

  /// The image's record, without tags and holders.
  Image.Builder image() {
    var image = Image.newBuilder().setId(digest).setMediaType(mediaType);
    sizes.forEach((blob, size) -> image.addBlobsBuilder().setDigest(blob).setSize(size));
    configs.keySet().stream().filter(each -> !each.getOs().isEmpty()).forEach(image::addPlatforms);
    var config = config();
    try {
      var built = Instant.parse(text(config, "created"));
      if (!built.isBefore(Instant.EPOCH) && built.isBefore(YEAR_10000)) {
        image.setBuiltAt(Times.timestamp(built));
      }
    } catch (DateTimeException _) {
      // The time is optional.
    }
    if (config.get("config") instanceof JsonObject settings
        && settings.get("Labels") instanceof JsonObject labels) {
      labels.keySet().stream()
          .limit(LABELS_KEPT)
          .forEach(name -> image.putLabels(cut(name), cut(text(labels, name))));
    }
    return image;
  }

  /// The configuration for this machine's platform, or else the first.
  JsonObject config() {
    var own = Platform.newBuilder().setOs(Host.OS).setArchitecture(Host.ARCHITECTURE).build();
    return configs.getOrDefault(own, configs.values().iterator().next());
  }

  /// Returns the document's media type.
  ///
  /// @param runs false for an attestation, whose configuration says nothing
  private String visit(String name, int depth, boolean runs)
      throws IOException, InterruptedException {
    if (depth > DEPTH_MAX || ++manifests > MANIFESTS_MAX) {
      throw badRequest(
          "image %s has more than %d manifests and indexes, or more than %d levels of them"
              .formatted(digest, MANIFESTS_MAX, DEPTH_MAX));
    }
    var document = read(name);
    var isIndex = document.has("manifests");
    var known = isIndex ? INDEX_TYPES : MANIFEST_TYPES;
    var type = document.has("mediaType") ? text(document, "mediaType") : known.getFirst();
    if (!known.contains(type) || !text(document, "schemaVersion").equals("2")) {
      throw badRequest(name + " is no manifest or index of OCI's or Docker's schema version 2");
    }
    if (isIndex) {
      for (var entry : list(document, "manifests", name)) {
        var listed = descriptor(entry, name);
        var isAttestation =
            entry.getAsJsonObject().get("platform") instanceof JsonObject platform
                && text(platform, "os").equals("unknown");
        var _ = visit(listed, depth + 1, runs && !isAttestation);
      }
    } else {
      var config = descriptor(document.get("config"), name);
      var layers = list(document, "layers", name);
      layers.forEach(layer -> descriptor(layer, name));
      if (runs) {
        addConfig(config, layers.size());
      }
    }
    return type;
  }

  private void addConfig(String name, int layers) throws IOException, InterruptedException {
    var config = read(name);
    var files = config.get("rootfs") instanceof JsonObject given ? given : new JsonObject();
    var unpacked = list(files, "diff_ids", name).size();
    if (unpacked != layers || layers < 1 || layers > LAYERS_MAX) {
      throw badRequest(
          "the configuration %s has %d layers and its manifest %d: both need the same 1 to %d"
              .formatted(name, unpacked, layers, LAYERS_MAX));
    }
    var platform = Platform.newBuilder();
    if (!Set.of("", "unknown").contains(text(config, "os"))) {
      platform.setOs(cut(text(config, "os"))).setArchitecture(cut(text(config, "architecture")));
    }
    configs.putIfAbsent(platform.build(), config);
  }

  private JsonObject read(String name) throws IOException, InterruptedException {
    byte[] bytes;
    try (var content = source.open(name)) {
      bytes = content.readNBytes(DOCUMENT_BYTES_MAX + 1);
    }
    if (bytes.length > DOCUMENT_BYTES_MAX) {
      throw badRequest(
          "%s is larger than the %d MiB that a manifest or a configuration may have"
              .formatted(name, DOCUMENT_BYTES_MAX >> 20));
    }
    add(name, bytes.length);
    try {
      if (JsonParser.parseString(new String(bytes, StandardCharsets.UTF_8))
          instanceof JsonObject document) {
        return document;
      }
    } catch (JsonParseException _) {
      // Reported below.
    }
    throw badRequest(name + " is no manifest or configuration: it is not a JSON object");
  }

  /// Notes the blob that a descriptor names, and returns its digest.
  private String descriptor(@Nullable JsonElement json, String within) {
    if (json instanceof JsonObject descriptor
        && BlobStore.isDigest(text(descriptor, "digest"))
        && text(descriptor, "size").matches("[0-9]{1,15}")
        && !text(descriptor, "mediaType").isEmpty()) {
      add(text(descriptor, "digest"), Long.parseLong(text(descriptor, "size")));
      return text(descriptor, "digest");
    }
    throw badRequest(within + " names a blob without a mediaType, a size or a sha256 digest");
  }

  private void add(String blob, long size) {
    var other = sizes.putIfAbsent(blob, size);
    if (other != null && other != size) {
      throw wrongSize(blob, size, other);
    }
    if (sizes.size() > BLOBS_MAX) {
      throw badRequest("image %s has more than %d blobs".formatted(digest, BLOBS_MAX));
    }
  }

  static ApiException wrongSize(String blob, long actual, long stated) {
    return badRequest(
        "blob %s has %d bytes, but the image says %d".formatted(blob, actual, stated));
  }

  private static List<JsonElement> list(JsonObject json, String field, String within) {
    if (json.get(field) instanceof JsonArray list) {
      return list.asList();
    }
    throw badRequest("%s has no list \"%s\"".formatted(within, field));
  }

  private static String text(JsonObject json, String field) {
    return json.get(field) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  private static String cut(String text) {
    return text.codePointCount(0, text.length()) <= CHARACTERS_KEPT
        ? text
        : text.substring(0, text.offsetByCodePoints(0, CHARACTERS_KEPT));
  }
}
