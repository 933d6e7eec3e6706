package dev.skein.worker.check;

import dev.skein.common.net.ProbeHistory;
import dev.skein.common.net.TcpProbe;
import dev.skein.proto.v1.NodeChecks;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds the peers that this node can't reach, or reaches only with losses, without a leader.
///
/// A probe goes to a closed port on the path that the proxies take, unless the mesh proxy's own
/// connections show that the path works. A round ends before TCP would repeat a lost packet. Each
/// node probes only the few peers that follow it in the order of addresses.
///
/// One thread at a time calls [#round] and [#close].
public final class PeerProber implements AutoCloseable {
  /// The pause between rounds.
  public static final Duration PERIOD = Duration.ofMillis(900);

  static final int PEERS_MAX = 8;

  /// Linux sends a host at most this many ICMP errors at once, and then one per second. A firewall
  /// that rejects a burst thus responds only to its first probes, whereas loss hits any of them.
  private static final int ICMP_BURST = 6;

  private static final Logger LOG = LoggerFactory.getLogger(PeerProber.class);

  private final InetAddress self;
  private final int port;
  private final IntSupplier fallbackPort;
  private final Consumer<Set<InetAddress>> avoid;
  private final Runnable changed;
  private Set<InetAddress> nodes = Set.of();
  private Map<InetAddress, Peer> peers = new LinkedHashMap<>();
  private Set<InetAddress> avoided = Set.of();
  private volatile NodeChecks report = NodeChecks.getDefaultInstance();

  /// @param port at which no node listens
  /// @param fallbackPort which firewalls must leave open for the traffic between nodes
  /// @param avoid gets the peers to avoid, when they change
  /// @param changed runs when [#report] has changed
  public PeerProber(
      InetAddress self,
      int port,
      IntSupplier fallbackPort,
      Consumer<Set<InetAddress>> avoid,
      Runnable changed) {
    this.self = self;
    this.port = port;
    this.fallbackPort = fallbackPort;
    this.avoid = avoid;
    this.changed = changed;
  }

  /// The peers whose faults have lasted. Thread-safe.
  public NodeChecks report() {
    return report;
  }

  /// Whether there are peers to watch.
  public boolean isBusy() {
    return !peers.isEmpty();
  }

  /// Ends the last round and begins the next. Does not block.
  ///
  /// @param nodes the cluster's nodes, as far as this node has to do with them
  /// @param traffic for each node to which real connections were opened since the last round,
  ///   whether none of them has timed out
  public void round(Set<InetAddress> nodes, Map<InetAddress, Boolean> traffic) {
    peers.forEach((address, peer) -> peer.collect(traffic.getOrDefault(address, false)));
    if (!nodes.equals(this.nodes)) {
      this.nodes = Set.copyOf(nodes);
      var next = new LinkedHashMap<InetAddress, Peer>();
      for (var address : watched(self, nodes)) {
        next.put(address, Objects.requireNonNullElseGet(peers.remove(address), Peer::new));
      }
      close();
      peers = next;
    }
    publish();
    peers.forEach((address, peer) -> peer.send(address, traffic));
  }

  static List<InetAddress> watched(InetAddress self, Set<InetAddress> nodes) {
    var own = self.getHostAddress();
    return nodes.stream()
        .filter(node -> !node.equals(self))
        .sorted(
            Comparator.comparing((InetAddress node) -> node.getHostAddress().compareTo(own) < 0)
                .thenComparing(InetAddress::getHostAddress))
        .limit(PEERS_MAX)
        .toList();
  }

  private void publish() {
    var bad = new HashSet<InetAddress>();
    var checks = NodeChecks.newBuilder();
    peers.forEach((address, peer) -> {
      if (peer.history.verdict() != ProbeHistory.Verdict.FINE) {
        bad.add(address);
      }
      switch (peer.history.reported()) {
        case SILENT -> checks.addSilentPeers(address.getHostAddress());
        case LOSSY -> checks.addLossyPeers(address.getHostAddress());
        case FINE -> {}
      }
    });
    if (!bad.equals(avoided)) {
      avoided = Set.copyOf(bad);
      LOG.info(
          "nodes whose replicas get clients only if no other is left: {}",
          bad.isEmpty() ? "none" : bad.stream().map(InetAddress::getHostAddress).sorted().toList());
      avoid.accept(avoided);
    }
    if (!checks.build().equals(report)) {
      report = checks.build();
      changed.run();
    }
  }

  @Override
  public void close() {
    peers.values().forEach(Peer::close);
  }

  /// The probes to one peer.
  private final class Peer {
    private ProbeHistory history = new ProbeHistory();
    private List<TcpProbe> probes = List.of();

    /// After a round without a response, as many probes go to the fallback port. Nothing else tells
    /// a dead peer from a new firewall rule that drops only the probes.
    private List<TcpProbe> fallback = List.of();

    /// The probes of the last round that had no response in time. They get one more round.
    private List<TcpProbe> overdue = List.of();

    private int sentBefore;
    private boolean isSkipped;
    private boolean wasSilent;
    private boolean mayBeFiltered;

    void send(InetAddress address, Map<InetAddress, Boolean> traffic) {
      if (!traffic.getOrDefault(address, true)) {
        history.suspectLoss();
      }
      var count = mayBeFiltered ? ProbeHistory.BURST : history.probes();
      // Silence counts only once a probe has had a response, so traffic can't replace that probe.
      isSkipped = count == 1 && history.hasResponded() && traffic.containsKey(address);
      probes = start(address, port, isSkipped ? 0 : count);
      fallback = start(address, fallbackPort.getAsInt(), wasSilent && count > 1 ? count : 0);
    }

    void collect(boolean trafficSucceeded) {
      var late = responses(overdue);
      history.recordLateResponses(sentBefore, late, overdue.size() - late);
      var sent = probes.size();
      var responses = responses(probes);
      wasSilent = sent > 0 && responses == 0;
      var isFiltered = wasSilent && !fallback.isEmpty() && responses(fallback) == fallback.size();
      // On a lossy link, a few probes often end this way by chance.
      mayBeFiltered = isFiltered && sent < ProbeHistory.BURST;
      List<TcpProbe> waiting = List.of();
      if (isSkipped) {
        // If the traffic has ended because the peer died, detection must take no extra round.
        if (!trafficSucceeded) {
          history.recordRound(0, 0);
        }
      } else if (isFiltered && !mayBeFiltered) {
        // Further bursts would use up the fallback port's connections.
        history = new ProbeHistory();
      } else if (isRateLimited(responses)) {
        history.recordRateLimit();
      } else if (sent > 0) {
        history.recordRound(sent, responses);
        // A single probe measures no delay, and its repetition would use up an ICMP response.
        if (sent > 1) {
          waiting = probes.stream().filter(probe -> !probe.poll().responded()).toList();
          probes = List.of();
        }
      }
      close();
      overdue = waiting;
      sentBefore = sent;
    }

    private boolean isRateLimited(int responses) {
      return probes.size() == ProbeHistory.BURST
          && responses > 0
          && responses(probes.subList(ICMP_BURST, probes.size())) == 0;
    }

    void close() {
      Stream.of(probes, fallback, overdue).flatMap(List::stream).forEach(TcpProbe::close);
    }
  }

  private static int responses(List<TcpProbe> probes) {
    return (int) probes.stream().filter(probe -> probe.poll().responded()).count();
  }

  private static List<TcpProbe> start(InetAddress peer, int port, int count) {
    var probes = new ArrayList<TcpProbe>();
    try {
      while (probes.size() < count) {
        probes.add(new TcpProbe(SocketChannel.open(), null, new InetSocketAddress(peer, port)));
      }
      return probes;
    } catch (IOException e) {
      // This node lacks descriptors, which says nothing about the peer.
      LOG.debug("no probes for {}", peer, e);
      probes.forEach(TcpProbe::close);
      return List.of();
    }
  }
}
