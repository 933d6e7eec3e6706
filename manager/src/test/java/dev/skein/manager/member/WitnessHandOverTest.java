package dev.skein.manager.member;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.model.node.NodeLabels;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.state.ratis.PeerStatus;
import dev.skein.state.ratis.RaftMember;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WitnessHandOverTest {
  private static final long LONG_SILENT = 60_000;

  private final World world = new World();

  @BeforeEach
  void aWitnessLeads() {
    world.cluster(5);
    for (var name : List.of("m1", "m2", "witness")) {
      world.node(
          name,
          node -> {
            node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
            return node.setManagerStatus(ManagerStatus.newBuilder().setRaftId(name));
          });
    }
    world.label("witness", NodeLabels.WITNESS, "true");
  }

  private static PeerStatus peer(String name, long silentMillis) {
    return new PeerStatus(
        new RaftMember(name, name, 2378), name.equals("witness"), silentMillis, 1L);
  }

  private Optional<String> successor(long m1SilentMillis, long m2SilentMillis) {
    var peers = List.of(peer("witness", 0), peer("m1", m1SilentMillis), peer("m2", m2SilentMillis));
    return WitnessHandOver.successor(world.state(), peers).map(Node::getId);
  }

  @Test
  void aManagerThatAnswersTakesOver() {
    assertThat(successor(LONG_SILENT, 0)).contains("m2");
    assertThat(successor(0, LONG_SILENT)).contains("m1");
  }

  @Test
  void theWitnessGoesOnLeadingWhileNoOtherManagerIsReady() {
    world.nodeState("m1", NodeState.NODE_STATE_DOWN);

    assertThat(successor(0, LONG_SILENT)).isEmpty();
  }
}
