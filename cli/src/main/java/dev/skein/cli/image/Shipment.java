package dev.skein.cli.image;

import java.nio.file.Path;

/// A file or directory of the client that travels to the nodes as an image.
///
/// @param tag the image's name in the cluster
/// @param source an absolute path. The image holds a directory's content at its root, and a file
///     under the name [#FILE].
public record Shipment(String tag, Path source) {
  public static final String FILE = "file";
}
