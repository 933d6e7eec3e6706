package dev.skein.manager.leader;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(50) // Less than the longest rest.
class LeaderThreadTest {
  private final InMemoryStore store = new InMemoryStore();
  private final ClusterState seen = store.state();
  private final CompletableFuture<Boolean> goesOn = new CompletableFuture<>();

  private Thread startWaiting() {
    return Thread.ofVirtual().start(() -> goesOn.complete(LeaderThread.awaitChange(store, seen)));
  }

  private Thread awaitRest() throws InterruptedException {
    var thread = startWaiting();
    while (thread.getState() != Thread.State.TIMED_WAITING) {
      assertThat(thread.join(Duration.ofMillis(1))).as("has ended").isFalse();
    }
    return thread;
  }

  private void change() {
    var spec = AlertChannelSpec.newBuilder().setName("ops");
    var channel = AlertChannel.newBuilder().setId("c1").setSpec(spec).build();
    store
        .propose(ChangeSets.of(Instant.EPOCH, ChangeSets.create(Kinds.ALERT_CHANNEL, channel)))
        .join();
  }

  @Test
  void aCommitEndsTheRest() throws Exception {
    var _ = awaitRest();
    change();
    assertThat(goesOn.get()).isTrue();
  }

  @Test
  void aCommitJustBeforeTheRestIsNotMissed() throws Exception {
    change();
    var _ = startWaiting();
    assertThat(goesOn.get()).isTrue();
  }

  @Test
  void theEndOfTheLeadershipEndsTheRest() throws Exception {
    awaitRest().interrupt();
    assertThat(goesOn.get()).isFalse();
  }
}
