package dev.skein.node.backup;

import dev.skein.host.file.BlobStore;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.PackedImage;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Service;
import dev.skein.state.StoredImages;
import dev.skein.worker.image.registry.RegistryClient;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.image.registry.RegistryException;
import dev.skein.worker.transfer.NodeTransfers;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.stream.Stream;

/// Where a backup gets the blobs of images: from their holders, or from a registry.
public record BackupBlobSources(NodeTransfers transfers, RegistryConfig registries) {
  /// How long a request may pause for a registry that is overloaded.
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  /// Copies an image of the cluster. The state has its record, so the result is empty.
  Image copy(Image image, BlobStore store) throws IOException {
    try (var source = transfers.pushed(StoredImages.name(image), image.getBlobsList())) {
      for (var blob : image.getBlobsList()) {
        try (var content = source.layer(blob, 0)) {
          var _ = store.write(blob.getDigest(), blob.getSize(), content);
        } catch (BlobStore.WrongContent e) {
          // The holder then drops its damaged copy, and the next attempt gets another.
          var _ = source.wasWrong(blob);
          throw e;
        }
      }
    } catch (IOException e) {
      // While this node counts as a holder of blobs that it has lost, a push would not send them.
      transfers.holdings().check();
      throw e;
    }
    return Image.getDefaultInstance();
  }

  /// The digest that a tag has at its registry.
  String resolve(Service service, ImageName name) throws IOException {
    try (var registry = open(service, name)) {
      return document(registry, name.reference()).digest();
    }
  }

  /// Downloads an image with all its platforms, so that it keeps its digest. Returns its record.
  Image pull(Service service, ImageName name, BlobStore store) throws IOException {
    try (var registry = open(service, name)) {
      var top = document(registry, name.digest());
      if (!top.digest().equals(name.digest())) {
        throw new IOException("the registry sent a manifest with the digest " + top.digest());
      }
      var record = Image.newBuilder().setId(top.digest()).setMediaType(top.mediaType());
      var image = PackedImage.read(top, (digest, size) -> content(registry, digest, size));
      for (var blob : image.blobs().reversed()) {
        try (var content = blob.content().open()) {
          var _ = store.write(blob.digest(), blob.size(), content);
        }
        record.addBlobsBuilder().setDigest(blob.digest()).setSize(blob.size());
      }
      return record.build();
    }
  }

  /// A registry has manifests and other blobs at different addresses.
  private static Blob.Content content(RegistryClient registry, String digest, long size) {
    var blob = dev.skein.proto.v1.Blob.newBuilder().setDigest(digest).setSize(size).build();
    return () -> {
      try {
        return registry.layer(blob, 0);
      } catch (RegistryException noLayer) {
        return document(registry, digest).content().open();
      }
    };
  }

  private static Blob document(RegistryClient registry, String reference) throws IOException {
    return registry.manifest(
        reference, (bytes, type) -> Blob.hashed(type, () -> new ByteArrayInputStream(bytes)));
  }

  private RegistryClient open(Service service, ImageName name) throws IOException {
    var logins = Stream.ofNullable(service.getRegistryAuthsMap().get(name.host())).toList();
    return registries.open(name, () -> logins, PATIENCE);
  }
}
