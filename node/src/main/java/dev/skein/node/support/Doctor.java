package dev.skein.node.support;

import static dev.skein.node.support.Findings.skipped;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.NodeDiagnostics;
import dev.skein.manager.member.RaftMetrics;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecords;
import dev.skein.proto.v1.CheckupGrpc;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.proto.v1.ViewsGrpc;
import dev.skein.state.ClusterState;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reports on this node and, on a manager, gathers the reports of all. It leaves nothing changed
/// and waits for no quorum. Thread-safe.
public final class Doctor implements NodeDiagnostics {
  private static final Logger LOG = LoggerFactory.getLogger(Doctor.class);
  private static final Duration LEADER_LIMIT = Duration.ofSeconds(3);
  private static final String NO_MANAGER =
      "only a running manager sees them: run this command on one as well";

  private final LocalNode node;
  private final DaemonMonitor monitor;
  private final String label;
  private final Supplier<@Nullable MemberSnapshot> member;
  private final InstantSource clock;
  private final NodeChecks checks;
  private final SupportBundleFiles files;

  /// @param member gives null outside a swarm, and while locked; must not block
  /// @param clock the wall clock
  public Doctor(
      LocalNode node,
      DaemonMonitor monitor,
      String hostname,
      Path dataRoot,
      Supplier<@Nullable MemberSnapshot> member,
      InstantSource clock,
      LongSupplier nanoTime) {
    this.node = node;
    this.monitor = monitor;
    this.member = member;
    this.clock = clock;
    label = SanitizedReport.label(hostname);
    checks = new NodeChecks(monitor, dataRoot, clock, nanoTime);
    files = new SupportBundleFiles(node, monitor);
  }

  /// This node's own report. Blocks for eight seconds at most.
  public NodeReport report(ReportRequest request) {
    var parts = member.get();
    var report = NodeReport.newBuilder().setId(request.getId());
    if (request.hasAudit()) {
      // A manager is asked directly, and would ask the others in turn.
      var isManager = parts != null && parts.manager() != null;
      return isManager ? report.build() : report.setAudit(audit(request.getAudit())).build();
    }
    if (request.getFiles()) {
      return report.addAllFiles(files.collect(parts == null ? null : parts.worker())).build();
    }
    report.addAllFindings(checks.examine(node.info(), parts));
    var problem = node.apiProblem();
    if (!problem.isEmpty()) {
      var advice = ". Free the port, or run \"skein swarm update --api-port\" with another one.";
      report.addFindings(Findings.failure("API port", problem + advice));
    }
    return report.build();
  }

  private AuditRecords audit(AuditQuery query) {
    try {
      return monitor.audit(query);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return AuditRecords.newBuilder().addWarnings("it is stopping").build();
    }
  }

  /// Makes the report that the leader asked for in the session, and sends it. Blocks.
  public void deliver(ReportRequest request, Channel leader) {
    try {
      var report = report(request);
      var _ =
          CheckupGrpc.newBlockingStub(leader).withDeadlineAfter(NodeChecks.LIMIT).deliver(report);
    } catch (StatusRuntimeException e) {
      LOG.info("the leader did not take this node's report: {}", Findings.reason(e));
    }
  }

  @Override
  public Diagnosis diagnose() {
    var cluster = new ArrayList<Finding>();
    var nodes = new ArrayList<Finding>();
    replies(false)
        .forEachOrdered(reply -> {
          nodes.addAll(reply.findings());
          if (reply.node().equals(label)) {
            reply.report().getFindingsList().stream()
                .filter(each -> each.getNode().equals(Findings.CLUSTER))
                .forEach(cluster::add);
          }
        });
    var state = node.replica();
    if (state != null) {
      cluster.addAll(ClusterChecks.of(state, problems(state), clock.instant()));
    } else if (isInSwarm()) {
      cluster.add(skipped("other nodes", NO_MANAGER));
    }
    cluster.replaceAll(each -> SanitizedReport.printable(Findings.CLUSTER, each));
    return Diagnosis.newBuilder().addAllFindings(cluster).addAllFindings(nodes).build();
  }

  /// Returns the leader's list. If the leader is gone or slow, the state must do.
  private List<Problem> problems(ClusterState state) {
    var parts = member.get();
    var manager = parts == null ? null : parts.manager();
    if (manager != null && RaftMetrics.hasLeader(manager.raft())) {
      try {
        return ViewsGrpc.newBlockingStub(manager.leader())
            .withDeadlineAfter(LEADER_LIMIT)
            .listProblems(ViewQuery.getDefaultInstance())
            .getProblemsList();
      } catch (StatusRuntimeException e) {
        LOG.info("the leader did not give its list of problems: {}", Findings.reason(e));
      }
    }
    return ProblemFinder.ofState(state, clock.instant());
  }

  @Override
  public void bundle(NodeDiagnostics.Sink sink) throws IOException, InterruptedException {
    var state = node.replica();
    var bundle = new SupportBundle(state == null ? ClusterState.empty() : state, sink);
    if (state != null) {
      bundle.addState();
    } else if (isInSwarm()) {
      bundle.add(SupportBundleFiles.missing("state/ and other nodes", NO_MANAGER));
    }
    for (var replies = replies(true).iterator(); replies.hasNext(); ) {
      bundle.addNode(replies.next());
    }
    bundle.addFindings(diagnose());
  }

  private boolean isInSwarm() {
    return node.info().getLocalNodeState() != LocalNodeState.LOCAL_NODE_STATE_INACTIVE;
  }

  /// This node's reply and, on a manager, those of all others.
  private Stream<SanitizedReport> replies(boolean wantsFiles) {
    Supplier<SanitizedReport> own =
        () ->
            new SanitizedReport(
                label, report(ReportRequest.newBuilder().setFiles(wantsFiles).build()), "");
    var parts = member.get();
    if (parts == null || parts.manager() == null) {
      return Stream.of(own.get());
    }
    var others =
        new ReportCollector(parts.manager(), parts.tls(), wantsFiles)
            .questions(node.info().getNodeId(), label);
    return ReportCollector.replies(Stream.concat(Stream.of(own), others));
  }
}
