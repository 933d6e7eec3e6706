package dev.skein.chaos.command;

import dev.skein.chaos.exercise.Exercise;
import dev.skein.chaos.exercise.ExerciseAttempt;
import dev.skein.chaos.exercise.ExerciseReader;
import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.ExerciseBoard;
import dev.skein.proto.v1.LabView;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;

/// Describes the exercises to the page, from the files that the commands keep.
public final class DashboardExercises implements ExerciseBoard {
  private final List<Exercise> exercises;

  public DashboardExercises() throws IOException {
    exercises = ExerciseReader.all();
  }

  @Override
  public LabView.Builder describe(DevCluster cluster) throws IOException {
    var view = LabView.newBuilder();
    var isIsolated = cluster.nodes().stream().allMatch(DevNode::isIsolated);
    for (var exercise : exercises) {
      view.addExercisesBuilder()
          .setName(exercise.name())
          .setTitle(exercise.title())
          .setObstacle(exercise.obstacle(isIsolated).orElse(""));
    }
    var attempt = new ExerciseAttempt(cluster.root().resolve("chaos"));
    var createdAt = Files.getLastModifiedTime(DevClusterFinder.pagePort(cluster.root()));
    var told = attempt.told(createdAt.toMillis()).orElse(null);
    if (told != null) {
      var shown = view.getAttemptBuilder().setName(told.exercise()).setText(told.text());
      if (!attempt.isUnderWay()) {
        shown.setStage("ended");
      } else if (Double.isNaN(attempt.prediction()) && attempt.seen().struckMillis() == 0) {
        shown.setStage("predicting").setQuestion(told.prediction());
      } else {
        shown.setStage("repairing").setQuestion(told.diagnosis());
      }
    }
    return view;
  }
}
