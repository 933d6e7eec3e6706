package dev.skein.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.api.http.ApiException;
import dev.skein.proto.v1.RestoreRequest;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RestoreModeTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ''                         | keeps nodes | refused
          drop_nodes: true           | drops nodes | copy
          copy: true                 | copy        | copy
          source {}                  | drops nodes | refused
          source {} rejoin_within {} | keeps nodes | refused
          source {} drop_nodes: true | copy        | copy
          source {} copy: true       | copy        | copy
          """)
  void noRestoreRunsServicesBesideTheOriginal(String request, String alone, String beside)
      throws Exception {
    var asked = TextFormat.parse(request, RestoreRequest.class);

    assertThat(outcome(asked, Optional::empty)).isEqualTo(alone);
    assertThat(outcome(asked, () -> Optional.of("10.0.0.1:2377"))).isEqualTo(beside);
  }

  private static String outcome(RestoreRequest asked, RestoreMode.Probe probe) throws Exception {
    try {
      var resolved = RestoreMode.resolve(asked, probe);
      if (!resolved.getDropNodes()) {
        return "keeps nodes";
      }
      return resolved.getCopy() ? "copy" : "drops nodes";
    } catch (ApiException e) {
      assertThat(e).hasMessageContainingAll("10.0.0.1:2377", "--copy");
      return "refused";
    }
  }
}
