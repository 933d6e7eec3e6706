package dev.skein.system.sim;

import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;

/// A stream between an agent and a leader: ordered, and either intact or broken. Messages are
/// delayed. A partition drops them and breaks the stream, and neither end is told. In a scripted
/// cluster, whose outages are measured, they wait for the partition's end instead, as with TCP.
final class SimulatedSession {
  private static final Duration RETRANSMISSION = Duration.ofMillis(200);

  final long key;
  final SimulatedWorker worker;
  final SimulatedManager manager;
  private final SimulatedTime time;
  private final Chance chance;
  private final boolean retransmits;
  private final ArrayDeque<Runnable> undelivered = new ArrayDeque<>();
  private Instant lastUp = Instant.MIN;
  private Instant lastDown = Instant.MIN;
  private boolean broken;

  SimulatedSession(
      long key,
      SimulatedWorker worker,
      SimulatedManager manager,
      SimulatedTime time,
      Chance chance,
      boolean retransmits) {
    this.retransmits = retransmits;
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
    var at = time.now().plus(chance.micros(100, 10_000)).plus(worker.ailments().lag());
    return at.isAfter(last) ? at : last;
  }

  private void deliver(Runnable delivery) {
    broken |= worker.isCutOff() && !retransmits;
    undelivered.add(delivery);
    if (undelivered.size() == 1) {
      flush();
    }
  }

  private void flush() {
    while (!broken && !worker.isCutOff() && !undelivered.isEmpty()) {
      undelivered.remove().run();
    }
    if (broken) {
      undelivered.clear();
    } else if (!undelivered.isEmpty()) {
      time.after(RETRANSMISSION, this::flush);
    }
  }
}
