package dev.skein.system.sim;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// A node's clocks, and the pauses in which nothing on it runs. The clocks are right until a fault
/// changes them, and both go on during a pause.
final class SimulatedHost {
  private final SimulatedTime time;
  private final List<Runnable> deferred = new ArrayList<>();
  private Instant bootedAt;
  private double speed = 1;
  private Duration wallError = Duration.ZERO;
  private boolean paused;

  SimulatedHost(SimulatedTime time) {
    this.time = time;
    bootedAt = time.now();
  }

  /// Starts the steady clock anew, at this many seconds for each true second.
  void boot(double newSpeed) {
    bootedAt = time.now();
    speed = newSpeed;
  }

  void setWallError(Duration error) {
    wallError = error;
  }

  Instant wall() {
    return time.now().plus(wallError);
  }

  /// Counts from the epoch at the boot.
  Instant steady() {
    var nanos = Duration.between(bootedAt, time.now()).toNanos();
    return Instant.EPOCH.plusNanos(Math.round(nanos * speed));
  }

  long uptimeMillis() {
    return steady().toEpochMilli();
  }

  boolean isPaused() {
    return paused;
  }

  void pause(boolean pause) {
    paused = pause;
    if (!pause) {
      deferred.forEach(action -> after(Duration.ZERO, action));
      deferred.clear();
    }
  }

  /// Runs the action after a delay on the steady clock, or else at the end of the pause.
  void after(Duration delay, Runnable action) {
    time.after(
        Duration.ofNanos((long) Math.ceil(delay.toNanos() / speed)),
        () -> {
          if (paused) {
            deferred.add(action);
          } else {
            action.run();
          }
        });
  }
}
