package dev.skein.api.endpoint.capacity;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.RearrangeRequest;
import dev.skein.proto.v1.RearrangeResponse;
import dev.skein.proto.v1.RearrangementPurpose;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/…/rebalance` and `/skein/v1/swarm/consolidate`: move replicas to other nodes.
public record RearrangeEndpoints(ControlClient control) {

  private static final String OPTIONS = "?dryRun&maxMoves&moveVolumes";

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /skein/v1/services/{id}/rebalance" + OPTIONS, "service.rebalance", ADMIN)
            .answers(
                RearrangeResponse.class,
                request -> rearrange(request, rebalance().setServiceRef(request.parameter("id")))),
        operation("POST /skein/v1/swarm/rebalance" + OPTIONS, "swarm.rebalance", ADMIN)
            .answers(RearrangeResponse.class, request -> rearrange(request, rebalance())),
        operation("POST /skein/v1/swarm/rebalance/stop" + OPTIONS, "swarm.rebalance.stop", ADMIN)
            .answers(
                RearrangeResponse.class,
                request -> rearrange(request, RearrangeRequest.newBuilder().setStop(true))),
        operation("POST /skein/v1/swarm/consolidate" + OPTIONS, "swarm.consolidate", ADMIN)
            .answers(RearrangeResponse.class, request -> rearrange(request, consolidate())));
  }

  private static RearrangeRequest.Builder rebalance() {
    return RearrangeRequest.newBuilder()
        .setPurpose(RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE);
  }

  private static RearrangeRequest.Builder consolidate() {
    return RearrangeRequest.newBuilder()
        .setPurpose(RearrangementPurpose.REARRANGEMENT_PURPOSE_CONSOLIDATE);
  }

  private RearrangeResponse rearrange(ApiRequest<?> request, RearrangeRequest.Builder asked)
      throws StatusException {
    asked.setDryRun(request.flag("dryRun")).setMoveVolumes(request.flag("moveVolumes"));
    var maxMoves = request.query("maxMoves");
    if (maxMoves != null) {
      try {
        asked.setMaxMoves(Integer.parseUnsignedInt(maxMoves));
      } catch (NumberFormatException e) {
        throw badRequest("invalid 'maxMoves' value '" + maxMoves + "', expected a whole number");
      }
    }
    var done = control.call().rearrange(asked.build());
    request.answerAt(done.getIndex());
    return done;
  }
}
