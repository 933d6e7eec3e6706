package dev.skein.manager.migration;

import com.google.protobuf.Message;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/// Gives the status messages that earlier releases stored without a code the code of their words.
final class MissingCodes {
  private MissingCodes() {}

  static Stream<Change> fill(ClusterState state) {
    return Stream.of(
            fill(state, Kinds.NODE, MissingCodes::withCode),
            fill(state, Kinds.SERVICE, MissingCodes::withCode),
            fill(state, Kinds.TASK, MissingCodes::withCode),
            fill(state, Kinds.VOLUME_JOB, MissingCodes::withCode),
            fill(state, Kinds.CERTIFICATE, MissingCodes::withCode))
        .flatMap(Function.identity());
  }

  private static <M extends Message> Stream<Change> fill(
      ClusterState state, Kind<M> kind, UnaryOperator<M> withCode) {
    return state.objects(kind).values().stream()
        .flatMap(object -> {
          var filled = withCode.apply(object);
          return filled.equals(object)
              ? Stream.empty()
              : Stream.of(ChangeSets.update(kind, filled));
        });
  }

  private static Node withCode(Node node) {
    var status = node.getStatus();
    var code = ReleasedSentences.ofNode(status.getMessage());
    return status.getMessageCodeValue() != 0 || code.getNumber() == 0
        ? node
        : node.toBuilder().setStatus(status.toBuilder().setMessageCode(code)).build();
  }

  private static Service withCode(Service service) {
    var status = service.getUpdateStatus();
    var code = ReleasedSentences.ofUpdate(status.getMessage());
    return status.getMessageCodeValue() != 0 || code.getNumber() == 0
        ? service
        : service.toBuilder().setUpdateStatus(status.toBuilder().setMessageCode(code)).build();
  }

  /// Leaves a task that has ended, because an update would make its failure look recent.
  private static Task withCode(Task task) {
    var status = task.getStatus();
    var code = ReleasedSentences.codeOf(status);
    return code == status.getErrCode() || TaskStates.isTerminal(status.getState())
        ? task
        : task.toBuilder().setStatus(status.toBuilder().setErrCode(code)).build();
  }

  private static VolumeJob withCode(VolumeJob job) {
    return job.getMessageCodeValue() != 0
        ? job
        : job.toBuilder().setMessageCode(ReleasedSentences.ofVolumeJob(job.getMessage())).build();
  }

  private static Certificate withCode(Certificate certificate) {
    var order = certificate.getOrder();
    var code = ReleasedSentences.ofOrder(order.getProblem());
    return order.getProblemCodeValue() != 0 || code.getNumber() == 0
        ? certificate
        : certificate.toBuilder().setOrder(order.toBuilder().setProblemCode(code)).build();
  }
}
