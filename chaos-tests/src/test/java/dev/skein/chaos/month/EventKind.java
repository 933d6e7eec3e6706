package dev.skein.chaos.month;

import static dev.skein.chaos.month.Subject.CLUSTER;
import static dev.skein.chaos.month.Subject.DATABASE;
import static dev.skein.chaos.month.Subject.LEADER;
import static dev.skein.chaos.month.Subject.SLOW;
import static dev.skein.chaos.month.Subject.STANDBY;
import static dev.skein.chaos.month.Subject.WEB;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/// The kinds of faults and chores that a month draws, each with the subjects that it may hit.
public enum EventKind {
  /// A task's processes are killed.
  TASK_CRASH(WEB, SLOW, DATABASE),
  /// A daemon is killed and started again at once, while its tasks go on.
  DAEMON_CRASH(SLOW, DATABASE, LEADER),
  /// A whole node is frozen for [#HICCUP_SECONDS].
  STALL(SLOW, SLOW, DATABASE, LEADER),
  /// A node is cut off for [#HICCUP_SECONDS].
  SHORT_CUT(SLOW, SLOW, DATABASE, LEADER),
  /// A node loses its power, and returns after its services have moved.
  NODE_DEATH(WEB, SLOW, DATABASE, STANDBY, LEADER),
  /// A node is cut off until its services have moved.
  LONG_CUT(WEB, SLOW, DATABASE, LEADER),
  /// A node and one other node can't reach each other.
  PAIR_CUT(WEB),
  /// A node loses a fifth of its packets.
  PACKET_LOSS(WEB),
  /// A node's tasks get a tenth of a processor.
  CPU_PRESSURE(WEB, DATABASE, LEADER),
  /// A node's tasks have almost no memory to spare.
  MEMORY_PRESSURE(WEB, DATABASE),
  /// Every write to a node's disk waits.
  DISK_HANG(WEB, DATABASE, LEADER),
  /// A node's disk has no free space.
  DISK_FULL(WEB, STANDBY),
  /// A node's disk refuses all writes until the node reboots.
  DISK_READONLY(DATABASE),
  /// A node's containerd does not answer.
  CONTAINERD_HANG(WEB),
  /// A node is shut down in order without a drain, and returns after its services have moved.
  SHUTDOWN(DATABASE, DATABASE, SLOW),
  /// All nodes lose their power, and the subject's node boots late.
  POWER_CUT(DATABASE),

  /// The stack is deployed with a new version of the web service.
  DEPLOY(WEB),
  /// The stack goes back to its previous revision.
  ROLLBACK(WEB),
  /// A service is changed by a command, past its Compose file.
  EDIT(WEB, SLOW),
  /// The web service gets a replica more, or loses it again.
  SCALE(WEB),
  /// A node is drained, and then made active again.
  DRAIN(WEB, SLOW, DATABASE, STANDBY),
  /// A node is drained, rebooted and made active again.
  REBOOT(WEB, DATABASE, LEADER),
  /// A daemon is stopped in order and started again, while its tasks go on.
  DAEMON_RESTART(DATABASE, DATABASE, SLOW, LEADER),
  /// The database's volume gets a checkpoint.
  CHECKPOINT(DATABASE),
  /// A new worker joins.
  ADD_NODE(CLUSTER);

  /// The length of a stall and of a short cut.
  public static final int HICCUP_SECONDS = 4;

  @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
  private final List<Subject> subjects;

  EventKind(Subject... subjects) {
    this.subjects = List.of(subjects);
  }

  /// The subjects to draw from. A subject that is listed twice is twice as likely.
  public List<Subject> subjects() {
    return subjects;
  }

  /// Whether a person does this on purpose. All other kinds are faults.
  public boolean isChore() {
    return compareTo(DEPLOY) >= 0;
  }

  /// The name in plans, tables and the list of known failures: `short-cut`.
  public String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /// Finds a kind by its label.
  ///
  /// @throws IllegalArgumentException if there is none
  public static EventKind labelled(String label) {
    return Arrays.stream(values())
        .filter(kind -> kind.label().equals(label))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("no kind of event is named " + label));
  }
}
