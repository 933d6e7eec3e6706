package dev.skein.chaos.probe;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/// One request to an application, with the answer that counts as good.
public sealed interface AppProbe permits UrlProbe, PortProbe, CommandProbe {

  /// How long a visitor waits for the whole answer.
  Duration PATIENCE = Duration.ofSeconds(5);

  /// Stands for the number in a ledger's write.
  String NUMBER = "{n}";

  /// The probe's name in reports. It leaves out all that could be a secret.
  String label();

  /// The names of the nodes through which the probe is sent; empty for all nodes.
  List<String> nodes();

  /// The error for the first of [#nodes] that the cluster lacks; empty if it has all.
  default Optional<String> unknownNode(ChaosCluster cluster) {
    var known = cluster.nodes().stream().map(ChaosNode::name).toList();
    return nodes().stream()
        .filter(name -> !known.contains(name))
        .findFirst()
        .map(name -> "%s: there is no node %s; the nodes are %s".formatted(label(), name, known));
  }

  /// A copy with a number in place of each [#NUMBER].
  AppProbe numbered(long number);

  /// Sends the request once, and waits at most [#PATIENCE] for the application.
  ///
  /// @param address of the node that takes the request
  /// @param bytesMax how much of the answer is read
  Reply send(ProbeClient client, String address, int bytesMax);
}
