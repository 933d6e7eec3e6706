package dev.skein.manager.volume.session;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.session.feed.NodeFeed;
import dev.skein.manager.session.network.NetworkMembers;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskImages;
import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Sends each node its orders for volume jobs, and receives its reports. A commit costs nothing
/// while no node has work.
///
/// Not thread-safe: owned by the dispatcher's core.
public final class VolumeFeed implements NodeFeed {
  private static final int PORT_MAX = 65_535;

  /// How long a migration may make no progress once its disks are copied. The guest may be paused.
  private static final Duration STALL_MAX = Duration.ofMinutes(1);

  /// How long a migration may make no progress before that, which includes the pull of the image.
  private static final Duration COPYING_STALL_MAX = Duration.ofMinutes(10);

  private final FeedOutput output;
  private final VolumeReportWriter writes = new VolumeReportWriter();

  /// The nodes that have a session, and a release that accepts orders.
  private final Set<String> subscribed = new HashSet<>();

  /// The latest orders sent in each node's session, by node id.
  private final Map<String, List<VolumeOrder>> sent = new HashMap<>();

  /// The jobs in which each node has work, by node id.
  private final Map<String, Set<String>> jobsOf = new TreeMap<>();

  /// The leader's data about each job in which a node has work, by job id.
  private final Map<String, Heard> heard = new HashMap<>();

  /// The nodes whose orders may have changed.
  private final Set<String> dirty = new TreeSet<>();

  /// The time at which each migration that has not switched fails, unless a node reports something
  /// new. The time is null until the next flush, which knows the current time.
  private final Map<String, @Nullable Instant> stallsAt = new TreeMap<>();

  private ClusterState state;

  /// The data about a job that only the leader has.
  private static final class Heard {
    private int port;
    private long sourceAheadMillis;
    private VolumeReport source = VolumeReport.getDefaultInstance();
    private VolumeReport target = VolumeReport.getDefaultInstance();
  }

  public VolumeFeed(FeedOutput output, ClusterState state) {
    this.output = output;
    this.state = state;
    reset(state);
  }

  @Override
  public void opened(String nodeId) {
    subscribed.add(nodeId);
    send(nodeId);
  }

  @Override
  public void closed(String nodeId) {
    subscribed.remove(nodeId);
    sent.remove(nodeId);
  }

  @Override
  public void received(String nodeId, AgentMessage message) {
    if (message.hasVolumeReport()) {
      reported(nodeId, message.getVolumeReport());
    } else if (message.getStats().getOutlook().hasClockAheadMillis()) {
      for (var id : jobsOf.getOrDefault(nodeId, Set.of())) {
        if (job(id).getSourceNodeId().equals(nodeId)) {
          Objects.requireNonNull(heard.get(id)).sourceAheadMillis =
              message.getStats().getOutlook().getClockAheadMillis();
        }
      }
    }
  }

  @Override
  public void reset(ClusterState from) {
    state = from;
    jobsOf.clear();
    heard.clear();
    stallsAt.clear();
    from.objects(Kinds.VOLUME_JOB).values().forEach(job -> index(null, job));
  }

  @Override
  public void committed(Commit commit) {
    state = commit.after();
    for (var change : commit.changes()) {
      var job = change.of(Kinds.VOLUME_JOB);
      if (job != null && !job.isFurtherRound()) {
        index(job.before(), job.after());
      } else if (job == null && !change.is(Kinds.TASK)) {
        // Orders hold the nodes' addresses, and repositories with their secrets.
        dirty.addAll(jobsOf.keySet());
      }
    }
  }

  /// A job's nodes may change, because a job passes to a host that has joined again.
  private void index(@Nullable VolumeJob before, @Nullable VolumeJob after) {
    if (before != null) {
      stallsAt.remove(before.getId());
      for (var nodeId : busyNodes(before)) {
        jobsOf.computeIfPresent(
            nodeId, (_, ids) -> ids.remove(before.getId()) && ids.isEmpty() ? null : ids);
        dirty.add(nodeId);
      }
      if (after == null || busyNodes(after).isEmpty()) {
        heard.remove(before.getId());
      }
    }
    if (after != null) {
      if (Migrations.is(after) && VolumeJobs.isBeforeSwitch(after)) {
        stallsAt.put(after.getId(), null);
      }
      for (var nodeId : busyNodes(after)) {
        jobsOf.computeIfAbsent(nodeId, _ -> new TreeSet<>()).add(after.getId());
        heard.putIfAbsent(after.getId(), new Heard());
        dirty.add(nodeId);
      }
    }
  }

  private static List<String> busyNodes(VolumeJob job) {
    return Stream.of(job.getSourceNodeId(), job.getTargetNodeId(), job.getCheckpointNodeId())
        .distinct()
        .filter(nodeId -> VolumeJobs.hasWork(job, nodeId))
        .toList();
  }

  /// Accepts a report, unless it is about another phase or about a job of other nodes.
  private void reported(String nodeId, VolumeReport told) {
    var job = state.objects(Kinds.VOLUME_JOB).get(told.getJobId());
    var known = heard.get(told.getJobId());
    if (job == null
        || known == null
        || told.getPhase() != job.getPhase()
        || !VolumeJobs.hasWork(job, nodeId)) {
      return;
    }
    var report = VolumeReportSanitizer.report(told, job, nodeId, runsRestic(job, nodeId));
    if (!report.equals(known.target) && !report.equals(known.source)) {
      stallsAt.replace(job.getId(), null);
    }
    if (nodeId.equals(job.getTargetNodeId())) {
      known.target = report;
    } else {
      known.source = report;
      if (told.getPort() > 0 && told.getPort() <= PORT_MAX) {
        known.port = told.getPort();
        dirty.add(job.getTargetNodeId());
      }
    }
    writes.add(nodeId, RoundReports.byLeadersClock(report, known.sourceAheadMillis));
  }

  /// The progress of the jobs in their present phases, by their ids.
  public Map<String, VolumeProgress> progress() {
    var all = new HashMap<String, VolumeProgress>();
    heard.forEach((id, known) -> {
      var phase = job(id).getPhase();
      Stream.of(known.target, known.source)
          .filter(report -> report.getPhase() == phase && !report.getDone())
          .filter(report -> !report.getProgress().getActivity().isEmpty())
          .findFirst()
          .ifPresent(report -> all.put(id, report.getProgress()));
    });
    return all;
  }

  /// Sends the orders that have changed, and proposes the nodes' reports.
  @Override
  public void flush(Instant now) {
    dirty.stream().filter(subscribed::contains).forEach(this::send);
    dirty.clear();
    stallsAt.replaceAll(
        (id, at) -> at != null && now.isBefore(at) ? at : nextStall(job(id), at != null, now));
    writes.propose(state, output, now);
  }

  private Instant nextStall(VolumeJob job, boolean hasStalled, Instant now) {
    var limit = job.getPhase() == VOLUME_JOB_PHASE_COPYING ? COPYING_STALL_MAX : STALL_MAX;
    if (hasStalled) {
      var error = "no progress for %d s".formatted(limit.toSeconds());
      var failure = VolumeReport.newBuilder().setJobId(job.getId()).setPhase(job.getPhase());
      writes.add(job.getSourceNodeId(), failure.setError(error).build());
    }
    return now.plus(limit);
  }

  @Override
  public void proposalFailed(long proposal, Instant now) {
    writes.failed(proposal, now);
  }

  @Override
  public @Nullable Instant wakeAt() {
    var first = writes.wakeAt();
    for (var at : stallsAt.values()) {
      first = Times.earlier(first, at);
    }
    return first;
  }

  /// Sends a node its orders, unless its session already got the same orders.
  private void send(String nodeId) {
    var orders = new ArrayList<VolumeOrder>();
    for (var id : jobsOf.getOrDefault(nodeId, Set.of())) {
      var job = job(id);
      var order = order(job, nodeId);
      try {
        if (runsRestic(job, nodeId)) {
          if (RepositoryCredentials.awaitsKey(state, job)) {
            continue;
          }
          var name = job.getBackup().getRepository();
          order.setRepository(RepositoryCredentials.forNode(state, name, nodeId));
        }
      } catch (Rejection lacking) {
        // A backup that is done must unseal its volumes all the same.
        if (VolumeJobs.isBeforeSwitch(job)) {
          var failure = VolumeReport.newBuilder().setJobId(id).setPhase(job.getPhase());
          writes.add(nodeId, failure.setError(lacking.getMessage()).build());
          continue;
        }
      }
      orders.add(order.build());
    }
    if (!orders.equals(sent.put(nodeId, orders))) {
      var message = VolumeOrders.newBuilder().setIndex(state.index()).addAllOrders(orders);
      output.send(nodeId, DispatcherMessage.newBuilder().setVolumeOrders(message));
    }
  }

  private VolumeOrder.Builder order(VolumeJob job, String nodeId) {
    // The nodes know a standby's rounds, and would otherwise get new orders after each.
    var isStandby = StandbySettings.isStandby(job);
    var order =
        VolumeOrder.newBuilder().setJob(isStandby ? StandbySettings.withoutRounds(job) : job);
    // Without this, a 0.9.0 node keeps the tasks of a backup stopped during the upload.
    order.setRestartsEarly(true);
    var sourceId = CopySettings.isRemote(job) ? job.getCheckpointNodeId() : job.getSourceNodeId();
    var source = state.node(sourceId);
    order.setSourceName(VolumeJobs.nodeName(state, sourceId));
    order.setTargetName(VolumeJobs.nodeName(state, job.getTargetNodeId()));
    if (source != null
        && nodeId.equals(job.getTargetNodeId())
        && (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_MOVE
            || isStandby
            || CopySettings.isRemote(job)
            || Migrations.is(job))) {
      order.setSourceAddr(source.getStatus().getAddr());
      order.setSourcePort(Objects.requireNonNull(heard.get(job.getId())).port);
    }
    if (isStandby && nodeId.equals(job.getTargetNodeId()) && !VolumeJobs.isFinished(job)) {
      for (var service : VolumeStandbys.services(state, job).toList()) {
        var task = service.getSpec().getTaskTemplate();
        var names = PullPolicy.isNever(task) ? List.<String>of() : TaskImages.of(task);
        order.addImagesBuilder().setServiceId(service.getId()).addAllNames(names);
      }
    }
    if (job.hasNextStandby()) {
      order.setNextStandbyName(VolumeJobs.nodeName(state, job.getNextStandby().getNodeId()));
    }
    var standby = state.objects(Kinds.VOLUME_JOB).get(StandbySettings.standbyId(job));
    if (standby != null && nodeId.equals(job.getTargetNodeId())) {
      order.setLeaseExtensions(standby.getLeaseExtensions());
    }
    if (isStandby && source != null && source.getStatus().getShuttingDown()) {
      order.setLastRound(job.hasRound() && staysUp(job.getTargetNodeId()));
    }
    if (Migrations.is(job)) {
      addMachine(order, job, nodeId);
    }
    return order;
  }

  private boolean staysUp(String nodeId) {
    var node = state.node(nodeId);
    return node != null && NodeStates.isReady(node) && !node.getStatus().getShuttingDown();
  }

  private void addMachine(VolumeOrder.Builder order, VolumeJob job, String nodeId) {
    var source = state.node(job.getSourceNodeId());
    var target = state.node(job.getTargetNodeId());
    order.setSourceDataAddr(source == null ? "" : NetworkMembers.dataPathAddr(source));
    order.setTargetDataAddr(target == null ? "" : NetworkMembers.dataPathAddr(target));
    var task = state.task(job.getTaskId());
    if (task != null && nodeId.equals(job.getTargetNodeId()) && !VolumeJobs.isFinished(job)) {
      var assigned = AssignmentBuilder.full(state, Migrations.onTarget(task, job));
      order
          .setTask(assigned.getTask())
          .setTaskSpec(assigned.getSpec())
          .addAllTaskPorts(assigned.getPortsList())
          .setTaskFirewall(assigned.getFirewall())
          .setServiceName(assigned.getServiceName());
    }
  }

  /// Whether the node has yet to run restic in the job's present phase. In DONE, a backup prunes.
  private static boolean runsRestic(VolumeJob job, String nodeId) {
    var phase = job.getPhase();
    return switch (job.getType()) {
      case VOLUME_JOB_TYPE_BACKUP ->
          job.getSourceDone() != phase
              && (phase == VOLUME_JOB_PHASE_COPYING
                  || phase == VOLUME_JOB_PHASE_FINISHING
                  || phase == VOLUME_JOB_PHASE_DONE);
      case VOLUME_JOB_TYPE_RESTORE ->
          nodeId.equals(job.getTargetNodeId())
              && !StandbySettings.isFailover(job)
              && job.getCheckpointId().isEmpty()
              && job.getTargetDone() != phase
              && phase == VOLUME_JOB_PHASE_COPYING;
      default -> false;
    };
  }

  private VolumeJob job(String id) {
    return Objects.requireNonNull(state.objects(Kinds.VOLUME_JOB).get(id));
  }
}
