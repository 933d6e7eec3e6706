package dev.skein.api.endpoint.service;

import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ServiceConvergence;
import io.grpc.StatusException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/// `/skein/v1/services/{id}/convergence`.
public record ConvergenceEndpoints(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation(
                "GET /skein/v1/services/{id}/convergence?observedMs&rollback&afterRun",
                "service.convergence",
                VIEW)
            .answers(ServiceConvergence.class, this::convergence));
  }

  private ServiceConvergence convergence(ApiRequest<?> request) throws StatusException {
    var asked = ConvergenceRequest.newBuilder().setRef(request.parameter("id"));
    var observedMs = request.count("observedMs");
    if (observedMs != null) {
      asked.setObserved(Times.proto(Duration.ofMillis(observedMs)));
    }
    Optional.ofNullable(request.count("afterRun")).ifPresent(asked::setAfterRun);
    return control.call().getConvergence(asked.setRollback(request.flag("rollback")).build());
  }
}
