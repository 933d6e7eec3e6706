package dev.skein.manager.plan.schedule;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.World;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Compares the scheduler with one that ranks all nodes anew for each task, in random clusters.
class NaiveRankingTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
  private static final long GB = 1_000_000_000L;

  private final Random random = new Random();
  private final SchedulePlanner planner = new SchedulePlanner();
  private ClusterState state = ClusterState.empty();
  private DirtyKeys dirty = new DirtyKeys();
  private int created;

  static IntStream seeds() {
    return IntStream.range(0, 40);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyTaskGetsTheNodeThatTheNaiveSchedulerChooses(int seed) {
    random.setSeed(seed);
    for (var i = 5 + random.nextInt(25); i > 0; i--) {
      commit(ChangeSets.create(aNode("n" + i)));
    }
    for (var i = 0; i < 5; i++) {
      commit(ChangeSets.create(aService("s" + i)));
    }
    var placed = 0;
    for (var round = 0; round < 5; round++) {
      disturb();
      var expected = naive();
      var chosen = new HashMap<String, String>();
      // Every service has new tasks, so all are examined.
      var changes = planner.plan(state, dirty, NOW).changes();
      dirty = new DirtyKeys();
      for (var change : changes) {
        // Some changes are lost, as after a conflict.
        if (random.nextInt(5) > 0) {
          commit(change);
        }
        if (change.hasUpdate()) {
          var task = change.getUpdate().getTask();
          chosen.put(task.getId(), task.getNodeId());
        }
      }
      assertThat(chosen).as("round %d", round).isEqualTo(expected);
      placed += chosen.size();
    }
    assertThat(placed).isPositive();
  }

  // ---- Random clusters

  private Node aNode(String id) {
    var node = World.aNode(id).toBuilder();
    node.getDescriptionBuilder()
        .getResourcesBuilder()
        .setNanoCpus(GB * (4 << random.nextInt(3)))
        .setMemoryBytes(GB * (4 << random.nextInt(3)));
    node.getSpecBuilder().putLabels("rack", "r" + random.nextInt(4));
    if (random.nextInt(5) > 0) {
      node.getSpecBuilder().putLabels("zone", "z" + random.nextInt(3));
    }
    if (random.nextInt(8) == 0) {
      node.getSpecBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_PAUSE);
    }
    return node.build();
  }

  private Service aService(String name) {
    var spec = World.replicated(name, 1_000);
    World.reservations(spec)
        .setNanoCpus(GB * random.nextInt(3))
        .setMemoryBytes(GB * random.nextInt(3));
    var placement = spec.getTaskTemplateBuilder().getPlacementBuilder();
    for (var label : List.of("zone", "rack").subList(0, random.nextInt(3))) {
      placement
          .addPreferencesBuilder()
          .getSpreadBuilder()
          .setSpreadDescriptor("node.labels." + label);
    }
    if (random.nextInt(3) == 0) {
      placement.addConstraints(
          random.nextBoolean() ? "node.labels.zone!=z0" : "node.labels.rack!=r0");
    }
    if (random.nextInt(3) == 0) {
      placement.setStrategy(PlacementStrategy.PLACEMENT_STRATEGY_BINPACK);
    }
    placement.setMaxReplicas(random.nextInt(4) == 0 ? 2 : 0);
    return World.aService(spec);
  }

  /// Ends some tasks, adds waiting and failed ones, and sometimes changes a node.
  private void disturb() {
    for (var task : state.tasks().values()) {
      if (is(task, TaskState.TASK_STATE_ASSIGNED) && random.nextInt(4) == 0) {
        commit(ChangeSets.status(task, status(TaskState.TASK_STATE_COMPLETE)));
      }
    }
    for (var service : state.services().keys()) {
      for (var i = random.nextInt(12); i >= 0; i--) {
        create(service, "", TaskState.TASK_STATE_PENDING);
      }
      var unlucky = anyNode().getId();
      for (var i = random.nextInt(NodeReservations.FAILURES_MIN + 3); i > 0; i--) {
        create(service, unlucky, TaskState.TASK_STATE_FAILED);
      }
    }
    if (random.nextBoolean()) {
      var old = anyNode();
      commit(
          ChangeSets.update(aNode(old.getId()).toBuilder().setVersion(old.getVersion()).build()));
    }
  }

  private Node anyNode() {
    return List.copyOf(state.nodes().values()).get(random.nextInt(state.nodes().size()));
  }

  private void create(String service, String node, TaskState observed) {
    commit(
        ChangeSets.create(
            Task.newBuilder()
                .setId("t" + ++created)
                .setSlot(created)
                .setServiceId(service)
                .setNodeId(node)
                .setSpecVersion(1)
                .setDesiredState(TaskState.TASK_STATE_RUNNING)
                .setStatus(status(observed))
                .build()));
  }

  private static TaskStatus status(TaskState observed) {
    return TaskStatus.newBuilder().setState(observed).build();
  }

  private static boolean is(Task task, TaskState observed) {
    return task.getStatus().getState() == observed;
  }

  private void commit(Change change) {
    var applied = state.apply(state.index() + 1, List.of(ChangeSets.of(NOW, change)));
    assertThat(applied.outcomes()).containsExactly(ChangeOutcome.ACCEPTED);
    state = applied.state();
    applied.changes().forEach(dirty::mark);
  }

  // ---- The naive scheduler

  /// A node with the service of each of its tasks.
  private static final class Use {
    final Node node;
    final List<Service> services = new ArrayList<>();

    Use(Node node) {
      this.node = node;
    }

    long copies(Service service) {
      return services.stream().filter(each -> each.getId().equals(service.getId())).count();
    }

    /// The reserved share of a resource with one more task.
    double share(Service service, ToLongFunction<Resources> resource) {
      var reserved = services.stream().map(Use::wanted).mapToLong(resource).sum();
      return (double) (reserved + resource.applyAsLong(wanted(service)))
          / resource.applyAsLong(node.getDescription().getResources());
    }

    double load(Service service) {
      return Math.max(
          share(service, Resources::getNanoCpus), share(service, Resources::getMemoryBytes));
    }

    boolean hasRoom(Service service) {
      var max = service.getSpec().getTaskTemplate().getPlacement().getMaxReplicas();
      var wanted = wanted(service);
      return (max == 0 || copies(service) < max)
          && (wanted.getNanoCpus() == 0 || share(service, Resources::getNanoCpus) <= 1)
          && (wanted.getMemoryBytes() == 0 || share(service, Resources::getMemoryBytes) <= 1);
    }

    static Resources wanted(Service service) {
      return service.getSpec().getTaskTemplate().getResources().getReservations();
    }
  }

  /// The nodes of the waiting tasks, by task.
  private Map<String, String> naive() {
    var uses = state.nodes().values().stream().map(Use::new).toList();
    for (var use : uses) {
      state.tasksOfNode(use.node.getId()).stream()
          .filter(task -> is(task, TaskState.TASK_STATE_ASSIGNED))
          .forEach(
              task -> use.services.add(Objects.requireNonNull(state.service(task.getServiceId()))));
    }
    var chosen = new HashMap<String, String>();
    var mostConstrainedFirst =
        Comparator.<Service>comparingLong(service -> choices(uses, service))
            .thenComparingLong(service -> -Use.wanted(service).getMemoryBytes())
            .thenComparingLong(service -> -Use.wanted(service).getNanoCpus());
    for (var service : state.services().values().stream().sorted(mostConstrainedFirst).toList()) {
      var asked = NodeRequirements.of(service);
      var suitable = uses.stream().filter(use -> asked.refusalOf(use.node) == null).toList();
      for (var task : state.tasksOfService(service.getId())) {
        if (is(task, TaskState.TASK_STATE_PENDING)) {
          best(suitable, service, asked.spreadOver())
              .ifPresent(use -> {
                use.services.add(service);
                chosen.put(task.getId(), use.node.getId());
              });
        }
      }
    }
    return chosen;
  }

  private static long choices(List<Use> uses, Service service) {
    var asked = NodeRequirements.of(service);
    return uses.stream()
        .filter(use -> asked.refusalOf(use.node) == null && use.hasRoom(service))
        .count();
  }

  private Optional<Use> best(List<Use> uses, Service service, List<String> labels) {
    if (labels.isEmpty()) {
      return uses.stream().filter(use -> use.hasRoom(service)).min(order(service));
    }
    var byValue =
        uses.stream()
            .collect(
                Collectors.groupingBy(
                    use -> SpreadLabels.values(use.node, labels).getFirst(),
                    TreeMap::new,
                    Collectors.toList()));
    return byValue.values().stream()
        .sorted(
            Comparator.comparingLong(
                some -> some.stream().mapToLong(use -> use.copies(service)).sum()))
        .flatMap(some -> best(some, service, labels.subList(1, labels.size())).stream())
        .findFirst();
  }

  private Comparator<Use> order(Service service) {
    var byUse =
        Comparator.<Use>comparingDouble(use -> use.load(service))
            .thenComparingInt(use -> use.services.size());
    var packs =
        service.getSpec().getTaskTemplate().getPlacement().getStrategy()
            == PlacementStrategy.PLACEMENT_STRATEGY_BINPACK;
    return Comparator.<Use>comparingLong(use -> failures(service, use.node))
        .thenComparing(
            packs
                ? byUse.reversed()
                : Comparator.<Use>comparingLong(use -> use.copies(service)).thenComparing(byUse))
        .thenComparing(use -> use.node.getId());
  }

  private long failures(Service service, Node node) {
    var failures =
        state.tasksOfServiceOnNode(service.getId(), node.getId()).stream()
            .filter(task -> is(task, TaskState.TASK_STATE_FAILED))
            .count();
    return failures < NodeReservations.FAILURES_MIN ? 0 : failures;
  }
}
