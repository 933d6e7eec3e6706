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

  private long open(String node) {
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node));
    hello.getDescriptionBuilder().setHostname(node).setFeatureLevel(FeatureLevels.PROGRAM);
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
  void onlyHoldersAreNudged() {
    List.of("n1", "n2").forEach(node -> world.node(node, NodeState.NODE_STATE_UNKNOWN));
    var holder = open("n1");
    var other = open("n2");
    assertThat(nudged(holder, other)).isEmpty();

    var image = Image.newBuilder().setId("sha256:1");
    image.addHoldersBuilder().setNodeId("n1").setState(HolderState.HOLDER_STATE_COMPLETE);
    world.change(ChangeSets.create(Kinds.IMAGE, image.build()).toBuilder());
    assertThat(nudged(holder, other)).containsExactly(holder);

    var again = open("n1");
    assertThat(nudged(again, open("n2"))).containsExactly(again);
    world.remove(Kinds.IMAGE, "sha256:1");
    assertThat(nudged(again)).containsExactly(again);
  }
}
