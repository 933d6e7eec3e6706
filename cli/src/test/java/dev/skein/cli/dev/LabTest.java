package dev.skein.cli.dev;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.LabAnswer;
import dev.skein.proto.v1.LabPulse;
import dev.skein.proto.v1.LabView;
import dev.skein.proto.v1.Moment;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// What the gateway makes of its looks at three managers, of which m1 leads, and of answers.
class LabTest {
  private static final List<String> NAMES = List.of("m1", "m2", "m3");

  private Instant now = Instant.EPOCH;
  private final ClusterTimeline timeline = new ClusterTimeline(() -> now);
  private int read;

  @BeforeEach
  void begin() {
    NAMES.forEach(name -> timeline.add(name, true, "running", pulse(name.equals("m1") ? 1 : 0)));
    timeline.begin();
    list("", 3, "m1", "m2", "m3");
    assertThat(news()).containsOnly("");
    assertThat(timeline.moments())
        .extracting(Moment::getState)
        .containsExactly("m1 leads", "leader", "manager", "manager", "3/3");
  }

  private static LabPulse pulse(long term) {
    return LabPulse.newBuilder().setManager(true).setConnected(true).setLeadingTerm(term).build();
  }

  /// The leader lists the service `web` with a running task on each of these nodes.
  private void list(String down, int wanted, String... places) {
    var nodes = new ArrayList<Node>();
    for (var name : NAMES) {
      var node = Node.newBuilder().setId(name);
      node.getDescriptionBuilder().setHostname(name);
      node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
      node.getStatusBuilder()
          .setState(name.equals(down) ? NodeState.NODE_STATE_DOWN : NodeState.NODE_STATE_READY);
      nodes.add(node.build());
    }
    var service = Service.newBuilder().setId("1");
    service
        .getSpecBuilder()
        .setName("web")
        .getModeBuilder()
        .getReplicatedBuilder()
        .setReplicas(wanted);
    var tasks = new ArrayList<Task>();
    for (var place : places) {
      var task = Task.newBuilder().setServiceId("1").setNodeId(place);
      task.getStatusBuilder().setState(TaskState.TASK_STATE_RUNNING);
      tasks.add(task.build());
    }
    timeline.listed(nodes, List.of(service.build()), tasks);
  }

  private List<String> news() {
    var all = timeline.moments().stream().map(Moment::getText).toList();
    var news = all.subList(read, all.size());
    read = all.size();
    return news;
  }

  @Test
  void aKilledLeaderIsFollowedByAnElectionAndHealing() {
    timeline.process("m1", "stopped");
    assertThat(news())
        .containsExactly(
            "m1 was killed, or has ended.",
            "No manager leads, so changes wait for an election.",
            "web runs 2 of 3 replicas.");
    assertThat(timeline.moments().getLast().getCondition()).isEqualTo(CONDITION_DEGRADED);

    now = now.plusMillis(400);
    timeline.pulse("m2", pulse(2));
    // The new leader still lists the task of the dead node as running.
    list("", 3, "m1", "m2", "m3");
    assertThat(news())
        .containsExactly("m2 was elected, 0.4 s after the leader was lost.", "m2 is the leader.");

    now = now.plusSeconds(15);
    list("m1", 3, "m2", "m2", "m3");
    assertThat(news())
        .containsExactly(
            "m1 was marked down by the leader, 15.4 s after it was lost.",
            "web has healed, 15.4 s after it lost a replica.");

    timeline.process("m1", "running");
    timeline.pulse("m1", pulse(0));
    list("", 3, "m2", "m2", "m3");
    assertThat(news())
        .containsExactly(
            "m1 starts, and looks for a leader.",
            "m1 is back as a manager, 15.4 s after it was lost.");
    assertThat(timeline.members())
        .extracting(LabView.Member::getRole)
        .containsExactly("manager", "leader", "manager");
  }

  @Test
  void twoLostManagersAreNoQuorum() {
    timeline.process("m1", "paused");
    timeline.process("m3", "stopped");
    assertThat(news())
        .contains("m1 is frozen.", "Only 1 of 3 managers can vote, so nothing can be changed.");
  }

  @Test
  void aLeaderThatIsCutOffDoesNotHideItsSuccessor() {
    timeline.pulse("m3", pulse(2));
    assertThat(news()).containsExactly("m3 was elected.", "m1 is a manager.", "m3 is the leader.");
  }

  @Test
  void scalingIsNoFailure() {
    list("", 4, "m1", "m2", "m3");
    list("", 4, "m1", "m2", "m3", "m3");
    assertThat(timeline.moments().subList(read, read + 2))
        .extracting(Moment::getCondition)
        .containsExactly(CONDITION_CHANGING, CONDITION_HEALTHY);
  }

  @Test
  void theOldestMomentsGoButEachSubjectKeepsItsState() {
    for (var i = 0; i < 2 * ClusterTimeline.MOMENTS_MAX; i++) {
      list("", 10 + i);
    }
    assertThat(timeline.moments()).hasSize(ClusterTimeline.MOMENTS_MAX);
    assertThat(timeline.moments().subList(0, 5))
        .extracting(Moment::getName)
        .containsExactly("cluster", "m1", "m2", "m3", "web");
  }

  @Test
  void anAnswerIsOneLineAndNeverAFlag() throws IOException {
    var answer = LabAnswer.newBuilder().setDiagnosis("--give-up");
    assertThat(LabExercises.submission(answer.build()))
        .containsExactly("submit", "--diagnosis=--give-up");
    for (var bad : List.of("a\0", "a\nb", "a".repeat(4001))) {
      assertThatThrownBy(() -> LabExercises.submission(answer.setDiagnosis(bad).build()))
          .hasMessageContaining("one line of at most 4000");
    }
  }
}
