package dev.skein.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.Bootstrap;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Node;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.StoreException;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class FirstChangeTest {
  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");

  private final InMemoryStore store = new InMemoryStore();
  private final AtomicInteger attempts = new AtomicInteger();

  @Test
  void aForcedNewClusterKeepsWhatItsPlannersChangeMeanwhile() throws Exception {
    var cluster = Cluster.newBuilder().setId("c1").setFeatureLevel(FeatureLevels.PROGRAM).build();
    store.commit(
        ChangeSets.of(
            NOW,
            ChangeSets.create(cluster),
            ChangeSets.create(manager("m1")),
            ChangeSets.create(manager("m2"))));

    FirstChange.commit(
        store,
        state -> {
          if (attempts.incrementAndGet() == 1) {
            var changed = state.cluster().toBuilder();
            changed.getSpecBuilder().setName("meanwhile");
            store.commit(ChangeSets.of(NOW, ChangeSets.update(changed.build())));
          }
          var spec = ClusterSpec.getDefaultInstance();
          return Optional.of(Bootstrap.aloneAgain(state, spec, manager("m1"), false, NOW));
        });

    assertThat(attempts).hasValue(2);
    assertThat(store.state().managers()).map(Node::getId).containsExactly("m1");
    assertThat(store.state().cluster().getSpec().getName()).isEqualTo("meanwhile");
  }

  @Test
  void aChangeThatIsTooLargeIsNotRepeated() {
    var node = manager("m1").toBuilder();
    node.getSpecBuilder().setName("x".repeat(32 << 20));
    var huge = ChangeSets.of(NOW, ChangeSets.create(node.build()));

    assertThatThrownBy(() ->
            FirstChange.commit(
                store,
                _ -> {
                  attempts.incrementAndGet();
                  return Optional.of(huge);
                }))
        .hasCauseInstanceOf(StoreException.TooLargeException.class);
    assertThat(attempts).hasValue(1);
  }

  private static Node manager(String id) {
    return Node.newBuilder()
        .setId(id)
        .setManagerStatus(ManagerStatus.newBuilder().setRaftId("r-" + id))
        .build();
  }
}
