package dev.skein.manager.control;

import dev.skein.common.time.Wait;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.exception.ExceptionListing;
import dev.skein.manager.exception.SettleExceptions;
import dev.skein.manager.rpc.ServerStream;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.proto.v1.ExceptionList;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsResponse;
import dev.skein.state.ClusterStore;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;

/// Carries out the requests of `skein swarm exceptions`. Each call blocks. Thread-safe.
record ExceptionRequests(ClusterStore store, MutationExecutor mutations, InstantSource clock) {
  /// How long the nodes get to apply the decisions about their standalone containers.
  private static final Wait FOR_NODES =
      Wait.upTo(Duration.ofSeconds(10)).every(Duration.ofMillis(50));

  void list(ReadScope scope, ServerStream<ExceptionList> stream) throws InterruptedException {
    for (var page : ExceptionListing.pages(scope)) {
      stream.send(page);
    }
  }

  /// Commits until nothing is left. That ends, because only the migration adds unconfirmed
  /// exceptions.
  SettleExceptionsResponse settle(SettleExceptionsRequest request)
      throws StatusException, InterruptedException {
    var state = UnaryResponse.await(store.read());
    var first = new SettleExceptions(request, false, clock.instant());
    var next = new SettleExceptions(request, true, first.now());
    // The dry run also checks the caller's role.
    var hasWork = !mutations.dryRun(state, first).changes().isEmpty();
    var response = first.preview(state);
    var containers = new HashSet<>(first.findOpenContainers(state));
    var warnings = new ArrayList<String>();
    for (var step = first; hasWork; step = next) {
      warnings.addAll(mutations.commit(step).admitted().warnings());
      state = UnaryResponse.await(store.read());
      hasWork = !next.decide(state).changes().isEmpty();
    }
    if (!containers.isEmpty()) {
      var _ = FOR_NODES.until(() -> !SettleExceptions.awaitsNodes(store.state()));
      state = UnaryResponse.await(store.read());
      containers.removeAll(next.findOpenContainers(state));
    }
    var left = next.preview(state);
    return left.toBuilder()
        .setSettled(response.getSettled() + containers.size())
        .clearWarnings()
        .addAllWarnings(warnings)
        .addAllWarnings(left.getWarningsList())
        .build();
  }
}
