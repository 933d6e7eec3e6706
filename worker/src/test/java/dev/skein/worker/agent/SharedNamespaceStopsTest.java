package dev.skein.worker.agent;

import static dev.skein.proto.v1.TaskState.TASK_STATE_FAILED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_SHUTDOWN;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.worker.agent.task.WorkerTask;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class SharedNamespaceStopsTest {
  private final Map<String, WorkerTask> tasks = new HashMap<>();
  private final SharedNamespaceStops joined = new SharedNamespaceStops(tasks);

  private WorkerTask put(String id, String owner, TaskState state) {
    var assigned = AssignedTask.newBuilder();
    assigned.getTaskBuilder().setId(id).getNamespaceOwnersBuilder().setNetwork(owner);
    var status = TaskStatus.newBuilder().setState(state).build();
    var task = WorkerTask.idle(assigned.build(), status, TASK_STATE_RUNNING);
    tasks.put(id, task);
    joined.keep(task);
    return task;
  }

  @Test
  void anOwnerStopsOnlyAfterItsJoiner() {
    var owner = put("vpn", "", TASK_STATE_RUNNING);
    put("app", "vpn", TASK_STATE_RUNNING);
    assertThat(joined.holdsStop("app")).isFalse();
    assertThat(joined.holdsStop("vpn")).isTrue();
    assertThat(joined.released()).isEmpty();

    put("app", "vpn", TASK_STATE_SHUTDOWN);
    assertThat(joined.released()).containsExactly(owner);
    assertThat(joined.released()).isEmpty();
  }

  @Test
  void aJoinerMustStopOnceItsOwnerHasEnded() {
    put("vpn", "", TASK_STATE_RUNNING);
    var joiner = put("app", "vpn", TASK_STATE_RUNNING);
    assertThat(joined.orphan()).isNull();

    put("vpn", "", TASK_STATE_FAILED);
    assertThat(joined.orphan()).isEqualTo(joiner);
  }
}
