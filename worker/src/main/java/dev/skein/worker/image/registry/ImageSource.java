package dev.skein.worker.image.registry;

import dev.skein.proto.v1.Blob;
import java.io.IOException;
import java.io.InputStream;

/// Where one pull gets the parts of its image. Thread-safe; calls block.
public interface ImageSource {
  /// The digest that the image's tag has now, or "" if only its manifest tells.
  default String currentDigest() throws IOException {
    return "";
  }

  /// The manifest or index of a tag or digest.
  <T> T manifest(String reference, Registry.Reader<T> reader) throws IOException;

  /// An image's configuration.
  <T> T config(Blob config, Registry.Reader<T> reader) throws IOException;

  /// A layer from `offset` on. The caller checks its digest.
  InputStream layer(Blob layer, long offset) throws IOException;

  /// Tells that a layer had another digest. Returns whether to read it again from its start.
  default boolean wasWrong(Blob layer) throws IOException {
    return false;
  }

  /// Whether nobody else can give its layers again, so that the node keeps them packed as well.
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
