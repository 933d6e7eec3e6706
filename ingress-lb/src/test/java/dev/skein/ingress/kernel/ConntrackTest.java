package dev.skein.ingress.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ConntrackTest {
  private static final String ENDED = "Operation failed: such conntrack doesn't exist";

  private int attempts;

  @Test
  void aDeletionGoesOnAfterFlowsThatEndedMeanwhile() throws IOException {
    delete(2, ENDED);
    assertThat(attempts).isEqualTo(3);
  }

  @Test
  void aDeletionThatKeepsFailingIsReported() {
    assertThatIOException().isThrownBy(() -> delete(1000, ENDED));
  }

  @Test
  void anyOtherFailureIsReportedAtOnce() {
    assertThatIOException().isThrownBy(() -> delete(1, "Operation failed: invalid parameters"));
  }

  private void delete(int failures, String reason) throws IOException {
    Conntrack.pastEndedFlows(() -> {
      if (++attempts <= failures) {
        throw new IOException(reason);
      }
    });
  }
}
