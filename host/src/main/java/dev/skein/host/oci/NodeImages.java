package dev.skein.host.oci;

import dev.skein.model.image.ImageName;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// How the API brings images into and out of its node's containerd. Thread-safe; calls block.
///
/// A `ref` is an image's name, its id or the beginning of that.
public interface NodeImages {
  /// The repository of an image without a tag, as containerd's records need a name.
  String UNTAGGED = "untagged";

  /// Unpacks an image, and moves its tags to it.
  void load(PackedImage image) throws IOException;

  /// Returns false if the node has no such image.
  boolean tag(String ref, ImageName tag) throws IOException;

  /// The image for this node's platform, with its full tags; null if the node has no such image.
  ///
  /// @param files takes its blobs
  @Nullable PackedImage export(String ref, SpoolFiles files) throws IOException;
}
