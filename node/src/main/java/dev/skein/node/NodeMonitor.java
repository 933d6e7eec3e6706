package dev.skein.node;

import static java.util.Objects.requireNonNull;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.endpoint.dashboard.LabEndpoints;
import dev.skein.manager.ManagerNode;
import dev.skein.manager.member.RaftMetrics;
import dev.skein.node.member.SwarmMember;
import dev.skein.node.monitor.FileAuditLog;
import dev.skein.node.monitor.MetricsScrape;
import dev.skein.node.monitor.ProcessMetrics;
import dev.skein.node.process.DaemonOptions;
import dev.skein.node.process.OpenFiles;
import dev.skein.node.process.SystemClock;
import dev.skein.node.support.Doctor;
import dev.skein.node.support.MemberSnapshot;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.AuditRecords;
import dev.skein.proto.v1.LabPulse;
import dev.skein.proto.v1.LastKnown;
import dev.skein.proto.v1.LocalNodeState;
import io.grpc.StatusException;
import java.io.IOException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// This daemon's metrics, health checks and audit log, in or out of a swarm. Thread-safe.
final class NodeMonitor implements DaemonMonitor {
  /// An agent that takes longer for one turn counts as stuck.
  private static final Duration TURN_MAX = Duration.ofMinutes(1);

  private final NodeLifecycle node;
  private final FileAuditLog audit;
  private final DaemonOptions options;
  private final String version;
  private final AtomicReference<@Nullable Doctor> doctor = new AtomicReference<>();

  NodeMonitor(NodeLifecycle node, FileAuditLog audit, DaemonOptions options, String version) {
    this.node = node;
    this.audit = audit;
    this.options = options;
    this.version = version;
  }

  @Override
  public void record(AuditRecord.Builder record) {
    audit.record(record);
  }

  @Override
  public void recordFailedCall(AuditRecord.Builder record) {
    audit.recordFailedCall(record);
  }

  @Override
  public AuditRecords audit(AuditQuery query) throws InterruptedException {
    var member = node.member();
    var manager = member == null ? null : member.manager().running();
    return manager == null ? audit.read(query) : manager.auditTrail().gather(query);
  }

  /// Made when it is first needed. It takes no lock, because a scrape may hang.
  Doctor doctor() {
    if (doctor.get() == null) {
      doctor.compareAndSet(
          null,
          new Doctor(
              node.requests(),
              this,
              options.hostname(),
              options.dataRoot(),
              this::parts,
              SystemClock.WALL,
              SystemClock.NANOS));
    }
    return requireNonNull(doctor.get());
  }

  private @Nullable MemberSnapshot parts() {
    var member = node.member();
    return member == null ? null : member.parts();
  }

  /// One scrape at a time, so that many clients can't take all processors.
  @Override
  public synchronized String metrics() throws IOException {
    var metrics = new MetricsScrape();
    var info = node.info();
    metrics.gauge(
        "skein_node_info",
        "Daemon identity and version; always 1.",
        1,
        "version",
        version,
        "node",
        options.hostname(),
        "node_id",
        info.getNodeId(),
        "swarm_id",
        info.getClusterId());
    for (var check : readiness()) {
      metrics.flag(
          "skein_node_check_ok",
          "Whether the /readyz check passes.",
          check.problem() == null,
          "check",
          check.name());
    }
    var disk = options.dataRoot().toFile();
    metrics.gauge(
        "skein_disk_free_bytes", "Free disk space for the data root.", disk.getUsableSpace());
    metrics.gauge(
        "skein_disk_size_bytes", "Total disk space for the data root.", disk.getTotalSpace());
    audit.report(metrics);
    ProcessMetrics.report(metrics, OpenFiles.here().limit());
    var member = node.member();
    if (member != null) {
      report(metrics, member);
    }
    return metrics.text();
  }

  private static void report(MetricsScrape metrics, SwarmMember member) {
    var identity = member.identity();
    certificate(metrics, "node", identity.certificate());
    certificate(metrics, "root", identity.root());
    var worker = member.worker();
    if (worker != null) {
      worker.report(metrics);
    }
    var manager = member.manager().running();
    if (manager != null) {
      manager.report(metrics);
    }
  }

  private static void certificate(MetricsScrape metrics, String name, X509Certificate certificate) {
    String[] labels = {"certificate", name};
    metrics.gauge(
        "skein_certificate_start_timestamp_seconds",
        "When the certificate became valid.",
        certificate.getNotBefore().toInstant().getEpochSecond(),
        labels);
    metrics.gauge(
        "skein_certificate_expiry_timestamp_seconds",
        "When the certificate expires.",
        certificate.getNotAfter().toInstant().getEpochSecond(),
        labels);
  }

  @Override
  public List<DaemonMonitor.Check> liveness() {
    var member = node.member();
    var worker = member == null ? null : member.worker();
    return List.of(
        check(
            "agent",
            worker == null || worker.busyFor().compareTo(TURN_MAX) < 0,
            "the agent has been stuck for more than a minute: restart the daemon"));
  }

  @Override
  public List<DaemonMonitor.Check> readiness() {
    var member = node.member();
    var worker = member == null ? null : member.worker();
    var manager = member == null ? null : member.manager().running();
    var locked = node.info().getLocalNodeState() == LocalNodeState.LOCAL_NODE_STATE_LOCKED;
    var checks = new ArrayList<>(liveness());
    checks.add(
        check(
            "swarm",
            member != null,
            locked
                ? "this manager is locked: run \"skein swarm unlock\""
                : "this node is not part of a swarm"));
    checks.add(
        new DaemonMonitor.Check(
            "certificate",
            member == null ? "this node has no certificate in use" : member.certificateTrouble()));
    checks.add(
        check(
            "mesh",
            worker != null && worker.servesMesh(),
            "this node does not know the published ports"));
    checks.add(
        check(
            "session",
            worker != null && worker.isConnected(),
            "this node has no session with a leader"));
    checks.add(new DaemonMonitor.Check("raft", manager == null ? null : raftProblem(manager)));
    return checks;
  }

  @Override
  public LabPulse pulse() {
    var member = node.member();
    var worker = member == null ? null : member.worker();
    var manager = member == null ? null : member.manager().running();
    var pulse = LabPulse.newBuilder().setConnected(worker != null && worker.isConnected());
    pulse.setLocalCluster(System.getenv(LabEndpoints.SOCKET_VARIABLE) != null);
    if (manager != null) {
      var raft = manager.raft();
      pulse.setManager(true).setHearsLeader(RaftMetrics.hasLeader(raft));
      pulse.setLeadingTerm(raft.isLeader() ? raft.term() : 0);
    }
    return pulse.build();
  }

  @Override
  public LastKnown lastKnown() throws StatusException {
    var member = node.member();
    var manager = member == null ? null : member.manager().running();
    return manager == null ? LastKnown.getDefaultInstance() : manager.lastKnown();
  }

  private static @Nullable String raftProblem(ManagerNode manager) {
    if (!RaftMetrics.hasLeader(manager.raft())) {
      return "this manager hears no leader: more than half of the managers must reach each other";
    }
    return manager.isAdmitted() ? null : "this manager is still loading the swarm's state";
  }

  private static DaemonMonitor.Check check(String name, boolean passes, String otherwise) {
    return new DaemonMonitor.Check(name, passes ? null : otherwise);
  }
}
