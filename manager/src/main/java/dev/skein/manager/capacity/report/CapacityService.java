package dev.skein.manager.capacity.report;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.capacity.admission.RearrangeAdmission;
import dev.skein.manager.capacity.pack.UsageConsolidation;
import dev.skein.manager.capacity.usage.DemandProfileReader;
import dev.skein.manager.capacity.usage.UsageStore;
import dev.skein.manager.capacity.usage.UsageSummary;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.proto.v1.CapacityGrpc;
import dev.skein.proto.v1.CapacityQuery;
import dev.skein.proto.v1.CapacityReport;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.ConsolidationQuery;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/// Answers capacity requests from the leader's usage history. Thread-safe.
public final class CapacityService extends CapacityGrpc.CapacityImplBase {
  private static final Duration MIN_HISTORY = Duration.ofDays(1);
  private static final Duration INVENTORY_PATIENCE = Duration.ofSeconds(3);
  private static final double LOAD_FACTOR_MAX = 100;
  private static final int WAITING_MAX = 8;

  private final ClusterStore cluster;
  private final UsageStore usage;
  private final VolumeQueries questions;
  private final MutationExecutor mutations;
  private final IdSource ids;
  private final InstantSource clock;

  /// A plan computes for seconds, so it must not hold a carrier of virtual threads. There is one
  /// thread at most, and none while nobody asks.
  private final ExecutorService computer =
      new ThreadPoolExecutor(
          0,
          1,
          1,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(),
          Thread.ofPlatform().name("capacity").daemon().factory());

  private final Semaphore places = new Semaphore(WAITING_MAX);

  public CapacityService(
      ClusterStore cluster,
      UsageStore usage,
      VolumeQueries questions,
      MutationExecutor mutations,
      IdSource ids,
      InstantSource clock) {
    this.cluster = cluster;
    this.usage = usage;
    this.questions = questions;
    this.mutations = mutations;
    this.ids = ids;
    this.clock = clock;
  }

  @Override
  public void report(CapacityQuery query, StreamObserver<CapacityReport> observer) {
    UnaryResponse.to(
        observer,
        () -> {
          var state = state();
          var history = filled(query);
          var named = new HashSet<Service>();
          for (var ref : query.getServicesList()) {
            named.add(ObjectLookup.service(state, ref));
          }
          var minHistory = Times.duration(history.getMinHistory());
          return computed(() ->
              new CapacityReportBuilder(state, measure(state, history), minHistory)
                  .of(named.isEmpty() ? state.services().values() : named));
        });
  }

  @Override
  public void plan(ConsolidationQuery query, StreamObserver<Consolidation> observer) {
    UnaryResponse.to(observer, () -> plan(query));
  }

  @Override
  public void consolidate(ConsolidationQuery query, StreamObserver<Consolidation> observer) {
    UnaryResponse.to(
        observer,
        () -> {
          Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
          var load = query.getLoadFactor();
          if (query.getWithoutCount() > 0 || (load != 0 && load != 1)) {
            throw Rejection.invalid("a what-if can't be applied: leave out --without and --load");
          }
          var plan = plan(query);
          if (plan.getProblemsCount() > 0) {
            throw Rejection.precondition(
                "nothing was changed, because the plan has problems: %s",
                String.join("; ", plan.getProblemsList()));
          }
          var id = ids.next();
          var done =
              mutations.commit(
                  new RearrangeAdmission.ByUsage(plan, query.getMaxMoves(), id, clock.instant()));
          return plan.toBuilder()
              .setId(id)
              .setIndex(done.index())
              .addAllWarnings(done.admitted().warnings())
              .build();
        });
  }

  private Consolidation plan(ConsolidationQuery query)
      throws StatusException, InterruptedException {
    var state = state();
    if (!(query.getLoadFactor() >= 0 && query.getLoadFactor() <= LOAD_FACTOR_MAX)) {
      throw Rejection.invalid("the multiple of the load must be above 0 and at most 100");
    }
    var asked = query.toBuilder().setHistory(filled(query.getHistory())).clearWithout();
    for (var ref : query.getWithoutList()) {
      asked.addWithout(ObjectLookup.node(state, ref).getId());
    }
    var inventories = inventories(state);
    return computed(() -> {
      var demand = measure(state, asked.getHistory()).demand();
      return UsageConsolidation.of(state, demand, inventories, asked.build()).toBuilder()
          .addAllWarnings(demand.warnings())
          .build();
    });
  }

  /// A node that is too slow to measure its volumes leaves their sizes unknown.
  private Map<String, VolumeInventory> inventories(ClusterState state) throws InterruptedException {
    var nodes = state.nodes().values();
    var found = new HashMap<>(questions.inventories(nodes, List.of(), INVENTORY_PATIENCE).byNode());
    var unknown =
        found.values().stream()
            .flatMap(inventory -> inventory.getVolumesList().stream())
            .filter(
                volume -> volume.getBytes() < 0 && !volume.getExternal() && !volume.getAnonymous())
            .map(StoredVolume::getName)
            .distinct()
            .toList();
    if (!unknown.isEmpty()) {
      found.putAll(questions.inventories(nodes, unknown, INVENTORY_PATIENCE).byNode());
    }
    return found;
  }

  private ClusterState state() throws StatusException, InterruptedException {
    var state = UnaryResponse.await(cluster.read());
    if (!ReadScope.current(state).seesAll()) {
      throw Rejection.forbidden("capacity covers all stacks: it is for admins, and viewers of all");
    }
    return state;
  }

  private static CapacityQuery filled(CapacityQuery query) throws Rejection {
    var range = query.hasRange() ? Times.duration(query.getRange()) : DemandProfileReader.RANGE_MAX;
    var least = query.hasMinHistory() ? Times.duration(query.getMinHistory()) : MIN_HISTORY;
    if (range.toMinutes() < 1 || range.compareTo(DemandProfileReader.RANGE_MAX) > 0) {
      throw Rejection.invalid("the range must be from 1m to 35d");
    }
    if (least.isNegative() || least.compareTo(DemandProfileReader.RANGE_MAX) > 0) {
      throw Rejection.invalid("min-history must be from 0s to 35d");
    }
    return query.toBuilder().setRange(Times.proto(range)).setMinHistory(Times.proto(least)).build();
  }

  private UsageSummary measure(ClusterState state, CapacityQuery query) {
    return new DemandProfileReader(usage, Times.duration(query.getRange()), clock.instant())
        .read(state);
  }

  /// Runs the work when its turn comes, or skips it if the caller has gone meanwhile.
  private <T> T computed(Supplier<T> work) throws StatusException, InterruptedException {
    if (!places.tryAcquire()) {
      throw Rejection.exhausted("the leader is busy with other reports and plans: try again");
    }
    var call = Context.current();
    try {
      var result = computer.submit(() -> call.isCancelled() ? null : work.get()).get();
      if (result == null) {
        throw Status.CANCELLED.asException();
      }
      return result;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    } finally {
      places.release();
    }
  }
}
