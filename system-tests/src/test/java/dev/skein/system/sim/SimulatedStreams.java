package dev.skein.system.sim;

import org.jspecify.annotations.Nullable;

/// The connections of one migration, and the source's progress with the guest's memory. What is in
/// flight when they break may still arrive.
final class SimulatedStreams {
  final SimulatedQemu source;
  private final SimulatedTime time;
  private final Chance chance;
  private @Nullable SimulatedQemu target;
  private Stage stage = Stage.MIRRORING;
  private boolean broken;
  private int inFlight;
  private boolean hasMemory;
  private boolean hasWord;

  private enum Stage {
    MIRRORING,
    PRECOPY,
    PAUSED,
    FLUSHED,
    SENT
  }

  SimulatedStreams(SimulatedQemu source, SimulatedTime time, Chance chance) {
    this.source = source;
    this.time = time;
    this.chance = chance;
  }

  void connect(SimulatedQemu waiting) {
    target = waiting;
  }

  void breakOff() {
    if (!broken) {
      broken = true;
      source.mirrors.clear();
    }
  }

  boolean isBroken() {
    return broken || !source.process.isRunning() || (target != null && !target.process.isRunning());
  }

  /// Whether the guest may be slowed or paused.
  boolean isFinishing() {
    return stage != Stage.MIRRORING;
  }

  /// Whether the last state may have left.
  boolean hasReleased() {
    return stage == Stage.SENT;
  }

  /// Brings the disks in step, once the target waits.
  boolean mirror() {
    if (target != null) {
      target.disks.forEach((name, copy) -> copy.writes = source.disks.get(name).writes);
      source.mirrors.putAll(target.disks);
    }
    return target != null;
  }

  /// Takes the source one stage further. Returns true when it has sent all.
  boolean handOver() {
    source.step();
    if (isBroken()) {
      if (stage == Stage.SENT) {
        // QEMU continues by itself after this error, even if the target has got the memory.
        source.resume();
      }
      return false;
    }
    var memory = source.memory;
    switch (stage) {
      case MIRRORING, PRECOPY -> {
        source.held = true;
        target.memory = memory;
        source.step();
        source.paused = chance.in(2);
        stage = source.paused ? Stage.PAUSED : Stage.PRECOPY;
      }
      case PAUSED -> {
        source.mirrors.clear();
        stage = Stage.FLUSHED;
      }
      case FLUSHED -> {
        send(() -> {
          target.memory = memory;
          hasMemory = true;
        });
        stage = Stage.SENT;
      }
      case SENT -> {
        send(() -> hasWord = true);
        return true;
      }
    }
    return false;
  }

  private void send(Runnable arrival) {
    inFlight++;
    time.after(
        chance.millis(1, 300),
        () -> {
          inFlight--;
          if (!broken || chance.in(2)) {
            arrival.run();
          }
        });
  }

  /// Whether the target has the last state, and the source's word that its QEMU has completed.
  boolean hasArrived() {
    return hasMemory && hasWord;
  }

  /// Whether the target waits in vain.
  boolean isHopeless() {
    return isBroken() && inFlight == 0 && !hasArrived();
  }
}
