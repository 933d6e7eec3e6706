package dev.skein.cli.compose.convert;

import dev.skein.cli.image.BindImage;
import dev.skein.cli.image.BindImageFiles;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.SeedManifest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides which volume holds each relative bind. A volume that the cluster has keeps its folder or
/// file, whatever the project says today. Other binds that overlap share the volume of the
/// outermost, if one of them is writable. All paths are the client's, and absolute.
final class BindLayout {
  /// This ends the name of a single file's volume, so a client that lacks the file knows its kind.
  static final String FILE_VOLUME = ".file";

  private final StackNamespace namespace;
  private final NavigableSet<Path> binds;
  private final Set<String> existing = new HashSet<>();

  /// The folders and files that have volumes of their own. A folder precedes its content.
  private final NavigableSet<Path> roots = new TreeSet<>();

  private final Set<Path> oversized = new TreeSet<>();

  /// @param written those of the binds that a service may write to
  BindLayout(StackNamespace namespace, Set<Path> binds, Set<Path> written, BindReport cluster) {
    this.namespace = namespace;
    this.binds = new TreeSet<>(binds);
    addExisting(cluster);
    for (var bind : this.binds.descendingSet()) {
      var apart = new HashSet<>(oversized);
      apart.addAll(volumesIn(bind));
      if (!BindImageFiles.fits(bind, apart)) {
        oversized.add(bind);
        if (home(bind) == null) {
          roots.add(bind);
        }
      }
    }
    for (var bind : this.binds) {
      var hasData =
          !Files.exists(bind)
              || Stream.concat(written.stream(), roots.stream())
                  .anyMatch(each -> contains(bind, each));
      if (hasData && home(bind) == null) {
        roots.add(bind);
      }
    }
  }

  private void addExisting(BindReport cluster) {
    var candidates = new TreeSet<Path>();
    for (var volume : cluster.getVolumesList()) {
      existing.add(volume.getName());
      candidates.add(project().resolve(volume.getPath()).normalize());
      // Only its name tells the path of a volume that an earlier release has made.
      var path = volume.getName().substring(namespace.stack().length() + 1);
      for (; path.contains("-"); path = path.replaceFirst("-", "/")) {
        candidates.add(project().resolve(path.substring(0, path.lastIndexOf('-'))).normalize());
      }
    }
    for (var bind : binds) {
      for (var at = bind; at != null; at = at.getParent()) {
        candidates.add(at);
      }
    }
    candidates.stream().filter(path -> existing.contains(volume(path))).forEach(roots::add);
  }

  private Path project() {
    return namespace.project().directory();
  }

  /// A link is shipped as a link, so what lies behind it is no part of the folder.
  private static boolean contains(Path outer, Path inner) {
    var parent = inner.getParent();
    return inner.equals(outer)
        || (parent != null
            && inner.startsWith(outer)
            && !Files.isSymbolicLink(inner)
            && contains(outer, parent));
  }

  /// The folder or file whose volume holds a bind; null if the bind needs no volume.
  @Nullable Path home(Path bind) {
    return roots.descendingSet().stream()
        .filter(root -> contains(root, bind))
        .findFirst()
        .orElse(null);
  }

  /// The folders and files below a bind that have volumes of their own.
  List<Path> volumesIn(Path bind) {
    return roots.stream().filter(root -> !root.equals(bind) && contains(bind, root)).toList();
  }

  /// The name of the volume that a folder or file has, or would have.
  String volume(Path root) {
    return folderVolume(root) + (isFile(root) ? FILE_VOLUME : "");
  }

  private String folderVolume(Path root) {
    return namespace.stack() + "_" + RelativeBinds.name(project().relativize(root).toString());
  }

  private boolean isFile(Path root) {
    return Files.exists(root)
        ? !Files.isDirectory(root)
        : existing.contains(folderVolume(root) + FILE_VOLUME);
  }

  /// Where a path lies in the volume of `root`.
  String subpath(Path root, Path path) {
    return isFile(root) ? BindImage.FILE : root.relativize(path).toString();
  }

  /// What the seed of a volume brings: only what some service mounts.
  BindImage.Seeding seeding(Path root) {
    var relative = project().relativize(root).toString();
    var layout = SeedManifest.newBuilder().setPath(relative.isEmpty() ? "." : relative);
    var mounted = new TreeSet<Path>();
    for (var bind : binds) {
      mounted.add(bind);
      mounted.addAll(volumesIn(bind));
    }
    var parts = new TreeMap<String, Path>();
    var holes = new TreeSet<String>();
    for (var path : mounted.stream().filter(each -> contains(root, each)).toList()) {
      var subpath = subpath(root, path);
      var isCovered = parts.values().stream().anyMatch(part -> contains(part, path));
      if (root.equals(home(path))) {
        if (!isCovered) {
          parts.put(subpath, path);
        }
        if (oversized.contains(path)) {
          layout.addRequired(subpath);
        }
      } else if (isCovered && root.equals(home(path.resolve("..").normalize()))) {
        holes.add(subpath);
      } else {
        continue;
      }
      if (isFile(path)) {
        layout.addMountFiles(subpath);
      } else {
        layout.addMountDirectories(subpath);
      }
    }
    return new BindImage.Seeding(volume(root), project(), parts, holes, layout.build());
  }
}
