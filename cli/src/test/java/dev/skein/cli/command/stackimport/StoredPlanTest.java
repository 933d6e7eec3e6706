package dev.skein.cli.command.stackimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.framework.FailureException;
import java.util.List;
import org.junit.jupiter.api.Test;

class StoredPlanTest {
  private static final ImportPlan PLAN =
      new ImportPlan(
          List.of(new ImportPlan.Stack("shop", "Swarm stack", List.of("db"), "a: \"ü\"\n")),
          List.of(new ImportPlan.Image("ssh://old", "sha256:1", "db:1-1")),
          List.of(
              new ImportPlan.Copy(
                  "shop",
                  "ssh://old",
                  "/v",
                  "volume v",
                  ImportPlan.Place.VOLUME,
                  "v",
                  false,
                  true,
                  List.of("shop_db"))),
          List.of(new ImportPlan.Creation("secret", "key", "shop", Order.NONE, "c2VjcmV0")),
          List.of(new Order("ssh://old", "docker", "stop", "1")),
          List.of(List.of("start", "1")),
          true,
          "n1",
          "prod",
          List.of("80/tcp"));

  @Test
  void aPlanIsReadAsItWasWritten() throws FailureException {
    assertThat(StoredPlan.read(StoredPlan.write(PLAN))).isEqualTo(PLAN);
  }

  @Test
  void aPlanOfThePreviousReleaseHasNoPorts() throws FailureException {
    var old = StoredPlan.write(PLAN).replace(",[\"80/tcp\"]", "");
    assertThat(StoredPlan.read(old)).isEqualTo(PLAN.withPorts(List.of()));
  }

  @Test
  void everyTruncatedPlanIsRefusedWithoutItsText() {
    var text = StoredPlan.write(PLAN);
    for (var length = 0; length < text.length(); length++) {
      var part = text.substring(0, length);
      assertThatThrownBy(() -> StoredPlan.read(part))
          .hasMessage("The stored plan of the interrupted import is damaged.")
          .hasNoCause();
    }
  }
}
