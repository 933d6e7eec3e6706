package dev.skein.worker.image.registry;

import dev.skein.proto.v1.Blob;
import java.io.IOException;
import java.io.InputStream;

/// The source of an image's manifests and layers for one pull. Thread-safe; calls block.
public interface ImageSource {
  /// The digest that the image's tag has now, or "" if only its manifest tells.
  default String currentDigest() throws IOException {
    return "";
  }

  /// The manifest or index of a tag or digest.
  <T> T manifest(String reference, RegistryClient.Reader<T> reader) throws IOException;

  /// An image's configuration.
  <T> T config(Blob config, RegistryClient.Reader<T> reader) throws IOException;

  /// A layer from `offset` on. The caller checks its digest.
  InputStream layer(Blob layer, long offset) throws IOException;

  /// Reports that a layer had the wrong digest. Returns whether to read the layer again.
  default boolean wasWrong(Blob layer) throws IOException {
    return false;
  }

  /// Whether no other source has the layers, so that the node must also keep them packed.
  default boolean isOnlyCopy() {
    return false;
  }

  /// The source has tried all that it can, so asking it again is of no use.
  final class Exhausted extends IOException {
    public Exhausted(String message) {
      super(message);
    }
  }
}
