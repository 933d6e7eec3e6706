package dev.skein.overlay.wiring;

import dev.skein.proto.v1.SandboxRecord;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/// Joins a node's tasks to LAN networks, and keeps the parent interfaces that their links need.
final class NodeLans {
  private final Underlay node;
  private final LanParents parents;
  private final SandboxTable sandboxes;
  private final WiringLock wiring;

  /// The links to LANs that are made, but in no record yet.
  private final Queue<Link> claimed = new ConcurrentLinkedQueue<>();

  NodeLans(Underlay node, LanParents parents, SandboxTable sandboxes, WiringLock wiring) {
    this.node = node;
    this.parents = parents;
    this.sandboxes = sandboxes;
    this.wiring = wiring;
  }

  /// Returns the links to LANs that only the first record has.
  static List<Link> onlyOf(SandboxRecord one, SandboxRecord other) {
    return LanLinks.of(one).stream().filter(link -> !other.getLinksList().contains(link)).toList();
  }

  /// Makes new links to LANs, and waits until the task may use them. A failure leaves none. Call
  /// [#endClaim] when a record has the links, or after a failure. Thread-safe.
  void claim(NetworkSandbox sandbox, List<Link> links) throws IOException {
    claimed.addAll(links);
    for (var link : links) {
      try {
        parents.requireCarrier(link);
        wiring.run(() -> sandbox.lans().make(link, parents));
        new LanClaim(sandbox, link).await(node, parents, sandboxes.values());
      } catch (IOException e) {
        wiring.run(() -> sandbox.lans().unplug(links));
        throw new IOException(link.getNetwork().getSpec().getName() + ": " + e.getMessage(), e);
      }
    }
  }

  void endClaim(List<Link> links) {
    links.forEach(claimed::remove);
  }

  /// Makes the parents follow the links that are in use. Call this method under the [WiringLock].
  void follow(boolean check) throws IOException {
    var used = new ArrayList<>(claimed);
    sandboxes.records().forEach(record -> used.addAll(LanLinks.of(record)));
    parents.follow(used, check);
  }
}
