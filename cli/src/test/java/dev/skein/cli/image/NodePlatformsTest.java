package dev.skein.cli.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Placement;
import dev.skein.proto.v1.Platform;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class NodePlatformsTest {
  private static final NodePlatforms INTEL = new NodePlatforms(List.of(node("big", "x86_64")));
  private static final NodePlatforms MIXED =
      new NodePlatforms(List.of(node("pi", "aarch64"), node("big", "x86_64"), node("new", "")));
  private static final Placement ANYWHERE = Placement.getDefaultInstance();

  private static Platform platform(String architecture) {
    return Platform.newBuilder().setOs("linux").setArchitecture(architecture).build();
  }

  private static Node node(String name, String architecture) {
    var node = Node.newBuilder();
    node.getDescriptionBuilder().setHostname(name).setPlatform(platform(architecture));
    return node.build();
  }

  private static Placement where(String constraint) {
    return Placement.newBuilder().addConstraints(constraint).build();
  }

  private static Placement on(String architecture) {
    return Placement.newBuilder().addPlatforms(platform(architecture)).build();
  }

  private static List<String> built(NodePlatforms nodes, List<String> named, Placement... users)
      throws IOException {
    var build =
        new BuildSpec(
            List.of("web:1"), "/", "", "", Map.of(), Map.of(), named, Map.of(), List.of(), false);
    return nodes.target(build, List.of(users)).platforms();
  }

  @Test
  void aBuildIsForTheNodesThatItsServicesMayUse() throws IOException {
    var both = List.of("linux/amd64", "linux/arm64");
    var onPi = where("node.hostname==pi");
    assertThat(built(MIXED, List.of())).isEqualTo(both);
    assertThat(built(MIXED, List.of(), onPi)).containsExactly("linux/arm64");
    assertThat(built(MIXED, List.of("linux"), onPi)).containsExactly("linux/arm64");
    assertThat(built(MIXED, List.of(), on("amd64"))).containsExactly("linux/amd64");
    assertThat(built(MIXED, List.of(), onPi, on("x86_64"))).isEqualTo(both);
    assertThat(built(MIXED, List.of(), where("node.labels.later==1"))).isEqualTo(both);
    assertThat(built(MIXED, List.of(), where("nonsense"))).isEqualTo(both);
    assertThatThrownBy(() -> built(new NodePlatforms(List.of()), List.of()))
        .hasMessageStartingWith("no node has reported its platform");
  }

  @Test
  void namedPlatformsWin() throws IOException {
    assertThat(built(INTEL, List.of("aarch64", "linux/arm64", "linux/arm/v7"), ANYWHERE))
        .containsExactly("linux/arm64", "linux/arm/v7");
  }

  @Test
  void aServiceThatFitsNoNodeGetsAWarning() {
    var arm = List.of(platform("arm64"));
    var warning =
        "web is for linux/arm64, but its nodes are linux/amd64: build its image for linux/amd64, or"
            + " correct its platform";
    assertThat(INTEL.mismatch("web", ANYWHERE, arm)).contains(warning);
    assertThat(INTEL.mismatch("web", on("arm64"), List.of())).contains(warning);
    assertThat(MIXED.mismatch("web", on("amd64"), arm)).contains(warning);
    assertThat(MIXED.mismatch("web", where("node.hostname==big"), arm)).contains(warning);
    assertThat(MIXED.mismatch("web", ANYWHERE, arm)).isEmpty();
    assertThat(INTEL.mismatch("web", on(""), List.of(platform("amd64")))).isEmpty();
  }
}
