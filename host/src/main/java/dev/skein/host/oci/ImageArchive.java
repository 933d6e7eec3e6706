package dev.skein.host.oci;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import dev.skein.common.crypto.Sha256;
import dev.skein.model.image.ImageName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads the images of an OCI layout or of Docker's `save` format. Uncompressed layers are not
/// read: the documents tell their digests.
public final class ImageArchive {
  private static final int IMAGES_MAX = 1000;

  private final Members members;
  private final Set<String> placeholders;
  private final Map<String, PackedImage> images = new LinkedHashMap<>();

  /// Images often share layers.
  private final Map<String, Blob> compressed = new HashMap<>();

  record Member(long size, Blob.Content content) {}

  /// The regular files of an archive.
  interface Members {
    @Nullable Member find(String path) throws IOException;
  }

  private ImageArchive(Members members, Set<String> placeholders) {
    this.members = members;
    this.placeholders = placeholders;
  }

  /// The images of a tar file, each with all its tags. They can be read until `tar` is closed.
  public static List<PackedImage> read(SpoolFile tar) throws IOException {
    return new ImageArchive(new TarIndex(tar), Set.of()).images();
  }

  /// The same for an unpacked archive.
  public static List<PackedImage> read(Path directory) throws IOException {
    return read(directory, Set.of());
  }

  /// As [#read(Path)], for an exporter that has skipped some layers.
  ///
  /// @param placeholders the digests of layers whose files are empty, and will not be read
  public static List<PackedImage> read(Path directory, Set<String> placeholders)
      throws IOException {
    var root = directory.toRealPath();
    return new ImageArchive(path -> member(root, path), placeholders).images();
  }

  private static @Nullable Member member(Path root, String path) throws IOException {
    var file = root.resolve(TarIndex.inside("", path.replace((char) 0, '?')));
    if (!Files.isRegularFile(file)) {
      return null;
    }
    if (!file.toRealPath().startsWith(root)) {
      throw new BadArchiveException("the path " + path + " leads out of it");
    }
    return new Member(Files.size(file), () -> Files.newInputStream(file));
  }

  private List<PackedImage> images() throws IOException {
    // Docker 25 writes both. Only the index keeps an image's digest.
    for (var entry : bounded(JsonFields.list(document("index.json"), "manifests"))) {
      addIndexed(entry);
    }
    if (images.isEmpty() && document("manifest.json") instanceof JsonArray saved) {
      for (var entry : bounded(saved.asList())) {
        addSaved(entry);
      }
    }
    if (images.isEmpty()) {
      throw new BadArchiveException(
          "it has no index.json or manifest.json that lists an image. Make an image of a root file"
              + " system with \"image import\"");
    }
    return List.copyOf(images.values());
  }

  private static List<JsonElement> bounded(List<JsonElement> entries) throws BadArchiveException {
    if (entries.size() > IMAGES_MAX) {
      throw new BadArchiveException("it lists more than " + IMAGES_MAX + " images");
    }
    return entries;
  }

  private @Nullable JsonElement document(String path) throws IOException {
    var member = members.find(path);
    return member == null ? null : Blob.parse(path, Blob.document(path, member.content));
  }

  private void addIndexed(JsonElement entry) throws IOException {
    var annotations = JsonFields.get(entry, "annotations");
    if (JsonFields.get(annotations, "io.containerd.manifest.subject") != null) {
      return; // A signature or an attestation of another entry.
    }
    var top = PackedImage.described(entry, this::blob);
    if (top == null) {
      throw new BadArchiveException("the blob " + JsonFields.text(entry, "digest") + " is missing");
    }
    var name = JsonFields.text(annotations, "io.containerd.image.name");
    var reference = JsonFields.text(annotations, "org.opencontainers.image.ref.name");
    // A reference without a colon or a slash is only a tag.
    if (name.isEmpty() && reference.matches(".*[:/].*") && ImageName.isValid(reference)) {
      name = reference;
    }
    add(PackedImage.read(top, this::blob), name.isEmpty() ? List.of() : List.of(name));
  }

  private Blob.@Nullable Content blob(String digest, long size) throws IOException {
    var member = members.find("blobs/" + digest.replace(':', '/'));
    if (member != null && member.size != size && !placeholders.contains(digest)) {
      throw new BadArchiveException(
          "%s has %d bytes instead of %d".formatted(digest, member.size, size));
    }
    return member == null ? null : member.content;
  }

  private void addSaved(JsonElement entry) throws IOException {
    var path = JsonFields.text(entry, "Config");
    var file = required(path);
    var digest = Sha256.hex(Blob.document(path, file.content));
    if (path.matches("(.*[/:])?[0-9a-f]{64}(\\.json)?") && !path.contains(digest)) {
      throw new BadArchiveException("the content of " + path + " does not match its digest");
    }
    var config = new Blob(Blob.CONFIG, "sha256:" + digest, file.size, file.content);
    var paths = JsonFields.list(entry, "Layers");
    var layers = new ArrayList<Blob>();
    for (var diffId : PackedImage.diffIds(config, paths.size())) {
      layers.add(layer(JsonFields.text(paths.get(layers.size())), diffId));
    }
    add(
        PackedImage.of(List.of(PackedImage.Manifest.of(config, layers))),
        JsonFields.list(entry, "RepoTags").stream().map(JsonFields::text).toList());
  }

  private Blob layer(String path, String diffId) throws IOException {
    var file = required(path);
    var compression = SpoolFile.compression(file.content);
    if (compression.isEmpty()) {
      return new Blob(Blob.LAYER, diffId, file.size, file.content);
    }
    if (!compression.equals("gzip") && !compression.equals("zstd")) {
      throw new BadArchiveException(
          "nodes can't unpack %s, which is compressed with %s".formatted(path, compression));
    }
    var layer = compressed.get(path);
    if (layer == null) {
      layer = Blob.hashed(Blob.LAYER + "+" + compression, file.content);
      compressed.put(path, layer);
    }
    return layer;
  }

  private Member required(String path) throws IOException {
    var member = members.find(path);
    if (member == null) {
      throw new BadArchiveException("the file \"" + path + "\" of its manifest.json is missing");
    }
    return member;
  }

  private void add(PackedImage image, List<String> names) throws BadArchiveException {
    var tags = new ArrayList<String>();
    for (var name : names) {
      if (!ImageName.isValid(name)) {
        throw new BadArchiveException("\"" + name + "\" is no image's name");
      }
      var parsed = ImageName.parse(name).withDigest("");
      if (!parsed.tag().isEmpty()) {
        tags.add(parsed.familiar());
      }
    }
    var before = images.getOrDefault(image.top().digest(), image).tags();
    images.put(
        image.top().digest(),
        image.withTags(Stream.concat(before.stream(), tags.stream()).distinct().toList()));
  }
}
