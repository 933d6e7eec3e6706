package dev.skein.node.support;

import static dev.skein.node.support.Findings.failure;
import static dev.skein.node.support.Findings.ok;
import static dev.skein.node.support.Findings.skipped;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.identity.NodeTls;
import dev.skein.proto.v1.DiagnoseRequest;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.LocalNodeInfo;
import dev.skein.proto.v1.NetworkDoctorGrpc;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.worker.WorkerNode;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/// Runs the checks of this node. One that hangs or fails becomes a finding. Thread-safe.
final class NodeChecks {
  /// Less than the leader waits for a report.
  static final Duration LIMIT = Duration.ofSeconds(8);

  private final DaemonMonitor monitor;
  private final Path dataRoot;
  private final InstantSource clock;
  private final LongSupplier nanoTime;
  private final TimeLimiter<List<Finding>> timed =
      new TimeLimiter<>(
          LIMIT,
          (check, reason) ->
              List.of(
                  failure(
                      check,
                      "the check did not finish: "
                          + reason
                          + ". Look at the node's load, \"dmesg\" and the daemon's log.")));

  NodeChecks(DaemonMonitor monitor, Path dataRoot, InstantSource clock, LongSupplier nanoTime) {
    this.monitor = monitor;
    this.dataRoot = dataRoot;
    this.clock = clock;
    this.nanoTime = nanoTime;
  }

  /// The findings. Only those about the whole cluster have their node set.
  ///
  /// @param member null outside a swarm, and while locked
  List<Finding> examine(LocalNodeInfo info, @Nullable MemberSnapshot member) {
    var worker = member == null ? null : member.worker();
    var checks = new LinkedHashMap<String, Callable<List<Finding>>>();
    checks.put(
        "swarm", () -> List.of(MemberChecks.swarm(info, worker != null && worker.isConnected())));
    if (member != null) {
      checks.put("certificate", () -> certificates(member.tls().identity()));
      checks.put("managers", () -> managers(info, member.tls()));
      var manager = member.manager();
      if (manager != null) {
        checks.put(
            "raft",
            () ->
                atOnce(
                    manager.raft().members().stream().map(RaftDialer::dialed).toList(),
                    peer -> MemberChecks.port(peer.address(), ManagerProbe.connect(peer))));
      }
    }
    checks.put("disk space", () -> List.of(DoctorHostChecks.space(dataRoot)));
    checks.put("disk fsync", () -> List.of(DoctorHostChecks.fsync(dataRoot, nanoTime)));
    checks.put("open files", () -> List.of(DoctorHostChecks.openFiles()));
    checks.put(
        "kernel and containerd", () -> DoctorHostChecks.capabilities(worker, info.getError()));
    if (worker != null) {
      checks.put("agent", () -> monitor.liveness().stream().map(NodeChecks::finding).toList());
      checks.put(
          "image space",
          () -> worker.imageDiskPercent().stream().mapToObj(DoctorHostChecks::imageSpace).toList());
      if (worker.isConnected()) {
        var encrypted = worker.description().getTunnel().getPhase() == TunnelPhase.TUNNEL_PHASE_ON;
        checks.put(
            "image transfers", () -> MemberChecks.transfers(worker.transfers().probe(), encrypted));
        checks.put("volumes", () -> DoctorHostChecks.seals(worker.straySeals()));
      }
      checks.put(
          "reserved ports", () -> DoctorHostChecks.reservedPorts(worker.description().getHost()));
      checks.put("tasks", () -> DoctorHostChecks.tasks(worker.taskWarnings()));
      checks.put("task traffic", worker::probeFirewall);
      checks.put("overlay traffic", () -> overlay(worker));
    }
    return timed.run(checks).stream().flatMap(List::stream).toList();
  }

  private static Finding finding(DaemonMonitor.Check check) {
    var problem = check.problem();
    return problem == null ? ok(check.name(), "works") : failure(check.name(), problem);
  }

  private List<Finding> certificates(NodeIdentity identity) {
    var own = identity.certificate();
    return List.of(
        MemberChecks.certificate(
            own.getNotBefore().toInstant(), own.getNotAfter().toInstant(), clock.instant()),
        Findings.about(
            Findings.CLUSTER,
            MemberChecks.root(identity.root().getNotAfter().toInstant(), clock.instant())));
  }

  private List<Finding> managers(LocalNodeInfo info, NodeTls tls) {
    var probes =
        atOnce(info.getRemoteManagersList(), each -> ManagerProbe.of(each.getAddr(), tls, clock));
    var findings = new ArrayList<Finding>();
    findings.add(Findings.about(Findings.CLUSTER, MemberChecks.quorum(probes)));
    findings.add(MemberChecks.clock(probes));
    probes.forEach(probe -> findings.add(MemberChecks.port(probe.address(), probe.problem())));
    return findings;
  }

  /// The findings of `skein network doctor`, except the first: it repeats the capabilities.
  private static List<Finding> overlay(WorkerNode worker) {
    var all =
        NetworkDoctorGrpc.newBlockingStub(worker.local())
            .diagnose(DiagnoseRequest.getDefaultInstance())
            .getFindingsList();
    return all.size() > 1
        ? all.subList(1, all.size())
        : List.of(
            skipped(
                "overlay traffic",
                "no task shares a network with another node. On a manager, \"skein doctor"
                    + " --overlay\" tests with a temporary one."));
  }

  private static <T, R> List<R> atOnce(List<T> targets, Function<T, R> probe) {
    return targets.stream()
        .gather(Gatherers.mapConcurrent(Math.max(1, targets.size()), probe))
        .toList();
  }
}
