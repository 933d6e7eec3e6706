package dev.skein.manager.control;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.query.PagedListing;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.stack.StackRequests;
import dev.skein.manager.stack.StackViews;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateObjectResponse;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.CreateServiceResponse;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import dev.skein.proto.v1.ExceptionList;
import dev.skein.proto.v1.ExplainServiceRequest;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.GetRequest;
import dev.skein.proto.v1.GetResponse;
import dev.skein.proto.v1.LeadNodeRequest;
import dev.skein.proto.v1.LeadNodeResponse;
import dev.skein.proto.v1.ListExceptionsRequest;
import dev.skein.proto.v1.ListRequest;
import dev.skein.proto.v1.ListResponse;
import dev.skein.proto.v1.ListRoutesRequest;
import dev.skein.proto.v1.ListStacksRequest;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.RearrangeRequest;
import dev.skein.proto.v1.RearrangeResponse;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.RemoveNodeResponse;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RemoveObjectResponse;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RemoveServiceResponse;
import dev.skein.proto.v1.RenewRouteRequest;
import dev.skein.proto.v1.RenewRouteResponse;
import dev.skein.proto.v1.RenewRunRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteRoot;
import dev.skein.proto.v1.RouteRootRequest;
import dev.skein.proto.v1.RunStatus;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsResponse;
import dev.skein.proto.v1.StackHistory;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.StatsRequest;
import dev.skein.proto.v1.StatsResponse;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateClusterResponse;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateNodeResponse;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateObjectResponse;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateServiceResponse;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.ratis.PeerStatus;
import io.grpc.MethodDescriptor;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Supplier;

/// The control API. It hands each call to the class of its feature. Only the leader can serve the
/// API; on other managers the store's error names the leader. Except for [#NON_BLOCKING], each call
/// and each stream blocks its own virtual thread.
public final class ControlService extends ControlGrpc.ControlImplBase {
  /// The methods that return at once, and so may run on a network thread.
  public static final Set<MethodDescriptor<?, ?>> NON_BLOCKING =
      Set.of(
          ControlGrpc.getCreateServiceMethod(),
          ControlGrpc.getUpdateServiceMethod(),
          ControlGrpc.getRemoveServiceMethod(),
          ControlGrpc.getUpdateNodeMethod(),
          ControlGrpc.getRemoveNodeMethod(),
          ControlGrpc.getCreateObjectMethod(),
          ControlGrpc.getUpdateObjectMethod(),
          ControlGrpc.getRemoveObjectMethod());

  private final ClusterStore store;
  private final Supplier<List<PeerStatus>> peers;
  private final EventLog events;
  private final BiConsumer<LogsRequest, StreamObserver<LogsResponse>> logs;
  private final InstantSource clock;
  private final StreamRunner streams;
  private final ServiceRequests services;
  private final NodeRequests nodes;
  private final ObjectRequests objects;
  private final CapacityRequests capacity;
  private final RouteRequests routes;
  private final StackRequests stacks;
  private final ExceptionRequests exceptions;

  /// @param peers the Raft group's members as this manager sees them
  /// @param succession transfers leadership to another member
  /// @param stats what nodes reported to this leader
  /// @param ids thread-safe
  /// @param streams runs each stream on its own thread, which may block
  public ControlService(
      ClusterStore store,
      MutationExecutor mutations,
      Supplier<List<PeerStatus>> peers,
      LeaderTransfer succession,
      EventLog events,
      BiConsumer<LogsRequest, StreamObserver<LogsResponse>> logs,
      ClusterStats stats,
      ProblemTracker problems,
      VolumeQueries questions,
      IdSource ids,
      InstantSource clock,
      Executor streams) {
    this.store = store;
    this.peers = peers;
    this.events = events;
    this.logs = logs;
    this.clock = clock;
    this.streams = new StreamRunner(streams);
    this.services = new ServiceRequests(store, mutations, problems, questions, ids, clock);
    this.nodes = new NodeRequests(store, mutations, succession, clock);
    this.objects = new ObjectRequests(store, mutations, ids, clock);
    this.capacity = new CapacityRequests(store, mutations, stats, ids, clock);
    this.routes = new RouteRequests(store, mutations, stats, problems, clock);
    this.stacks = new StackRequests(store, mutations, questions, ids, clock);
    this.exceptions = new ExceptionRequests(store, mutations, clock);
  }

  // ---- Reading

  private ReadScope sight() throws StatusException, InterruptedException {
    return ReadScope.current(UnaryResponse.await(store.read()));
  }

  @Override
  public void get(GetRequest request, StreamObserver<GetResponse> observer) {
    UnaryResponse.to(observer, () -> new ObjectView(sight(), peers).get(request));
  }

  @Override
  public void explainService(
      ExplainServiceRequest request, StreamObserver<ExplainServiceResponse> observer) {
    UnaryResponse.to(observer, () -> services.explain(sight(), request));
  }

  @Override
  public void getConvergence(
      ConvergenceRequest request, StreamObserver<ServiceConvergence> observer) {
    UnaryResponse.to(observer, () -> services.convergence(sight(), request));
  }

  @Override
  public void list(ListRequest request, StreamObserver<ListResponse> observer) {
    streams.run(observer, stream -> PagedListing.send(sight(), request, peers, stream::send));
  }

  @Override
  public void events(EventsRequest request, StreamObserver<Event> observer) {
    streams.run(observer, stream -> new EventStream(events, clock, request).send(sight(), stream));
  }

  @Override
  public void logs(LogsRequest request, StreamObserver<LogsResponse> observer) {
    logs.accept(request, observer);
  }

  @Override
  public void routeLogs(LogsRequest request, StreamObserver<LogsResponse> observer) {
    logs.accept(request, observer);
  }

  @Override
  public void searchLogs(LogsRequest request, StreamObserver<LogsResponse> observer) {
    logs.accept(request, observer);
  }

  @Override
  public void stats(StatsRequest request, StreamObserver<StatsResponse> observer) {
    UnaryResponse.to(observer, () -> capacity.usage(sight(), request));
  }

  // ---- Changing

  @Override
  public void createService(
      CreateServiceRequest request, StreamObserver<CreateServiceResponse> observer) {
    UnaryResponse.when(observer, services.create(request));
  }

  @Override
  public void updateService(
      UpdateServiceRequest request, StreamObserver<UpdateServiceResponse> observer) {
    UnaryResponse.when(observer, services.update(request));
  }

  @Override
  public void previewServiceUpdate(
      UpdateServiceRequest request, StreamObserver<UpdateServiceResponse> observer) {
    UnaryResponse.to(observer, () -> services.preview(request));
  }

  @Override
  public void removeService(
      RemoveServiceRequest request, StreamObserver<RemoveServiceResponse> observer) {
    UnaryResponse.when(observer, services.remove(request));
  }

  @Override
  public void updateNode(UpdateNodeRequest request, StreamObserver<UpdateNodeResponse> observer) {
    UnaryResponse.when(observer, nodes.update(request));
  }

  @Override
  public void previewNodeUpdate(
      UpdateNodeRequest request, StreamObserver<UpdateNodeResponse> observer) {
    UnaryResponse.to(observer, () -> nodes.preview(request));
  }

  @Override
  public void removeNode(RemoveNodeRequest request, StreamObserver<RemoveNodeResponse> observer) {
    UnaryResponse.when(observer, nodes.remove(request));
  }

  @Override
  public void leadNode(LeadNodeRequest request, StreamObserver<LeadNodeResponse> observer) {
    UnaryResponse.to(observer, () -> nodes.lead(request));
  }

  @Override
  public void updateCluster(
      UpdateClusterRequest request, StreamObserver<UpdateClusterResponse> observer) {
    UnaryResponse.to(observer, () -> objects.updateCluster(request));
  }

  @Override
  public void createObject(
      CreateObjectRequest request, StreamObserver<CreateObjectResponse> observer) {
    UnaryResponse.when(observer, objects.create(request));
  }

  @Override
  public void updateObject(
      UpdateObjectRequest request, StreamObserver<UpdateObjectResponse> observer) {
    UnaryResponse.when(observer, objects.update(request));
  }

  @Override
  public void removeObject(
      RemoveObjectRequest request, StreamObserver<RemoveObjectResponse> observer) {
    UnaryResponse.when(observer, objects.remove(request));
  }

  @Override
  public void rearrange(RearrangeRequest request, StreamObserver<RearrangeResponse> observer) {
    UnaryResponse.to(observer, () -> capacity.rearrange(request));
  }

  // ---- Exceptions

  @Override
  public void listExceptions(
      ListExceptionsRequest request, StreamObserver<ExceptionList> observer) {
    streams.run(observer, stream -> exceptions.list(sight(), stream));
  }

  @Override
  public void settleExceptions(
      SettleExceptionsRequest request, StreamObserver<SettleExceptionsResponse> observer) {
    UnaryResponse.to(observer, () -> exceptions.settle(request));
  }

  // ---- Stacks

  @Override
  public void deployStack(
      DeployStackRequest request, StreamObserver<DeployStackResponse> observer) {
    UnaryResponse.to(observer, () -> stacks.deploy(request));
  }

  @Override
  public void stopStart(StopStartRequest request, StreamObserver<StopStartResponse> observer) {
    UnaryResponse.to(observer, () -> stacks.stopStart(request));
  }

  @Override
  public void createRun(CreateRunRequest request, StreamObserver<RunStatus> observer) {
    UnaryResponse.to(observer, () -> stacks.createRun(request));
  }

  @Override
  public void renewRun(RenewRunRequest request, StreamObserver<RunStatus> observer) {
    UnaryResponse.to(observer, () -> stacks.renewRun(request));
  }

  @Override
  public void rollbackStack(
      RollbackStackRequest request, StreamObserver<DeployStackResponse> observer) {
    UnaryResponse.to(observer, () -> stacks.rollback(request));
  }

  @Override
  public void editService(
      EditServiceRequest request, StreamObserver<DeployStackResponse> observer) {
    UnaryResponse.to(observer, () -> stacks.edit(request));
  }

  @Override
  public void editSecret(EditSecretRequest request, StreamObserver<DeployStackResponse> observer) {
    UnaryResponse.to(observer, () -> stacks.edit(request));
  }

  @Override
  public void removeStack(StackRequest request, StreamObserver<DeployStackResponse> observer) {
    UnaryResponse.to(observer, () -> stacks.remove(request.getName(), request.getVolumes()));
  }

  @Override
  public void listStacks(ListStacksRequest request, StreamObserver<StackList> observer) {
    UnaryResponse.to(observer, () -> StackViews.list(sight()));
  }

  @Override
  public void getStackStatus(StackRequest request, StreamObserver<StackStatus> observer) {
    UnaryResponse.to(observer, () -> StackViews.status(sight(), request, clock.instant()));
  }

  @Override
  public void getStackHistory(StackRequest request, StreamObserver<StackHistory> observer) {
    UnaryResponse.to(
        observer,
        () ->
            request.getPasted()
                ? StackViews.pasted(sight(), request.getName())
                : StackViews.history(sight(), request.getName(), clock.instant()));
  }

  // ---- Routes

  @Override
  public void listRoutes(ListRoutesRequest request, StreamObserver<RouteList> observer) {
    streams.run(observer, stream -> routes.list(sight(), request, stream));
  }

  @Override
  public void renewRoute(RenewRouteRequest request, StreamObserver<RenewRouteResponse> observer) {
    UnaryResponse.when(observer, routes.renew(request));
  }

  @Override
  public void getRouteRoot(RouteRootRequest request, StreamObserver<RouteRoot> observer) {
    UnaryResponse.to(observer, () -> routes.root(sight()));
  }
}
