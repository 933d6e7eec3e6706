package dev.skein.model.code;

import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.OrderCode;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.VolumeJobCode;
import org.jspecify.annotations.Nullable;

/// The sentences that releases below feature level 8 stored without a code, and their meanings. The
/// migration and a node's journal read them, so the words must not change.
///
/// Each method returns the unspecified code, or false, for any other text.
public final class ReleasedSentences {
  /// Begins the message of a node whose daemon has announced a restart.
  public static final String NODE_RESTARTS = "the daemon restarts";

  /// The message of a node that is down after an orderly shutdown.
  public static final String NODE_SHUT_DOWN = "the machine was shut down";

  /// Begins the message of a rollback that a failure has caused.
  public static final String ROLLED_BACK = "update rolled back";

  /// The message of a rollback that a user has asked for.
  public static final String MANUAL_ROLLBACK = "manually requested rollback";

  /// Begins the error of a task whose health check can't run.
  public static final String UNCHECKED = "the health check can't run: ";

  /// The error of a task whose exit code does not show the lack of memory.
  public static final String MEMORY_KILL = "the kernel killed a process of the task: out of memory";

  /// Begins the message of a volume job that waits for a disruption budget.
  public static final String AWAITS_REPLICAS = "waiting for the missing replicas of service ";

  /// The message of a volume job that a user has cancelled.
  public static final String CANCELLED = "cancelled";

  /// Begins the problem of a certificate's order during an outage of the CA.
  public static final String CA_UNAVAILABLE = "the CA is unreachable or out of order";

  /// Begins the problem of a certificate's order that the CA has put off.
  public static final String RATE_LIMITED = "a rate limit of the CA is reached";

  /// The refusal of a manager that has heard from no leader since its start.
  public static final String NO_STATE =
      "this manager does not know the swarm's state yet; try again";

  private ReleasedSentences() {}

  public static NodeCode ofNode(String message) {
    if (message.startsWith(NODE_RESTARTS)) {
      return NodeCode.NODE_CODE_RESTARTING;
    }
    return message.equals(NODE_SHUT_DOWN)
        ? NodeCode.NODE_CODE_SHUT_DOWN
        : NodeCode.NODE_CODE_UNSPECIFIED;
  }

  /// A complete rollback has further words before its cause.
  public static UpdateCode ofUpdate(String message) {
    if (message.contains(ROLLED_BACK)) {
      return UpdateCode.UPDATE_CODE_AUTOMATIC_ROLLBACK;
    }
    return message.endsWith(MANUAL_ROLLBACK)
        ? UpdateCode.UPDATE_CODE_MANUAL_ROLLBACK
        : UpdateCode.UPDATE_CODE_UNSPECIFIED;
  }

  /// Returns the status's code, or that of its error's words. Release 0.9.0 leaves the code out of
  /// a node's journal, and so of what the node reports after a restart.
  public static TaskCode codeOf(TaskStatus status) {
    return switch (status.getErrCode()) {
      case TASK_CODE_UNSPECIFIED, UNRECOGNIZED -> ofTask(status.getErr());
      default -> status.getErrCode();
    };
  }

  static TaskCode ofTask(String err) {
    if (err.startsWith(UNCHECKED)) {
      return TaskCode.TASK_CODE_UNCHECKED;
    }
    var isKill =
        err.contains(MEMORY_KILL)
            || (err.startsWith("task: non-zero exit") && err.endsWith("), out of memory"));
    return isKill ? TaskCode.TASK_CODE_MEMORY_KILL : TaskCode.TASK_CODE_UNSPECIFIED;
  }

  public static VolumeJobCode ofVolumeJob(String message) {
    if (message.startsWith(AWAITS_REPLICAS)) {
      return VolumeJobCode.VOLUME_JOB_CODE_AWAITS_REPLICAS;
    }
    return message.equals(CANCELLED)
        ? VolumeJobCode.VOLUME_JOB_CODE_CANCELLED
        : VolumeJobCode.VOLUME_JOB_CODE_UNSPECIFIED;
  }

  public static OrderCode ofOrder(String problem) {
    if (problem.startsWith(CA_UNAVAILABLE)) {
      return OrderCode.ORDER_CODE_CA_UNAVAILABLE;
    }
    if (problem.startsWith(RATE_LIMITED)) {
      return OrderCode.ORDER_CODE_RATE_LIMITED;
    }
    return problem.contains("DNS-01")
        ? OrderCode.ORDER_CODE_DNS_RECORD_MISSING
        : OrderCode.ORDER_CODE_UNSPECIFIED;
  }

  /// Whether a text that quotes a task's error names a lack of memory. The words may also be those
  /// of the task's own program.
  public static boolean mentionsLackOfMemory(String text) {
    return text.contains("out of memory");
  }

  /// Whether a manager has refused a call because it does not know the swarm's state.
  public static boolean lacksState(@Nullable String refusal) {
    return NO_STATE.equals(refusal);
  }
}
