package dev.skein.chaos.exercise;

import dev.skein.common.text.UserText;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/// The preparation and the trouble of an exercise.
///
/// @param managers the number of managers that the cluster must have; 0 for any
/// @param workers the same for workers
/// @param replicas of the shop at the start
/// @param database whether there is a [ExerciseDatabase], if the cluster can run one
/// @param repeat whether the steps repeat until the exercise is over
public record ExerciseScenario(
    int managers,
    int workers,
    int replicas,
    boolean database,
    Victim victim,
    List<Step> steps,
    boolean repeat) {
  private static final Duration LEADER_WITHIN = Duration.ofSeconds(20);

  /// The role of the affected node.
  public enum Victim {
    NONE,
    LEADER,
    FOLLOWER,
    MANAGER,
    WORKER
  }

  /// One step of the trouble.
  public interface Step {
    void run(ExerciseContext scene) throws IOException, InterruptedException;
  }

  /// Opens the shop, and returns the affected node's name; empty if there is none.
  ///
  /// @param isolated whether the exercise needs isolated nodes, and so can't do without its
  ///   database
  public String prepare(ExerciseContext scene, boolean isolated) throws IOException {
    var lab = scene.lab();
    if (managers > 0 && lab.managers().size() != managers) {
      throw new IOException(
          "this exercise needs %s: skein dev up --managers %d"
              .formatted(UserText.count(managers, "manager"), managers));
    }
    if (workers > 0 && lab.workers().size() != workers) {
      throw new IOException(
          "this exercise needs %s: skein dev up --workers %d"
              .formatted(UserText.count(workers, "worker"), workers));
    }
    var obstacle = database ? new ExerciseDatabase(lab).obstacle() : Optional.<String>empty();
    if (isolated && obstacle.isPresent()) {
      throw new IOException("this exercise's database can't run: " + obstacle.get());
    }
    new ExerciseDatabase(lab).remove();
    scene.openShop(replicas);
    var chosen =
        switch (victim) {
          case NONE -> "";
          case LEADER -> lab.leader(LEADER_WITHIN).name();
          case FOLLOWER -> scene.any(lab.followers(LEADER_WITHIN)).name();
          case MANAGER -> scene.any(lab.managers()).name();
          case WORKER -> scene.any(lab.workers()).name();
        };
    if (database && obstacle.isEmpty()) {
      new ExerciseDatabase(lab).open(chosen.isEmpty() ? scene.any(lab.workers()).name() : chosen);
    }
    return chosen;
  }

  /// Makes the trouble. May block until the scene is over.
  void strike(ExerciseContext scene) throws IOException, InterruptedException {
    if (victim == Victim.LEADER) {
      // The leader may have changed while the prediction was written.
      scene.affect(scene.lab().leader(LEADER_WITHIN));
    }
    do {
      for (var step : steps) {
        if (!scene.isOver()) {
          step.run(scene);
        }
      }
    } while (repeat && !scene.isOver());
  }
}
