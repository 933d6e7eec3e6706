package dev.skein.chaos.command;

import dev.skein.chaos.exercise.ClusterHealth;
import dev.skein.chaos.exercise.CustomerData;
import dev.skein.chaos.exercise.Exercise;
import dev.skein.chaos.exercise.ExerciseAttempt;
import dev.skein.chaos.exercise.ExerciseAttempt.Begun;
import dev.skein.chaos.exercise.ExerciseAttempt.Scored;
import dev.skein.chaos.exercise.ExerciseAttempt.Seen;
import dev.skein.chaos.exercise.ExerciseContext;
import dev.skein.chaos.exercise.ExerciseDatabase;
import dev.skein.chaos.exercise.ExerciseScore;
import dev.skein.chaos.exercise.ExerciseScore.Evidence;
import dev.skein.chaos.lab.Lab;
import dev.skein.cli.format.Table;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.List;

/// `skein chaos exercise submit`
final class SubmitCommand {

  private static final Flag PREDICT =
      Flag.of(
          "predict",
          "number",
          "Record a prediction before the failure begins",
          SubmitCommand::read);

  /// Time for dead nodes to start, join and report again.
  private static final Duration HEALTHY_WITHIN = Duration.ofSeconds(30);

  private SubmitCommand() {}

  private static Double read(String text) {
    return Flag.readDecimal(text, 0, 1e6, "from 0 to 1000000");
  }

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Submit a prediction, or finish the exercise after your repair. Skein checks"
                + " the cluster state. If the repair is incomplete, it shows what remains and"
                + " the exercise continues.")
        .flags(
            PREDICT,
            Flag.string("diagnosis", "answer", "Your diagnosis: an answer letter or a node name"),
            Flag.bool("give-up", "End the exercise without reaching its goal"))
        .examples(
            "skein chaos exercise submit --predict 3",
            "skein chaos exercise submit --diagnosis m2",
            "skein chaos exercise submit --give-up")
        .does((context, arguments) -> {
          var attempt = new ExerciseAttempt(ClusterSelector.directory(context));
          var begun = attempt.require();
          var prediction = arguments.get("predict", Double.class);
          if (prediction != null) {
            if (attempt.seen().struckMillis() > 0) {
              throw new FailureException(
                  "the trouble has begun already: too late for a prediction");
            }
            attempt.predict(prediction);
            context.println("Written down. Now watch the cluster.");
            return ExitCode.SUCCESS;
          }
          return submit(context, arguments, attempt, begun);
        });
  }

  private static int submit(
      CommandContext context, Arguments arguments, ExerciseAttempt attempt, Begun begun)
      throws IOException {
    var lab = ClusterSelector.of(context);
    var exercise = ExerciseCommands.of(begun);
    var seen = attempt.seen();
    if (!seen.failure().isEmpty()) {
      attempt.tellOver();
      attempt.end();
      throw new FailureException("the trouble could not be made, start again: " + seen.failure());
    }
    var left = left(lab, exercise, begun, seen);
    if (!left.isEmpty() && !arguments.is("give-up") && attempt.mistake().isEmpty()) {
      context.println("Not yet:");
      left.forEach(what -> context.println("  - " + what));
      context.println("The exercise goes on. (To end it: --give-up)");
      return ExitCode.FAILURE;
    }
    var now = context.now().toEpochMilli();
    attempt.tellOver();
    if (!MonitorProcess.awaitEnd(lab)) {
      context.err().println("What the exercise did is not yet undone; see: skein chaos status");
    }
    var last = attempt.seen();
    var mistake = attempt.mistake();
    var solved = left.isEmpty() && mistake.isEmpty();
    var kept = CustomerData.kept(lab);
    var database = new ExerciseDatabase(lab);
    var lostRecords = database.lost();
    var answer = arguments.text("diagnosis");
    var evidence =
        new Evidence(
            solved,
            CustomerData.lost(last, kept),
            last.calls(),
            last.failed(),
            Duration.ofMillis(
                Math.max(
                    0,
                    (last.solvedMillis() > 0 ? last.solvedMillis() : now) - last.struckMillis())),
            exercise.par(),
            attempt.prediction(),
            measured(exercise, last, lostRecords),
            answer != null && exercise.diagnosis().isRight(answer, last.victim()));
    var score = ExerciseScore.of(evidence);
    attempt.score(new Scored(exercise.name(), begun.seed(), now, score.total(), score));
    var result =
        mistake.map("Failed: %s.\n\n"::formatted).orElse("")
            + result(
                exercise,
                last,
                score,
                database.exists() ? database.debriefing(lostRecords) + "\n" : "");
    attempt.tell(new ExerciseAttempt.Told(exercise.name(), result.strip(), "", ""));
    attempt.end();
    context.out().print(result);
    if (kept.isEmpty()) {
      context.println(
          "\nNo manager tells what is kept of the customers' orders, so only what was missed"
              + " before counts as lost.");
    }
    context.out().flush();
    leave(context, lab, kept.isPresent());
    return solved && score.total() > 0 ? ExitCode.SUCCESS : ExitCode.FAILURE;
  }

  private static List<String> left(Lab lab, Exercise exercise, Begun begun, Seen seen) {
    if (seen.struckMillis() == 0) {
      return List.of("the trouble has not begun; write a prediction, or wait");
    }
    if (!seen.troubled()) {
      return List.of("the trouble has not shown yet");
    }
    try {
      return exercise.goals().unmet(new ExerciseContext(lab, begun.seed(), seen.victim(), () -> 0));
    } catch (IOException e) {
      return List.of("the cluster does not answer: " + e.getMessage());
    }
  }

  /// Removes the exercise's services, and reports what the next exercise would lack.
  ///
  /// @param answers whether the cluster answered just now
  private static void leave(CommandContext context, Lab lab, boolean answers) {
    try {
      if (answers) {
        CustomerData.leave(lab);
      }
    } catch (IOException e) {
      context.err().println("The exercise's services are not removed: " + e.getMessage());
    }
    var missing = ClusterHealth.missing(lab, answers ? HEALTHY_WITHIN : Duration.ZERO);
    if (!missing.isEmpty()) {
      context.println("\nThe next exercise needs a cluster that is whole:");
      missing.forEach(what -> context.println("  - " + what));
      context.println(ClusterHealth.howToReplace(lab));
    }
  }

  private static double measured(Exercise exercise, Seen seen, long lostRecords) {
    return switch (exercise.prediction()) {
      case WRITE_GAP_SECONDS -> seen.gapMillis() / 1000.0;
      case FAILED_CALLS -> seen.failedRequests();
      case LOST_RECORDS -> lostRecords;
      case REPLICAS -> Math.max(0, seen.replicas());
    };
  }

  private static String result(Exercise exercise, Seen seen, ExerciseScore score, String records) {
    var text = new StringWriter();
    var out = new PrintWriter(text);
    out.println("%d of 100 points".formatted(score.total()));
    out.print(
        Table.align(
            score.parts().stream()
                .map(part ->
                    "  %s\t%d of %d\t%s"
                        .formatted(part.what(), part.points(), part.of(), part.why()))
                .toList()));
    out.println();
    if (!seen.victim().isEmpty()) {
      out.println("The affected node was %s.".formatted(seen.victim()));
    }
    out.print(records);
    if (exercise.diagnosis().right() >= 0) {
      out.println(
          "The right answer: %s."
              .formatted(exercise.diagnosis().choices().get(exercise.diagnosis().right())));
    }
    out.println();
    out.println(exercise.explanation());
    exercise.notice().ifPresent(notice -> out.printf("%n%s%n", notice));
    return text.toString();
  }
}
