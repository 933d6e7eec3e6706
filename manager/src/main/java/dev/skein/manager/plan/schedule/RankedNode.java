package dev.skein.manager.plan.schedule;

import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Resources;

/// A node with the values that rank it for one more task; the least is the best. To spread: fewer
/// failures, fewer tasks of the service, less reserved, fewer tasks. To pack: fewer failures, more
/// reserved, more tasks. The node's id breaks ties, so that the order is always the same.
///
/// Candidates are ranked anew for each service. They must not be in a heap meanwhile.
final class RankedNode implements Comparable<RankedNode> {
  private static final double MILLIONTHS = 1e6;

  final Node node;
  final NodeReservations use;
  private final int number;
  private final long nanoCpus;
  private final long memoryBytes;
  private int failures;
  private int copies;
  private long load;
  private int tasks;

  /// @param number the node's position in the order of ids
  RankedNode(Node node, NodeReservations use, int number) {
    this.node = node;
    this.use = use;
    this.number = number;
    this.nanoCpus = node.getDescription().getResources().getNanoCpus();
    this.memoryBytes = node.getDescription().getResources().getMemoryBytes();
  }

  /// Ranks the node for a task that reserves `wanted`. The load is the larger of the two reserved
  /// shares with that task.
  ///
  /// @param copies the service's tasks on the node
  void rank(Resources wanted, boolean packs, int failures, int copies) {
    var cpu = share(use.nanoCpus() + wanted.getNanoCpus(), nanoCpus);
    var memory = share(use.memoryBytes() + wanted.getMemoryBytes(), memoryBytes);
    var sign = packs ? -1 : 1;
    this.failures = failures;
    this.copies = packs ? 0 : copies;
    this.load = sign * (long) ((cpu > memory ? cpu : memory) * MILLIONTHS + 0.5);
    this.tasks = sign * use.taskCount();
  }

  private static double share(long part, long whole) {
    return whole <= 0 ? 0 : (double) part / whole;
  }

  @Override
  public int compareTo(RankedNode other) {
    if (failures != other.failures) {
      return failures - other.failures;
    }
    if (copies != other.copies) {
      return copies - other.copies;
    }
    if (load != other.load) {
      return load < other.load ? -1 : 1;
    }
    return tasks != other.tasks ? tasks - other.tasks : number - other.number;
  }
}
