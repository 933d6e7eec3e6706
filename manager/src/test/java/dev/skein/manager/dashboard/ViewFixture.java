package dev.skein.manager.dashboard;

import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.Overview;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.ServiceView;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.state.ratis.PeerStatus;
import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;

/// Asks the real service about a [World], as a user of some role.
public final class ViewFixture implements AutoCloseable {
  final List<PeerStatus> peers = new ArrayList<>();
  final ClusterStats stats;
  public final DashboardService views;

  private final World world;
  private final EventLog events;
  private Principal principal = Principal.newBuilder().setRole(UserRole.USER_ROLE_ADMIN).build();

  public ViewFixture(World world) {
    this.world = world;
    events = new EventLog(world.store(), world::now);
    stats = new ClusterStats(world::now);
    // Each question finds the last list outdated, because peers and reports change without the
    // state.
    var nanos = new AtomicLong();
    var problems =
        new ProblemTracker(
            world.store(),
            stats::fresh,
            () -> peers,
            world::now,
            () -> nanos.addAndGet(1_000_000_000));
    views = new DashboardService(world.store(), () -> peers, events, stats, problems, world::now);
  }

  public void become(UserRole role, String... stacks) {
    principal =
        Principal.newBuilder().setUser("ada").setRole(role).addAllStacks(List.of(stacks)).build();
  }

  public static ViewQuery.Builder query() {
    return ViewQuery.newBuilder();
  }

  public static ViewQuery.Builder ref(String ref) {
    return query().setRef(ref);
  }

  /// The answer; a refusal is the cause of the exception.
  public <T> T ask(BiConsumer<ViewQuery, StreamObserver<T>> call, ViewQuery.Builder query) {
    var answer = new CompletableFuture<T>();
    var observer =
        new StreamObserver<T>() {
          @Override
          public void onNext(T value) {
            answer.complete(value);
          }

          @Override
          public void onError(Throwable failure) {
            answer.completeExceptionally(failure);
          }

          @Override
          public void onCompleted() {}
        };
    Context.current()
        .withValue(Principals.CURRENT, principal)
        .run(() -> call.accept(query.build(), observer));
    return answer.join();
  }

  /// With all events so far.
  public Overview overview() {
    try {
      var cursor = events.fromOldest();
      while (cursor.passed() < world.state().index()) {
        var _ = cursor.next(EventLog.CAPACITY, 1_000_000);
      }
    } catch (Rejection | InterruptedException e) {
      throw new AssertionError(e);
    }
    return ask(views::getOverview, query());
  }

  public ServiceView service(String name) {
    return ask(views::getService, ref(name));
  }

  @Override
  public void close() {
    events.close();
  }
}
