package dev.skein.manager.dashboard;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.stack.weakpoint.WeakPoints;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.DrainPreview;
import dev.skein.proto.v1.LastKnown;
import dev.skein.proto.v1.NodeRows;
import dev.skein.proto.v1.NodeView;
import dev.skein.proto.v1.Overview;
import dev.skein.proto.v1.ProblemList;
import dev.skein.proto.v1.ResourceRows;
import dev.skein.proto.v1.RevisionView;
import dev.skein.proto.v1.ServiceRows;
import dev.skein.proto.v1.ServiceView;
import dev.skein.proto.v1.StackRows;
import dev.skein.proto.v1.StackView;
import dev.skein.proto.v1.TaskRows;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.proto.v1.ViewsGrpc;
import dev.skein.proto.v1.WeakPointList;
import dev.skein.state.ClusterStore;
import dev.skein.state.ratis.PeerStatus;
import io.grpc.stub.StreamObserver;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Serves the views, only on the leader. Each call blocks its own virtual thread.
public final class DashboardService extends ViewsGrpc.ViewsImplBase {
  private final ClusterStore store;
  private final Supplier<List<PeerStatus>> peers;
  private final RecentEvents timeline;
  private final ClusterStats stats;
  private final ProblemTracker problems;
  private final InstantSource clock;
  private String lastLeader = "";

  public DashboardService(
      ClusterStore store,
      Supplier<List<PeerStatus>> peers,
      EventLog events,
      ClusterStats stats,
      ProblemTracker problems,
      InstantSource clock) {
    this.store = store;
    this.peers = peers;
    this.timeline = new RecentEvents(events);
    this.stats = stats;
    this.problems = problems;
    this.clock = clock;
  }

  /// Records the leader. A manager that starts finds a leader, and can't tell when it was elected.
  public synchronized void leaderIs(String raftId) {
    if (!lastLeader.isEmpty() && !lastLeader.equals(raftId)) {
      store.state().nodes().values().stream()
          .filter(node -> node.getManagerStatus().getRaftId().equals(raftId))
          .forEach(node -> timeline.elected(node, clock.instant()));
    }
    lastLeader = raftId;
  }

  /// Summarizes this manager's own state for the current caller. Needs no leader.
  ///
  /// @param lost the problems without a quorum; null while an election may still end well
  public LastKnown lastKnown(@Nullable ProblemList lost) throws Rejection {
    var scope = ReadScope.current(store.state());
    var seen = new Observation(scope.state(), Map.of(), peers.get(), clock.instant());
    var known = lost == null ? ProblemRecords.stored(seen.state()) : lost.getProblemsList();
    return LastKnownView.of(new ViewContext(scope, seen, () -> known));
  }

  @Override
  public void getOverview(ViewQuery query, StreamObserver<Overview> observer) {
    answer(observer, context -> OverviewView.of(context, timeline));
  }

  @Override
  public void listStacks(ViewQuery query, StreamObserver<StackRows> observer) {
    answer(observer, context -> new StackSummaries(context).list(query));
  }

  @Override
  public void getStack(ViewQuery query, StreamObserver<StackView> observer) {
    answer(observer, context -> new StackSummaries(context).get(query, timeline));
  }

  @Override
  public void listWeakPoints(ViewQuery query, StreamObserver<WeakPointList> observer) {
    answer(observer, context -> WeakPoints.list(context.scope, query.getRef(), context.now));
  }

  @Override
  public void getRevision(ViewQuery query, StreamObserver<RevisionView> observer) {
    answer(observer, context -> new StackSummaries(context).revision(query));
  }

  @Override
  public void listServices(ViewQuery query, StreamObserver<ServiceRows> observer) {
    answer(observer, context -> new ServiceViews(context).list(query));
  }

  @Override
  public void getService(ViewQuery query, StreamObserver<ServiceView> observer) {
    answer(observer, context -> new ServiceViews(context).get(query, timeline));
  }

  @Override
  public void listTasks(ViewQuery query, StreamObserver<TaskRows> observer) {
    answer(observer, context -> new TaskViews(context).list(query));
  }

  @Override
  public void listNodes(ViewQuery query, StreamObserver<NodeRows> observer) {
    answer(observer, context -> new NodeViews(context).list(query));
  }

  @Override
  public void getNode(ViewQuery query, StreamObserver<NodeView> observer) {
    answer(observer, context -> new NodeViews(context).get(query, timeline));
  }

  @Override
  public void previewDrain(ViewQuery query, StreamObserver<DrainPreview> observer) {
    answer(
        observer,
        context -> {
          if (!context.scope.isAdmin()) {
            throw Rejection.denied(Principals.CURRENT.get(), UserRole.USER_ROLE_ADMIN);
          }
          return new DrainDryRun(
                  context, ObjectLookup.node(context.state, query.getRef()), query.getMoveVolumes())
              .preview();
        });
  }

  @Override
  public void listResources(ViewQuery query, StreamObserver<ResourceRows> observer) {
    answer(observer, context -> new NetworkAndStorageViews(context).list(query));
  }

  @Override
  public void listProblems(ViewQuery query, StreamObserver<ProblemList> observer) {
    answer(observer, context -> Problems.list(context.problems()));
  }

  @FunctionalInterface
  private interface Work<T> {
    T with(ViewContext context) throws Rejection;
  }

  private <T> void answer(StreamObserver<T> observer, Work<T> work) {
    UnaryResponse.to(
        observer,
        () -> {
          var scope = ReadScope.current(UnaryResponse.await(store.read()));
          var seen = new Observation(scope.state(), stats.fresh(), peers.get(), clock.instant());
          return work.with(new ViewContext(scope, seen, () -> problems.fresh(scope.state())));
        });
  }
}
