package dev.skein.chaos.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.experiment.QuorumGuard.Voter;
import dev.skein.chaos.host.HostNode;
import dev.skein.chaos.lab.ChaosNode;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.junit.jupiter.api.Test;

class QuorumGuardTest {

  /// Managers whose state a test can set.
  static final class FakeSight implements QuorumGuard.VoterSource {
    private final Map<String, Voter> voters = new LinkedHashMap<>();
    private boolean answers = true;

    FakeSight(String... names) {
      for (var name : names) {
        well(name, 100);
      }
    }

    void well(String name, long index) {
      voters.put(name, new Voter(name, "reachable", true, OptionalLong.of(index)));
    }

    void is(String name, String reachability) {
      voters.put(name, new Voter(name, reachability, true, OptionalLong.of(100)));
    }

    void silent(String name) {
      voters.put(name, new Voter(name, "reachable", true, OptionalLong.empty()));
    }

    void unasked(String name) {
      voters.put(name, new Voter(name, "reachable", false, OptionalLong.empty()));
    }

    @Override
    public List<Voter> voters(Set<String> silent) throws IOException {
      if (!answers) {
        throw new IOException("nobody is there");
      }
      return List.copyOf(voters.values());
    }
  }

  private long nanos;
  private final FakeSight voterSource = new FakeSight("m1", "m2", "m3");
  private final QuorumGuard quorum = new QuorumGuard(voterSource, true, () -> nanos);

  private static ChaosNode node(String name) {
    return new HostNode(name, name, "", name.startsWith("m"), Optional.empty());
  }

  private void assertTaken(String name) {
    assertThat(quorum.take(node(name), quorum.highest())).isEmpty();
  }

  private void assertRefused(String name, String... why) {
    assertThat(quorum.take(node(name), quorum.highest()))
        .hasValueSatisfying(text -> assertThat(text).contains(why));
  }

  @Test
  void oneOfThreeMayBeHurtAndASecondOneOnlyAfterIt() {
    assertTaken("m1");
    assertRefused("m2", "only 1 of 3 managers", "m1 is hurt by another step");
    // A second fault at the same manager hurts no more managers.
    assertTaken("m1");
    quorum.give(node("m1"));
    assertRefused("m2", "m1 is hurt by another step");
    quorum.give(node("m1"));
    assertTaken("m2");
  }

  @Test
  void aManagerThatWasDownBeforeCounts() {
    voterSource.is("m3", "unreachable");
    assertRefused("m1", "m3 is unreachable");
    // m3 is hurt already.
    assertTaken("m3");
  }

  @Test
  void aManagerThatIsComingBackCountsUntilItAnswersAndHasCaughtUp() {
    voterSource.silent("m3");
    assertRefused("m1", "m3 does not answer");
    voterSource.well("m3", 99);
    assertRefused("m1", "m3 is still behind (at 99 of 100)");
    voterSource.is("m3", "unknown");
    assertRefused("m1", "m3 is unknown");
    voterSource.well("m3", 100);
    assertTaken("m1");
  }

  @Test
  void aManagerThatCantBeAskedCountsForAWhileAfterItsFault() {
    voterSource.unasked("m3");
    assertTaken("m3");
    quorum.give(node("m3"));
    assertRefused("m1", "m3 has only just come back");
    nanos += Duration.ofSeconds(5).toNanos();
    assertTaken("m1");
  }

  @Test
  void aDemotedManagerLeavesFewerThatCanBeLost() {
    assertTaken("m3");
    voterSource.voters.remove("m3");
    assertRefused("m1", "only 1 of 2 managers");
  }

  @Test
  void whereNobodyTellsNoManagerIsHurt() {
    voterSource.answers = false;
    assertRefused("m1", "nobody is there");
    assertTaken("w1");
  }

  @Test
  void workersAndWhoAllowsAMajorityAreNotKeptWaiting() {
    voterSource.is("m3", "unreachable");
    assertTaken("w1");
    var careless = new QuorumGuard(voterSource, false, () -> nanos);
    assertThat(careless.take(node("m1"), careless.highest())).isEmpty();
  }
}
