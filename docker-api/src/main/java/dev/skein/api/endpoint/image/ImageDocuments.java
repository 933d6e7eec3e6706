package dev.skein.api.endpoint.image;

import static dev.skein.api.http.ApiException.badRequest;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.api.backend.HostInfo;
import dev.skein.api.http.ApiException;
import dev.skein.common.time.Times;
import dev.skein.host.oci.BadArchiveException;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.PackedImage;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Platform;
import java.io.IOException;
import java.io.OutputStream;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// The checked index, manifests and configurations of one image that is to enter the cluster.
/// Throws a 400 that names the document if one is malformed. For one thread.
final class ImageDocuments {
  private static final int BLOBS_MAX = 1024;
  private static final int LABELS_KEPT = 64;
  private static final int CHARACTERS_KEPT = 256;

  /// A timestamp must be earlier than this.
  private static final Instant YEAR_10000 = Instant.parse("+10000-01-01T00:00:00Z");

  private static final List<String> INDEX_TYPES =
      List.of(Blob.INDEX, "application/vnd.docker.distribution.manifest.list.v2+json");
  private static final List<String> MANIFEST_TYPES =
      List.of(Blob.MANIFEST, "application/vnd.docker.distribution.manifest.v2+json");

  private final Map<String, Long> sizes = new LinkedHashMap<>();
  private final Map<Platform, JsonObject> configs = new LinkedHashMap<>();
  private final String digest;
  private final String mediaType;

  /// @param digest of the manifest or index
  ImageDocuments(String digest, ClusterImageIngest cluster) throws IOException {
    this.digest = digest;
    PackedImage.Source source =
        (blob, size) -> {
          add(blob, size);
          return () -> cluster.open(blob);
        };
    try {
      // The size is set later, once the document is known to be small.
      var top = new Blob("", digest, 0, () -> cluster.open(digest));
      mediaType = mediaType(top.json());
      add(digest, Blob.copy(top.content(), OutputStream.nullOutputStream()));
      for (var manifest : PackedImage.read(top, source).manifests()) {
        var config = manifest.config().json();
        configs.putIfAbsent(platform(config), config);
      }
    } catch (BadArchiveException e) {
      throw badRequest("invalid image %s: %s".formatted(digest, e.problem()));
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

  /// Returns the configuration for this host's platform, or else the first configuration.
  JsonObject config() {
    var own =
        Platform.newBuilder().setOs(HostInfo.OS).setArchitecture(HostInfo.ARCHITECTURE).build();
    return configs.getOrDefault(own, configs.values().iterator().next());
  }

  private String mediaType(JsonObject document) {
    var known = document.has("manifests") ? INDEX_TYPES : MANIFEST_TYPES;
    var type = document.has("mediaType") ? text(document, "mediaType") : known.getFirst();
    if (!known.contains(type) || !text(document, "schemaVersion").equals("2")) {
      throw badRequest(digest + " is no manifest or index of OCI's or Docker's schema version 2");
    }
    return type;
  }

  private static Platform platform(JsonObject config) {
    return text(config, "os").isEmpty()
        ? Platform.getDefaultInstance()
        : Platform.newBuilder()
            .setOs(cut(text(config, "os")))
            .setArchitecture(cut(text(config, "architecture")))
            .build();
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

  private static String text(JsonObject json, String field) {
    return json.get(field) instanceof JsonPrimitive value ? value.getAsString() : "";
  }

  private static String cut(String text) {
    return text.codePointCount(0, text.length()) <= CHARACTERS_KEPT
        ? text
        : text.substring(0, text.offsetByCodePoints(0, CHARACTERS_KEPT));
  }
}
