package dev.skein.manager.floating;

import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_ACTIVE;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_PAUSE;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DISCONNECTED;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.floating.query.FloatingProblems;
import dev.skein.manager.floating.state.ClusterFloating;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.FloatingSettings;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.state.ChangeSets;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The admission of a floating address, the choice of its holder, its job and its problem.
class FloatingAddressTest {
  private static final String ADDRESS = "192.0.2.50";
  private static final List<String> NODES = List.of("n1", "n2", "n3");

  private final World world = new World();

  @BeforeEach
  void start() {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build()));
    for (var name : NODES) {
      edit(
          name,
          node -> {
            node.getStatusBuilder().setAddr("192.0.2." + name.substring(1));
            node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
          });
    }
  }

  private void edit(String name, Consumer<Node.Builder> edit) {
    world.node(
        name,
        node -> {
          edit.accept(node);
          return node;
        });
    world.settle();
  }

  private void update(Consumer<ClusterSpec.Builder> edit) throws Rejection {
    var spec = requireNonNull(world.state().cluster()).getSpec().toBuilder();
    edit.accept(spec);
    var request = UpdateClusterRequest.newBuilder().setSpec(spec).build();
    var admitted =
        new Admission(List::of, new SecureRandom())
            .admit(world.state(), new Mutation.UpdateCluster(request, world.now()));
    world.store().commit(ChangeSets.of(world.now(), admitted.changes()));
    world.settle();
  }

  private void set(String address, String job) throws Rejection {
    update(spec -> spec.setFloating(FloatingSettings.newBuilder().setAddress(address).setJob(job)));
  }

  @Test
  void aCopyLeavesTheAddressToItsOriginal() throws Rejection {
    floatWith("");
    assertThat(holder()).isNotEmpty();
    var copy = world.state().clusterOrEmpty().toBuilder();
    copy.getRestorationBuilder().setCopy(true);

    world.change(ChangeSets.update(copy.build()));

    assertThat(ClusterFloating.holder(world.settle().state()).getNodeId()).isEmpty();
  }

  private void report(String name, boolean held, String refusal) {
    edit(
        name,
        node ->
            node.getDescriptionBuilder()
                .getFloatingBuilder()
                .setAddress(ADDRESS)
                .setHeld(held)
                .setRefusal(refusal));
  }

  /// Leaves the address on n1.
  private void floatWith(String job) throws Rejection {
    set(ADDRESS, job);
    NODES.forEach(name -> report(name, false, ""));
    report("n1", true, "");
  }

  private static ServiceSpec.Builder aJob(String name) {
    var job = World.replicated(name, 0);
    job.getModeBuilder().getGlobalJobBuilder();
    return job;
  }

  private void floatWithAJob() throws Rejection {
    world.create(aJob("assign")).work();
    world.running("assign").forEach(world::complete);
    world.pass(Duration.ofSeconds(1));
    floatWith("assign");
    world.passWorking(Duration.ofSeconds(1));
  }

  private String holder() {
    return ClusterFloating.holder(world.state()).getNodeId();
  }

  private List<String> runningOn() {
    return world.work().running("assign").stream().map(Task::getNodeId).toList();
  }

  private List<String> problems() {
    return FloatingProblems.of(new Observation(world.state(), Map.of(), List.of(), world.now()))
        .stream()
        .map(Problem::getCause)
        .toList();
  }

  @ParameterizedTest
  @CsvSource({
    "2001:db8::1, write one IPv4 address",
    "192.0.2.50/24, write one IPv4 address",
    "::ffff:192.0.2.50, write one IPv4 address",
    "192.0.02.50, write one IPv4 address",
    "example.com, write one IPv4 address",
    "127.0.0.1, loopback",
    "0.0.0.0, reserved",
    "169.254.1.1, link-local",
    "224.0.0.18, multicast",
    "255.255.255.255, reserved",
    "192.0.2.2, the address of node n2"
  })
  void anAddressThatCannotFloatIsRefused(String address, String cause) {
    assertThatThrownBy(() -> set(address, "")).hasMessageContaining(cause);
  }

  @Test
  void onlyAGlobalJobOutsideStacksCanBeNamed() {
    world.create(World.replicated("web", 1)).create(aJob("s_job").putLabels(Stacks.LABEL, "s"));

    assertThatThrownBy(() -> set(ADDRESS, "./move.sh")).hasMessageContaining("name of a service");
    assertThatThrownBy(() -> set(ADDRESS, "web")).hasMessageContaining("mode global-job");
    assertThatThrownBy(() -> set(ADDRESS, "s_job")).hasMessageContaining("belongs to a stack");
    assertThatThrownBy(() -> set("", "web")).hasMessageContaining("needs an address");
  }

  @Test
  void onlyANodeThatSaysItCanHoldTheAddressGetsIt() throws Rejection {
    set(ADDRESS, "");
    report("n1", false, "its daemon does not run as root");
    assertThat(holder()).isEmpty();
    assertThat(problems())
        .containsExactly(
            "No node holds the floating address 192.0.2.50. Node n1 can't: its daemon does not run"
                + " as root.");

    report("n3", false, "");
    assertThat(holder()).isEqualTo("n3");
    assertThat(problems()).hasSize(1);
    report("n3", true, "");
    assertThat(problems()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"down", "drained", "shutting down", "removed", "refusing", "without a proxy"})
  void theAddressLeavesAHolderThatIs(String what) throws Rejection {
    floatWith("");
    var epoch = ClusterFloating.holder(world.state()).getEpoch();

    switch (what) {
      case "down" -> world.nodeState("n1", NODE_STATE_DOWN);
      case "drained" -> world.drain("n1");
      case "shutting down" -> edit("n1", node -> node.getStatusBuilder().setShuttingDown(true));
      case "removed" -> world.removeNode("n1");
      case "refusing" -> report("n1", false, "its interface eth0 is down");
      default -> breakProxy("n1");
    }

    world.settle();
    assertThat(holder()).isEqualTo("n2");
    assertThat(ClusterFloating.holder(world.state()).getEpoch()).isGreaterThan(epoch);
  }

  private void breakProxy(String name) {
    edit(name, node -> node.getDescriptionBuilder().getProxyOutageBuilder().setOverdue(true));
  }

  @Test
  void theHolderKeepsTheAddressWhileItRestartsIsPausedOrHasNoBetterSuccessor() throws Rejection {
    floatWith("");
    var chosen = ClusterFloating.holder(world.state());

    world.nodeState("n1", NODE_STATE_DISCONNECTED).changeLeader().settle();
    world.nodeState("n1", NODE_STATE_READY).availability("n1", NODE_AVAILABILITY_PAUSE).settle();
    edit("n1", node -> node.getDescriptionBuilder().getProxyOutageBuilder().setReason("starts"));
    NODES.reversed().forEach(this::breakProxy);

    assertThat(ClusterFloating.holder(world.state())).isEqualTo(chosen);
  }

  @Test
  void theAddressLeavesAStoppedDaemonBeforeItsNodeIsDown() throws Rejection {
    floatWith("");
    edit(
        "n1",
        node ->
            node.getStatusBuilder()
                .setState(NODE_STATE_DISCONNECTED)
                .setSince(Times.timestamp(world.now()))
                .setRestartUntil(Times.timestamp(world.now().plusSeconds(120))));

    world.pass(ClusterFloating.RESTART_TIME.minusSeconds(1));
    assertThat(holder()).isEqualTo("n1");
    world.pass(Duration.ofSeconds(1));
    assertThat(holder()).isEqualTo("n2");
  }

  @Test
  void aJobThatIsCreatedAfterItIsNamedRunsOnlyOnTheHolder() throws Rejection {
    floatWith("assign");
    assertThat(problems()).singleElement().asString().contains("it does not exist");

    world.create(aJob("assign")).work();

    assertThat(world.state().tasksOfService(world.service("assign").getId()))
        .extracting(Task::getNodeId)
        .containsExactly("n1");
  }

  @Test
  void aFormerJobRunsNowhereUntilItIsNamedAgain() throws Rejection {
    floatWithAJob();
    set(ADDRESS, "");
    world.update(
        "assign",
        spec -> {
          spec.getTaskTemplateBuilder().setForceUpdate(1);
          return spec;
        });
    assertThat(world.work().live("assign")).isEmpty();

    set(ADDRESS, "assign");
    assertThat(runningOn()).containsExactly("n1");
  }

  @Test
  void theAddressNeverGoesBackByItself() throws Rejection {
    floatWith("");
    world.drain("n1").settle().availability("n1", NODE_AVAILABILITY_ACTIVE).settle();

    assertThat(holder()).isEqualTo("n2");
  }

  @Test
  void onlyNodesThatServeRoutesHoldTheAddress() throws Rejection {
    floatWith("");
    world.label("n3", "edge", "1");
    update(spec -> spec.getRoutingBuilder().setNodeLabel("edge"));

    assertThat(holder()).isEqualTo("n3");
  }

  @Test
  void theJobRunsOnceOnEachNewHolderAfterItHasTheAddress() throws Rejection {
    floatWithAJob();
    assertThat(runningOn()).containsExactly("n1");
    var first = world.on("assign", "n1");
    assertThat(
            AssignmentBuilder.full(world.state(), first).getSpec().getContainerSpec().getEnvList())
        .containsExactly("SKEIN_FLOATING_ADDRESS=" + ADDRESS);
    world.complete(first).passWorking(Duration.ofMinutes(5));
    report("n1", false, "");
    report("n1", true, "");
    assertThat(world.changeLeader().work().live("assign")).isEmpty();
    assertThat(problems()).isEmpty();

    world.drain("n1").work();
    assertThat(world.live("assign")).isEmpty();
    report("n2", true, "");
    assertThat(runningOn()).containsExactly("n2");
  }

  @Test
  void aRunThatEndsLateOnAFormerHolderIsFollowedByAnotherOnThePresentOne() throws Rejection {
    floatWithAJob();
    var late = world.on("assign", "n1").getId();
    world.nodeState("n1", NODE_STATE_DOWN);
    report("n2", true, "");
    world.work().complete(world.on("assign", "n2")).pass(Duration.ofSeconds(10));
    assertThat(world.task(late).getDesiredState()).isEqualTo(TaskState.TASK_STATE_SHUTDOWN);
    var run = JobRuns.iteration(world.service("assign"));

    // The leader that records the end has a clock that is far ahead.
    world.elapse(Duration.ofDays(1)).nodeState("n1", NODE_STATE_READY).complete(world.task(late));
    world.elapse(Duration.ofDays(-1)).changeLeader();

    assertThat(runningOn()).containsExactly("n2");
    assertThat(JobRuns.iteration(world.service("assign"))).isEqualTo(run + 1);
  }

  @Test
  void aFailedJobIsAProblemUntilARetryOnTheHolderCompletes() throws Rejection {
    floatWithAJob();
    world.fail(world.on("assign", "n1")).passWorking(Duration.ofSeconds(30));
    assertThat(problems())
        .singleElement()
        .asString()
        .startsWith("Job assign has failed on node n1");
    assertThat(runningOn()).containsExactly("n1");

    world.complete(world.on("assign", "n1"));
    assertThat(problems()).isEmpty();
  }

  @Test
  void aJobThatHangsOrIsRemovedIsAProblem() throws Rejection {
    floatWithAJob();
    assertThat(problems()).isEmpty();
    world.pass(Duration.ofMinutes(1));
    assertThat(problems()).singleElement().asString().contains("has not completed on node n1");

    world.removeService("assign").work();
    assertThat(problems()).singleElement().asString().contains("it does not exist");
    update(spec -> spec.setName("other settings can still change"));
  }

  @Test
  void theHolderSatisfiesTheConstraintsOfTheJob() throws Rejection {
    floatWithAJob();
    world.update(
        "assign",
        spec -> {
          spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==n3");
          return spec;
        });
    report("n3", true, "");

    assertThat(holder()).isEqualTo("n3");
    assertThat(runningOn()).containsExactly("n3");
  }

  @Test
  void withoutTheSettingThereIsNoHolderAndTheJobRunsNowhere() throws Rejection {
    floatWithAJob();
    update(ClusterSpec.Builder::clearFloating);

    assertThat(requireNonNull(world.state().cluster()).hasFloatingHolder()).isFalse();
    assertThat(world.work().live("assign")).isEmpty();
    assertThat(problems()).isEmpty();
  }
}
