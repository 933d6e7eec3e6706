package dev.skein.worker.volume.store;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.common.crypto.Sha256;
import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PathNames;
import dev.skein.host.file.TreeWalk;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.SortedMap;
import java.util.TreeMap;

/// The files and links that an image has at a mount's target. Times and modes play no part, so an
/// image that was only built again has the same.
///
/// @param contents each file's digest or link's text, by its path as [TreeWalk] gives it
record ImageFiles(SortedMap<String, String> contents) {
  static final ImageFiles NONE = new ImageFiles(new TreeMap<>());

  static ImageFiles read(Path directory) throws IOException {
    var paths = new ArrayList<String>();
    TreeWalk.walk(directory, (path, file) -> file.isDirectory() || paths.add(path));
    var contents = new TreeMap<String, String>();
    try (var root = PathHandle.openRaw(directory)) {
      for (var path : paths) {
        try (var file = root.descend(PathNames.of(path))) {
          contents.put(path, readContent(file));
        }
      }
    }
    return new ImageFiles(contents);
  }

  private static String readContent(PathHandle file) throws IOException {
    var type = file.stat().type();
    if (type == PathHandle.Type.LINK) {
      return "link " + file.linkTarget();
    }
    var digest = Sha256.create();
    if (type == PathHandle.Type.REGULAR) {
      Files.copy(file.path(), new DigestOutputStream(OutputStream.nullOutputStream(), digest));
    }
    return HexFormat.of().formatHex(digest.digest());
  }

  String digest() {
    return Sha256.hex(contents.toString().getBytes(ISO_8859_1));
  }

  /// Whether a volume lacks one of the files, or has another version of it from before its
  /// creation, which no task has written.
  boolean areHiddenBy(Path data, Instant created) throws IOException {
    try (var root = PathHandle.openRaw(data)) {
      for (var entry : contents.entrySet()) {
        try (var file = root.descend(PathNames.of(entry.getKey()))) {
          if (!file.stat().mtime().isAfter(created)
              && !readContent(file).equals(entry.getValue())) {
            return true;
          }
        } catch (NoSuchFileException _) {
          return true;
        }
      }
    }
    return false;
  }
}
