package dev.skein.cli.image;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/// A file of a build context or a shipment, as it was when it was listed. Links are not followed.
///
/// @param name relative to the root, which is `.`
/// @param mode as in stat(2)
/// @param changed the last change of its content or its inode
record SourceFile(Path path, String name, int mode, long size, long inode, Instant changed) {
  static final String ROOT = ".";

  private static final int TYPE = 0170000;
  private static final byte[] FINDERS_START = {0, 0, 0, 1, 'B', 'u', 'd', '1'};

  static SourceFile of(Path path, String name) throws IOException {
    var stat = Files.readAttributes(path, "unix:mode,size,ino,ctime", LinkOption.NOFOLLOW_LINKS);
    return new SourceFile(
        path,
        name,
        (int) Objects.requireNonNull(stat.get("mode")),
        (long) Objects.requireNonNull(stat.get("size")),
        (long) Objects.requireNonNull(stat.get("ino")),
        ((FileTime) Objects.requireNonNull(stat.get("ctime"))).toInstant());
  }

  boolean isDirectory() {
    return (mode & TYPE) == 0040000;
  }

  boolean isRegular() {
    return (mode & TYPE) == 0100000;
  }

  boolean isLink() {
    return (mode & TYPE) == 0120000;
  }

  String baseName() {
    return name.substring(name.lastIndexOf('/') + 1);
  }

  String linkTarget() throws IOException {
    return text(Files.readSymbolicLink(path));
  }

  /// A directory's entries, sorted by name. Without the `.DS_Store` that a Mac's Finder changes
  /// when it shows a folder: each change would replace the tasks.
  ///
  /// @throws AccessDeniedException if the user may not list it
  List<SourceFile> children() throws IOException {
    var children = new ArrayList<SourceFile>();
    try (var entries = Files.newDirectoryStream(path, entry -> !isFinders(entry))) {
      for (var entry : entries) {
        var own = text(entry.getName(entry.getNameCount() - 1));
        try {
          children.add(of(entry, name.equals(ROOT) ? own : name + "/" + own));
        } catch (NoSuchFileException _) {
          // Removed meanwhile.
        }
      }
    }
    children.sort(Comparator.comparing(SourceFile::name));
    return children;
  }

  /// Anything else of that name is the user's.
  private static boolean isFinders(Path file) {
    if (!file.endsWith(".DS_Store") || !Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
      return false;
    }
    try (var in = Files.newInputStream(file)) {
      return Arrays.equals(in.readNBytes(FINDERS_START.length), FINDERS_START);
    } catch (IOException _) {
      return false;
    }
  }

  /// A path's bytes as UTF-8, whatever the locale is. Only its URI has them all.
  private static String text(Path path) {
    if (path.toString().chars().allMatch(c -> c < 128)) {
      return path.toString();
    }
    var absolute = Path.of("/").resolve(path).toUri().getPath().replaceFirst("/$", "");
    return path.isAbsolute() ? absolute : absolute.substring(1);
  }
}
