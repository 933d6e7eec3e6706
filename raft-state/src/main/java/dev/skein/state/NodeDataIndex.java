package dev.skein.state;

import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Node;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Indexes nodes by the names of the services that have volume claims or anonymous volumes on them.
/// Any image may declare a volume, so without it every service would have to search all nodes.
///
/// A key is a prefix followed by the node's id, and its value is that id.
final class NodeDataIndex {
  private NodeDataIndex() {}

  static String claimPrefix(String service) {
    return "claim " + service + " ";
  }

  static String anonymousVolumePrefix(String service) {
    return "anonymous " + service + " ";
  }

  static void update(
      PersistentMap.Editor<String> index, String id, @Nullable Node before, @Nullable Node after) {
    if (before != null
        && after != null
        && before.getVolumeClaimsList().equals(after.getVolumeClaimsList())
        && before.getDescription().getVolumes().equals(after.getDescription().getVolumes())) {
      return;
    }
    var old = prefixes(before);
    for (var prefix : prefixes(after)) {
      if (!old.remove(prefix)) {
        index.put(prefix + id, id);
      }
    }
    old.forEach(prefix -> index.remove(prefix + id));
  }

  private static Set<String> prefixes(@Nullable Node node) {
    var prefixes = new HashSet<String>();
    if (node != null) {
      node.getVolumeClaimsList().forEach(claim -> prefixes.add(claimPrefix(claim.getService())));
      var volumes = node.getDescription().getVolumes();
      Stream.concat(volumes.getWithDataList().stream(), volumes.getWithoutDataList().stream())
          .flatMap(name -> Stream.ofNullable(AnonymousVolumes.parse(name)))
          .forEach(owner -> prefixes.add(anonymousVolumePrefix(owner.service())));
    }
    return prefixes;
  }
}
