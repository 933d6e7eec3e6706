package dev.skein.api.route.service;

import static dev.skein.api.operation.Access.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.StatsRequest;
import dev.skein.proto.v1.StatsResponse;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/…/stats`: present resource use, as nodes have reported it to the leader.
public record StatsRoutes(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/stats", "swarm.stats", VIEW)
            .answers(
                StatsResponse.class, _ -> control.call().stats(StatsRequest.getDefaultInstance())),
        operation("GET /skein/v1/services/{id}/stats", "service.stats", VIEW)
            .answers(StatsResponse.class, request -> of(ObjectKind.OBJECT_KIND_SERVICE, request)),
        operation("GET /skein/v1/nodes/{id}/stats", "node.stats", VIEW)
            .answers(StatsResponse.class, request -> of(ObjectKind.OBJECT_KIND_NODE, request)));
  }

  private StatsResponse of(ObjectKind kind, ApiRequest<?> request) throws StatusException {
    var asked = StatsRequest.newBuilder().setKind(kind).setRef(request.parameter("id"));
    return control.call().stats(asked.build());
  }
}
