package dev.skein.cli.progress;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.common.time.Times;
import dev.skein.model.service.ConvergenceRules;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.TaskSpec;
import java.io.IOException;

/// Stands in for a daemon or a leader that does not judge convergence: applies the leader's rules
/// to a service and its explanation.
final class LocalConvergence {
  private LocalConvergence() {}

  /// @param justChanged whether the managers may not have begun the update yet, which replaces even
  ///   tasks that have ended for good
  static ServiceConvergence convergence(
      EngineClient client, ConvergenceRequest request, boolean justChanged) throws IOException {
    String id = request.getRef();
    Service.Builder service =
        client.get(RequestTarget.of("/services", id), Service.getDefaultInstance()).toBuilder();
    TaskSpec.Builder task = service.getSpecBuilder().getTaskTemplateBuilder();
    // Answers in Docker's format name only the image.
    if (task.getContainerSpec().getImage().equals(RuntimeKind.PROCESS.placeholderImage())) {
      task.setRuntime(RuntimeKind.PROCESS.id());
    }
    String explain = RequestTarget.of("/skein/v1/services", id).path("/explain").toString();
    ExplainServiceResponse.Builder why =
        client.get(explain, ExplainServiceResponse.getDefaultInstance()).toBuilder();
    ServiceConvergence.Builder answer = ServiceConvergence.newBuilder();
    Mode mode = Mode.of(service.getSpec());
    if (mode == Mode.REPLICATED) {
      why.setWantedTasks(Defaults.replicas(service.getSpec()));
    } else if (!why.hasWantedTasks()) {
      answer.setMessage("The leader runs an older program: see its tasks");
      return answer.setState(ConvergenceState.CONVERGENCE_STATE_IDLE).build();
    }
    if (!mode.isJob()) {
      answer.setAchievedTasks(upToDate(why)).setSlotCount(why.getWantedTasks());
      why.setSettled(why.getSettled() && !justChanged);
      why.getSlotsList().stream()
          .limit(Math.min(why.getWantedTasks(), ConvergenceRules.SLOTS_MAX))
          .forEach(slot -> answer.addSlotsBuilder().setProblem(slot.getSentence()));
    }
    return new ConvergenceRules(service.build(), request, why.build(), answer)
        .decide(Times.duration(request.getObserved()));
  }

  /// The number of tasks that run the current spec. The explanation also counts those of earlier
  /// specs, until the service has settled.
  private static long upToDate(ExplainServiceResponse.Builder why) {
    if (why.getSettled()) {
      return why.getAchievedTasks();
    }
    long wrong = why.getAsDesired() ? 0 : Math.max(1, why.getSlotsCount() + why.getSlotsOmitted());
    return Math.max(0, why.getWantedTasks() - wrong);
  }
}
