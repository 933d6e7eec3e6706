package dev.skein.system.sim;

import com.google.protobuf.ProtocolMessageEnum;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import org.jspecify.annotations.Nullable;

/// A stored code says what the migration would read from the message beside it. So no code outlasts
/// its message.
final class CodeInvariant {
  private CodeInvariant() {}

  private record Codes(ProtocolMessageEnum stored, ProtocolMessageEnum ofWords) {}

  static void check(Object object) {
    var codes = codes(object);
    if (codes != null && !codes.stored.equals(codes.ofWords)) {
      throw new Violation(
          "the code %s does not match its message: %s".formatted(codes.stored, object));
    }
  }

  /// Returns the object's code as the end of a line of a trace; empty if it has none.
  static String suffix(Object object) {
    var codes = codes(object);
    return codes == null ? "" : " [" + codes.stored + "]";
  }

  private static @Nullable Codes codes(Object object) {
    return switch (object) {
      case Task task -> codes(task.getStatus());
      case Node node -> codes(node.getStatus());
      case Service service -> codes(service.getUpdateStatus());
      // No release has words for this code.
      case TaskStatus status when status.getErrCode() == TaskCode.TASK_CODE_BAD_DISK -> null;
      case TaskStatus status when status.getErrCodeValue() != 0 ->
          new Codes(
              status.getErrCode(),
              ReleasedSentences.codeOf(status.toBuilder().clearErrCode().build()));
      case NodeStatus status when status.getMessageCodeValue() != 0 ->
          new Codes(status.getMessageCode(), ReleasedSentences.ofNode(status.getMessage()));
      case UpdateStatus status when status.getMessageCodeValue() != 0 ->
          new Codes(status.getMessageCode(), ReleasedSentences.ofUpdate(status.getMessage()));
      case VolumeJob job when job.getMessageCode() == VolumeJobCode.VOLUME_JOB_CODE_NO_ROOM -> null;
      case VolumeJob job when job.getMessageCodeValue() != 0 ->
          new Codes(job.getMessageCode(), ReleasedSentences.ofVolumeJob(job.getMessage()));
      default -> null;
    };
  }
}
