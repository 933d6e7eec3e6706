package dev.skein.manager.node.state;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The pairs of nodes between which packets are lost. Lives for one state.
///
/// The peers of a node that has died miss it before the leader gives it up. A silent node therefore
/// counts as cut off only if it proves that it lives, by reporting a silent peer itself.
public final class BadLinks {
  /// After a node's return, the reports of both ends are still about its absence.
  public static final Duration SETTLING = Duration.ofSeconds(10);

  /// A node probes this many peers, and is probed by as many.
  private static final int PROBED_MAX = 8;

  private final Map<String, Node> settled = new TreeMap<>();
  private final Map<String, SortedSet<String>> cut = new TreeMap<>();
  private final Map<String, SortedSet<String>> lossy = new TreeMap<>();

  public BadLinks(ClusterState state, Instant now) {
    var byAddress = new HashMap<String, String>();
    for (var node : state.nodes().values()) {
      if (NodeStates.isReady(node) && !now.isBefore(settledAt(node, now))) {
        settled.put(node.getId(), node);
        NumericAddress.parse(node.getStatus().getAddr())
            .ifPresent(address -> byAddress.put(address.getHostAddress(), node.getId()));
      }
    }
    var isEncrypted = ClusterTunnel.phase(state) == TunnelPhase.TUNNEL_PHASE_ON;
    var missedBy = new TreeMap<String, SortedSet<String>>();
    settled.forEach((id, node) -> {
      var told = node.getDescription();
      told.getChecks().getSilentPeersList().stream()
          .map(byAddress::get)
          .filter(Objects::nonNull)
          .forEach(peer -> missedBy.computeIfAbsent(peer, _ -> new TreeSet<>()).add(id));
      told.getChecks().getLossyPeersList().forEach(it -> link(lossy, id, byAddress.get(it)));
      if (isEncrypted) {
        told.getTunnel().getUnreachedNodeIdsList().forEach(it -> link(cut, id, it));
      }
    });
    var reporters = missedBy.values().stream().flatMap(Set::stream).collect(Collectors.toSet());
    // In a large cluster, only one end of a link may probe it. All that probe a dead node miss it.
    var isLarge = settled.size() > PROBED_MAX + 1;
    missedBy.forEach((id, peers) -> {
      if (reporters.contains(id) || (isLarge && peers.size() == 1)) {
        peers.forEach(peer -> link(cut, peer, id));
      }
    });
  }

  /// From when a ready node's links count.
  public static Instant settledAt(Node node, Instant now) {
    return new RecordedWait(Times.instant(node.getStatus().getSince()), SETTLING).end(now);
  }

  private void link(Map<String, SortedSet<String>> links, String from, @Nullable String to) {
    if (to != null && !to.equals(from) && settled.containsKey(to)) {
      links.computeIfAbsent(from, _ -> new TreeSet<>()).add(to);
      links.computeIfAbsent(to, _ -> new TreeSet<>()).add(from);
    }
  }

  /// The nodes with which a node exchanges no packets.
  public List<Node> cutFrom(Node node) {
    return peers(cut, node);
  }

  /// The nodes with which a node loses some packets.
  public List<Node> lossyTo(Node node) {
    return peers(lossy, node);
  }

  private List<Node> peers(Map<String, SortedSet<String>> links, Node node) {
    return links.getOrDefault(node.getId(), Collections.emptySortedSet()).stream()
        .map(id -> Objects.requireNonNull(settled.get(id)))
        .toList();
  }

  /// Whether so many bad links are the fault of the node at which they meet. Of two nodes that
  /// can't reach each other, neither is known to be the sick one.
  public boolean areItsFault(List<Node> peers) {
    return peers.size() > 1 && 2 * peers.size() > Math.min(settled.size() - 1, 2 * PROBED_MAX);
  }
}
