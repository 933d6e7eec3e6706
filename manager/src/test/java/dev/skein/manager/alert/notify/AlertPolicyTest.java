package dev.skein.manager.alert.notify;

import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_FAILED_OVER;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPLICAS_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_ROUTE_UNANSWERED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Problem;
import dev.skein.state.StateLimits;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class AlertPolicyTest {
  private static final Duration AFTER = Duration.ofSeconds(30);
  private static final Instant START = Instant.parse("2026-03-01T10:00:00Z");

  private final List<AlertMessage> sent = new ArrayList<>();
  private AlertPolicy policy = new AlertPolicy(AFTER);
  private AlertChannelStatus status = AlertChannelStatus.getDefaultInstance();
  private Instant now = START;
  private Duration clockError = Duration.ZERO;
  private boolean receiverWorks = true;

  private static Problem node(String name) {
    return Problems.failing(PROBLEM_TYPE_NODE_DOWN, "node", name, "It is down.", "Start it.")
        .setSince(Times.timestamp(START))
        .build();
  }

  private static Problem service(String name, String causedBy) {
    return Problems.degraded(PROBLEM_TYPE_REPLICAS_FAILING, "service", name, "It fails.", "Look.")
        .setCausedBy(causedBy)
        .build();
  }

  private void pass(int seconds, Problem... problems) {
    for (var i = 0; i < seconds; i++) {
      var wall = now.plus(clockError);
      status = policy.next(status, List.of(problems), now, wall, AlertMessage::newBuilder);
      if (status.hasPending() && receiverWorks) {
        sent.add(status.getPending());
        status = status.toBuilder().clearPending().build();
      }
      now = now.plusSeconds(1);
    }
  }

  private List<String> messages() {
    return sent.stream()
        .map(message ->
            Stream.concat(
                    message.getProblemsList().stream().map(it -> "+" + it.getName()),
                    message.getRecoveredList().stream().map(it -> "-" + it.getName()))
                .reduce("", String::concat))
        .toList();
  }

  @Test
  void aProblemIsToldOnceItHasLastedAndSoIsItsEnd() {
    pass(30, node("w1"));
    assertThat(sent).isEmpty();
    pass(3600, node("w1"));
    assertThat(messages()).containsExactly("+w1");
    var end = now;
    pass(3600);
    assertThat(messages()).containsExactly("+w1", "-w1");
    var recovered = sent.getLast().getRecovered(0);
    assertThat(recovered.getCause()).isEqualTo("It is down.");
    assertThat(Times.instant(recovered.getSince())).isEqualTo(START);
    assertThat(Times.instant(recovered.getUntil())).isEqualTo(end);
  }

  @Test
  void aProblemThatLastsIsToldAgainEachDay() {
    pass(60, node("w1"));
    for (var hour = 0; hour < 50; hour++) {
      now = now.plus(Duration.ofHours(1));
      pass(2, node("w1"));
    }

    assertThat(messages()).containsExactly("+w1", "+w1", "+w1");
  }

  @Test
  void eachFailoverIsToldAtOnceAndItsEndNever() {
    var first = Problems.degraded(PROBLEM_TYPE_FAILED_OVER, "volume", "data", "To w2.", "Rescue.");
    pass(1, node("w1"), first.build());
    assertThat(messages()).containsExactly("+data");
    pass(600, first.build());
    pass(600, first.setCause("To w3.").build());
    pass(7200);
    assertThat(messages()).containsExactly("+data", "+data");
    pass(600, first.setCause("To w1.").build());
    assertThat(messages()).containsExactly("+data", "+data", "+data");
  }

  @Test
  void aFailoverThatReturnsToTheListIsNotSentAgain() {
    var failover =
        Problems.degraded(PROBLEM_TYPE_FAILED_OVER, "volume", "data", "To w2.", "Rescue.")
            .setSince(Times.timestamp(START))
            .build();
    pass(60, failover);
    pass(60, node("w1"));
    pass(600);
    pass(60, failover);
    assertThat(messages()).containsExactly("+data", "+w1", "-w1");

    pass(3600);
    pass(60, node("w2"));
    assertThat(status.getToldList())
        .extracting(it -> it.getProblem().getId())
        .containsExactly("node-down/w1", "node-down/w2");
  }

  @Test
  void shortProblemsThatAreFarApartAreNeverTold() {
    for (var i = 0; i < 50; i++) {
      pass(45);
      pass(25, node("w1"));
    }
    assertThat(sent).isEmpty();
  }

  @Test
  void aProblemThatComesAndGoesQuicklyCountsAsLasting() {
    for (var i = 0; i < 100; i++) {
      pass(3, node("w1"));
      pass(9);
    }
    assertThat(messages()).containsExactly("+w1");
  }

  @Test
  void aServiceThatFlapsAllDaySendsFewMessagesAndEndsWithItsRecovery() {
    for (var i = 0; i < 72; i++) {
      pass(600, service("web", ""));
      pass(600);
    }
    assertThat(messages()).hasSizeLessThan(8).last().isEqualTo("+web");
    pass(3600);
    assertThat(messages()).last().isEqualTo("-web");
  }

  @Test
  void aDeadNodeWithFortyServicesIsOneMessageAndOneRecovery() {
    var services =
        IntStream.range(0, 40).mapToObj(i -> service("s" + i, node("w1").getId())).toList();
    pass(5, node("w1"));
    pass(600, Stream.concat(Stream.of(node("w1")), services.stream()).toArray(Problem[]::new));
    assertThat(sent).hasSize(1);
    assertThat(sent.getFirst().getProblems(0).getName()).isEqualTo("w1");
    assertThat(sent.getFirst().getProblemsCount() + sent.getFirst().getOmitted()).isEqualTo(41);
    // The replicas need some time after their node is back.
    pass(20, service("s1", ""));
    pass(600);
    assertThat(messages()).hasSize(2).last().isEqualTo(messages().getFirst().replace('+', '-'));
  }

  @Test
  void eachProblemThatAMessageListsIsLaterListedAsRecovered() {
    var cause = node("w1").getId();
    pass(60, node("w1"), service("web", cause), service("db", cause), service("queue", cause));
    pass(600, node("w1"), service("db", cause), service("queue", cause));
    pass(20, service("db", ""));
    pass(600);
    assertThat(messages()).containsExactly("+w1+web+db+queue", "-w1-web-db-queue");
    assertThat(sent.getLast().getRecovered(1).getCausedBy()).isEqualTo(cause);
  }

  @Test
  void aDependentProblemThatBrieflyOutlastsItsCauseRecoversLater() {
    pass(60, node("w1"), service("db", node("w1").getId()));
    pass(20);
    pass(12, service("db", ""));
    pass(60);
    assertThat(messages()).containsExactly("+w1+db", "-w1", "-db");
  }

  @Test
  void aNewLeaderReportsTheRecoveryOfDependentProblems() {
    pass(60, node("w1"), service("db", node("w1").getId()));
    policy = new AlertPolicy(AFTER);
    pass(60);
    assertThat(messages()).containsExactly("+w1+db", "-w1-db");
  }

  @Test
  void aProblemThatOutlastsItsCauseIsToldByItself() {
    pass(60, node("w1"), service("db", node("w1").getId()));
    pass(60, service("db", ""));
    assertThat(messages()).containsExactly("+w1+db", "+db-w1");
    pass(60);
    assertThat(messages()).containsExactly("+w1+db", "+db-w1", "-db");
  }

  @Test
  void aKnownProblemDoesNotRecoverByGettingACause() {
    pass(60, service("db", ""));
    pass(600, node("w1"), service("db", node("w1").getId()));
    pass(600, service("db", ""));
    assertThat(messages()).containsExactly("+db", "+w1+db", "-w1");
  }

  @Test
  void problemsThatBeginTogetherShareAMessage() {
    pass(4, node("w1"));
    pass(60, node("w1"), node("w2"));
    assertThat(messages()).containsExactly("+w1+w2");
  }

  @Test
  void aDegradedServiceThatFailsIsToldOnceMore() {
    var failing = service("web", "").toBuilder().setCondition(Condition.CONDITION_FAILING).build();
    for (var i = 0; i < 10; i++) {
      pass(60, service("web", ""));
      pass(60, failing);
    }
    assertThat(messages()).containsExactly("+web", "+web");
  }

  @Test
  void aDegradedServiceWhoseRouteBeginsToFailIsToldOnceMore() {
    var web = service("web", "");
    var route =
        Problems.failing(PROBLEM_TYPE_ROUTE_UNANSWERED, "route", "a.test", "No answer.", "Look.")
            .setCausedBy(web.getId())
            .build();
    for (var i = 0; i < 10; i++) {
      pass(60, web);
      pass(60, web, route);
    }
    assertThat(messages()).containsExactly("+web", "+web+a.test");
    pass(60);
    assertThat(messages()).last().isEqualTo("-web-a.test");
  }

  @Test
  void aMutedProblemIsLeftOutOfTheMessageOfItsCause() {
    var muted = service("db", node("w1").getId()).toBuilder();
    pass(60, node("w1"), muted.setMutedUntil(Times.timestamp(START.plusSeconds(600))).build());
    assertThat(messages()).containsExactly("+w1");
  }

  @Test
  void aMutedProblemIsToldWhenItsMuteEnds() {
    var muted = node("w1").toBuilder().setMutedUntil(Times.timestamp(START.plusSeconds(600)));
    pass(600, muted.build(), service("db", muted.getId()));
    assertThat(sent).isEmpty();
    pass(1, muted.build());
    assertThat(messages()).containsExactly("+w1");
  }

  @Test
  void aNewLeaderRepeatsNothingAndFinishesWhatItsPredecessorBegan() {
    pass(60, node("w1"));
    pass(25, node("w1"), node("w2"));
    policy = new AlertPolicy(AFTER);
    pass(11, node("w1"), node("w2"));
    assertThat(messages()).containsExactly("+w1", "+w2");
    policy = new AlertPolicy(AFTER);
    pass(31, node("w2"));
    assertThat(messages()).containsExactly("+w1", "+w2", "-w1");
  }

  @Test
  void aJumpOfTheWallClockSendsNothingEarly() {
    pass(5, node("w1"));
    clockError = Duration.ofHours(1);
    pass(20, node("w1"));
    assertThat(sent).isEmpty();
  }

  @Test
  void aReceiverThatWasDownLearnsOfAllThatHappenedMeanwhile() {
    receiverWorks = false;
    pass(60, node("w1"), node("w2"));
    pass(60);
    pass(60, node("w2"));
    receiverWorks = true;
    pass(1, node("w2"));
    assertThat(messages()).containsExactly("+w2+w1-w1");
  }

  @Test
  void aThousandProblemsAreOneMessageAndFitIntoTheChannel() {
    var text = "ü".repeat(600);
    var problems =
        IntStream.range(0, 1000)
            .mapToObj(i ->
                Problems.failing(PROBLEM_TYPE_REPLICAS_FAILING, "service", "s" + i, text, text))
            .map(Problem.Builder::build)
            .toArray(Problem[]::new);
    receiverWorks = false;
    pass(40, problems);
    assertThat(status.getToldCount()).isEqualTo(1000);
    assertThat(status.getSerializedSize()).isLessThan(StateLimits.BYTES_PER_OBJECT);
    receiverWorks = true;
    pass(40, problems);
    assertThat(sent).hasSize(1);
    assertThat(sent.getFirst().getOmitted()).isEqualTo(1000 - AlertPolicy.LISTED_MAX);
  }
}
