package dev.skein.manager.capacity.usage;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.capacity.UsageMetric;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.UsageCopies;
import dev.skein.proto.v1.UsageHistory;
import dev.skein.proto.v1.UsageInventory;
import dev.skein.proto.v1.UsageQuery;
import dev.skein.proto.v1.UsageRecordsGrpc;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/// Answers users and other managers from this manager's records. Thread-safe.
public final class UsageService extends UsageRecordsGrpc.UsageRecordsImplBase {
  private static final int WAIT_SECONDS = 5;

  /// The host's metrics, without a node's requests and errors, which are those of all stacks.
  private static final List<UsageMetric> HOST_METRICS =
      UsageMetric.ALL.subList(0, UsageMetric.ALL.indexOf(UsageMetric.REQUESTS));

  private final ClusterStore cluster;
  private final UsageStore store;
  private final InstantSource clock;

  /// One call reads at a time, so that calls can't take all processors or pile up at a stuck disk.
  private final Semaphore turn = new Semaphore(1, true);

  public UsageService(ClusterStore cluster, UsageStore store, InstantSource clock) {
    this.cluster = cluster;
    this.store = store;
    this.clock = clock;
  }

  @Override
  public void read(UsageQuery query, StreamObserver<UsageHistory> observer) {
    UnaryResponse.to(
        observer, () -> history(query, ReadScope.current(UnaryResponse.await(cluster.read()))));
  }

  UsageHistory history(UsageQuery query, ReadScope scope)
      throws StatusException, InterruptedException {
    var range = query.getRangeSeconds();
    if (range < 1 || range > RetentionTier.HOUR.kept) {
      throw Rejection.invalid("the range must be from 1 to %d seconds", RetentionTier.HOUR.kept);
    }
    var chart = new UsageChart(store, ids(query, scope), clock.instant().getEpochSecond());
    var measures =
        query.hasService() || query.hasStack() || scope.seesAll() ? UsageMetric.ALL : HOST_METRICS;
    var history = inTurn(() -> chart.read(range, measures));
    var trouble = store.trouble();
    if (!trouble.isEmpty()) {
      history.setWarning(
          "the leader can't store the history of usage: "
              + (scope.isAdmin() ? trouble : "tell an admin"));
    }
    return history.build();
  }

  private static List<String> ids(UsageQuery query, ReadScope scope) throws Rejection {
    var state = scope.state();
    return switch (query.getOfCase()) {
      case SERVICE -> List.of(ObjectLookup.service(scope, query.getService()).getId());
      case STACK -> servicesOf(query.getStack(), scope);
      case NODE -> List.of(ObjectLookup.node(state, query.getNode()).getId());
      case OF_NOT_SET -> List.of(ObjectLookup.cluster(state).getId());
    };
  }

  private static List<String> servicesOf(String stack, ReadScope scope) throws Rejection {
    var services = Stacks.members(scope.state(), Kinds.SERVICE, stack).values();
    var exists = !services.isEmpty() || scope.state().byName(Kinds.STACK, stack) != null;
    if (stack.isEmpty() || !exists || !scope.seesStack(stack)) {
      throw Rejection.notFound("stack %s not found", stack);
    }
    return services.stream().map(Service::getId).toList();
  }

  @Override
  public void copy(UsageInventory inventory, StreamObserver<UsageCopies> observer) {
    UnaryResponse.to(observer, () -> inTurn(() -> new UsageReplication(store).answer(inventory)));
  }

  private <T> T inTurn(Supplier<T> reading) throws Rejection, InterruptedException {
    if (!turn.tryAcquire(WAIT_SECONDS, TimeUnit.SECONDS)) {
      throw Rejection.exhausted("the history of usage is busy, or its disk is slow: try again");
    }
    try {
      return reading.get();
    } finally {
      turn.release();
    }
  }
}
