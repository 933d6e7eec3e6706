package dev.skein.host.archive;

import dev.skein.common.time.Times;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.PathStat;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A container's files as its own processes see them: links and `..` never lead above the root,
/// even while those processes change the tree. For one thread.
///
/// @param root stays open
/// @param mounted the relative paths of the files that containers mount from this tree
public record ConfinedTree(PathHandle root, List<String> mounted) {
  /// Linux's limits.
  private static final int LINKS_MAX = 40;

  private static final int PATH_CHARS_MAX = 4096;

  public ConfinedTree(PathHandle root) {
    this(root, List.of());
  }

  /// The names from the root to a file, without links on the way. The file need not exist.
  ///
  /// @param follow whether to follow a link at the end too
  List<String> resolve(String path, boolean follow) throws IOException {
    var rest = new ArrayList<>(names(path));
    var at = new ArrayList<String>();
    var links = 0;
    while (!rest.isEmpty()) {
      var name = rest.removeFirst();
      if (name.equals("..")) {
        at.subList(Math.max(0, at.size() - 1), at.size()).clear();
        continue;
      }
      at.add(name);
      var target = rest.isEmpty() && !follow ? null : linkTarget(at);
      if (target != null) {
        if (++links > LINKS_MAX) {
          throw new IllegalArgumentException(path + ": too many levels of symbolic links");
        }
        at.subList(target.startsWith("/") ? 0 : at.size() - 1, at.size()).clear();
        rest.addAll(0, names(target));
      }
    }
    return at;
  }

  /// The parts of a path, without empty ones and `.`.
  static List<String> names(String path) {
    if (path.length() > PATH_CHARS_MAX || path.indexOf(0) >= 0) {
      throw new IllegalArgumentException(
          "a path has at most " + PATH_CHARS_MAX + " characters, and no zero byte");
    }
    return Stream.of(path.split("/", -1))
        .filter(name -> !name.isEmpty() && !name.equals("."))
        .toList();
  }

  private @Nullable String linkTarget(List<String> names) throws IOException {
    try (var file = open(names)) {
      return file.stat().type() == PathHandle.Type.LINK ? file.linkTarget() : null;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  /// Opens a result of [#resolve]. Fails if a link has got in the way since.
  public PathHandle open(List<String> names) throws IOException {
    var at = root.child(".");
    for (var name : names) {
      try (var parent = at) {
        at = parent.child(name);
      }
    }
    return at;
  }

  /// Opens what a user's path names. As in Docker, a path that ends in `/` or `/.` must lead to a
  /// directory, and any other names a link itself.
  PathHandle open(String path) throws IOException {
    var directory = path.endsWith("/") || path.endsWith("/.");
    try {
      var file = open(resolve(path, directory));
      if (!directory) {
        return file;
      }
      try (file) {
        if (file.stat().type() != PathHandle.Type.DIRECTORY) {
          throw new IllegalArgumentException(path + " is not a directory");
        }
        return file.child(".");
      }
    } catch (NoSuchFileException e) {
      throw new NoSuchFileException("Could not find the file " + path + " in the container");
    }
  }

  /// Describes what a user's path names.
  public PathStat stat(String path) throws IOException {
    try (var file = open(path)) {
      var stat = file.stat();
      return PathStat.newBuilder()
          .setName(baseName(path))
          .setSize(stat.size())
          .setMode(stat.mode())
          .setMtime(Times.timestamp(stat.mtime()))
          .setLinkTarget(
              stat.type() == PathHandle.Type.LINK
                  ? "/" + String.join("/", resolve(path, true))
                  : "")
          .build();
    }
  }

  /// The name of a user's path in an archive: `.` stands for a directory's content.
  public static String baseName(String path) {
    var names = names(path);
    if (path.endsWith("/.")
        || path.equals(".")
        || (!names.isEmpty() && names.getLast().equals(".."))) {
      return ".";
    }
    return names.isEmpty() ? "/" : names.getLast();
  }
}
