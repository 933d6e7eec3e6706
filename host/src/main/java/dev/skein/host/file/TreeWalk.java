package dev.skein.host.file;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/// Visits the entries below a directory, in no order. It follows no link, even while a task changes
/// the tree, and holds only a few descriptors at any depth. Needs Linux.
public final class TreeWalk {
  /// Linux's limit for a path. It also bounds the cost of reaching a directory.
  private static final int PATH_BYTES_MAX = 4096;

  /// Gets paths that are relative to the top, in which each character stands for one byte. Its
  /// methods return whether the walk continues.
  @FunctionalInterface
  public interface Visitor {
    boolean visit(String path, BasicFileAttributes file);

    /// Gets an entry that has vanished, or a directory that can't be listed.
    default boolean miss(String path) {
      return true;
    }
  }

  /// Ends the listing of a directory early.
  private static final class Stop extends IOException {
    private static final long serialVersionUID = 1;
  }

  private final Deque<String> unlisted = new ArrayDeque<>(List.of(""));
  private final Visitor visitor;

  private TreeWalk(Visitor visitor) {
    this.visitor = visitor;
  }

  /// Returns false if the visitor has ended the walk.
  ///
  /// @param top a trusted path; a missing directory counts as empty
  public static boolean walk(Path top, Visitor visitor) throws IOException {
    var walk = new TreeWalk(visitor);
    try (var root = PathHandle.openRaw(top)) {
      while (!walk.unlisted.isEmpty()) {
        if (!walk.list(root, walk.unlisted.pop())) {
          return false;
        }
      }
      return true;
    } catch (NoSuchFileException _) {
      return true;
    }
  }

  private boolean list(PathHandle root, String path) {
    if (path.length() >= PATH_BYTES_MAX) {
      return visitor.miss(path);
    }
    try (var directory = root.descend(PathNames.of(path))) {
      directory.list(name -> {
        if (!visit(directory, name, path.isEmpty() ? name : path + "/" + name)) {
          throw new Stop();
        }
      });
      return true;
    } catch (Stop _) {
      return false;
    } catch (IOException _) {
      return visitor.miss(path);
    }
  }

  private boolean visit(PathHandle directory, String name, String path) {
    try (var entry = directory.child(name)) {
      var file = Files.readAttributes(entry.path(), BasicFileAttributes.class);
      if (file.isDirectory()) {
        unlisted.push(path);
      }
      return visitor.visit(path, file);
    } catch (IOException _) {
      return visitor.miss(path);
    }
  }
}
