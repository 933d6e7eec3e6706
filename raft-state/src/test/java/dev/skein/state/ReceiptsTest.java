package dev.skein.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Receipt;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReceiptsTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  private ClusterState state = ClusterState.empty();

  private ChangeOutcome apply(String id, Instant at, Change... changes) {
    var set = ChangeSets.of(at, List.of(changes)).toBuilder();
    set.getReceiptBuilder().setId(id);
    var applied = state.apply(state.index() + 1, List.of(set.build()));
    state = applied.state();
    return applied.outcomes().getFirst();
  }

  private void reload() throws IOException {
    var bytes = new ByteArrayOutputStream();
    SnapshotCodec.write(state, bytes);
    state = SnapshotCodec.read(new ByteArrayInputStream(bytes.toByteArray()));
  }

  private static Change node(String id) {
    return ChangeSets.create(Node.newBuilder().setId(id).build());
  }

  @Test
  void aRequestIsCarriedOutOnceAlsoAfterASnapshot() throws IOException {
    assertThat(apply("r", NOW, node("a"))).isEqualTo(ChangeOutcome.ACCEPTED);
    reload();

    assertThat(apply("r", NOW, node("b"))).isInstanceOf(ChangeOutcome.Conflict.class);

    assertThat(state.nodes().keys()).containsExactly("a");
    assertThat(state.receipts().get("r").getIndex()).isEqualTo(1);
  }

  @Test
  void changesThatConflictLeaveNoReceipt() {
    var _ = apply("first", NOW, node("a"));

    assertThat(apply("second", NOW, node("a"))).isInstanceOf(ChangeOutcome.Conflict.class);

    assertThat(state.receipts().get("second")).isNull();
  }

  @Test
  void aLeaderWhoseClockIsAheadKnowsThatItHasForgottenReceipts() throws IOException {
    var _ = apply("inDoubt", NOW);
    assertThat(state.receipts().mayLackSince(0)).isFalse();

    var _ = apply("other", NOW.plus(Receipts.AGE_MAX.multipliedBy(2)));
    reload();

    assertThat(state.receipts().mayLackSince(0)).isTrue();
    assertThat(state.receipts().mayLackSince(1)).isFalse();
  }

  @Test
  void receiptsAreBoundedByTheirNumberAndTheirAge() {
    for (var i = 0; i < Receipts.COUNT_MAX + 10; i++) {
      var _ = apply("r" + i, NOW);
    }
    assertThat(state.receipts().all()).hasSize(Receipts.COUNT_MAX);
    assertThat(state.receipts().get("r9")).isNull();
    assertThat(state.receipts().mayLackSince(5)).isTrue();
    assertThat(state.receipts().mayLackSince(20)).isFalse();

    var _ = apply("late", NOW.plus(Receipts.AGE_MAX).plusSeconds(1));

    assertThat(state.receipts().all()).extracting(Receipt::getId).containsExactly("late");
  }
}
