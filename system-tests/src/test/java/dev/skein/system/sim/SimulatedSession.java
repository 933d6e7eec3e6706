package dev.skein.system.sim;

import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import java.time.Instant;

/// A stream between an agent and a leader: ordered, and either intact or broken. Messages are
/// delayed. A partition drops them and breaks the stream, and neither end is told.
final class SimulatedSession {
  final long key;
  final SimulatedWorker worker;
  final SimulatedManager manager;
  private final SimulatedTime time;
  private final Chance chance;
  private Instant lastUp = Instant.MIN;
  private Instant lastDown = Instant.MIN;
  private boolean broken;

  SimulatedSession(
      long key,
      SimulatedWorker worker,
      SimulatedManager manager,
      SimulatedTime time,
      Chance chance) {
    this.key = key;
    this.worker = worker;
    this.manager = manager;
    this.time = time;
    this.chance = chance;
  }

  void up(Runnable delivery) {
    lastUp = later(lastUp);
    time.at(lastUp, () -> deliver(delivery));
  }

  void up(AgentMessage message) {
    up(() -> manager.received(this, message));
  }

  void down(DispatcherMessage message) {
    lastDown = later(lastDown);
    time.at(lastDown, () -> deliver(() -> worker.received(this, message)));
  }

  /// Ends the stream because the manager or its process ends.
  void endFromManager() {
    lastDown = later(lastDown);
    time.at(lastDown, () -> deliver(() -> worker.ended(this)));
  }

  /// Ends the stream because the agent or its process ends.
  void endFromWorker() {
    up(() -> manager.closed(this));
    // Messages still on their way down are lost.
    time.at(lastUp, () -> broken = true);
  }

  /// From now on, nothing arrives at either end.
  void breakOff() {
    broken = true;
  }

  private Instant later(Instant last) {
    var at = time.now().plus(chance.micros(100, 10_000));
    return at.isAfter(last) ? at : last;
  }

  private void deliver(Runnable delivery) {
    if (worker.isCutOff()) {
      broken = true;
    }
    if (!broken) {
      delivery.run();
    }
  }
}
