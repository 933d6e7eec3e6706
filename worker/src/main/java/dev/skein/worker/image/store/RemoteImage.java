package dev.skein.worker.image.store;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import dev.skein.containerd.Descriptor;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.ResolvedImage;
import dev.skein.worker.image.registry.ImageSource;
import dev.skein.worker.image.registry.RegistryClient;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.stream.Stream;

/// The documents of an image that is not unpacked yet.
public record RemoteImage(ImageName name, ImageSource source) {
  /// A document as it came, whose digest is known to be right.
  public record Document(ByteString bytes, JsonObject json, Descriptor descriptor) {}

  /// The index or manifest that the name stands for.
  public Document top() throws IOException {
    return manifest(name.reference(), name.digest());
  }

  /// Returns the documents from `top` down to the manifest for this host.
  public List<Document> path(Document top) throws IOException {
    var read = new HashMap<String, Document>();
    var search =
        new PlatformSelector(
            name,
            digest -> {
              var document = manifest(digest, digest);
              read.put(digest, document);
              return document.json;
            });
    var digests = search.path(top.json);
    if (digests == null) {
      throw search.mismatch();
    }
    return Stream.concat(Stream.of(top), digests.stream().map(read::get)).toList();
  }

  /// @param digest that it must have, or "" for any
  private Document manifest(String reference, String digest) throws IOException {
    return source.manifest(reference, (bytes, type) -> document(bytes, type, digest));
  }

  private Document document(byte[] bytes, String type, String expected) throws IOException {
    var digest = ContentStore.digest(bytes);
    if (!expected.isEmpty() && !expected.equals(digest)) {
      throw new IOException(
          "%s sent %s with the wrong content: its digest is %s".formatted(name, expected, digest));
    }
    var json = ContentStore.parse(bytes, name.toString());
    var descriptor =
        Descriptor.newBuilder().setMediaType(type).setDigest(digest).setSize(bytes.length);
    // A plain file server does not know the type.
    if (!RegistryClient.MANIFEST_TYPES.contains(type)
        && json.get("mediaType") instanceof JsonPrimitive own) {
      descriptor.setMediaType(own.getAsString());
    } else if (type.isEmpty()) {
      // Only OCI's documents may omit the media type.
      descriptor.setMediaType(RegistryClient.MANIFEST_TYPES.get(Manifests.isIndex(json) ? 0 : 1));
    }
    return new Document(ByteString.copyFrom(bytes), json, descriptor.build());
  }

  Document config(Document manifest) throws IOException {
    var wanted = Manifests.config(manifest.json, name);
    return source.config(
        blob(wanted), (bytes, _) -> document(bytes, wanted.getMediaType(), wanted.getDigest()));
  }

  public static Blob blob(Descriptor file) {
    return Blob.newBuilder().setDigest(file.getDigest()).setSize(file.getSize()).build();
  }

  /// The image's digest and platforms.
  public ResolvedImage resolve() throws IOException {
    var top = top();
    var platforms =
        Manifests.isIndex(top.json)
            ? new PlatformSelector(name, digest -> manifest(digest, digest).json)
                .platforms(top.json)
            : Stream.ofNullable(Manifests.platform(config(top).json, name))
                .filter(platform -> !platform.getOs().equals("unknown"))
                .toList();
    return ResolvedImage.newBuilder()
        .setMediaType(top.descriptor.getMediaType())
        .setDigest(top.descriptor.getDigest())
        .setSize(top.descriptor.getSize())
        .addAllPlatforms(platforms)
        .build();
  }
}
