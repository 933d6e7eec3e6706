package dev.skein.worker.agent;

import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.ThreadFactory;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;

/// The settings and dependencies of an agent.
///
/// @param nodeId this node's id; connections use the certificate of this node
/// @param addr host without port where other nodes reach this one
/// @param managers `host:port` of known managers; the journal may have more
/// @param clock dates statuses and times waits; must not jump
/// @param nanoTime a monotonic clock in nanoseconds
/// @param random spreads reconnections
/// @param threads makes the thread of the agent's loop: a platform thread on a node, and a virtual
///   one for each of a thousand simulated workers in one process
public record AgentConfig(
    String nodeId,
    String addr,
    List<String> managers,
    InstantSource clock,
    LongSupplier nanoTime,
    RandomGenerator random,
    ThreadFactory threads) {

  /// The limit for a manager to accept a session.
  static final Duration ACCEPT_TIMEOUT = Duration.ofSeconds(2);

  /// A manager counts as gone after this many silent heartbeat periods.
  static final int SILENT_PERIODS = 3;

  public AgentConfig {
    managers = List.copyOf(managers);
  }
}
