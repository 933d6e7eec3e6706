package dev.skein.state.ratis;

import java.time.Duration;

/// The named limits of this package and its subpackages.
public final class RaftLimits {
  /// Largest record. Ratis' leader steps down on an entry above its 2 MB append limit.
  public static final int RECORD_BYTES_MAX = 1536 * 1024;

  /// Most records in one entry.
  public static final int ENTRY_RECORDS_MAX = 1024;

  /// An entry takes no further record once it holds this much.
  public static final int ENTRY_BYTES_TARGET = 256 * 1024;

  /// Entries handed to Ratis and not applied yet. Two keep the disk and the network busy.
  public static final int ENTRIES_IN_FLIGHT_MAX = 2;

  /// Most entries that Ratis writes between two syncs of the log. All releases use this value.
  public static final int UNSYNCED_ENTRIES_MAX = 128;

  /// Most entries in one request to a follower.
  public static final int REQUEST_ENTRIES_MAX = 1024;

  /// A follower takes no further request while more entries than this wait for its disk. With two
  /// more requests, they still fit into Ratis' queue of 4,096.
  public static final int FOLLOWER_BACKLOG_ENTRIES_MAX = 1536;

  /// The same limit in bytes. Ratis' queue holds 64 MB.
  public static final int FOLLOWER_BACKLOG_BYTES_MAX = 16 * 1024 * 1024;

  /// After this long, that request fails, and the leader sends it again.
  public static final Duration FOLLOWER_BACKLOG_WAIT = Duration.ofMinutes(1);

  /// Proposals waiting or in flight.
  public static final int PROPOSALS_MAX = 16_384;

  /// Bytes of all proposals waiting or in flight.
  public static final int PROPOSAL_BYTES_MAX = 32 * 1024 * 1024;

  /// Log bytes since the last snapshot that trigger the next, regardless of the number of entries.
  public static final long SNAPSHOT_LOG_BYTES = 32L * 1024 * 1024;

  /// Without a leader for this long, reconnect to the other members.
  public static final Duration NO_LEADER_RECONNECT = Duration.ofSeconds(2);

  /// The time between a leader's heartbeats.
  public static final Duration HEARTBEAT = Duration.ofMillis(150);

  /// A member that has been silent for this long is asked for a connection.
  public static final Duration SILENCE = HEARTBEAT.multipliedBy(2);

  /// Longest wait for that connection. It bounds the round trip between managers.
  public static final Duration PORT_ANSWER = Duration.ofMillis(300);

  /// After the leader's death, the followers stand for election this far apart. Long enough for a
  /// pre-vote and a vote, on a new connection.
  public static final Duration ELECTION_TURN = Duration.ofMillis(150);

  /// A leader that has stored nothing for this long while entries wait gives up leadership. Longer
  /// than a busy disk's worst fsync, shorter than a proposal's deadline.
  public static final Duration STORAGE_HANG = Duration.ofSeconds(2);

  /// After Ratis shut down a group, how long to wait for notice of this member's removal before the
  /// node counts as failed: Ratis reports removal only after the shutdown. Failures to store or
  /// apply do not wait.
  public static final Duration REMOVAL_NOTICE = Duration.ofSeconds(5);

  /// How long Ratis' shutdown may take. It applies the committed entries, and waits for the disk.
  public static final Duration CLOSING_MAX = Duration.ofMinutes(2);

  /// How long a hand-over may outlast its timeout. Ratis starts its own timer only once it has the
  /// member's lock.
  public static final Duration HAND_OVER_GRACE = Duration.ofSeconds(1);

  /// Interval between checks by `RaftHealthWatch` while something is under way.
  public static final Duration WATCH_INTERVAL = Duration.ofMillis(50);

  /// A member counts as reachable when it answered within this.
  public static final Duration REACHABLE_WITHIN = Duration.ofSeconds(3);

  /// Longest wait for a member's term. Without a majority, a log entry confirms the read.
  public static final Duration TERM_ANSWER = Duration.ofMillis(200);

  /// A read asks all members for their terms if its usual majority has not confirmed it by then.
  public static final Duration ASK_ALL_AFTER = Duration.ofMillis(10);

  /// Reconnect to a member that has not answered for this long.
  public static final Duration TERM_REDIAL = Duration.ofSeconds(3);

  /// Most connections to the Raft port at once; each member has a few.
  public static final int CONNECTIONS_MAX = 512;

  /// Idle time before a connection is probed: connections of a vanished machine would otherwise
  /// keep their places for hours.
  public static final Duration IDLE_PROBE = Duration.ofSeconds(30);

  /// Most unanswered term requests per member.
  public static final int UNANSWERED_MAX = 16;

  private RaftLimits() {}
}
