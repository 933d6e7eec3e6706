package dev.skein.ingress.socket;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class DescriptorBudgetTest {
  private static final int MAX = 900;

  private final DescriptorBudget budget = new DescriptorBudget(MAX);

  @Test
  void aPortAloneGetsAllButTheNinthPartThatIsLeftForOthers() {
    assertThat(fill(1)).containsExactly(800);
    assertThat(budget.used()).isEqualTo(800);
  }

  @Test
  void portsThatAllWantMoreGetTheSame() {
    assertThat(fill(2)).allSatisfy(own -> assertThat(own).isBetween(420, 428));
    budget.giveBack(budget.used());
    assertThat(fill(8)).allSatisfy(own -> assertThat(own).isBetween(108, 112));
  }

  @Test
  void aPortThatComesLateStillGetsItsFirstClients() {
    fill(1);
    int own = 0;
    while (budget.tryTake(2, own)) {
      own += 2;
    }
    assertThat(own).isEqualTo(88);
  }

  @Test
  void whatIsGivenBackCanBeTakenByAnyPort() {
    int greedy = fill(1).getFirst();
    int late = 0;
    while (budget.tryTake(2, late)) {
      late += 2;
    }
    budget.giveBack(greedy);
    assertThat(budget.tryTake(2, late)).isTrue();
  }

  @Test
  void whatIsRefusedIsNotCounted() {
    fill(1);
    int used = budget.used();
    assertThat(budget.tryTake(2, 800)).isFalse();
    assertThat(budget.used()).isEqualTo(used);
  }

  @Test
  void nothingIsGivenWhenWhatPortsNeedThemselvesIsAllThereIs() {
    budget.take(MAX);
    assertThat(budget.tryTake(1, 0)).isFalse();
  }

  /// Ports take in turn, two descriptors at a time, until none gets any more.
  private List<Integer> fill(int ports) {
    var own = new int[ports];
    for (boolean any = true; any; ) {
      any = false;
      for (int port = 0; port < ports; port++) {
        if (budget.tryTake(2, own[port])) {
          own[port] += 2;
          any = true;
        }
      }
    }
    assertThat(Arrays.stream(own).sum()).isEqualTo(budget.used());
    return Arrays.stream(own).boxed().toList();
  }
}
