package dev.skein.cli.image;

import dev.skein.proto.v1.SeedManifest;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A file or directory of the client that travels to the nodes as an image.
///
/// @param tag the image's name in the cluster
/// @param source an absolute path. A plain image holds a directory's content at its root, and a
///   file under the name [#FILE].
/// @param seeding set if the image is a seed with a manifest
public record BindImage(String tag, Path source, @Nullable Seeding seeding) {
  public static final String FILE = "file";

  /// The manifest that a seed brings to its volume.
  ///
  /// @param project the project's directory
  /// @param parts the client's files and folders that services mount, by their paths in the volume
  /// @param holes the paths in the volume that other volumes cover
  /// @param layout the manifest without what follows from the files
  public record Seeding(
      String volume,
      Path project,
      Map<String, Path> parts,
      Set<String> holes,
      SeedManifest layout) {}

  /// A plain image.
  public BindImage(String tag, Path source) {
    this(tag, source, null);
  }
}
