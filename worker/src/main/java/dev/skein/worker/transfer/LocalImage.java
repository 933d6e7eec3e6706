package dev.skein.worker.transfer;

import dev.skein.host.file.BlobStore;
import dev.skein.proto.v1.Blob;
import dev.skein.worker.registry.ImageSource;
import dev.skein.worker.registry.Registry;
import java.io.IOException;
import java.io.InputStream;

/// An image whose blobs are all in this node's store. It is asked for by digest.
public record LocalImage(BlobStore store) implements ImageSource {
  @Override
  public <T> T manifest(String digest, Registry.Reader<T> reader) throws IOException {
    try (var document = open(digest, 0)) {
      return reader.read(document.readNBytes(Registry.DOCUMENT_BYTES_MAX), "");
    }
  }

  @Override
  public <T> T config(Blob config, Registry.Reader<T> reader) throws IOException {
    return manifest(config.getDigest(), reader);
  }

  @Override
  public InputStream layer(Blob layer, long offset) throws IOException {
    return open(layer.getDigest(), offset);
  }

  private InputStream open(String digest, long offset) throws IOException {
    if (!BlobStore.isDigest(digest) || !store.has(digest)) {
      throw new Exhausted("the image lacks its blob " + digest);
    }
    return store.open(digest, offset);
  }
}
