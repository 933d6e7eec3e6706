package dev.skein.chaos.exercise;

import dev.skein.chaos.exercise.Exercise.Diagnosis;
import dev.skein.chaos.exercise.Exercise.Prediction;
import dev.skein.chaos.exercise.ExerciseGoals.Goal;
import dev.skein.chaos.exercise.ExerciseScenario.Victim;
import dev.skein.chaos.experiment.ExperimentReader;
import dev.skein.chaos.experiment.FileProblem;
import dev.skein.chaos.experiment.YamlField;
import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.framework.FailureException;
import dev.skein.host.jvm.ClassResources;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.ProblemType;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Reads exercises from YAML; docs/reference/exercises.md describes the format.
public final class ExerciseReader {
  /// The built-in exercises, in the recommended order.
  public static final List<String> NAMES =
      List.of(
          "leader-dies",
          "lost-quorum",
          "lost-cluster",
          "lost-database",
          "database-fails-over",
          "one-way-partition",
          "disk-full",
          "slow-disk",
          "bad-release",
          "worker-returns",
          "flapping-node",
          "scale-under-load",
          "five-into-three");

  private static final int TEXT_MAX = 4_000;
  private static final int LIST_MAX = 20;
  private static final int REPLICAS_MAX = 50;
  private static final Map<String, Boolean> BOOLEANS = Map.of("true", true, "false", false);

  private enum Destroyed {
    OTHER_MANAGERS,
    CLUSTER,
    DATABASE
  }

  private ExerciseReader() {}

  /// All built-in exercises.
  public static List<Exercise> all() throws IOException {
    var all = new ArrayList<Exercise>();
    for (var name : NAMES) {
      all.add(read(name, ClassResources.text(ExerciseReader.class, name + ".yaml")));
    }
    return all;
  }

  /// Reads an exercise. Its name is the file's name without `.yaml`.
  ///
  /// @throws FailureException with all problems and their lines
  public static Exercise read(String file, String yaml) throws FailureException {
    var problems = new ArrayList<FileProblem>();
    var root = YamlField.parse("exercise", yaml, problems);
    root.fields(
        "title",
        "goal",
        "par",
        "setup",
        "trouble",
        "repeat",
        "raises",
        "check",
        "predict",
        "diagnose",
        "hints",
        "explanation");
    root.require("title", "goal", "par", "check", "predict", "diagnose", "explanation");
    var plot = plot(root);
    var exercise =
        new Exercise(
            file.replaceAll(".*/|\\.ya?ml$", ""),
            text(root.get("title")),
            isSet(root.get("setup").get("isolated")),
            text(root.get("goal")),
            root.get("predict").choice(Prediction.values()).orElse(Prediction.REPLICAS),
            diagnosis(root.get("diagnose"), plot.victim()),
            root.get("hints").list(LIST_MAX, hint -> hint.text(TEXT_MAX)),
            text(root.get("explanation")),
            root.get("raises").choice(raisable()).orElse(""),
            duration(root.get("par")),
            plot,
            goals(root.get("check"), plot),
            yaml);
    if (!problems.isEmpty()) {
      problems.sort(Comparator.comparingInt(FileProblem::line));
      throw new FailureException(
          String.join("\n", problems.stream().map(each -> each.in(file)).toList()));
    }
    return exercise;
  }

  private static Map<String, String> raisable() {
    var words = new TreeMap<>(Map.of("none", "", Exercise.SILENCE, Exercise.SILENCE));
    for (var type : ProblemType.values()) {
      if (type != ProblemType.UNRECOGNIZED && type.getNumber() > 0) {
        words.put(Problems.word(type), Problems.word(type));
      }
    }
    return words;
  }

  private static ExerciseScenario plot(YamlField root) {
    var setup = root.get("setup");
    setup.fields("victim", "replicas", "managers", "workers", "isolated", "database");
    var victim = setup.get("victim").choice(Victim.values()).orElse(Victim.NONE);
    var replicas = setup.get("replicas").number(1, REPLICAS_MAX).orElse(3L).intValue();
    var repeat = isSet(root.get("repeat"));
    var trouble = root.get("trouble").elements(LIST_MAX);
    var steps = trouble.stream().map(each -> step(each, setup, victim, replicas)).toList();
    if (repeat
        && (trouble.isEmpty()
            || trouble.stream().anyMatch(each -> !each.has("for") && !each.has("wait")))) {
      root.get("repeat").wrong("repeat: needs steps, each with \"for\" or \"wait\"");
    }
    return new ExerciseScenario(
        setup.get("managers").number(1, 9).orElse(0L).intValue(),
        setup.get("workers").number(1, DevCluster.NODES_MAX).orElse(0L).intValue(),
        replicas,
        isSet(setup.get("database")),
        victim,
        steps,
        repeat);
  }

  private static ExerciseScenario.Step step(
      YamlField step, YamlField setup, Victim victim, int replicas) {
    if (step.has("release")) {
      step.fields("release");
      var line = text(step.get("release"));
      return scene -> scene.release(replicas, line);
    }
    if (step.has("wait")) {
      step.fields("wait", "jitter");
      return pause(step, "wait");
    }
    if (step.has("cut_off")) {
      step.fields("cut_off");
      requireDatabase(step, setup, victim);
      ExerciseScenario.Step cut = ExerciseContext::cutOffDatabase;
      return step.get("cut_off").choice(Map.of("database", cut)).orElse(cut);
    }
    if (step.has("destroy")) {
      step.fields("destroy");
      var what = step.get("destroy").choice(Destroyed.values()).orElse(Destroyed.CLUSTER);
      if (what == Destroyed.CLUSTER) {
        return ExerciseContext::destroyCluster;
      }
      if (what == Destroyed.DATABASE) {
        requireDatabase(step, setup, victim);
        return ExerciseContext::destroyDatabase;
      }
      requireVictim(step, victim);
      return ExerciseContext::destroyOtherManagers;
    }
    requireVictim(step, victim);
    var fields = step.fields("fault", "options", "for", "jitter");
    step.require("fault");
    if (step.has("jitter")) {
      step.require("for");
    }
    var fault = ExperimentReader.fault(step.get("fault"));
    var options =
        fault.flatMap(kind -> ExperimentReader.options(step, kind, fields.get("options")));
    var pause = pause(step, "for");
    return scene -> {
      scene.inject(fault.orElseThrow(), scene.node(), options.orElseThrow());
      if (step.has("for")) {
        pause.run(scene);
        scene.undoLast();
      }
    };
  }

  private static ExerciseScenario.Step pause(YamlField step, String field) {
    var least = duration(step.get(field));
    var jitter = duration(step.get("jitter"));
    return scene -> scene.sleep(least, jitter);
  }

  private static ExerciseGoals goals(YamlField check, ExerciseScenario plot) {
    check.fields("managers", "replicas", "nodes", "also");
    var managers = check.get("managers");
    var others = check.get("also").list(LIST_MAX, each -> each.choice(Goal.values()));
    if (others.stream().anyMatch(goal -> goal != Goal.ORIGINAL_RELEASE)) {
      requireVictim(check, plot.victim());
    }
    return new ExerciseGoals(
        text(managers).equals("all")
            ? ExerciseGoals.ALL
            : managers.number(1, 9).orElse(0L).intValue(),
        check.get("replicas").number(1, REPLICAS_MAX).map(Long::intValue).orElse(plot.replicas()),
        check.get("nodes").number(1, DevCluster.NODES_MAX).orElse(0L).intValue(),
        others);
  }

  private static Diagnosis diagnosis(YamlField field, Victim victim) {
    field.fields("question", "choices", "answer");
    field.require("question");
    var choices = field.get("choices").list(LIST_MAX, choice -> choice.text(TEXT_MAX));
    if (choices.isEmpty()) {
      requireVictim(field, victim);
    } else {
      field.require("answer");
    }
    var answer = field.get("answer").number(1, choices.size()).orElse(0L).intValue();
    return new Diagnosis(text(field.get("question")), choices, answer - 1);
  }

  private static void requireVictim(YamlField field, Victim victim) {
    if (victim == Victim.NONE) {
      field.wrong("this needs an affected node: set setup.victim");
    }
  }

  private static void requireDatabase(YamlField step, YamlField setup, Victim victim) {
    var hasDatabase = isSet(setup.get("database")) && isSet(setup.get("isolated"));
    if (victim != Victim.WORKER || !hasDatabase) {
      step.wrong("this needs setup: {victim: worker, isolated: true, database: true}");
    }
  }

  /// A positive duration; zero if absent.
  private static Duration duration(YamlField field) {
    var duration = field.duration(ExerciseMonitor.LIMIT);
    if (duration.isPresent() && duration.get().toMillis() == 0) {
      field.wrong("a duration must be at least 1ms");
    }
    return duration.orElse(Duration.ZERO);
  }

  private static boolean isSet(YamlField field) {
    return field.choice(BOOLEANS).orElse(false);
  }

  private static String text(YamlField field) {
    return field.text(TEXT_MAX).orElse("").strip();
  }
}
