package dev.skein.ingress.kernel;

/// Whether a node answers through the tunnel.
enum Reachability {
  REACHED("the mesh's tunnel reaches {}"),
  /// The node answered a moment ago. It has probably died, and the managers will remove its
  /// replicas.
  LOST("the mesh's tunnel has lost {}: new clients go to other replicas"),
  /// The node never answered, or not for long. A firewall may block the tunnel but not the proxy.
  UNREACHED("the mesh's tunnel does not reach {}: ports with replicas there use the proxy");

  /// The log message, with a placeholder for the node's address.
  final String message;

  Reachability(String message) {
    this.message = message;
  }
}
