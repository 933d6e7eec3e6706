package dev.skein.manager.alert.send;

import static dev.skein.manager.alert.send.Samples.NOW;
import static dev.skein.manager.alert.send.Samples.message;
import static dev.skein.manager.alert.send.Samples.nodeDown;
import static dev.skein.manager.alert.send.Samples.service;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.DeploymentAnnouncement;
import dev.skein.proto.v1.DeploymentResult;
import dev.skein.proto.v1.GitCommit;
import dev.skein.proto.v1.OutdatedImage;
import dev.skein.proto.v1.OutdatedImageList;
import dev.skein.proto.v1.ProblemType;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class AlertTextTest {
  @Test
  void aDeadNodeWithFortyServicesIsOneShortParagraph() {
    var message = message().addProblems(nodeDown());
    for (var i = 0; i < 40; i++) {
      // A chain of causes leads to its first.
      var cause = i == 1 ? "replicas-failing/s0" : "node-down/w1";
      message.addProblems(service("s" + i, "A replica is missing.").setCausedBy(cause));
    }

    var text = new AlertText(message.build());

    assertThat(text.title()).isEqualTo("Skein prod: node-down/w1");
    assertThat(text.body(_ -> true))
        .isEqualTo(
            """
            Failing: node-down/w1, since 2030-05-06 06:55 UTC
            Node w1 is down.
            Start it, or run "skein node rm w1".
            It also causes replicas-failing/s0, replicas-failing/s1, replicas-failing/s2, \
            replicas-failing/s3, replicas-failing/s4, replicas-failing/s5, replicas-failing/s6, \
            replicas-failing/s7 and 32 more.\
            """);
  }

  @Test
  void aRecoverySaysHowLongTheProblemLasted() {
    var ended = nodeDown().setUntil(Times.timestamp(NOW.minusSeconds(30)));
    var text = new AlertText(message().addRecovered(ended).build());

    assertThat(text.title()).isEqualTo("Skein prod: node-down/w1 ended");
    assertThat(text.body(_ -> true))
        .isEqualTo("Ended: node-down/w1, after 12m4s\nThe problem was: Node w1 is down.");
  }

  @Test
  void aRecoveryListsItsDependentProblemsInOneLine() {
    var ended = nodeDown().setUntil(Times.timestamp(NOW.minusSeconds(30)));
    var dependent = service("db", "A replica is missing.").setCausedBy(ended.getId());
    var text = new AlertText(message().addRecovered(ended).addRecovered(dependent).build());

    assertThat(text.title()).isEqualTo("Skein prod: node-down/w1 ended");
    assertThat(text.body(_ -> true))
        .isEqualTo(
            """
            Ended: node-down/w1, after 12m4s
            The problem was: Node w1 is down.
            Also ended: replicas-failing/db.\
            """);
  }

  @Test
  void aProblemWhoseCauseIsNotInTheMessageIsToldInFull() {
    var problem = service("web", "A replica is missing.").setCausedBy("node-down/w1");

    assertThat(new AlertText(message().addProblems(problem).build()).body(_ -> true))
        .isEqualTo("Degraded: replicas-failing/web\nA replica is missing.\nLook at its logs.");
  }

  @Test
  void whatDoesNotFitIsCounted() {
    var body = new AlertText(Samples.large("x")).body(each -> each.length() <= 2_500);

    assertThat(body)
        .contains("replicas-failing/s1\n")
        .doesNotContain("replicas-failing/s2")
        .contains("leaves out 35 more");
  }

  @Test
  void aParagraphThatIsTooLongAloneIsCutBetweenCharacters() {
    var body = new AlertText(Samples.large("🚒")).body(each -> each.length() <= 500);

    assertThat(body).hasSizeBetween(450, 500).contains("🚒…").contains("leaves out 36 more");
  }

  private static OutdatedImageList images(int count) {
    var row = OutdatedImage.newBuilder().setService("db").setImage("postgres:16.3");
    row.setMovedTo("sha256:1").setNewer("16.4").setNewerMajor("17.0");
    return OutdatedImageList.newBuilder()
        .addAllServices(Collections.nCopies(count, row.build()))
        .build();
  }

  @Test
  void theWeeklyReportHasALineForEachService() {
    var failed = OutdatedImage.newBuilder().setService("web").setImage("a.test/web:1");
    var list = images(1).toBuilder().addServices(failed.setUnchecked("no\nroute")).setOmitted(2);
    var text = new AlertText(message().setOutdatedImages(list).build());

    assertThat(text.title()).isEqualTo("Skein prod: outdated images");
    assertThat(text.body(_ -> true).lines())
        .containsExactly(
            "Weekly check for image updates (nothing was deployed):",
            "db (postgres:16.3): the tag has moved; newer version 16.4; new major version 17.0",
            "web (a.test/web:1): not checked: no\\nroute",
            "2 more, which \"skein image outdated\" lists.");
  }

  @Test
  void theWeeklyReportGetsOnlyTheSpaceThatProblemsLeave() {
    var alone = new AlertText(message().setOutdatedImages(images(50)).build());
    assertThat(alone.body(each -> each.length() <= 500)).hasSizeLessThan(501).contains("46 more");

    var both = new AlertText(Samples.large("x").toBuilder().setOutdatedImages(images(50)).build());
    assertThat(both.body(each -> each.length() <= 500))
        .hasSizeLessThan(501)
        .contains("replicas-failing/s0", "leaves out 36 more", "50 more, which");
  }

  @Test
  void noNameBeginsALineOfItsOwn() {
    var problem = service("a\r\nBcc: b", "c").setCause("d\nFailing: e");
    var text = new AlertText(message().setCluster("p\nq").addProblems(problem).build());

    assertThat(text.title()).isEqualTo("Skein p\\nq: replicas-failing/a\\r\\nBcc: b");
    assertThat(text.body(_ -> true).lines()).hasSize(3);
  }

  @Test
  void aFailedDeploymentNamesItsCommitAlsoIfItFollowsFromAnotherProblem() {
    var failed =
        service("shop", "Revision 3 from commit 3f2a9c1d failed.")
            .setType(ProblemType.PROBLEM_TYPE_DEPLOYMENT_FAILED)
            .setCausedBy("node-down/w1");
    var text = new AlertText(message().addProblems(nodeDown()).addProblems(failed).build());

    assertThat(text.body(_ -> true)).endsWith("\nRevision 3 from commit 3f2a9c1d failed.");
  }

  private static DeploymentAnnouncement.Builder deployment(String stack) {
    return DeploymentAnnouncement.newBuilder()
        .setStack(stack)
        .setRevision(7)
        .setUser("ada")
        .setResult(DeploymentResult.DEPLOYMENT_RESULT_FAILED)
        .setCommit(GitCommit.newBuilder().setId("3f2a9c1d55").setSubject("Fix the cart"))
        .setUserMessage("hotfix")
        .setDetail("web exits");
  }

  @Test
  void anAnnouncementSaysWhoDeployedWhichCode() {
    var text = new AlertText(message().addDeployments(deployment("shop")).build());

    assertThat(text.title()).isEqualTo("Skein prod: shop failed");
    assertThat(text.body(_ -> true))
        .isEqualTo(
            """
            Stack shop failed: revision 7, commit 3f2a9c1d, by ada
            Subject: Fix the cart
            Message: hotfix
            Cause: web exits\
            """);
  }

  @Test
  void aFullMessageKeepsTheHeadlineOfEachDeployment() {
    var message = message().addProblems(nodeDown());
    for (var i = 0; i < 4; i++) {
      message.addDeployments(deployment("s" + i).setDetail("x".repeat(400)));
    }

    var body = new AlertText(message.build()).body(text -> text.length() <= 1_000);

    assertThat(body)
        .hasSizeLessThanOrEqualTo(1_000)
        .contains("Node w1 is down.", "Stack s0 failed", "Cause: xxx", "Stack s3 failed");
  }
}
