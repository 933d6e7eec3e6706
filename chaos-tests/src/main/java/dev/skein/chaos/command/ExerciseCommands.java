package dev.skein.chaos.command;

import dev.skein.chaos.exercise.ClusterHealth;
import dev.skein.chaos.exercise.Exercise;
import dev.skein.chaos.exercise.ExerciseAttempt;
import dev.skein.chaos.exercise.ExerciseAttempt.Begun;
import dev.skein.chaos.exercise.ExerciseContext;
import dev.skein.chaos.exercise.ExerciseDatabase;
import dev.skein.chaos.exercise.ExerciseMonitor;
import dev.skein.chaos.exercise.ExerciseReader;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.LabNode;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/// `skein chaos exercise …`
final class ExerciseCommands {

  private static final Flag SEED =
      Flag.uint("seed", "Random seed; the same seed gives the same failure");

  /// Time for the cluster to recover from the previous exercise.
  private static final Duration HEALTHY_WITHIN = Duration.ofSeconds(20);

  private ExerciseCommands() {}

  static Command group() {
    return new Group(
        "Practice repairing failures in the local cluster.",
        List.of(
            new Entry("list", "List exercises", ExerciseCommands::list),
            new Entry("start", "Start an exercise", ExerciseCommands::start),
            new Entry("hint", "Show the next hint", ExerciseCommands::hint),
            new Entry("submit", "Submit a prediction, or finish the exercise", SubmitCommand::leaf),
            new Entry("score", "List scores", ExerciseCommands::score),
            new Entry(
                "proctor",
                "Run an exercise in the background (internal)",
                ExerciseCommands::proctor)));
  }

  private static Leaf list() {
    return Leaf.of("[OPTIONS]", "List exercises, with the best scores.")
        .flags(
            Flag.string("format", "string", "Output format: table, json, raw or a template"),
            Flag.bool("quiet", 'q', "Print only names"))
        .examples("skein chaos exercise list")
        .does((context, arguments) -> {
          var scores = new ExerciseAttempt(ClusterSelector.directory(context)).scores();
          var listing =
              new Listing<Exercise>("{{.Name}}\t{{.Cluster}}\t{{.Best}}\t{{.Title}}", "Name")
                  .field("Name", "EXERCISE", Exercise::name)
                  .field("Cluster", exercise -> exercise.isolated() ? "isolated" : "any")
                  .field("Best", exercise -> best(scores, exercise))
                  .field("Title", Exercise::title);
          return ListingFlags.print(context, arguments, listing.addAll(ExerciseReader.all()));
        });
  }

  private static String best(List<ExerciseAttempt.Scored> scores, Exercise exercise) {
    var best =
        scores.stream()
            .filter(scored -> scored.exercise().equals(exercise.name()))
            .mapToInt(ExerciseAttempt.Scored::total)
            .max();
    return best.isPresent() ? Integer.toString(best.getAsInt()) : "-";
  }

  private static Exercise find(String name) throws IOException {
    if (ExerciseReader.NAMES.contains(name)) {
      return ExerciseReader.all().get(ExerciseReader.NAMES.indexOf(name));
    }
    if (!Files.isRegularFile(Path.of(name))) {
      throw new UsageException(
          "unknown exercise \"%s\"; give a file, or one of %s"
              .formatted(name, String.join(", ", ExerciseReader.NAMES)));
    }
    return ExerciseReader.read(name, ExperimentCommands.text(name));
  }

  /// The current exercise.
  static Exercise of(Begun begun) throws FailureException {
    return ExerciseReader.read(begun.exercise(), begun.source());
  }

  private static Leaf start() {
    return Leaf.of(
            "[OPTIONS] EXERCISE|FILE",
            "Start an exercise in the local cluster. The failure begins a few seconds"
                + " after you submit a prediction, or after 90 seconds if you submit none.")
        .words(ExerciseReader.NAMES.toArray(String[]::new))
        .flags(SEED)
        .examples(
            "skein chaos exercise start leader-dies", "skein chaos exercise start ./mine.yaml")
        .does((context, arguments) -> {
          var exercise = find(arguments.argument(0));
          var lab = ClusterSelector.of(context);
          var obstacle = exercise.obstacle(lab.nodes().stream().allMatch(LabNode::isIsolated));
          if (obstacle.isPresent()) {
            throw new FailureException(obstacle.get());
          }
          var attempt = new ExerciseAttempt(ClusterSelector.directory(context));
          if (ExperimentLock.holder(ClusterSelector.directory(context)).isPresent()) {
            throw new FailureException(
                "an experiment or exercise is under way: skein chaos status");
          }
          var seed = arguments.number("seed", context.now().toEpochMilli() % 1_000_000);
          context.println("Preparing the cluster...");
          context.out().flush();
          requireHealthy(lab);
          var victim =
              exercise
                  .plot()
                  .prepare(new ExerciseContext(lab, seed, "", () -> 0), exercise.isolated());
          var now = context.now().toEpochMilli();
          attempt.begin(new Begun(exercise.name(), exercise.source(), seed, now, victim));
          MonitorProcess.start(lab, attempt.directory());
          var told = task(exercise, victim, lab);
          attempt.tell(told);
          show(context, told);
          return ExitCode.SUCCESS;
        });
  }

  private static void requireHealthy(Lab lab) throws FailureException {
    var missing = ClusterHealth.missing(lab, HEALTHY_WITHIN);
    if (!missing.isEmpty()) {
      throw new FailureException(
          "an exercise needs a cluster that is whole:\n  - %s\n%s"
              .formatted(String.join("\n  - ", missing), ClusterHealth.howToReplace(lab)));
    }
  }

  private static ExerciseAttempt.Told task(Exercise exercise, String victim, Lab lab) {
    var goal =
        exercise
            .goal()
            .replace("$VICTIM", victim)
            .replace("$BACKUP", ExerciseContext.backup(lab).toString());
    var customers =
        "Customers use the service \"%s\" on port %d."
            .formatted(ExerciseContext.SHOP, ExerciseContext.PORT);
    if (new ExerciseDatabase(lab).exists()) {
      customers +=
          "\nThe database \"%s\" is a file in a volume, served at http://localhost:%d/records."
              .formatted(ExerciseDatabase.NAME, ExerciseDatabase.PORT);
    }
    var diagnosis = new StringBuilder(exercise.diagnosis().question());
    for (var i = 0; i < exercise.diagnosis().choices().size(); i++) {
      diagnosis.append("\n    %c) %s".formatted('a' + i, exercise.diagnosis().choices().get(i)));
    }
    return new ExerciseAttempt.Told(
        exercise.name(),
        String.join("\n\n", exercise.title(), goal, customers),
        exercise.prediction().question(),
        diagnosis.toString());
  }

  private static void show(CommandContext context, ExerciseAttempt.Told task) {
    var out = context.out();
    out.println();
    out.println(task.text());
    out.println();
    out.println("Predict first: " + task.prediction());
    out.println("    skein chaos exercise submit --predict NUMBER");
    out.println("Find out: " + task.diagnosis());
    out.println("When it is repaired:");
    out.println("    skein chaos exercise submit --diagnosis ANSWER");
  }

  private static Leaf hint() {
    return Leaf.of("", "Show the next hint for the current exercise. Hints cost no points.")
        .examples("skein chaos exercise hint")
        .does((context, arguments) -> {
          var attempt = new ExerciseAttempt(ClusterSelector.directory(context));
          var hints = of(attempt.require()).hints();
          var given = attempt.nextHint();
          context.println(
              given < hints.size()
                  ? "%d of %d: %s".formatted(given + 1, hints.size(), hints.get(given))
                  : "There are no more hints; ask a colleague, or: skein chaos exercise"
                      + " submit --give-up");
          return ExitCode.SUCCESS;
        });
  }

  private static Leaf score() {
    return Leaf.of("[OPTIONS]", "List scores, oldest first.")
        .flags(
            Flag.string("format", "string", "Output format: table, json, raw or a template"),
            Flag.bool("quiet", 'q', "Print only the points"))
        .examples("skein chaos exercise score", "skein chaos exercise score --format json")
        .does((context, arguments) -> {
          var listing =
              new Listing<ExerciseAttempt.Scored>(
                      "{{.Exercise}}\t{{.Points}}\t{{.Parts}}\t{{.At}}", "Points")
                  .field("Exercise", ExerciseAttempt.Scored::exercise)
                  .field("Points", ExerciseAttempt.Scored::total)
                  .field("Parts", ExerciseCommands::parts)
                  .field("Seed", ExerciseAttempt.Scored::seed)
                  .field("At", scored -> Instant.ofEpochMilli(scored.atMillis()).toString())
                  .addAll(new ExerciseAttempt(ClusterSelector.directory(context)).scores());
          return ListingFlags.print(context, arguments, listing);
        });
  }

  private static String parts(ExerciseAttempt.Scored scored) {
    return scored.score().parts().stream()
        .map(part -> part.what() + " " + part.points() + "/" + part.of())
        .collect(Collectors.joining(", "));
  }

  private static Leaf proctor() {
    return Leaf.of(
            "",
            "Simulate the clients and the failure of the current exercise. 'start' runs"
                + " this command for you.")
        .does((context, arguments) -> {
          var directory = ClusterSelector.directory(context);
          var attempt = new ExerciseAttempt(directory);
          var begun = attempt.require();
          context.interrupts().arm();
          try (var _ = ExperimentLock.take(directory)) {
            new ExerciseMonitor(
                    ClusterSelector.of(context),
                    attempt,
                    begun,
                    of(begun),
                    context.interrupts(),
                    context::nanoTime,
                    context::now)
                .run();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          } catch (IOException e) {
            context.err().println(e.getMessage());
            return ExitCode.FAILURE;
          }
          return ExitCode.SUCCESS;
        });
  }
}
