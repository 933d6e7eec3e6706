package dev.skein.manager.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.capacity.admission.RearrangeAdmission;
import dev.skein.manager.plan.World;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.NodeAvailability;
import java.security.SecureRandom;
import java.util.List;
import org.junit.jupiter.api.Test;

class ByUsageAdmissionTest {
  private final World world = new World().cluster(0).nodes("a", "b", "c");
  private final Admission admission = new Admission(List::of, new SecureRandom());

  @Test
  void aLargePlanIsCutBetweenNodes() throws Exception {
    var plan = Consolidation.newBuilder();
    for (var node : List.of("a", "b")) {
      plan.addNodesBuilder().setId(node).setEmptied(true);
      for (var i = 0; i < 600; i++) {
        plan.addMovesBuilder().getMoveBuilder().setFromNodeId(node).setToNodeId("c");
      }
    }
    var apply = new RearrangeAdmission.ByUsage(plan.build(), 0, "id", world.now());
    var admitted = admission.admit(world.state(), apply);

    assertThat(admitted.changes()).hasSize(2);
    var paused = admitted.changes().getFirst().getUpdate().getNode();
    assertThat(paused.getId()).isEqualTo("a");
    assertThat(paused.getSpec().getAvailability())
        .isEqualTo(NodeAvailability.NODE_AVAILABILITY_PAUSE);
    var begun = admitted.changes().getLast().getUpdate().getCluster().getRearrangement();
    assertThat(begun.getNodeByNode()).isTrue();
    assertThat(begun.getMoveCount()).isEqualTo(600);
    assertThat(begun.getEmptiedNodeIdsList()).containsExactly("a");
    assertThat(admitted.warnings()).singleElement().asString().contains("apply it again");
  }
}
