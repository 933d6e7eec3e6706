package dev.skein.state.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class FastestQuorumTest {
  private final FastestQuorum<String> quorum = new FastestQuorum<>();
  private final List<String> followers = new ArrayList<>();

  @Test
  void itMakesAMajorityWithTheLeader() {
    for (int size : new int[] {1, 1, 2, 2, 3, 3}) {
      add("f" + followers.size());
      assertThat(included()).hasSize(size);
    }
  }

  @Test
  void aFollowerLosesItsPlaceOnlyToOneThatPassesIt() {
    add("a", "b");
    quorum.stored("b", 5);
    quorum.stored("a", 5);
    assertThat(included()).containsExactly("b");
    quorum.stored("a", 6);
    assertThat(included()).containsExactly("a");
  }

  @Test
  void aRemovedFollowerGivesUpItsPlaceEvenIfItStillAnswers() {
    add("a", "b");
    quorum.stored("a", 5);
    quorum.remove("a");
    quorum.stored("a", 6);
    assertThat(quorum.includes("b")).isTrue();
  }

  private void add(String... names) {
    for (String name : names) {
      followers.add(name);
      quorum.add(name);
    }
  }

  private Stream<String> included() {
    return followers.stream().filter(quorum::includes);
  }
}
