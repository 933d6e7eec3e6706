package dev.skein.worker.runtime.container;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.skein.containerd.Descriptor;
import dev.skein.model.ImageName;
import dev.skein.proto.v1.ResolvedImage;
import dev.skein.worker.registry.Registry;
import java.io.IOException;

/// The documents of an image at its registry.
record RemoteImage(ImageName name, Registry registry) {
  /// A document as it came, whose digest is known to be right.
  record Document(ByteString bytes, JsonObject json, Descriptor descriptor) {}

  /// The index or manifest that the name stands for.
  Document top() throws IOException {
    return manifest(name.reference(), name.digest());
  }

  /// The manifest for this machine.
  Document manifest(Document top) throws IOException {
    if (!Manifests.isIndex(top.json)) {
      return top;
    }
    var chosen = Manifests.choose(top.json, name).getDigest();
    return manifest(chosen, chosen);
  }

  /// @param digest that it must have, or "" for any
  private Document manifest(String reference, String digest) throws IOException {
    try (var answer = registry.manifest(reference)) {
      return document(answer, answer.header("Content-Type").split(";", 2)[0], digest);
    }
  }

  private Document document(Registry.Answer answer, String type, String expected)
      throws IOException {
    var bytes = answer.document();
    var digest = ContentStore.digest(bytes);
    if (!expected.isEmpty() && !expected.equals(digest)) {
      throw new IOException(
          "%s sent %s with the wrong content: its digest is %s".formatted(name, expected, digest));
    }
    var descriptor =
        Descriptor.newBuilder().setMediaType(type).setDigest(digest).setSize(bytes.length).build();
    return new Document(
        ByteString.copyFrom(bytes), ContentStore.parse(bytes, name.toString()), descriptor);
  }

  Document config(Document manifest) throws IOException {
    var wanted = Manifests.config(manifest.json, name);
    try (var answer = registry.blob(wanted.getDigest(), 0)) {
      return document(answer, wanted.getMediaType(), wanted.getDigest());
    }
  }

  /// The image's digest and platforms.
  ResolvedImage resolve() throws IOException {
    var top = top();
    return ResolvedImage.newBuilder()
        .setMediaType(top.descriptor.getMediaType())
        .setDigest(top.descriptor.getDigest())
        .setSize(top.descriptor.getSize())
        .addAllPlatforms(
            Manifests.platforms(Manifests.isIndex(top.json) ? top.json : config(top).json, name))
        .build();
  }
}
