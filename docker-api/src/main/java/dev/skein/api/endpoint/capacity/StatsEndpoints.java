package dev.skein.api.endpoint.capacity;

import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.http.ApiException;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.StatsRequest;
import dev.skein.proto.v1.StatsResponse;
import dev.skein.proto.v1.UsageHistory;
import dev.skein.proto.v1.UsageQuery;
import dev.skein.proto.v1.UsageRecordsGrpc;
import io.grpc.StatusException;
import java.time.Duration;
import java.util.List;

/// `/skein/v1/…/stats`: present resource use, as nodes have reported it to the leader.
/// `/skein/v1/usage` has its history.
public record StatsEndpoints(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/stats", "swarm.stats", VIEW)
            .answers(
                StatsResponse.class, _ -> control.call().stats(StatsRequest.getDefaultInstance())),
        operation("GET /skein/v1/services/{id}/stats", "service.stats", VIEW)
            .answers(StatsResponse.class, request -> of(ObjectKind.OBJECT_KIND_SERVICE, request)),
        operation("GET /skein/v1/nodes/{id}/stats", "node.stats", VIEW)
            .answers(StatsResponse.class, request -> of(ObjectKind.OBJECT_KIND_NODE, request)),
        operation("GET /skein/v1/usage?range&service&stack&node", "swarm.usage", VIEW)
            .answers(UsageHistory.class, this::usage));
  }

  private UsageHistory usage(ApiRequest<?> request) throws StatusException {
    var asked = UsageQuery.newBuilder().setRangeSeconds(rangeSeconds(request));
    var services = request.values("service");
    var stacks = request.values("stack");
    var nodes = request.values("node");
    if (services.size() + stacks.size() + nodes.size() > 1) {
      throw ApiException.badRequest("name only one service, stack or node");
    }
    services.forEach(asked::setService);
    stacks.forEach(asked::setStack);
    nodes.forEach(asked::setNode);
    return control.call(UsageRecordsGrpc::newBlockingV2Stub).read(asked.build());
  }

  private static int rangeSeconds(ApiRequest<?> request) {
    var range = request.duration("range").orElse(Duration.ofHours(1));
    if (range.compareTo(Duration.ofMinutes(5)) < 0 || range.compareTo(Duration.ofDays(35)) > 0) {
      throw ApiException.badRequest(
          "range: " + request.query("range") + " is not between 5m and 35d");
    }
    return (int) range.toSeconds();
  }

  private StatsResponse of(ObjectKind kind, ApiRequest<?> request) throws StatusException {
    var asked = StatsRequest.newBuilder().setKind(kind).setRef(request.parameter("id"));
    return control.call().stats(asked.build());
  }
}
