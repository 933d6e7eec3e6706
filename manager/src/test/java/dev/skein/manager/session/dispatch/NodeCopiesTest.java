package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.state.ChangeSets;
import io.grpc.Status;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class NodeCopiesTest {
  private static final String OTHER = "10.0.0.99";

  private final DispatchWorld world = new DispatchWorld();
  private long original;

  @BeforeEach
  void connect() {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build())
            .toBuilder());
    world.node("w1", NodeState.NODE_STATE_UNKNOWN);
    original = world.open("w1");
    world.pass(Duration.ofSeconds(1), original);
  }

  private boolean isRefused() {
    var end = world.ended.get(world.open("w1", OTHER));
    return end != null && end.getCode() == Status.Code.ALREADY_EXISTS;
  }

  private NodeStatus status() {
    return world.nodeOf("w1").getStatus();
  }

  @Test
  void aCopyThatStillClaimsTheOriginalsAddressIsRefusedToo() {
    world.source = DispatchWorld.addressOf("w1");
    var present = world.open("w1");
    world.source = OTHER;

    assertThat(world.ended.get(world.open("w1")).getCode()).isEqualTo(Status.Code.ALREADY_EXISTS);
    assertThat(world.ended).doesNotContainKey(present);
  }

  @Test
  void theOriginalStaysAndTheCopyIsNamedUntilItGivesUp() {
    assertThat(isRefused()).isTrue();
    world.pass(Duration.ofSeconds(4), original);

    assertThat(world.ended).doesNotContainKey(original);
    assertThat(status().getAddr()).isEqualTo(DispatchWorld.addressOf("w1"));
    assertThat(status().getCopyAddr()).isEqualTo(OTHER);

    world.pass(Duration.ofMinutes(2), original);
    assertThat(status().getCopyAddr()).isEmpty();
  }

  @Test
  void aKnownCopyDoesNotWinANewLeaderButSucceedsAnOriginalThatHasGone() {
    assertThat(isRefused()).isTrue();
    world.pass(Duration.ofSeconds(4), original);

    world.newLeader();
    assertThat(isRefused()).isTrue();
    world.pass(Duration.ofSeconds(30));
    assertThat(isRefused()).isTrue();
    world.pass(NodeCopies.SUCCESSION);

    assertThat(isRefused()).isFalse();
  }

  @Test
  void afterAColdStartTheOriginalHasTimeToBoot() {
    assertThat(isRefused()).isTrue();
    world.pass(Duration.ofSeconds(4), original);
    world.pass(NodeCopies.SUCCESSION.plusSeconds(30));

    world.standstill = true;
    world.newLeader();

    assertThat(isRefused()).isTrue();
    world.pass(NodeCopies.SUCCESSION);
    assertThat(isRefused()).isFalse();
  }

  @Test
  void aNodeThatHasChangedItsAddressIsNoCopy() {
    assertThat(isRefused()).isTrue();
    world.pass(Duration.ofSeconds(2));

    var moved = world.open("w1", OTHER);
    world.pass(Duration.ofSeconds(4), moved);

    assertThat(status().getAddr()).isEqualTo(OTHER);
    assertThat(status().getCopyAddr()).isEmpty();
  }
}
