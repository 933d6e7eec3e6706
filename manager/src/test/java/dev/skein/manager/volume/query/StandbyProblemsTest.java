package dev.skein.manager.volume.query;

import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_FAILED_OVER;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPLICAS_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_STANDBY_BEHIND;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.PlacementReasons;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.query.ClusterMetrics;
import dev.skein.manager.route.state.RouteAnswers;
import dev.skein.manager.volume.plan.FailoverRules;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class StandbyProblemsTest {
  private final World world = VolumeWorld.create("a");
  private final Map<String, NodeStats> stats = new HashMap<>();
  private final Map<String, VolumeProgress> progress = new HashMap<>();

  @BeforeEach
  void createDatabase() {
    var spec = stateful("db", "data", "log");
    spec.getStandbyBuilder().setEvery(Times.proto(ofSeconds(30)));
    world.create(spec).work();
  }

  private void addStandbyNode() {
    VolumeWorld.join(world, "b");
    world.settle();
    stats.put(standby().getTargetNodeId(), NodeStats.getDefaultInstance());
  }

  private VolumeJob standby() {
    return VolumeStandbys.all(world.state()).getFirst();
  }

  private void completeRound() {
    var job = standby().toBuilder().clearMessage();
    job.getRoundBuilder()
        .setNumber(job.getRound().getNumber() + 1)
        .setInstant(Times.timestamp(world.now()));
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, job.build()));
  }

  private void failRound(String message) {
    world.change(
        ChangeSets.update(Kinds.VOLUME_JOB, standby().toBuilder().setMessage(message).build()));
  }

  private void lose(String node) {
    world.node(
        node,
        edited -> {
          edited
              .getStatusBuilder()
              .setState(NodeState.NODE_STATE_DOWN)
              .setSince(Times.timestamp(world.now()));
          return edited;
        });
    world.settle();
  }

  private List<Problem> problems(ProblemType type) {
    var seen =
        new Observation(
            world.state(), stats, List.of(), RouteAnswers.NONE, () -> progress, world.now());
    return ProblemFinder.of(seen).stream().filter(problem -> problem.getType() == type).toList();
  }

  private List<String> behind() {
    return problems(PROBLEM_TYPE_STANDBY_BEHIND).stream().map(Problem::getCause).toList();
  }

  @Test
  void aStandbyWithoutANodeIsMissing() {
    assertThat(behind())
        .containsExactly("Volume data on node a has no standby: the cluster has no other node.");
  }

  @Test
  void volumesOfOneNameOnTwoNodesHaveAProblemEach() {
    VolumeWorld.join(world, "b");
    var spec = stateful("queue", "spool");
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(2);
    spec.getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    spec.getStandbyBuilder();
    world.create(spec).work();
    assertThat(problems(PROBLEM_TYPE_STANDBY_BEHIND))
        .extracting(Problem::getId)
        .contains("standby-behind/a/spool", "standby-behind/b/spool");
  }

  @Test
  void aFirstCopyIsAProblemOnlyIfItFailsOrWaitsForAnHour() {
    addStandbyNode();
    world.pass(ofMinutes(60));
    assertThat(behind()).isEmpty();
    world.pass(ofMinutes(1));
    assertThat(behind()).singleElement().asString().contains("has not ended in 1h1m");
    progress.put(standby().getId(), VolumeProgress.newBuilder().setActivity("waiting").build());
    assertThat(behind()).hasSize(1);
    progress.put(standby().getId(), VolumeProgress.newBuilder().setBytesDone(1L << 40).build());
    assertThat(behind()).isEmpty();
    failRound("node b: no space left");
    assertThat(behind()).singleElement().asString().contains("has failed: node b: no space left");
  }

  @Test
  void aStandbyIsBehindAfterTwoIntervalsUntilItsNextRound() {
    addStandbyNode();
    completeRound();
    failRound("the freeze took too long");
    world.pass(ofSeconds(90));
    assertThat(behind()).isEmpty();
    world.pass(ofSeconds(1));
    assertThat(behind())
        .containsExactly(
            "Volume data on node a has a standby on node b that is 1m31s old: its rounds fail: the"
                + " freeze took too long.");
    completeRound();
    assertThat(behind()).isEmpty();
  }

  @Test
  void eachVolumeHasAMetricForItsStandbysAge() {
    addStandbyNode();
    completeRound();
    var ages = new ArrayList<String>();
    var metrics =
        new Metrics() {
          @Override
          public void gauge(String name, String help, double value, String... labels) {
            if (name.equals("skein_volume_standby_age_seconds")) {
              ages.add(String.join(" ", labels) + " " + value);
            }
          }

          @Override
          public void counter(String name, String help, double value, String... labels) {}

          @Override
          public void histogram(
              String name, String help, LatencyHistogram value, String... labels) {}
        };
    ClusterMetrics.report(metrics, world.state(), world.now().plusSeconds(7));
    assertThat(ages)
        .containsExactly("volume data owner a standby b 7.0", "volume log owner a standby b 7.0");
  }

  @Test
  void aNewLeaderWaitsForTheReportOfTheStandbysNode() {
    addStandbyNode();
    completeRound();
    world.pass(ofMinutes(10));
    assertThat(behind()).hasSize(1);
    stats.clear();
    assertThat(behind()).isEmpty();
  }

  @Test
  void aStandbyThatCanNotTakeOverIsAProblemAtOnce() {
    addStandbyNode();
    completeRound();
    world.drain("b");
    assertThat(behind()).isEmpty();
    world.nodeState("b", NodeState.NODE_STATE_DISCONNECTED);
    assertThat(behind()).singleElement().asString().contains("not ready");
    lose("b");
    assertThat(behind()).singleElement().asString().endsWith("node b is down.");
  }

  @Test
  void aLostStandbyFollowsFromItsNode() {
    addStandbyNode();
    completeRound();
    lose("b");
    assertThat(problems(PROBLEM_TYPE_STANDBY_BEHIND).getFirst().getCausedBy())
        .isEqualTo("node-down/b");
  }

  @Test
  void aReplicaThatWaitsNamesItsStandbyAndTheCommand() {
    addStandbyNode();
    completeRound();
    world.pass(ofSeconds(12));
    lose("a");
    world.pass(ofMinutes(2));

    assertThat(behind()).isEmpty();
    assertThat(world.slot("db", 1).getStatus().getErr())
        .contains("\"skein volume failover data\" takes the standby on node b, which was 12s old");
    assertThat(problems(PROBLEM_TYPE_REPLICAS_FAILING).getFirst().getRepair())
        .contains("automatic failover is off", "skein volume failover data", "is 2m12s old");
    // The nodes' refusals would advise a move, or a start without the data.
    assertThat(new PlacementReasons(world.state()).refusals(world.slot("db", 1))).isEmpty();
  }

  @Test
  void aFailoverIsListedForAnHourWithItsLoss() throws Exception {
    addStandbyNode();
    completeRound();
    world.pass(ofSeconds(12));
    lose("a");
    var owner = standby().getSourceNodeId();
    var job = FailoverRules.begin(world.state(), owner, "data", world.now()).job();
    var done = VolumeJobs.entering(job, VolumeJobPhase.VOLUME_JOB_PHASE_DONE, world.now());
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, done.setId("f").build()));

    world.elapse(ofMinutes(59));
    assertThat(problems(PROBLEM_TYPE_FAILED_OVER))
        .singleElement()
        .returns("failed-over/a/data", Problem::getId)
        .returns("", Problem::getCausedBy)
        .extracting(Problem::getText)
        .asString()
        .contains(
            "from node a to node b",
            "If the tasks there ran on",
            "12s of writes",
            "skein cp --old volume:9b36e0ac5974:/.");
    world.elapse(ofMinutes(1));
    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).isEmpty();
  }

  @Test
  void aFailoverIsNoLongerListedOnceItsVolumesAreDeleted() throws Exception {
    failOverAndRemoveTheService();
    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).as("the volumes remain").hasSize(1);

    list("b");
    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).isEmpty();

    world.elapse(ofSeconds(1)).create(stateful("db", "data", "log"));
    list("b", "data", "log");
    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).as("these are new volumes").isEmpty();
  }

  @ParameterizedTest
  @EnumSource(names = {"NODE_STATE_UNKNOWN", "NODE_STATE_DISCONNECTED", "NODE_STATE_DOWN"})
  void aFailoverOfDeletedVolumesDoesNotReturnWhenTheirNodeFails(NodeState state) throws Exception {
    failOverAndRemoveTheService();
    list("b");

    world.nodeState("b", state);

    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).isEmpty();
  }

  @Test
  void aFailoverOfDeletedVolumesDoesNotReturnWhenTheirNodeIsRemoved() throws Exception {
    failOverAndRemoveTheService();
    list("b");

    world.change(ChangeSets.remove(Kinds.NODE, "b"));

    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).isEmpty();
  }

  @Test
  void aFailoverOfDeletedVolumesDoesNotReturnWhenTheirNodeLacksADisk() throws Exception {
    failOverAndRemoveTheService();
    list("b");

    var names = NodeVolumeNames.newBuilder().setIncomplete(true);
    world.node("b", it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));

    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).isEmpty();
  }

  @Test
  void aFailoverStaysListedWhileTheNodeWithItsVolumesIsDown() throws Exception {
    failOverAndRemoveTheService();

    world.nodeState("b", NodeState.NODE_STATE_DOWN);

    assertThat(problems(PROBLEM_TYPE_FAILED_OVER)).hasSize(1);
  }

  private void failOverAndRemoveTheService() throws Exception {
    addStandbyNode();
    completeRound();
    list("a", "data", "log");
    list("b", "data", "log");
    lose("a");
    var job = FailoverRules.begin(world.state(), "a", "data", world.now()).job();
    var done = VolumeJobs.entering(job, VolumeJobPhase.VOLUME_JOB_PHASE_DONE, world.now());
    world.change(ChangeSets.create(Kinds.VOLUME_JOB, done.setId("f").build()));
    world.tasks("db").forEach(task -> world.change(ChangeSets.remove(Kinds.TASK, task.getId())));
    world.change(ChangeSets.remove(Kinds.SERVICE, "db"));
  }

  private void list(String node, String... volumes) {
    var names = NodeVolumeNames.newBuilder().addAllWithData(List.of(volumes));
    world.node(node, it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
  }

  @Test
  void aStandbyOnAManagerThatTheQuorumNeedsIsARisk() {
    addStandbyNode();
    completeRound();
    assertThat(problems(ProblemType.PROBLEM_TYPE_FREEZE_RISK)).isEmpty();

    world.node("b", node -> node.setManagerStatus(ManagerStatus.newBuilder().setRaftId("b")));

    assertThat(problems(ProblemType.PROBLEM_TYPE_FREEZE_RISK).getFirst().getText())
        .contains("If node b fails", "witness");
  }
}
