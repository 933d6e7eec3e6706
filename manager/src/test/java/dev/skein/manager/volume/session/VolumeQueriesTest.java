package dev.skein.manager.volume.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.IdSource;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class VolumeQueriesTest {
  private final VolumeQueries questions =
      new VolumeQueries(this::send, new IdSource(new SplittableRandom(1)));

  /// Each node acts as its name says.
  private CompletableFuture<Boolean> send(String node, DispatcherMessage message) {
    var answer = VolumeAnswer.newBuilder().setId(message.getVolumeQuestion().getId());
    switch (node) {
      case "good" -> answer.getInventoryBuilder().addVolumesBuilder().setName("data");
      case "broken" -> answer.setError("no\ndisk");
      case "large" -> answer.getInventoryBuilder().addVolumesBuilder().setName("x".repeat(5 << 20));
      case "timeless" -> answer.addSnapshotsBuilder().getTimeBuilder().setSeconds(Long.MAX_VALUE);
      case "silent" -> {
        assertThat(questions.deliver("good", answer.build())).isFalse();
        return CompletableFuture.completedFuture(true);
      }
      default -> {
        return CompletableFuture.completedFuture(false);
      }
    }
    assertThat(questions.deliver(node, answer.build())).isTrue();
    assertThat(questions.deliver(node, answer.build())).isFalse();
    return CompletableFuture.completedFuture(true);
  }

  private static Node node(String name) {
    var node = Node.newBuilder().setId(name);
    node.getDescriptionBuilder().setHostname(name);
    return node.build();
  }

  @Test
  void eachNodeGivesAnInventoryOrAProblem() throws Exception {
    var nodes =
        Stream.of("good", "broken", "large", "timeless", "silent", "down")
            .map(VolumeQueriesTest::node)
            .toList();

    var found = questions.inventories(nodes, List.of(), Duration.ofMillis(10));

    assertThat(found.byNode()).containsOnlyKeys("good");
    assertThat(found.problems().values())
        .containsExactly(
            "node broken: no disk",
            "node down: it is down, or has no session with the leader",
            "node large: its answer is larger than the limit of 4 MiB",
            "node silent: it has not answered within 10ms",
            "node timeless: its answer has an impossible time");
  }

  @Test
  void anErrorIsARefusal() {
    assertThatThrownBy(
            () -> questions.ask(node("broken"), VolumeQuestion.newBuilder(), Duration.ofMinutes(1)))
        .hasMessage("node broken: no disk");
  }
}
