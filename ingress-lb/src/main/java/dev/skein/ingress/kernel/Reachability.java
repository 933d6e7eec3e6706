package dev.skein.ingress.kernel;

/// Whether a node answers through the tunnel.
enum Reachability {
  REACHED("the mesh's tunnel reaches {}"),
  /// It answered a moment ago. It has probably died, and the managers will remove its replicas.
  LOST("the mesh's tunnel has lost {}: new clients go to other replicas"),
  /// It never answered, or not for long. A firewall may stop the tunnel and let the proxy pass.
  UNREACHED("the mesh's tunnel does not reach {}: ports with replicas there use the proxy");

  /// For the log, with a place for the node's address.
  final String message;

  Reachability(String message) {
    this.message = message;
  }
}
