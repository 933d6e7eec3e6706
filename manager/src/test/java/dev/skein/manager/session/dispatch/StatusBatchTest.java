package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusChange;
import java.time.Instant;
import org.junit.jupiter.api.Test;

final class StatusBatchTest {

  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
  private static final long ENDLESS = 1;
  private static final long OTHER = 2;

  @Test
  void aNodeThatReportsMoreThanAGroupHoldsUpNobodysAcknowledgementButItsOwn() {
    var batch = new StatusBatch();
    batch.add(running("other", "n2"), NOW);
    batch.acknowledge(OTHER, "n2", 7, NOW);
    for (var i = 0; i <= StatusBatch.CHANGES_MAX; i++) {
      batch.add(running("t" + i, "n1"), NOW);
    }
    batch.acknowledge(ENDLESS, "n1", 8, NOW);

    assertThat(batch.next(NOW)).isNotNull();
    assertThat(batch.committed()).containsExactly(new StatusBatch.Ack(OTHER, 7));
    assertThat(batch.next(NOW)).isNotNull();
    assertThat(batch.committed()).containsExactly(new StatusBatch.Ack(ENDLESS, 8));
  }

  private static TaskStatusChange running(String task, String node) {
    return TaskStatusChange.newBuilder()
        .setTaskId(task)
        .setNodeId(node)
        .setStatus(TaskStatus.newBuilder().setState(TaskState.TASK_STATE_RUNNING))
        .build();
  }
}
