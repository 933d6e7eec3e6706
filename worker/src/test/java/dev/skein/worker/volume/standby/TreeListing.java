package dev.skein.worker.volume.standby;

import dev.skein.host.file.ExtendedAttributes;
import dev.skein.host.file.PathHandle;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;

/// Everything that a copy of a file tree must preserve: names, types, permissions, owners,
/// modification times, contents, hard links, extended attributes and ACLs.
final class TreeListing {
  private final Map<String, String> entries = new HashMap<>();
  private final Map<Object, String> firstPathByInode = new HashMap<>();

  private TreeListing(Path root, List<String> names) throws IOException {
    try (var directory = PathHandle.openRaw(root)) {
      for (var name : names) {
        add(directory, name, name);
      }
    }
  }

  /// Compares the named subtrees of two directories, and returns a line for each path that differs.
  static List<String> differences(Path expected, Path actual, List<String> names)
      throws IOException {
    var left = new TreeListing(expected, names).entries;
    var right = new TreeListing(actual, names).entries;
    var paths = new TreeSet<>(left.keySet());
    paths.addAll(right.keySet());
    return paths.stream()
        .filter(path -> !Objects.equals(left.get(path), right.get(path)))
        .map(path -> "%s: expected %s, but was %s".formatted(path, left.get(path), right.get(path)))
        .toList();
  }

  private void add(PathHandle parent, String name, String path) throws IOException {
    try (var file = parent.child(name)) {
      var stat = file.stat();
      var content =
          switch (stat.type()) {
            case REGULAR -> stat.size() + " bytes, CRC " + checksum(file);
            case LINK -> file.linkTarget();
            case BLOCK_DEVICE, CHARACTER_DEVICE -> "device " + stat.device();
            case DIRECTORY, FIFO, SOCKET -> "";
          };
      entries.put(
          path,
          "%o %d:%d %s (%s) %s, inode of %s"
              .formatted(
                  stat.mode(),
                  stat.uid(),
                  stat.gid(),
                  stat.mtime(),
                  content,
                  attributes(file),
                  firstPathByInode.computeIfAbsent(stat.key(), _ -> path)));
      if (stat.type() == PathHandle.Type.DIRECTORY) {
        var children = new TreeSet<String>();
        file.list(children::add);
        for (var child : children) {
          add(file, child, path + "/" + child);
        }
      }
    }
  }

  private static long checksum(PathHandle file) throws IOException {
    try (var in = new CheckedInputStream(Files.newInputStream(file.path()), new CRC32())) {
      in.transferTo(OutputStream.nullOutputStream());
      return in.getChecksum().getValue();
    }
  }

  private static List<String> attributes(PathHandle file) throws IOException {
    var attributes = new ArrayList<String>();
    for (var name : new TreeSet<>(ExtendedAttributes.names(file))) {
      // XFS shows each ACL a second time, under a name of its own.
      if (!name.startsWith("trusted.SGI_ACL_")) {
        attributes.add(name + "=" + HexFormat.of().formatHex(ExtendedAttributes.get(file, name)));
      }
    }
    return attributes;
  }
}
