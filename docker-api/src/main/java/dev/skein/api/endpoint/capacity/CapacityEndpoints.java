package dev.skein.api.endpoint.capacity;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.http.ApiException;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.CapacityGrpc;
import dev.skein.proto.v1.CapacityGrpc.CapacityBlockingV2Stub;
import dev.skein.proto.v1.CapacityQuery;
import dev.skein.proto.v1.CapacityReport;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.ConsolidationQuery;
import io.grpc.StatusException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/// `/skein/v1/capacity` and `/skein/v1/consolidation`: advice and plans from the history of usage.
public record CapacityEndpoints(ControlClient control) {
  private static final String PLAN =
      "/skein/v1/consolidation?without&loadFactor&keepVolumes&range&minHistory";

  /// The timeout for a plan, which may wait for nodes and for other plans.
  private static final int ANSWER_SECONDS = 50;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/capacity?service&range&minHistory", "capacity.report", VIEW)
            .answers(CapacityReport.class, this::report),
        operation("GET " + PLAN, "capacity.plan", VIEW)
            .answers(Consolidation.class, request -> leader().plan(plan(request))),
        operation("POST " + PLAN + "&maxMoves", "capacity.consolidate", ADMIN)
            .answers(Consolidation.class, this::consolidate));
  }

  private CapacityReport report(ApiRequest<?> request) throws StatusException {
    var query = history(request).addAllServices(request.values("service")).build();
    return leader().report(query);
  }

  private Consolidation consolidate(ApiRequest<?> request) throws StatusException {
    var maxMoves = Objects.requireNonNullElse(request.integer("maxMoves"), 0);
    var query = plan(request).toBuilder().setMaxMoves(maxMoves).build();
    var begun = leader().consolidate(query);
    request.answerAt(begun.getIndex());
    return begun;
  }

  private static ConsolidationQuery plan(ApiRequest<?> request) {
    var load = request.query("loadFactor", "1");
    if (!load.matches("\\d{1,9}(\\.\\d{1,20})?") || Double.parseDouble(load) == 0) {
      throw ApiException.badRequest("loadFactor: " + load + " is no number above 0, such as 1.5");
    }
    return ConsolidationQuery.newBuilder()
        .setHistory(history(request))
        .addAllWithout(request.values("without"))
        .setLoadFactor(Double.parseDouble(load))
        .setKeepVolumes(request.flag("keepVolumes"))
        .build();
  }

  private static CapacityQuery.Builder history(ApiRequest<?> request) {
    var query = CapacityQuery.newBuilder();
    request.duration("range").map(Times::proto).ifPresent(query::setRange);
    request.duration("minHistory").map(Times::proto).ifPresent(query::setMinHistory);
    return query;
  }

  private CapacityBlockingV2Stub leader() {
    return control
        .call(CapacityGrpc::newBlockingV2Stub)
        .withDeadlineAfter(ANSWER_SECONDS, TimeUnit.SECONDS);
  }
}
