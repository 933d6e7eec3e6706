package dev.skein.manager.session.dispatch;

import dev.skein.model.service.Defaults;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/// How long a node may be silent before it counts as down. All times derive from the heartbeat
/// period.
///
/// - A node that stops reporting is down after three missed periods.
/// - A broken session (the process was killed, or the path broke) suggests death but doesn't prove
///   it: an agent restarted by its service manager is back within about a second, and its tasks run
///   on. Waiting two periods lets it return and still beats the missed heartbeats.
/// - An orderly close means that the daemon is being replaced. Its tasks run on, and it gets longer
///   to return. A daemon that has announced its restart gets the cluster's restart timeout, unless
///   its host falls silent for this long.
/// - A new leader has heard from no node. If its predecessor hangs or has lost its power, no
///   connection breaks: agents give it up at their first heartbeat after three silent periods,
///   which may be a fourth period later. They get a fifth period to connect, and more time per
///   node, because a thousand handshakes take seconds. While sessions still open, the leader calls
///   no node down: the silent ones may be waiting for their turn. That time is per node too, so a
///   small cluster hardly waits. The former leader's own agent knows at once, and gets the three
///   periods of any silent node.
/// - After a standstill, the managers have just started or had no quorum for long. The nodes'
///   daemons are probably starting too, or look for a leader only now and then. They get longer:
///   moving a late node's tasks is worse than detecting a dead node late.
///
/// @param period heartbeat period that agents are told
/// @param silent silence after which a connected node is down
/// @param broken time to return after a broken session
/// @param closed time to return after an orderly close
/// @param unknown time after which a new leader says that it has not heard of a node
/// @param takeover time that a new leader gives nodes to connect
/// @param deposed the same for the former leader's node
/// @param standstill the same for the first leader after a standstill
/// @param late maximum delay of the leader at which it still judges a deadline
/// @param lull time without a new session after which a new leader takes its nodes to be back
/// @param slack extra time that agents wait for a leader; short enough to reach its successor
///   within `takeover`
public record DispatcherTiming(
    Duration period,
    Duration silent,
    Duration broken,
    Duration closed,
    Duration unknown,
    Duration takeover,
    Duration deposed,
    Duration standstill,
    Duration late,
    Duration lull,
    Duration slack) {

  private static final int BROKEN_PERIODS = 2;
  private static final int CLOSED_PERIODS = 5;
  private static final int TAKEOVER_PERIODS = Defaults.HEARTBEATS_MISSED + 2;
  private static final int STANDSTILL_PERIODS = 15;
  private static final Duration TAKEOVER_PER_NODE = Duration.ofMillis(5);
  private static final Duration LULL_MAX = Duration.ofSeconds(10);

  /// The timing for a heartbeat period and a number of nodes.
  public static DispatcherTiming of(Duration period, int nodes) {
    var handshakes = TAKEOVER_PER_NODE.multipliedBy(nodes);
    return new DispatcherTiming(
        period,
        period.multipliedBy(Defaults.HEARTBEATS_MISSED),
        period.multipliedBy(BROKEN_PERIODS),
        period.multipliedBy(CLOSED_PERIODS),
        period,
        period.multipliedBy(TAKEOVER_PERIODS).plus(handshakes),
        period.multipliedBy(Defaults.HEARTBEATS_MISSED).plus(handshakes),
        period.multipliedBy(STANDSTILL_PERIODS).plus(handshakes),
        period.dividedBy(2),
        Collections.min(List.of(handshakes.multipliedBy(2), LULL_MAX)),
        handshakes.dividedBy(2));
  }
}
