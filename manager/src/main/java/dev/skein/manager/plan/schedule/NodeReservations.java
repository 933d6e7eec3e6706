package dev.skein.manager.plan.schedule;

import dev.skein.common.text.Quantity;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Task;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The resources that a node's tasks use. Owned by its [ClusterOccupancy].
final class NodeReservations {
  /// How long a failure counts against a node, and how many it takes to count. SwarmKit's values.
  static final Duration FAILURE_MEMORY = Duration.ofMinutes(5);

  static final int FAILURES_MIN = 5;

  /// Tasks of one revision of a service that a node may have before they run. More would not run
  /// earlier, but each costs the leader its reports, and a node that starts thousands at once has
  /// no time for anything else.
  static final int STARTING_MAX = 100;

  private static final int MEBIBYTE_BITS = 20;

  private long nanoCpus;
  private long memoryBytes;
  private final GenericResourceUse genericUse = new GenericResourceUse();
  private final ClaimReservations volumeClaims = new ClaimReservations();
  private int taskCount;
  private final Map<Group, Integer> starting = new HashMap<>();
  private final Map<HostPort, Integer> hostPorts = new HashMap<>();
  private final Map<Group, Map<String, Instant>> failures = new HashMap<>();

  /// Tasks that may go to the same nodes: those of one revision of a service.
  record Group(String serviceId, long specVersion) implements Comparable<Group> {
    @Override
    public int compareTo(Group other) {
      var byService = serviceId.compareTo(other.serviceId);
      return byService != 0 ? byService : Long.compare(specVersion, other.specVersion);
    }
  }

  /// Reserves what a task needs or, with -1, gives it back.
  void reserve(Task task, NodeRequirements requirements, int sign) {
    reserve(requirements, task.getGenericResourcesList(), sign);
    volumeClaims.reserve(task, requirements, sign);
  }

  /// Reserves or gives back only resources and ports.
  ///
  /// @param generic the generic resources that the task holds
  void reserve(NodeRequirements requirements, List<GenericResource> generic, int sign) {
    genericUse.account(generic, sign);
    nanoCpus += sign * requirements.reservations().getNanoCpus();
    memoryBytes += sign * requirements.reservations().getMemoryBytes();
    for (var port : requirements.hostPorts()) {
      add(hostPorts, port, sign);
    }
  }

  /// Counts a task that is to run, for spreading.
  void count(int sign) {
    taskCount += sign;
  }

  /// Counts a task that was assigned and does not run yet.
  void countStarting(Group group, int sign) {
    add(starting, group, sign);
  }

  /// Whether the node has to start the group's tasks that it has before it gets more. A service's
  /// next revision does not wait for a broken one.
  boolean isStarting(Group group) {
    return starting.getOrDefault(group, 0) >= STARTING_MAX;
  }

  void addFailure(Group group, String taskId, Instant at) {
    failures.computeIfAbsent(group, g -> new HashMap<>(2)).put(taskId, at);
  }

  void removeFailure(Group group, String taskId) {
    var ofGroup = failures.get(group);
    if (ofGroup != null && ofGroup.remove(taskId) != null && ofGroup.isEmpty()) {
      failures.remove(group);
    }
  }

  static <K> void add(Map<K, Integer> counts, K key, int sign) {
    counts.merge(key, sign, (a, b) -> a + b == 0 ? null : a + b);
  }

  ClaimReservations volumeClaims() {
    return volumeClaims;
  }

  int taskCount() {
    return taskCount;
  }

  long nanoCpus() {
    return nanoCpus;
  }

  long memoryBytes() {
    return memoryBytes;
  }

  /// The recent failures that count against the node: 0 if fewer than [#FAILURES_MIN].
  int failuresOf(Group group, Instant now) {
    var ofGroup = failures.get(group);
    if (ofGroup == null) {
      return 0;
    }
    var since = now.minus(FAILURE_MEMORY);
    var recent = 0;
    for (var at : ofGroup.values()) {
      if (at.isAfter(since)) {
        recent++;
      }
    }
    return recent < FAILURES_MIN ? 0 : recent;
  }

  /// The generic resources that one more such task gets.
  ///
  /// @param held named resources that it must leave to other tasks
  List<GenericResource> claim(
      Node node, NodeRequirements requirements, List<GenericResource> held) {
    genericUse.account(held, 1);
    var claimed =
        genericUse.claim(node.getDescription().getResources(), requirements.reservations());
    genericUse.account(held, -1);
    return claimed;
  }

  /// Whether enough generic resources are free for [#claim].
  boolean canClaim(Node node, NodeRequirements requirements, List<GenericResource> held) {
    genericUse.account(held, 1);
    var scarce =
        genericUse.shortOf(node.getDescription().getResources(), requirements.reservations());
    genericUse.account(held, -1);
    return scarce == null;
  }

  /// The resource that is too scarce for one more task, in words, for example `0.5 of 4 CPUs are
  /// free, it needs 1`.
  String shortage(Node node, NodeRequirements requirements) {
    var capacity = node.getDescription().getResources();
    var wanted = requirements.reservations();
    if (isFull(node, 0)) {
      return "it has %s, as many as it can run".formatted(UserText.count(taskCount, "task"));
    }
    if (!fits(nanoCpus, wanted.getNanoCpus(), capacity.getNanoCpus())) {
      return "%s of %s CPUs are free, it needs %s"
          .formatted(
              Quantity.cpus(capacity.getNanoCpus() - nanoCpus),
              Quantity.cpus(capacity.getNanoCpus()),
              Quantity.cpus(wanted.getNanoCpus()));
    }
    if (!fits(memoryBytes, wanted.getMemoryBytes(), capacity.getMemoryBytes())) {
      return "%s of %s of memory are free, it needs %s"
          .formatted(
              mebibytes(capacity.getMemoryBytes() - memoryBytes),
              mebibytes(capacity.getMemoryBytes()),
              mebibytes(wanted.getMemoryBytes()));
    }
    return genericUse.shortage(capacity, wanted);
  }

  private static String mebibytes(long bytes) {
    return (bytes >> MEBIBYTE_BITS) + " MiB";
  }

  /// Why the node has no room for one more task of the group; null when it has.
  ///
  /// @param copies the service's tasks on the node
  @Nullable NodeFilter refusalOf(
      Node node, Group group, NodeRequirements requirements, int copies) {
    if (isFull(node, 0)
        || !hasRoom(node.getDescription().getResources(), requirements.reservations())) {
      return NodeFilter.RESOURCES;
    }
    for (var port : requirements.hostPorts()) {
      if (hostPorts.containsKey(port)) {
        return NodeFilter.HOST_PORT;
      }
    }
    var max = requirements.maxReplicasPerNode();
    if (max > 0 && copies >= max) {
      return NodeFilter.MAX_REPLICAS;
    }
    return isStarting(group) ? NodeFilter.STARTING : null;
  }

  /// Whether the node would have room for one more task if it also had the others.
  boolean hasRoomBeside(Node node, NodeRequirements asked, List<NodeRequirements> others) {
    var claims = new ArrayList<List<GenericResource>>();
    for (var other : others) {
      claims.add(claim(node, other, List.of()));
      reserve(other, claims.getLast(), 1);
    }
    var fits =
        !isFull(node, others.size())
            && hasRoom(node.getDescription().getResources(), asked.reservations())
            && asked.hostPorts().stream().noneMatch(hostPorts::containsKey);
    for (var i = 0; i < others.size(); i++) {
      reserve(others.get(i), claims.get(i), -1);
    }
    return fits;
  }

  /// Whether the node has as many tasks as its machine can run, whatever they reserve.
  ///
  /// @param coming further tasks to count
  boolean isFull(Node node, int coming) {
    var max = node.getDescription().getMaxTasks();
    return max > 0 && taskCount + coming >= max;
  }

  private boolean hasRoom(Resources capacity, Resources wanted) {
    return fits(nanoCpus, wanted.getNanoCpus(), capacity.getNanoCpus())
        && fits(memoryBytes, wanted.getMemoryBytes(), capacity.getMemoryBytes())
        && genericUse.shortOf(capacity, wanted) == null;
  }

  private static boolean fits(long used, long wanted, long capacity) {
    return wanted == 0 || used + wanted <= capacity;
  }
}
