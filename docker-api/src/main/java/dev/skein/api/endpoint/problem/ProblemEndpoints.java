package dev.skein.api.endpoint.problem;

import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.ProblemList;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.proto.v1.ViewsGrpc;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/problems`: the leader's list of problems, or what a manager without a quorum knows.
public record ProblemEndpoints(ControlClient control, LocalNode node) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/problems", "problem.list", VIEW)
            .answers(ProblemList.class, _ -> list()));
  }

  private ProblemList list() throws StatusException {
    var own = node.problemsWithoutQuorum();
    if (own != null) {
      return own;
    }
    try {
      return control
          .call(ViewsGrpc::newBlockingV2Stub)
          .listProblems(ViewQuery.getDefaultInstance());
    } catch (StatusException e) {
      // The call has waited for a leader, so the loss may be certain by now.
      own = node.problemsWithoutQuorum();
      if (own == null) {
        throw e;
      }
      return own;
    }
  }
}
