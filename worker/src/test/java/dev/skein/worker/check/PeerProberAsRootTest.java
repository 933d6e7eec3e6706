package dev.skein.worker.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.common.net.TcpProbe;
import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// One namespace probes another, in which each address is a peer with its own firewall rule.
@Tag("root")
class PeerProberAsRootTest {
  private static final String SELF = "10.9.0.1";
  private static final String REJECTS_BY_ICMP = "10.9.0.2";
  private static final String REJECTS_BY_RESET = "10.9.0.3";
  private static final String ALWAYS_DROPS = "10.9.0.4";
  private static final String DROPS_ONE_PORT = "10.9.0.5";
  private static final String LOSSY = "10.9.0.6";
  private static final String DEAD = "10.9.0.7";
  private static final Set<InetAddress> PEERS =
      Stream.of(REJECTS_BY_ICMP, REJECTS_BY_RESET, ALWAYS_DROPS, DROPS_ONE_PORT, LOSSY, DEAD)
          .map(InetAddress::ofLiteral)
          .collect(Collectors.toSet());

  @TempDir Path directory;

  @Test
  void onlyRealLossAndSilenceAreFaults() throws Exception {
    assumeTrue("root".equals(System.getProperty("user.name")), "namespaces need root");
    var node = Namespace.create(directory.resolve("node"));
    var peers = Namespace.create(directory.resolve("peers"));
    var everAvoided = new HashSet<String>();
    try (var prober =
        new PeerProber(
            InetAddress.ofLiteral(SELF),
            29999,
            () -> 29998,
            avoided -> avoided.forEach(peer -> everAvoided.add(peer.getHostAddress())),
            () -> {})) {
      node.ip(
          List.of(
              "link add eth0 up type veth peer name eth0 netns " + peers.file(),
              "address add %s/24 dev eth0".formatted(SELF)));
      peers.ip(List.of("link set eth0 up"));
      peers.ip(
          PEERS.stream()
              .map(peer -> "address add %s/24 dev eth0".formatted(peer.getHostAddress()))
              .toList());
      peers.nft(
          """
          add table ip test
          add chain ip test in { type filter hook input priority 0; }
          add rule ip test in ip daddr %s reject with icmp type port-unreachable
          add rule ip test in ip daddr %s meta l4proto tcp reject with tcp reset
          add rule ip test in ip daddr %s drop
          """
              .formatted(REJECTS_BY_ICMP, REJECTS_BY_RESET, ALWAYS_DROPS));
      rounds(node, prober, 2);

      peers.nft(
          """
          add rule ip test in ip daddr %s tcp dport 29999 drop
          add rule ip test in ip daddr %s numgen inc mod 4 0 drop
          add rule ip test in ip daddr %s drop
          """
              .formatted(DROPS_ONE_PORT, LOSSY, DEAD));
      // The rounds alone would take most of a minute to use up the allowance of ICMP errors.
      for (var i = 0; i < 10; i++) {
        var target = new InetSocketAddress(REJECTS_BY_ICMP, 29999);
        new TcpProbe(node.call(SocketChannel::open), null, target).close();
      }
      rounds(node, prober, 3);
      assertThat(everAvoided).contains(DEAD);
      rounds(node, prober, 5);

      assertThat(everAvoided).containsExactlyInAnyOrder(LOSSY, DEAD);
      assertThat(prober.report().getLossyPeersList()).containsExactly(LOSSY);
      assertThat(prober.report().getSilentPeersList()).containsExactly(DEAD);
    } finally {
      node.delete();
      peers.delete();
    }
  }

  /// The kernel's rate limit runs in real time, so the rounds must too.
  private static void rounds(Namespace node, PeerProber prober, int count) throws Exception {
    for (var round = 0; round < count; round++) {
      Wait.sleep(PeerProber.PERIOD);
      node.call(() -> {
        prober.round(PEERS, Map.of());
        return prober;
      });
    }
  }
}
