package dev.skein.overlay.wiring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.BlockedConnection;
import org.junit.jupiter.api.Test;

final class BlockedConnectionsTest {
  private final BlockedConnections blocked = new BlockedConnections();

  @Test
  void aPortScanDisplacesNothing() {
    blocked.add(metadata("other"), 0);
    for (var port = 1; port < 1000; port++) {
      blocked.add(BlockedConnection.newBuilder().setTaskId("scanner").setPort(port).build(), 0);
    }
    blocked.add(metadata("scanner"), 0);

    assertThat(blocked.recent(0))
        .hasSize(BlockedConnections.PORTS_PER_TASK_MAX + 2)
        .contains(metadata("other"), metadata("scanner"));
  }

  @Test
  void theLatestEntriesStay() {
    for (var task = 0; task <= BlockedConnections.ENTRIES_MAX; task++) {
      blocked.add(metadata("t" + task), 0);
    }
    blocked.add(metadata("t1"), 1);

    assertThat(blocked.recent(1))
        .hasSize(BlockedConnections.ENTRIES_MAX)
        .doesNotContain(metadata("t0"));
    assertThat(blocked.recent(BlockedConnections.MEMORY.toNanos())).containsExactly(metadata("t1"));
  }

  private static BlockedConnection metadata(String task) {
    return BlockedConnection.newBuilder().setTaskId(task).setMetadata(true).build();
  }
}
