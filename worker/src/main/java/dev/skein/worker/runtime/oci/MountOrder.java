package dev.skein.worker.runtime.oci;

import dev.skein.host.file.ConfinedPaths;
import dev.skein.worker.volume.store.FileSystemSource;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/// Orders a container's mounts so that none hides another.
///
/// runc follows the links in a target, so the target's text does not tell where a mount lands: most
/// images link `/var/run` to `/run`. A mount in turn hides the image's links below it, and may
/// bring links of its own.
final class MountOrder {

  /// Each round follows the links of one more mount within a mount.
  private static final int ROUNDS_MAX = 8;

  private static final Path ROOT = Path.of("/");

  private final List<Path> layers;
  private final List<Mount> mounts;
  private final Map<Mount, Route> routes = new HashMap<>();

  /// @param target as the user wrote it
  record Mount(Path target, FileSystemSource source) {}

  /// @param passed the paths that a lookup of the target visits
  /// @param end where the mount lands
  private record Route(Set<Path> passed, Path end) {}

  private MountOrder(List<Path> layers, List<Mount> mounts) {
    this.layers = layers;
    this.mounts = mounts;
  }

  /// Puts each mount after those that the way to its target crosses. Mounts that land in one place
  /// keep their order, so the last one is visible.
  ///
  /// @param layers the container's root, the highest layer first
  static List<Mount> of(List<Mount> mounts, List<Path> layers) throws IOException {
    var order = new MountOrder(layers, mounts);
    var changed = true;
    for (var round = 0; changed && round < ROUNDS_MAX; round++) {
      changed = false;
      for (var mount : mounts) {
        var route = order.follow(mount);
        changed |= !route.equals(order.routes.put(mount, route));
      }
    }
    var seen = new HashSet<Mount>();
    var sorted = new ArrayList<Mount>();
    mounts.forEach(mount -> order.place(mount, seen, sorted));
    return sorted;
  }

  private Route route(Mount mount) {
    var route = routes.get(mount);
    return route != null ? route : new Route(Set.of(), mount.target());
  }

  private Route follow(Mount mount) throws IOException {
    var passed = new LinkedHashSet<Path>();
    var end =
        ConfinedPaths.resolve(
            ROOT,
            mount.target().toString(),
            path -> {
              passed.add(path);
              return locate(path, mount);
            });
    return new Route(passed, end);
  }

  /// Where the node stores the file that the container has at `path` before `except` is mounted.
  private Optional<Path> locate(Path path, Mount except) {
    for (var above = path.getParent(); above != null; above = above.getParent()) {
      for (var mount : mounts.reversed()) {
        if (route(mount).end().equals(above) && !mount.equals(except)) {
          var source = mount.source();
          // With the dot, the source itself may be a link.
          return source.isBind()
              ? ConfinedPaths.locate(List.of(Path.of(source.device(), ".")), above.relativize(path))
              : Optional.empty();
        }
      }
    }
    return ConfinedPaths.locate(layers, path);
  }

  private void place(Mount mount, Set<Mount> seen, List<Mount> sorted) {
    if (!seen.add(mount)) {
      return;
    }
    var route = route(mount);
    var earlier = true;
    for (var other : mounts) {
      earlier &= !other.equals(mount);
      var end = route(other).end();
      if (end.equals(route.end()) ? earlier : route.passed().contains(end)) {
        place(other, seen, sorted);
      }
    }
    sorted.add(mount);
  }
}
