package dev.skein.chaos.exercise;

import dev.skein.chaos.exercise.ExerciseAttempt.Seen;
import dev.skein.chaos.lab.Lab;
import java.io.IOException;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;

/// Reads and removes the customers' data in a cluster.
public final class CustomerData {

  private static final Duration ANSWER_WITHIN = Duration.ofSeconds(15);

  private CustomerData() {}

  /// The number that the cluster holds now; empty if no manager can tell.
  public static OptionalLong kept(Lab lab) {
    var number = new AtomicLong();
    try {
      lab.await(
          "the cluster reports its orders",
          ANSWER_WITHIN,
          () -> {
            number.set(WriteProbe.kept(lab));
            return true;
          });
      return OptionalLong.of(number.get());
    } catch (IOException e) {
      return OptionalLong.empty();
    }
  }

  /// The number of lost acknowledged writes: those missed during the exercise, and those missing at
  /// its end. Does not depend on the goal. Pure.
  ///
  /// @param kept the number that the cluster holds at the end; empty if unknown
  public static long lost(Seen seen, OptionalLong kept) {
    return seen.lost() + Math.max(0, seen.acknowledged() - kept.orElse(seen.acknowledged()));
  }

  /// Removes the exercise's services.
  public static void leave(Lab lab) throws IOException {
    lab.remove(ExerciseContext.SHOP);
    lab.remove(WriteProbe.OBJECT);
    new ExerciseDatabase(lab).remove();
  }
}
