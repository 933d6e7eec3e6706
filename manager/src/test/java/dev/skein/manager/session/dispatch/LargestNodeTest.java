package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.model.network.ContainerExceptions;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.state.StateLimits;
import org.junit.jupiter.api.Test;

/// A plan that is too large for the log ends every leader, so no worker may be able to cause one.
final class LargestNodeTest {
  /// The most that a node's spec and its volume claims take, with their framing.
  private static final int SPEC_AND_CLAIMS_BYTES = (64 + 84) << 10;

  @Test
  void theLargestDescriptionAndItsAnswersFitIntoTheLog() {
    var told = NodeDescription.newBuilder();
    for (var i = 0; i < ReportSanitizer.ITEMS; i++) {
      var word = "%056d".formatted(i);
      told.getEngineBuilder().putLabels("l" + i, "\u20AC".repeat(59));
      told.addCapabilitiesBuilder().setName(word).setReason("none");
      told.getResourcesBuilder()
          .addGenericResourcesBuilder()
          .getNamedResourceSpecBuilder()
          .setKind("gp")
          .setValue(word);
      told.addContainerNetworksBuilder()
          .setContainerId("%064d".formatted(i))
          .setTarget("a")
          .addNames("");
      told.addUnconfirmedContainersBuilder().setId("%064d".formatted(i)).setName("n".repeat(128));
    }
    var taken = new NodeReportSanitizer(new ReportSanitizer()).description(told.build());

    var world = new World().node("n1", node -> node.setDescription(taken)).settle();

    var node = requireNonNull(world.state().node("n1")).toBuilder();
    assertThat(taken.getUnconfirmedContainersList()).hasSize(ContainerExceptions.REPORTED_MAX);
    for (var container : taken.getUnconfirmedContainersList()) {
      node.addContainerSettlementsBuilder().setId(container.getId()).setClose(true);
    }
    assertThat(node.getContainerAttachmentsList()).isNotEmpty();
    assertThat(node.build().getSerializedSize())
        .isLessThan(StateLimits.BYTES_PER_OBJECT - SPEC_AND_CLAIMS_BYTES);
  }
}
