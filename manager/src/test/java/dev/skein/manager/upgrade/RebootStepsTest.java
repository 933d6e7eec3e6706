package dev.skein.manager.upgrade;

import static dev.skein.manager.plan.World.replicated;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_ACTIVE;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_DRAIN;
import static dev.skein.proto.v1.NodeAvailability.NODE_AVAILABILITY_PAUSE;
import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_COMPLETED;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_DRAINING;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_FAILED;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_REBOOTING;
import static dev.skein.proto.v1.RebootState.REBOOT_STATE_STOPPED;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.DisruptionBudget;
import dev.skein.manager.upgrade.admission.ChangeReboot;
import dev.skein.manager.upgrade.admission.UpgradeAdmission;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.GlobalMode;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Reboot;
import dev.skein.proto.v1.RebootRequest;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpgradeState;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Reboots with the real planners. The manager `a` leads, and is alone until other nodes join.
class RebootStepsTest {
  private static final Duration OVERDUE = Duration.ofMinutes(11);

  private final World world = VolumeWorld.create("a");
  private final Set<String> reachable = new HashSet<>();
  private final List<String> rebooted = new ArrayList<>();
  private Predicate<Task> stuck = _ -> false;
  private boolean isNewLeader;

  @BeforeEach
  void oneManager() {
    managers("a");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
  void eachNodeRebootsOnceAndInOrderWithinTheBudgetsWhileTasksAreSlow(int seed) throws Rejection {
    managers("b", "c");
    workers("w");
    var agent = replicated("agent", 1);
    agent.getModeBuilder().setGlobal(GlobalMode.getDefaultInstance());
    var db = VolumeWorld.stateful("db", "data");
    db.getModeBuilder().getReplicatedBuilder().setReplicas(3);
    world.create(replicated("web", 7).setMaxUnavailable(1)).create(agent);
    world.create(startFirst(replicated("api", 2))).create(db.setMaxUnavailable(1)).work();
    var homes = homes("db");
    var specs = world.state().nodes().values().stream().map(Node::getSpec).toList();
    var random = new Random(seed);
    stuck = _ -> random.nextInt(4) > 0;
    start();
    for (var round = 0; round < 2_000 && Reboots.isRunning(reboot()); round++) {
      if (random.nextInt(10) == 0) {
        world.changeLeader();
      }
      round();
      if (isOrdered() && random.nextBoolean()) {
        assertThat(world.running("web")).hasSize(7);
        var name = reboot().getNodeId();
        shutDown(name);
        assertThat(missing("db")).isLessThanOrEqualTo(1);
        boot(name);
      }
      assertThat(List.of(missing("web"), missing("db"))).allMatch(count -> count <= 1);
      assertThat(missing("api")).isZero();
      assertThat(world.running("agent")).hasSizeGreaterThanOrEqualTo(3);
    }
    assertThat(reboot().getState()).as(reboot().getMessage()).isEqualTo(REBOOT_STATE_COMPLETED);
    assertThat(reboot().getMessage()).contains("skein swarm rebalance");
    assertThat(rebooted).containsExactly("w", "b", "c", "a");
    assertThat(homes("db")).isEqualTo(homes);
    assertThat(world.running("agent")).hasSize(4);
    assertThat(world.state().nodes().values()).map(Node::getSpec).isEqualTo(specs);
  }

  @Test
  void aSingleNodeSaysWhatStopsAndRebootsWithoutWaitingForTheDrain() throws Rejection {
    world.create(replicated("web", 3).setMaxUnavailable(1)).work();
    assertThat(start()).anyMatch(it -> it.contains("one node")).anyMatch(it -> it.contains("web"));
    assertThat(finish().getState()).isEqualTo(REBOOT_STATE_COMPLETED);
    assertThat(world.running("web")).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({"1,false", "5,false", "9,false", "15,false", "90,false", "90,true"})
  void aJobWithALongGracePeriodIsStoppedInTimeForTheReboot(int minutes, boolean isDrained)
      throws Rejection {
    var grace = Duration.ofMinutes(minutes);
    var job = replicated("sum", 0);
    job.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(1).setMaxConcurrent(1);
    job.getTaskTemplateBuilder().getContainerSpecBuilder().setStopGracePeriod(Times.proto(grace));
    world.create(job).work();
    workers("w");
    if (isDrained) {
      world.drain("a").work();
    }
    start("a");
    while (round().getState() != REBOOT_STATE_FAILED && homes("sum").contains("a")) {
      world.pass(Duration.ofSeconds(5));
    }
    var left = Duration.between(world.now(), Reboots.deadline(reboot()));
    assertThat(left).isGreaterThan(Duration.ofMinutes(Math.min(minutes, 9)));
    assertThat(finish().getState()).isEqualTo(REBOOT_STATE_COMPLETED);
  }

  @Test
  void boundReplicasStopOnlyWithinTheirBudget() throws Rejection {
    workers("w");
    world.create(startFirst(boundTo("w", "cache", 2)).setMaxUnavailable(1)).work();
    assertThatThrownBy(() -> start("w")).hasMessageContaining("service cache, and its --max-unav");
    world.update("cache", spec -> spec.setMaxUnavailable(2));
    assertThat(start("w")).singleElement().asString().contains("cache on node w stop until");
    assertThat(finish().getState()).isEqualTo(REBOOT_STATE_COMPLETED);
    assertThat(homes("cache")).containsExactly("w", "w");
  }

  @Test
  void aDrainThatCannotEndNeverPassesItsDeadlineAndGivesTheNodeBack() throws Rejection {
    workers("w");
    world.create(replicated("web", 6).setMaxUnavailable(1)).work();
    edit("w", node -> node.getSpecBuilder().setDrainDeadline(Times.proto(Duration.ZERO)));
    var spec = node("w").getSpec();
    stuck = task -> task.getNodeId().equals("a");
    start("w");
    assertThat(rest().getMessage()).startsWith("w: waiting: service web");
    world.pass(OVERDUE);
    assertThat(rest().getState()).isEqualTo(REBOOT_STATE_FAILED);
    assertThat(reboot().getMessage()).endsWith("Not rebooted: w.");
    assertThat(missing("web")).isEqualTo(1);
    assertThat(node("w").getSpec()).isEqualTo(spec);
  }

  @Test
  void aPausedNodeStaysPausedAndADrainedNodeStaysDrained() throws Rejection {
    workers("p", "q");
    world.availability("p", NODE_AVAILABILITY_PAUSE).drain("q");
    start("p", "q");
    finish();
    assertThat(rebooted).containsExactly("p", "q");
    assertThat(node("p").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_PAUSE);
    assertThat(node("q").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_DRAIN);
  }

  @Test
  void aUsersAvailabilityEndsTheRebootBeforeTheOrderAndIsKeptAfterIt() throws Rejection {
    workers("w");
    start("w");
    round();
    world.availability("w", NODE_AVAILABILITY_ACTIVE);
    assertThat(rest().getState()).isEqualTo(REBOOT_STATE_STOPPED);
    assertThat(node("w").getSpec().hasDrainDeadline()).isFalse();
    start("w");
    rest();
    world.availability("w", NODE_AVAILABILITY_PAUSE);
    assertThat(finish().getState()).isEqualTo(REBOOT_STATE_COMPLETED);
    assertThat(node("w").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_PAUSE);
  }

  @Test
  void aStopEndsADrainAtOnceAndLetsAnOrderedNodeFinish() throws Rejection {
    workers("w");
    start();
    assertThat(round().getState()).isEqualTo(REBOOT_STATE_DRAINING);
    stop();
    assertThat(rest().getMessage()).isEqualTo("Stopped on request. Not rebooted: w a.");
    start();
    rest();
    stop();
    assertThat(finish().getMessage()).isEqualTo("Stopped on request. Not rebooted: a.");
    assertThat(node("w").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_ACTIVE);
    assertThat(alarms()).isEmpty();
  }

  @Test
  void aNodeThatStaysAwayRaisesAlarmsOnlyAfterItsTime() throws Rejection {
    managers("b", "c");
    world.create(boundTo("b", "cache", 1)).work();
    start("b");
    rest();
    assertThat(alarms()).isEmpty();
    shutDown("b");
    assertThat(ProblemFinder.ofState(world.state(), world.now())).hasSize(2);
    assertThat(alarms()).isEmpty();
    world.pass(OVERDUE);
    isNewLeader = true;
    assertThat(rest().getState()).isEqualTo(REBOOT_STATE_REBOOTING);
    isNewLeader = false;
    assertThat(rest().getMessage()).contains("Stopped at b: it has not come back");
    assertThat(alarms()).contains("reboot-failed/reboot", "node-down/b", "replicas-failing/cache");
    boot("b");
    assertThat(world.work().running("cache")).hasSize(1);
    stop();
    assertThat(alarms()).isEmpty();
  }

  @Test
  void theOtherOfTwoManagersRaisesNoAlarmWithinTheTime() throws Rejection {
    managers("b");
    assertThat(start("b")).singleElement().asString().contains("fewer than three managers");
    rest();
    var since = world.now();
    assertThat(ProblemFinder.withoutQuorum(world.state(), "a", since, since))
        .isNotEmpty()
        .allMatch(Problem::hasMutedUntil);
    assertThat(ProblemFinder.withoutQuorum(world.state(), "a", since, since.plus(OVERDUE)))
        .noneMatch(Problem::hasMutedUntil);
  }

  @Test
  void aRestartOfTheDaemonIsNoRebootAndAFailedCommandEndsTheRun() throws Rejection {
    start();
    rest();
    world.nodeState("a", NODE_STATE_DOWN).nodeState("a", NODE_STATE_READY);
    assertThat(rest().getState()).isEqualTo(REBOOT_STATE_REBOOTING);
    describe("a", it -> it.getBootBuilder().setFailedRebootId(reboot().getId()).setFailure("no."));
    assertThat(rest().getMessage()).isEqualTo("Stopped at a: no. Not rebooted: a.");
    assertThat(node("a").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_ACTIVE);
  }

  @Test
  void aNodeStaysDrainedUntilItHasItsCapabilities() throws Rejection {
    start();
    rest();
    boot("a");
    describe("a", it -> it.getCapabilitiesBuilder(0).setAvailable(false).setReason("broken"));
    assertThat(rest().getMessage()).isEqualTo("a: waiting: it lacks 'process' (broken)");
    assertThat(node("a").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_DRAIN);
    describe("a", it -> it.getCapabilitiesBuilder(0).setAvailable(true));
    assertThat(rest().getMessage()).isEqualTo("Done.");
  }

  @Test
  void aManagerWaitsForTheQuorumAndANodeForItsVolumeJobs() throws Rejection {
    world.create(VolumeWorld.stateful("db", "data")).work();
    managers("b", "c");
    start("a");
    reachable.remove("c");
    assertThat(rest().getMessage()).contains("would lose the quorum");
    reachable.add("c");
    var move = VolumeWorld.draft("j", VolumeJobType.VOLUME_JOB_TYPE_MOVE, "b");
    VolumeWorld.begin(world, move, "a", "data");
    assertThat(rest().getMessage()).startsWith("a: waiting: the move of volume data");
    assertThat(node("a").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_ACTIVE);
  }

  @Test
  void aDiskThatTheDrainDiscardsIsAnnounced() throws Rejection {
    var spec = replicated("erp", 1).setVolumeDiscard(true);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setSystem(true);
    var task = world.create(spec).work().slot("erp", 1);
    var status = task.getStatus().toBuilder();
    status.getContainerStatusBuilder().setContainerId("c");
    world.change(ChangeSets.status(task, status.build()));
    workers("w");
    assertThat(start("a")).anyMatch(it -> it.startsWith("the disk of erp.1 is discarded"));
  }

  @Test
  void filesThatEndWithTheirTasksAreAnnounced() throws Rejection {
    var spec = replicated("cache", 1);
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setType(MountType.MOUNT_TYPE_TMPFS).setTarget("/hot");
    container.addMountsBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setTarget("/cold");
    world.create(spec).create(VolumeWorld.stateful("db", "data")).work();
    workers("w");
    assertThat(ask(RebootRequest.newBuilder().addNodes("w"))).isEmpty();
    finish();
    assertThat(start("a"))
        .filteredOn(it -> it.contains("loses"))
        .singleElement()
        .asString()
        .startsWith("service cache loses what it has written to /hot, /cold,");
  }

  @Test
  void anEphemeralNodeIsKeptUntilItsTimeIsOver() throws Rejection {
    workers("w");
    var after = Times.proto(Duration.ofSeconds(5));
    edit("w", node -> node.getSpecBuilder().setEphemeral(true).setEphemeralAfter(after));
    assertThat(start("w"))
        .singleElement()
        .asString()
        .startsWith("node w is ephemeral")
        .contains("wait");
    rest();
    shutDown("w");
    edit("w", node -> node.getStatusBuilder().setSince(Times.timestamp(world.now())));
    assertThat(rest().getState()).isEqualTo(REBOOT_STATE_REBOOTING);
    assertThat(world.pass(OVERDUE).state().node("w")).isNull();
    assertThat(rest().getState()).isEqualTo(REBOOT_STATE_FAILED);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "w"})
  void aRestoredBackupNeitherRebootsNorDrains(String name) throws Exception {
    workers("w");
    edit("a", node -> node.getManagerStatusBuilder().setAddr("10.0.0.1:2377"));
    edit("w", node -> node.getManagerStatusBuilder().setRaftId("w").setAddr("10.0.0.2:2377"));
    reachable.add("w");
    start(name);
    assertThat(rest().getState()).isEqualTo(REBOOT_STATE_REBOOTING);
    var backup = ClusterBackup.of(world.state(), world.now());
    var request = RestoreRequest.newBuilder().setDropNodes(true);
    var cluster = RestoredState.cluster(backup, request.build(), world.now(), new SecureRandom());
    // The new manager takes the place of `a`.
    var self = World.aNode("new").toBuilder().setManagerStatus(node("a").getManagerStatus());
    var restored = RestoredState.of(backup, request.clear().build(), cluster, self.build());
    assertThat(Reboots.isRunning(Reboots.of(restored))).isFalse();
    assertThat(restored.nodes().values())
        .hasSize(2)
        .allMatch(node -> NodeStates.isActive(node) && !node.getSpec().hasDrainDeadline());
  }

  @Test
  void theNextTurnWaitsForTheTunnelOfTheRebootedNode() throws Rejection {
    workers("w", "x");
    var cluster = requireNonNull(world.state().cluster()).toBuilder();
    cluster.getSpecBuilder().getTunnelBuilder().setEnabled(true);
    world.change(ChangeSets.update(cluster.setTunnelPhase(TunnelPhase.TUNNEL_PHASE_ON).build()));
    // This link is broken from the start, and so does not count.
    describe("w", it -> it.getTunnelBuilder().setMtu(1420).addUnreachedNodeIds("x"));
    start("w", "x");
    rest();
    boot("w");
    describe("w", it -> it.getTunnelBuilder().clearMtu());
    assertThat(rest().getMessage()).startsWith("w: waiting: no node has answered");
    assertThat(node("w").getSpec().getAvailability()).isEqualTo(NODE_AVAILABILITY_DRAIN);
    describe("w", it -> it.getTunnelBuilder().setMtu(1420));
    // The report of a silent peer comes late.
    assertThat(rest().getMessage()).isEqualTo("w: watching");
    describe("a", it -> it.getTunnelBuilder().addUnreachedNodeIds("w"));
    assertThat(rest().getMessage()).endsWith("it exchanges no encrypted packets with a");
    describe("a", it -> it.getTunnelBuilder().clearUnreachedNodeIds());
    rest();
    assertThat(rest().getNodeId()).isEqualTo("x");
  }

  @Test
  void onlyWhatTheRebootExplainsIsMuted() throws Rejection {
    workers("w", "x");
    world.create(boundTo("w", "cache", 1)).work();
    start("w", "x");
    rest();
    assertThat(muted("w", ""))
        .containsExactlyInAnyOrder(
            "node-down", "manager-unreachable", "runtime-down", "proxy-down");
    assertThat(muted("cache", "cache"))
        .containsExactlyInAnyOrder(
            "replicas-failing", "port-refuses", "route-unanswered", "route-errors");
    shutDown("w");
    boot("w");
    assertThat(rest().getNodeId()).isEqualTo("x");
    assertThat(muted("w", "")).isEmpty();
    assertThat(muted("cache", "cache")).containsExactly("route-errors");
  }

  /// The types of the problems that would be muted for an object.
  private List<String> muted(String name, String service) {
    var problem = Problem.newBuilder().setName(name).setService(service);
    return Stream.of(ProblemType.values())
        .filter(type -> type != ProblemType.UNRECOGNIZED)
        .map(type -> problem.setType(type).build())
        .filter(each -> Reboots.mutedUntil(world.state(), each, world.now()).isPresent())
        .map(each -> Problems.word(each.getType()))
        .toList();
  }

  @Test
  void nothingBeginsIfANodeCannotReboot() {
    workers("down", "dev", "off");
    world.nodeState("down", NODE_STATE_DOWN).drain("off").nodeState("off", NODE_STATE_DOWN);
    describe("dev", it -> it.getBootBuilder().setRefusal("never"));
    assertThatThrownBy(this::start)
        .hasMessageContainingAll("down: it is not ready", "dev: never")
        .hasMessageNotContaining("off:");
  }

  @Test
  void autolockIsAnnouncedAndRebootsAndUpgradesExcludeEachOther() throws Rejection {
    var cluster = requireNonNull(world.state().cluster()).toBuilder().setUnlockKey("key");
    cluster.getUpgradeBuilder().setState(UpgradeState.UPGRADE_STATE_ROLLING);
    world.change(ChangeSets.update(cluster.build()));
    assertThatThrownBy(this::start).hasMessageContaining("an upgrade is running");
    Cluster idle = requireNonNull(world.state().cluster()).toBuilder().clearUpgrade().build();
    world.change(ChangeSets.update(idle));
    assertThat(start()).anyMatch(it -> it.contains("skein swarm unlock"));
    assertThat(rest().getMessage()).contains("skein swarm unlock");
    assertThatThrownBy(() -> UpgradeAdmission.requireIdle(world.state()))
        .hasMessageContaining("a reboot is running");
  }

  @Test
  void aReplicaWithFailoverMovesToItsStandbyOnceThatIsComplete() throws Rejection {
    world.create(VolumeWorld.withStandby("db", "data", true)).work();
    managers("b", "c");
    world.work();
    start("a");
    assertThat(rest().getMessage()).contains("standby of volume data", "is not complete yet");

    VolumeWorld.completeRounds(world);
    assertThat(rest().getMessage()).contains("move of volume data");
    assertThat(homes("db")).containsExactly("a");
    var move = VolumeJobs.unfinished(world.state()).getFirst();
    VolumeWorld.reach(world, move.getId(), VolumeJobPhase.VOLUME_JOB_PHASE_DONE);

    assertThat(finish().getState()).isEqualTo(REBOOT_STATE_COMPLETED);
    assertThat(homes("db")).containsExactly("b");
  }

  private void workers(String... names) {
    for (var name : names) {
      VolumeWorld.join(world, name);
      describe(name, it -> it.getBootBuilder().setId("first"));
    }
  }

  private void managers(String... names) {
    workers(names);
    for (var name : names) {
      edit(name, node -> node.getManagerStatusBuilder().setRaftId(name));
      reachable.add(name);
    }
  }

  private static ServiceSpec.Builder boundTo(String node, String name, int replicas) {
    var spec = replicated(name, replicas);
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==" + node);
    return spec;
  }

  private static ServiceSpec.Builder startFirst(ServiceSpec.Builder spec) {
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    return spec;
  }

  /// Returns the warnings. Without names, all nodes reboot.
  private List<String> start(String... names) throws Rejection {
    return ask(RebootRequest.newBuilder().addAllNodes(List.of(names)).setAll(names.length == 0));
  }

  private void stop() throws Rejection {
    ask(RebootRequest.newBuilder().setStop(true));
  }

  private List<String> ask(RebootRequest.Builder request) throws Rejection {
    var id = "r" + world.state().index();
    var admitted = new ChangeReboot(request.build(), id, world.now()).decide(world.state());
    admitted.changes().forEach(world::change);
    return admitted.warnings();
  }

  private Reboot round() {
    var leader = new RebootSteps.Leader("a", reachable, isNewLeader);
    var changes = new RebootSteps(world.state(), leader, world.now()).next();
    if (!changes.isEmpty()) {
      world.store().commit(ChangeSets.of(world.now(), changes));
    }
    world.workExcept(stuck).pass(Duration.ofSeconds(1));
    return reboot();
  }

  /// Lets 20 seconds pass, in which no machine reboots.
  private Reboot rest() {
    for (var round = 0; round < 20; round++) {
      round();
    }
    return reboot();
  }

  /// Lets the machines follow their orders, for up to a minute in all.
  private Reboot finish() {
    for (var round = 0; round < 60 && Reboots.isRunning(round()); round++) {
      if (isOrdered()) {
        shutDown(reboot().getNodeId());
        boot(reboot().getNodeId());
      }
    }
    return reboot();
  }

  private boolean isOrdered() {
    return reboot().getState() == REBOOT_STATE_REBOOTING
        && node(reboot().getNodeId())
            .getDescription()
            .getBoot()
            .getId()
            .equals(reboot().getBootId());
  }

  private void shutDown(String name) {
    edit(name, node -> node.getStatusBuilder().setShuttingDown(true));
    world.workExcept(task -> !task.getNodeId().equals(name));
    edit(name, node -> node.getStatusBuilder().setShuttingDown(false));
    world.nodeState(name, NODE_STATE_DOWN).settle();
  }

  private void boot(String name) {
    rebooted.add(name);
    describe(name, it -> it.getBootBuilder().setId("boot" + rebooted.size()));
    world.nodeState(name, NODE_STATE_READY);
  }

  private void describe(String name, Consumer<NodeDescription.Builder> change) {
    edit(name, node -> change.accept(node.getDescriptionBuilder()));
  }

  private void edit(String name, Consumer<Node.Builder> change) {
    var node = node(name).toBuilder();
    change.accept(node);
    world.change(ChangeSets.update(node.build()));
  }

  private Node node(String name) {
    return requireNonNull(world.state().node(name));
  }

  private Reboot reboot() {
    return Reboots.of(world.state());
  }

  private long missing(String service) {
    return DisruptionBudget.of(world.state(), world.service(service)).unavailable();
  }

  private List<String> homes(String service) {
    return world.running(service).stream().map(Task::getNodeId).toList();
  }

  private List<String> alarms() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .filter(problem -> !problem.hasMutedUntil())
        .map(Problem::getId)
        .toList();
  }
}
