package dev.skein.state;

import static dev.skein.state.Fixtures.applied;
import static dev.skein.state.Fixtures.cluster;
import static dev.skein.state.Fixtures.set;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Image;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ImageKindTest {
  @ParameterizedTest
  @CsvSource({"11, false", "12, true"})
  void aReplayedLogKeepsTheLimitOfImagesThatItsFeatureLevelHad(int level, boolean isAccepted) {
    var cluster = cluster("c").toBuilder().setFeatureLevel(level).build();
    var images = IntStream.range(0, StateLimits.OBJECTS).mapToObj(ImageKindTest::create);
    var empty = applied(ClusterState.empty(), ChangeSets.create(cluster));
    var full = applied(empty, images.toArray(Change[]::new));

    var after = full.apply(full.index() + 1, List.of(set(create(StateLimits.OBJECTS)))).state();

    assertThat(after.objects(Kinds.IMAGE).size())
        .isEqualTo(StateLimits.OBJECTS + (isAccepted ? 1 : 0));
  }

  private static Change create(int number) {
    return ChangeSets.create(Kinds.IMAGE, Image.newBuilder().setId("sha256:" + number).build());
  }
}
