package dev.skein.ingress.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ChoresTest {
  @Test
  void aFailureLastsUntilTheSameChoreSucceeds() {
    try (var chores = new Chores(() -> 0)) {
      chores.attempt(
          "write",
          () -> {
            throw new IOException("no nft");
          });
      chores.attempt("probe", () -> {});
      assertThat(chores.failure("write")).isEqualTo("no nft");
      chores.attempt("write", () -> {});
      assertThat(chores.failure("write")).isNull();
    }
  }
}
