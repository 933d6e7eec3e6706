package dev.skein.cli.command;

import static dev.skein.cli.command.CommandLineFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Which node's volumes `volume ls`, `inspect` and `rm` reach on the manager m1.
class VolumeLookupTest {
  private static final String HERE = "{\"Name\": \"data\", \"Node\": \"m1\", \"NodeID\": \"n1\"}";
  private static final String THERE =
      "{\"Name\": \"data\", \"Node\": \"w1\", \"NodeID\": \"n2\", \"Replicas\": [\"db.1\"]}";

  private static CommandLineFixture manager(String volumes, String warnings) throws IOException {
    return new CommandLineFixture()
        .on("GET /info", "{\"Swarm\": {\"NodeID\": \"n1\", \"ControlAvailable\": true}}")
        .on("GET /volumes", "{\"Volumes\": [{\"Name\": \"own\"}]}")
        .on("GET /skein/v1/nodes/n2/volumes/data", "{\"Mountpoint\": \"/on/w1\"}")
        .on(
            "GET /skein/v1/volumes",
            "{\"Volumes\": [%s], \"Warnings\": [%s]}".formatted(volumes, warnings))
        .on("DELETE ", "{}");
  }

  private static List<String> deletions(CommandLineFixture skein) {
    return skein.requestLines().stream().filter(line -> line.startsWith("DELETE")).toList();
  }

  @Test
  void peopleSeeAllNodesButScriptsOnlyIfTheyAsk() throws IOException {
    try (var skein = manager(THERE, "")) {
      assertThat(skein.run(words("volume ls")).out()).containsPattern("data +w1");
      assertThat(skein.run(words("volume ls -q")).out()).isEqualTo("own\n");
      assertThat(skein.run(words("volume ls --format {{.Name}}")).out()).isEqualTo("own\n");
      assertThat(skein.run(words("volume ls -q -f node=w1")).out()).isEqualTo("data\n");
      assertThat(skein.run(words("volume ls -f label=a")).err()).contains("only this node's");
    }
  }

  @Test
  void theOnlyVolumeOfANameIsRemovedOnItsNode() throws IOException {
    try (var skein = manager(THERE, "")) {
      assertThat(skein.run(words("volume rm data")).code()).isZero();
      assertThat(deletions(skein)).containsExactly("DELETE /skein/v1/nodes/n2/volumes/data");
    }
  }

  @Test
  void ofSeveralVolumesTheOneInUseIsInspectedButNoneIsRemoved() throws IOException {
    try (var skein = manager(HERE + "," + THERE, "")) {
      assertThat(skein.run(words("volume inspect -f {{.Mountpoint}} data")).out())
          .isEqualTo("/on/w1\n");
      assertThat(skein.run(words("volume rm -f data")).err()).contains("m1, w1", "--node");
      assertThat(deletions(skein)).isEmpty();

      assertThat(skein.run(words("volume rm --node self data")).code()).isZero();
      assertThat(deletions(skein)).containsExactly("DELETE /volumes/data");
    }
  }

  @Test
  void whileANodeIsSilentAnotherNodeMustBeNamed() throws IOException {
    try (var skein = manager(THERE, "\"volumes may be missing of node w2: it is down\"")) {
      assertThat(skein.run(words("volume rm data")).err()).contains("node w2", "add --node w1");
      assertThat(deletions(skein)).isEmpty();
    }
  }

  @Test
  void withoutALeaderOnlyThisNodeIsReached() throws IOException {
    try (var skein = manager("", "").refuse("GET /skein/v1/volumes", 503, "no leader")) {
      var listed = skein.run(words("volume ls"));
      assertThat(listed.out()).contains("own");
      assertThat(listed.err()).contains("no leader");
      assertThat(skein.run(words("volume rm --ignore-services own")).code()).isZero();
      assertThat(deletions(skein)).singleElement().asString().startsWith("DELETE /volumes/own");
    }
  }
}
