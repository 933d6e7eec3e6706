package dev.skein.chaos.probe;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.cli.client.ApiException;
import dev.skein.proto.v1.RouteRoot;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/// What all probes of a cluster share: the way into its network, the trusted authorities, and the
/// nodes that a fault has taken away. Thread-safe.
public final class ProbeClient {

  private final ChaosCluster cluster;
  // The number of faults that keep a node away, by its name.
  private final Map<String, Integer> away = new ConcurrentHashMap<>();
  private final Map<String, String> ids = new ConcurrentHashMap<>();
  private final Map<String, Integer> turns = new ConcurrentHashMap<>();
  private volatile boolean countsSlowStarts = true;
  private @Nullable SSLSocketFactory verifying;
  private @Nullable SSLSocketFactory trusting;

  /// A client of a cluster's applications.
  public ProbeClient(ChaosCluster cluster) {
    this.cluster = cluster;
  }

  void ignoreSlowStarts() {
    countsSlowStarts = false;
  }

  /// Whether a command that hangs is the application's failure even if it has not started, as in a
  /// frozen task. A change of the leader delays the start in a task that is well.
  boolean countsEveryHang() {
    return countsSlowStarts && managersAway().isEmpty();
  }

  List<String> managersAway() {
    return cluster.managers().stream().map(ChaosNode::name).filter(this::isAway).toList();
  }

  ChaosCluster cluster() {
    return cluster;
  }

  void leaves(String node) {
    away.merge(node, 1, Integer::sum);
  }

  void returns(String node) {
    away.computeIfPresent(node, (_, count) -> count > 1 ? count - 1 : null);
  }

  boolean isAway(String node) {
    return away.containsKey(node);
  }

  /// A node's id in the cluster; its name if the managers have not told the id.
  String idOf(ChaosNode node) {
    return ids.getOrDefault(node.name(), node.id());
  }

  /// Asks for the nodes' ids, which a local cluster does not know by itself.
  void learnIds() {
    try {
      cluster
          .ask(client -> client.names("/nodes", "Description.Hostname"))
          .forEach((id, name) -> ids.put(name, id));
    } catch (IOException e) {
      // The ids from the last time still hold.
    }
  }

  /// The next of a subject's equal choices.
  <T> T next(String subject, List<T> choices) {
    return choices.get(Math.floorMod(turns.merge(subject, 1, Integer::sum), choices.size()));
  }

  /// An unconnected socket in the network from which clients reach the nodes.
  Socket socket() throws IOException {
    return cluster.outside().call(SocketChannel::open).socket();
  }

  static void connect(Socket socket, String address, int port) throws IOException {
    socket.setTcpNoDelay(true);
    socket.connect(new InetSocketAddress(address, port));
  }

  /// @param verified whether a certificate must be from an authority of this machine or of the
  ///   cluster's routes
  synchronized SSLSocketFactory tls(boolean verified) throws IOException {
    if (!verified) {
      if (trusting == null) {
        trusting = ProbeTrust.any();
      }
      return trusting;
    }
    if (verifying == null) {
      var root =
          cluster.ask(client ->
              ApiException.unlessMissing(
                  () -> client.get("/skein/v1/routes/ca", RouteRoot.getDefaultInstance())));
      verifying = ProbeTrust.systemAnd(root.map(RouteRoot::getCertificate).orElse(""));
    }
    return verifying;
  }
}
