package dev.skein.ingress.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class KernelJobsTest {
  @Test
  void aFailureLastsUntilTheSameChoreSucceeds() {
    try (var jobs = new KernelJobs(() -> 0)) {
      jobs.attempt(
          "write",
          () -> {
            throw new IOException("no nft");
          });
      jobs.attempt("probe", () -> {});
      assertThat(jobs.failure("write")).isEqualTo("no nft");
      jobs.attempt("write", () -> {});
      assertThat(jobs.failure("write")).isNull();
    }
  }
}
