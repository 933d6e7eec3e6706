package dev.skein.chaos.exercise;

import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// The preparation and the trouble of an exercise.
///
/// @param managers the number of managers that the cluster must have; 0 for any
/// @param replicas of the shop at the start
/// @param repeat whether the steps repeat until the exercise is over
public record Plot(int managers, int replicas, Victim victim, List<Step> steps, boolean repeat) {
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
    void run(Scene scene) throws IOException, InterruptedException;
  }

  /// Opens the shop, and returns the affected node's name; empty if there is none.
  public String prepare(Scene scene) throws IOException {
    var lab = scene.lab();
    if (managers > 0 && lab.managers().size() != managers) {
      throw new IOException(
          "this exercise needs %1$d managers: skein dev up --managers %1$d".formatted(managers));
    }
    scene.openShop(replicas);
    return switch (victim) {
      case NONE -> "";
      case LEADER -> lab.leader(LEADER_WITHIN).name();
      case FOLLOWER -> scene.any(lab.followers(LEADER_WITHIN)).name();
      case MANAGER -> scene.any(lab.managers()).name();
      case WORKER -> scene.any(lab.workers()).name();
    };
  }

  /// Makes the trouble. May block until the scene is over.
  void strike(Scene scene) throws IOException, InterruptedException {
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
