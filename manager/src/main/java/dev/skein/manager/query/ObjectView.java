package dev.skein.manager.query;

import com.google.protobuf.Message;
import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.session.network.NetworkMembers;
import dev.skein.manager.singleton.state.FencedTasks;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.manager.tunnel.state.TunnelProgress;
import dev.skein.manager.vm.state.GuestSilence;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.GetRequest;
import dev.skein.proto.v1.GetResponse;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Reachability;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceStatus;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskDetail;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import dev.skein.state.ratis.PeerStatus;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Shows stored objects to readers: adds computed fields and removes secrets. Made for one request.
public final class ObjectView {
  private final ReadScope scope;
  private final ClusterState state;
  // Most tasks share their specs.
  private final IdentityHashMap<TaskSpec, TaskSpec> specs = new IdentityHashMap<>();
  private final Supplier<List<PeerStatus>> peers;
  private final WaitReasons waitReasons;

  /// @param peers asked only for a manager's node
  public ObjectView(ClusterState state, Supplier<List<PeerStatus>> peers) {
    this(ReadScope.all(state), peers);
  }

  /// For a caller who may not see everything.
  public ObjectView(ReadScope scope, Supplier<List<PeerStatus>> peers) {
    this.scope = scope;
    this.peers = peers;
    this.state = scope.state();
    this.waitReasons = new WaitReasons(state);
  }

  /// The object that a request names, with its details.
  public GetResponse get(GetRequest request) throws Rejection {
    var kind = Kinds.of(request.getKindValue());
    if (kind == null) {
      throw Rejection.invalid("cannot get an object of kind %d", request.getKindValue());
    }
    return get(KindView.of(kind), request.getRef());
  }

  private <M extends Message> GetResponse get(KindView<M> kind, String ref) throws Rejection {
    var object = kind.finder().find(scope, ref);
    if (!scope.sees(kind.kind(), object)) {
      throw Rejection.notFound("%s %s not found", kind.kind(), ref);
    }
    var response = GetResponse.newBuilder().setIndex(state.index());
    if (object instanceof Task task) {
      response.setTaskDetail(detail(task));
    } else if (object instanceof Network network) {
      response.setNetworkDetail(NetworkMembers.detail(state, network.getId(), this::seesMember));
    }
    return response.setObject(shown(kind, object)).build();
  }

  <M extends Message> dev.skein.proto.v1.Object shown(KindView<M> kind, M object) {
    return kind.kind().wrap(scope.redacted(kind.shown().apply(this, object)));
  }

  /// One-off containers belong to no service, and are for admins.
  private boolean seesMember(String serviceId) {
    return scope.isAdmin() || scope.sees(state.service(serviceId));
  }

  /// Adds the manager's leadership and reachability, as the leader sees them.
  Node node(Node node) {
    if (!node.hasManagerStatus()) {
      return node;
    }
    var id = node.getManagerStatus().getRaftId();
    var peer =
        peers.get().stream().filter(each -> each.member().id().equals(id)).findAny().orElse(null);
    return node.toBuilder()
        .setManagerStatus(
            node.getManagerStatus().toBuilder()
                .setLeader(peer != null && peer.leader())
                .setReachability(reachability(peer)))
        .build();
  }

  private static Reachability reachability(@Nullable PeerStatus peer) {
    var reachable = peer == null ? null : peer.reachable();
    if (reachable == null) {
      return Reachability.REACHABILITY_UNKNOWN;
    }
    return reachable ? Reachability.REACHABILITY_REACHABLE : Reachability.REACHABILITY_UNREACHABLE;
  }

  /// Adds the next run of a scheduled job.
  public static Service service(Service service) {
    var next =
        JobRuns.isScheduled(service) && !service.getStopped() ? JobRuns.nextDue(service) : null;
    if (next == null) {
      return service;
    }
    var shown = service.toBuilder();
    shown.getJobStatusBuilder().setNextExecution(Times.timestamp(next));
    return shown.build();
  }

  /// Adds why the task waits, and shows the desired state as Docker does: `COMPLETE` for a job's
  /// task that should run.
  public Task task(Task task) {
    var explained = GuestSilence.shown(state, waitReasons.explained(task));
    if (FencedTasks.isFenced(state, task)) {
      explained = explained.toBuilder().setFenced(true).build();
    }
    var wait = LeaseHolders.waitOf(state, task);
    if (wait != null) {
      explained =
          explained.toBuilder().setStatus(task.getStatus().toBuilder().setErr(wait)).build();
    }
    var shown = desired(task);
    return shown == task.getDesiredState()
        ? explained
        : explained.toBuilder().setDesiredState(shown).build();
  }

  static TaskState desired(Task task) {
    return task.hasJobIteration() && task.getDesiredState() == TaskState.TASK_STATE_RUNNING
        ? TaskState.TASK_STATE_COMPLETE
        : task.getDesiredState();
  }

  /// Removes a secret's data.
  static Config secret(Config secret) {
    return secret.toBuilder().setSpec(secret.getSpec().toBuilder().clearData()).build();
  }

  /// Removes the address, and what only the notifier needs.
  static AlertChannel channel(AlertChannel channel) {
    var shown = channel.toBuilder();
    shown.getSpecBuilder().clearAddress();
    shown.getStatusBuilder().clearTold().clearPending();
    return shown.build();
  }

  /// Removes the private keys.
  static Certificate certificate(Certificate certificate) {
    var shown = certificate.toBuilder();
    if (certificate.hasIssued()) {
      shown.getIssuedBuilder().clearKey();
    }
    if (certificate.hasOrder()) {
      shown.getOrderBuilder().clearKey();
    }
    return shown.build();
  }

  /// As [#cluster], and adds what the tunnel waits for.
  Cluster withWaits(Cluster cluster) {
    return cluster(cluster).toBuilder().addAllTunnelWaits(TunnelProgress.waits(state)).build();
  }

  /// Removes the private keys of the roots and of the ACME account.
  public static Cluster cluster(Cluster cluster) {
    var shown = cluster.toBuilder().clearRouteAuthority().clearAcmeAccount();
    shown.setSpec(TaskFirewallMode.shownSpec(cluster));
    if (cluster.hasRootCa()) {
      shown.getRootCaBuilder().clearKey();
    }
    if (cluster.hasRootRotation()) {
      shown.getRootRotationBuilder().getNextBuilder().clearKey();
    }
    return shown.build();
  }

  /// The service's name and the spec that the task runs. If the service no longer has that
  /// revision, its current spec is shown.
  public TaskDetail detail(Task task) {
    var service = state.service(task.getServiceId());
    if (service == null) {
      return TaskDetail.getDefaultInstance();
    }
    var spec = SpecRevisions.template(service, task.getSpecVersion());
    var networks = state.objects(Kinds.NETWORK);
    return TaskDetail.newBuilder()
        .addAllNetworks(
            task.getAttachmentsList().stream()
                .map(each -> networks.get(each.getNetworkId()))
                .filter(Objects::nonNull)
                .filter(network -> scope.sees(Kinds.NETWORK, network))
                .map(scope::redacted)
                .toList())
        .setServiceName(service.getSpec().getName())
        .setSpec(specs.computeIfAbsent(spec, scope::redacted))
        .build();
  }

  /// Counts tasks as Docker does. Tasks on nodes that are down don't count as running. Desired are
  /// a replicated service's replicas, a replicated job's maximum concurrency, or the tasks that a
  /// global service or job should run. Jobs count running tasks of all active iterations, but
  /// completed tasks only of the current one.
  ServiceStatus status(Service service) {
    var running = 0;
    var completed = 0;
    var desired = 0;
    for (var task : state.tasksOfService(service.getId())) {
      var present = JobRuns.isPresent(service, task);
      if (!present && !JobRuns.goesOn(service, task)) {
        continue;
      }
      var observed = task.getStatus().getState();
      if (observed == TaskState.TASK_STATE_RUNNING
          && !isOnLostNode(task)
          && !FencedTasks.isFenced(state, task)) {
        running++;
      } else if (present && observed == TaskState.TASK_STATE_COMPLETE) {
        completed++;
      }
      if (task.getDesiredState() == TaskState.TASK_STATE_RUNNING
          && !(JobRuns.isJob(service) && JobRuns.isComplete(task))
          && !Slot.of(task).isNowhere()) {
        desired++;
      }
    }
    if (ServiceStates.isHalted(service)) {
      return ServiceStatus.newBuilder().setRunningTasks(running).build();
    }
    return ServiceStatus.newBuilder()
        .setRunningTasks(running)
        .setCompletedTasks(completed)
        .setDesiredTasks(
            switch (Mode.of(service.getSpec())) {
              case REPLICATED -> Defaults.replicas(service.getSpec());
              case REPLICATED_JOB -> Defaults.maxConcurrent(service.getSpec());
              case GLOBAL, GLOBAL_JOB -> desired;
            })
        .build();
  }

  private boolean isOnLostNode(Task task) {
    var node = state.node(task.getNodeId());
    return node == null || NodeStates.isDown(node);
  }
}
