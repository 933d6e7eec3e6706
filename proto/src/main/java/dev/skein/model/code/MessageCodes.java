package dev.skein.model.code;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.CertificateOrder;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.OrderCode;
import dev.skein.proto.v1.RoundCode;
import dev.skein.proto.v1.RoundRecord;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import org.jspecify.annotations.Nullable;

/// Says what a message means, so that no decision depends on its words.
///
/// Each `of` returns the code beside the message. If the code is absent, or is a newer program's,
/// [ReleasedSentences] reads the message. Whoever replaces a message must set or clear its code.
public final class MessageCodes {
  private MessageCodes() {}

  /// Whether codes may enter the log of a cluster with this feature level.
  public static boolean areStored(int level) {
    return level >= Feature.FEATURE_MEANINGS_VALUE;
  }

  /// Whether codes may enter this cluster's log.
  public static boolean areStored(@Nullable Cluster cluster) {
    return areStored(FeatureLevels.level(cluster));
  }

  public static NodeCode of(NodeStatus status) {
    var code = status.getMessageCode();
    return code == NodeCode.NODE_CODE_UNSPECIFIED || code == NodeCode.UNRECOGNIZED
        ? ReleasedSentences.ofNode(status.getMessage())
        : code;
  }

  public static UpdateCode of(UpdateStatus status) {
    var code = status.getMessageCode();
    return code == UpdateCode.UPDATE_CODE_UNSPECIFIED || code == UpdateCode.UNRECOGNIZED
        ? ReleasedSentences.ofUpdate(status.getMessage())
        : code;
  }

  public static TaskCode of(TaskStatus status) {
    var code = status.getErrCode();
    return code == TaskCode.TASK_CODE_UNSPECIFIED || code == TaskCode.UNRECOGNIZED
        ? ReleasedSentences.ofTask(status.getErr())
        : code;
  }

  public static VolumeJobCode of(VolumeJob job) {
    var code = job.getMessageCode();
    return code == VolumeJobCode.VOLUME_JOB_CODE_UNSPECIFIED || code == VolumeJobCode.UNRECOGNIZED
        ? ReleasedSentences.ofVolumeJob(job.getMessage())
        : code;
  }

  public static OrderCode of(CertificateOrder order) {
    var code = order.getProblemCode();
    return code == OrderCode.ORDER_CODE_UNSPECIFIED || code == OrderCode.UNRECOGNIZED
        ? ReleasedSentences.ofOrder(order.getProblem())
        : code;
  }

  public static RoundCode of(RoundRecord record) {
    var code = record.getFailureCode();
    return code == RoundCode.ROUND_CODE_UNSPECIFIED || code == RoundCode.UNRECOGNIZED
        ? ReleasedSentences.ofRound(record.getFailure())
        : code;
  }
}
