package dev.skein.manager.image.session;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.session.dispatch.DispatchWorld;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.NodeState;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class ImageFeedTest {
  private final DispatchWorld world = new DispatchWorld();

  private long open(String node, int level) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    hello.getDescriptionBuilder().setHostname(node).setFeatureLevel(level);
    return world.open(node, hello);
  }

  private List<Long> nudged(long... sessions) {
    var nudged =
        LongStream.of(sessions)
            .filter(
                each -> world.sentTo(each).stream().anyMatch(DispatcherMessage::hasHoldingsChanged))
            .boxed()
            .toList();
    world.forgetSent();
    return nudged;
  }

  @Test
  void onlyHoldersThatKnowTheMessageAreNudged() {
    List.of("n1", "n2", "n3").forEach(node -> world.node(node, NodeState.NODE_STATE_UNKNOWN));
    var holder = open("n1", FeatureLevels.PROGRAM);
    var other = open("n2", FeatureLevels.PROGRAM);
    var older = open("n3", 5);
    assertThat(nudged(holder, other, older)).isEmpty();

    var image = Image.newBuilder().setId("sha256:1");
    image.addHoldersBuilder().setNodeId("n1").setState(HolderState.HOLDER_STATE_COMPLETE);
    image.addHoldersBuilder().setNodeId("n3").setState(HolderState.HOLDER_STATE_COMPLETE);
    world.change(ChangeSets.create(Kinds.IMAGE, image.build()).toBuilder());
    assertThat(nudged(holder, other, older)).containsExactly(holder);

    var again = open("n1", FeatureLevels.PROGRAM);
    assertThat(nudged(again, open("n2", FeatureLevels.PROGRAM), open("n3", 5)))
        .containsExactly(again);
    world.remove(Kinds.IMAGE, "sha256:1");
    assertThat(nudged(again)).containsExactly(again);
  }
}
