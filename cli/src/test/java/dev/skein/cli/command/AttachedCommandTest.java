package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.CommandLineFixture.Result;
import dev.skein.cli.train.FakeDaemon.Answer;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Commands that wait for a service.
class AttachedCommandTest {
  private static final String CONVERGENCE = "GET /skein/v1/services/s1/convergence";
  private static final String SERVICE =
      """
      {"ID":"s1","Version":{"Index":42},"Spec":{"Name":"web","Mode":{"Replicated":{"Replicas":2}},
       "TaskTemplate":{"ContainerSpec":{"Image":"skein/process"}}}}
      """;
  private static final String TWO = "'WantedTasks':2,'SlotCount':2";
  private static final String CONVERGED = "{'State':'converged','AchievedTasks':2," + TWO + "}";

  private final CommandLineFixture skein =
      new CommandLineFixture().on("GET /services/", SERVICE).on("POST /services/", "{}");

  AttachedCommandTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    skein.close();
  }

  /// Gives the answers in turn, and then repeats the last. A number is an error's status.
  private void answer(String request, String... answers) {
    Queue<String> left = new ArrayDeque<>(List.of(answers));
    skein.on(
        request,
        () -> {
          String next = left.size() > 1 ? left.remove() : left.element();
          return next.startsWith("{")
              ? Answer.json(200, next.replace('\'', '"'))
              : Answer.json(Integer.parseInt(next), "{\"message\":\"no leader\"}");
        });
  }

  private Result update() {
    return skein.run("service", "update", "--force", "web");
  }

  @Test
  void eachChangeOfTheManagersAnswerIsALine() {
    String verifying = "{'State':'verifying','AchievedTasks':2," + TWO + ",'StableIn':%d}";
    answer(
        CONVERGENCE,
        "{'State':'progressing'," + TWO + ",'Slots':[{'State':'new'},{'Problem':'no node'}]}",
        verifying.formatted(1_500_000_000),
        verifying.formatted(1_300_000_000),
        verifying.formatted(1),
        verifying.formatted(0),
        CONVERGED);
    assertThat(skein.run("service", "scale", "web=2"))
        .isEqualTo(
            new Result(
                0,
                """
                web scaled to 2
                overall progress: 0 out of 2 tasks
                2/2: no node
                overall progress: 2 out of 2 tasks
                verify: Waiting 2 seconds to verify that tasks are stable...
                verify: Waiting 1 second to verify that tasks are stable...
                verify: Waiting to verify that tasks are stable...
                verify: Service s1 converged
                """,
                ""));
    assertThat(skein.requestLines().getLast())
        .isEqualTo(CONVERGENCE + "?observedMs=402&rollback=false");
  }

  @Test
  void aTaskThatKeepsItsProblemEndsTheWaitWithItsCause() {
    answer(CONVERGENCE, "{'State':'progressing'," + TWO + ",'Slots':[{'Problem':'no node'}]}");
    Result result = update();
    assertThat(result.code()).isEqualTo(124);
    assertThat(result.err()).startsWith("no progress for 10 minutes: no node.");
  }

  @Test
  void aFailureIsAnErrorAndWhatIsIdleIsNot() {
    answer(
        CONVERGENCE,
        "{'State':'progressing','RollingBack':true," + TWO + "}",
        "{'State':'failed','Message':'why'," + TWO + "}");
    assertThat(update())
        .isEqualTo(
            new Result(
                1, "web\noverall progress: rolling back update: 0 out of 2 tasks\n", "why\n"));
    assertThat(skein.run("service", "rollback", "-q", "web"))
        .isEqualTo(new Result(1, "web\n", "why\n"));
    assertThat(skein.requestLines().getLast()).endsWith("&rollback=true&afterRun=0");

    answer(CONVERGENCE, "{'State':'idle','Message':'job suspended'}");
    assertThat(update()).isEqualTo(new Result(0, "web\nverify: job suspended\n", ""));
  }

  @Test
  void aJobShowsItsCompletedAndItsActiveTasks() {
    answer(
        CONVERGENCE,
        "{'State':'converged','Message':'job"
            + " complete','WantedTasks':2,'AchievedTasks':2,'ConcurrentTasks':0}");
    assertThat(update().out().lines())
        .containsExactly(
            "web",
            "job progress: 2 out of 2 complete",
            "active tasks: 0 out of 0 tasks",
            "verify: job complete");
  }

  @Test
  void onATerminalEachOfAFewSlotsHasALineThatIsRedrawn() {
    skein.onTerminal();
    answer(
        CONVERGENCE,
        "{'State':'progressing'," + TWO + ",'Slots':[{'State':'running'},{'State':'pending'}]}",
        CONVERGED);
    assertThat(update().out())
        .contains("1/2: running   [" + "=".repeat(50) + "]")
        .contains("2/2: pending   [" + "=".repeat(16) + ">" + " ".repeat(33) + "]")
        .contains("\u001b[3A");

    answer(CONVERGENCE, "{'State':'converged','SlotCount':21,'Slots':[{'State':'running'}]}");
    assertThat(update().out()).doesNotContain("1/21");
  }

  @Test
  void theCommandOutlivesAnElectionButNotTheManagers() {
    answer(CONVERGENCE, "503", "503", CONVERGED);
    assertThat(update().code()).isZero();
    answer(CONVERGENCE, "503");
    assertThat(update())
        .isEqualTo(new Result(1, "web\n", "Error response from daemon: no leader\n"));
  }

  @Test
  void interruptingLeavesTheWorkGoingOn() {
    answer(CONVERGENCE, "{'State':'progressing'}");
    skein.interruptAfter(3);
    assertThat(update())
        .isEqualTo(
            new Result(
                0,
                """
                web
                Operation continuing in background.
                Use `skein service ps s1` to check progress.
                """,
                ""));
  }
}
