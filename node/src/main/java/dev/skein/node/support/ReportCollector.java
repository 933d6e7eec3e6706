package dev.skein.node.support;

import dev.skein.manager.ManagerNode;
import dev.skein.manager.member.RaftMetrics;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.node.identity.NodeTls;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.proto.v1.ReportsGrpc;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/// Collects a report from every node in this manager's own state: managers directly, so that no
/// quorum is needed, and workers through the leader.
final class ReportCollector {
  /// Bounds the reports in memory.
  private static final int AT_ONCE = 32;

  private static final int NODE_SECONDS = 12;
  private static final int ALL_SECONDS = 40;

  private final ManagerNode manager;
  private final NodeTls tls;
  private final boolean files;
  private final Deadline deadline = Deadline.after(ALL_SECONDS, TimeUnit.SECONDS);

  /// @param files whether to ask for files instead of findings
  ReportCollector(ManagerNode manager, NodeTls tls, boolean files) {
    this.manager = manager;
    this.tls = tls;
    this.files = files;
  }

  /// One question for each node but this one. Nodes that share a host name get their id appended.
  ///
  /// @param taken this node's label
  Stream<Supplier<SanitizedReport>> questions(String selfId, String taken) {
    var byLabel =
        manager.store().state().nodes().values().stream()
            .filter(node -> !node.getId().equals(selfId))
            .collect(
                Collectors.groupingBy(
                    node -> SanitizedReport.label(node.getDescription().getHostname()),
                    TreeMap::new,
                    Collectors.toList()));
    var questions = Stream.<Supplier<SanitizedReport>>builder();
    byLabel.forEach((label, nodes) -> {
      var shared = nodes.size() > 1 || label.equals(taken);
      nodes.forEach(
          node -> questions.add(() -> ask(node, shared ? label + "@" + node.getId() : label)));
    });
    return questions.build();
  }

  /// The replies in the order of the questions.
  static Stream<SanitizedReport> replies(Stream<Supplier<SanitizedReport>> questions) {
    return questions.gather(Gatherers.mapConcurrent(AT_ONCE, Supplier::get));
  }

  private SanitizedReport ask(Node node, String label) {
    if (!node.hasManagerStatus() && !RaftMetrics.hasLeader(manager.raft())) {
      return new SanitizedReport(
          label, NodeReport.getDefaultInstance(), "only a leader can ask workers");
    }
    try (var channels = new ManagerChannels(tls.channelCredentials())) {
      var channel =
          node.hasManagerStatus()
              ? channels.to(node.getManagerStatus().getAddr())
              : manager.leader();
      var report =
          ReportsGrpc.newBlockingStub(channel)
              .withDeadline(deadline.minimum(Deadline.after(NODE_SECONDS, TimeUnit.SECONDS)))
              .get(ReportRequest.newBuilder().setNodeId(node.getId()).setFiles(files).build());
      return new SanitizedReport(label, report, "");
    } catch (StatusRuntimeException e) {
      return new SanitizedReport(label, NodeReport.getDefaultInstance(), Findings.reason(e));
    }
  }
}
