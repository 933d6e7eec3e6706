package dev.skein.cli.command.stackimport;

import java.util.List;

/// All that an import does. Docker's machine keeps it while the source is stopped, so that a
/// repeated command needs nothing of Docker. A *host* is a key of [ImportHosts].
///
/// @param stops in their order
/// @param starts the arguments of `docker` on the first host that undo the stops, in their order
/// @param node the host name of the node that gets the data
/// @param cluster the name of the cluster that the import creates, or ""
/// @param ports those that the source publishes on the node's machine, such as `80/tcp`
record ImportPlan(
    List<Stack> stacks,
    List<Image> images,
    List<Copy> copies,
    List<Creation> creations,
    List<Order> stops,
    List<List<String>> starts,
    boolean leavesSwarm,
    String node,
    String cluster,
    List<String> ports) {

  /// @param kind such as "Compose project"
  record Stack(String name, String kind, List<String> services, String yaml) {}

  /// @param id Docker's
  /// @param name in the cluster
  record Image(String host, String id, String name) {}

  enum Place {
    VOLUME,
    /// A path of the node.
    PATH,
    /// A path that stays where it is, because Docker's machine is the node.
    SAME_PATH,
    /// A path below the directory of the stack's Compose file.
    PROJECT
  }

  /// @param origin as the user knows it, such as "volume shop_db"
  /// @param services those that mount it, by their names in the cluster
  record Copy(
      String stack,
      String host,
      String path,
      String origin,
      Place place,
      String destination,
      boolean isFile,
      boolean isWritten,
      List<String> services) {
    boolean goesToNode() {
      return place == Place.VOLUME || place == Place.PATH;
    }
  }

  /// An object that the Compose files name as external.
  ///
  /// @param kind `secret`, `config` or `network`
  /// @param stack the value of its stack's label, or ""
  /// @param origin where a secret is read; empty for other objects
  /// @param data in Base64; empty for a secret until its user has agreed. An internal network has
  ///   the word `internal`.
  record Creation(String kind, String name, String stack, Order origin, String data) {}

  /// A function of `import.sh` with its arguments.
  record Order(String host, List<String> words) {
    static final Order NONE = new Order("", List.of());

    Order(String host, String... words) {
      this(host, List.of(words));
    }
  }

  ImportPlan with(List<Creation> others) {
    return new ImportPlan(
        stacks, images, copies, others, stops, starts, leavesSwarm, node, cluster, ports);
  }

  ImportPlan withPorts(List<String> others) {
    return new ImportPlan(
        stacks, images, copies, creations, stops, starts, leavesSwarm, node, cluster, others);
  }

  /// Whether both plans move the same data and stop the same containers.
  boolean fits(ImportPlan other) {
    return stacks.equals(other.stacks) && copies.equals(other.copies) && stops.equals(other.stops);
  }

  List<String> names() {
    return stacks.stream().map(Stack::name).toList();
  }
}
