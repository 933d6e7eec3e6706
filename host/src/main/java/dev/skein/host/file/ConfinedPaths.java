package dev.skein.host.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.attribute.BasicFileAttributeView;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/// Paths in directories whose links a stranger has made, such as images and volumes.
public final class ConfinedPaths {

  /// Linux's limit.
  private static final int LINKS_MAX = 40;

  private ConfinedPaths() {}

  /// Follows links as if `root` were `/`. The result lies in `root` and need not exist.
  public static Path resolve(Path root, String path) throws IOException {
    return resolve(root, path, Optional::of);
  }

  /// The same for files that are stored elsewhere.
  ///
  /// @param locate where the file of a path is stored, if anywhere; is asked for each path on the
  ///     way
  public static Path resolve(Path root, String path, Function<Path, Optional<Path>> locate)
      throws IOException {
    var rest = new ArrayList<Path>();
    Path.of(path).forEach(rest::add);
    var at = root;
    var links = 0;
    while (!rest.isEmpty()) {
      var next = at.resolve(rest.removeFirst()).normalize();
      var stored = locate.apply(next).filter(Files::isSymbolicLink);
      if (!next.startsWith(root) || next.equals(root)) {
        at = root;
      } else if (stored.isEmpty()) {
        at = next;
      } else if (++links > LINKS_MAX) {
        throw new IOException(path + ": too many levels of symbolic links");
      } else {
        var link = Files.readSymbolicLink(stored.get());
        for (var i = 0; i < link.getNameCount(); i++) {
          rest.add(i, link.getName(i));
        }
        at = link.isAbsolute() ? root : at;
      }
    }
    return at;
  }

  /// Finds a file of an image without mounting it, following its links. It may find one that an
  /// opaque directory hides; a deleted one is a device.
  ///
  /// @param layers the highest first
  public static Optional<Path> inLayers(List<Path> layers, String path) throws IOException {
    return locate(layers, resolve(Path.of("/"), path, wanted -> locate(layers, wanted)));
  }

  /// As [#inLayers], but follows no link.
  public static Optional<Path> locate(List<Path> layers, Path path) {
    return layers.stream().flatMap(layer -> inLayer(layer, path).stream()).findFirst();
  }

  private static Optional<Path> inLayer(Path layer, Path path) {
    var at = layer;
    for (var name : path) {
      if (!Files.isDirectory(at, LinkOption.NOFOLLOW_LINKS)) {
        return Optional.empty();
      }
      at = at.resolve(name);
    }
    return Optional.of(at).filter(file -> Files.exists(file, LinkOption.NOFOLLOW_LINKS));
  }

  /// The device and inode of a result of [#resolve]. Follows no link, not even one that appears
  /// meanwhile.
  public static Object fileKey(Path root, Path resolved) throws IOException {
    try (var directory = Files.newDirectoryStream(root)) {
      return fileKey(
          (SecureDirectoryStream<Path>) directory,
          resolved.equals(root) ? Path.of(".") : root.relativize(resolved));
    }
  }

  private static Object fileKey(SecureDirectoryStream<Path> directory, Path path)
      throws IOException {
    if (path.getNameCount() == 1) {
      return directory
          .getFileAttributeView(path, BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
          .readAttributes()
          .fileKey();
    }
    try (var inner = directory.newDirectoryStream(path.getName(0), LinkOption.NOFOLLOW_LINKS)) {
      return fileKey(inner, path.subpath(1, path.getNameCount()));
    }
  }
}
