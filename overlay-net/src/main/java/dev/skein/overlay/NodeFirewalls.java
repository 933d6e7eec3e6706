package dev.skein.overlay;

import dev.skein.model.network.TaskFirewallMode;
import dev.skein.overlay.wiring.NetworkErrors;
import dev.skein.overlay.wiring.OpenPort;
import dev.skein.overlay.wiring.PortGuard;
import dev.skein.overlay.wiring.TaskFirewall;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Diagnosis.Severity;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.HostFirewall;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// Applies a node's task firewall and its host's firewall to the tasks, and reports on both. The
/// thread of [NodeNetworks] repairs them. Thread-safe.
public final class NodeFirewalls {
  static final String REFUSALS = "firewall's refusals";
  private static final String TASK_FIREWALL = "task firewall";
  private static final int DOUBTS_MAX = 3;

  private final TaskFirewall tasks;
  private final PortGuard guard;
  private final boolean hasNamespaces;
  private final NetworkErrors errors = new NetworkErrors();

  /// Has only the fields about the host's firewall.
  private volatile NodeDescription report = NodeDescription.getDefaultInstance();

  /// @param hasNamespaces whether the node can give tasks networks of their own
  NodeFirewalls(TaskFirewall tasks, PortGuard guard, boolean hasNamespaces) {
    this.tasks = tasks;
    this.guard = guard;
    this.hasNamespaces = hasNamespaces;
  }

  /// Reads the host's firewall for the first description, from which an upgrade may record
  /// exceptions at once. Blocks.
  public void readHostFirewall() {
    if (hasNamespaces) {
      errors.attempt(REFUSALS, guard::repair);
    }
  }

  /// Reads the host's firewall again, and returns whether the report of it has changed. Blocks.
  boolean followHostFirewall() {
    readHostFirewall();
    var before = report;
    var now = NodeDescription.newBuilder();
    guard.describe(now);
    report = now.build();
    return !report.equals(before);
  }

  /// See [PortGuard#setBypass].
  public void setBypass(FirewallBypass setting) {
    guard.setBypass(setting);
  }

  /// What the host's firewall does to published ports. Does not block.
  public HostFirewall hostFirewall() {
    return report.getHostFirewall();
  }

  /// Makes the refusals of the host's firewall hold for the mesh's ports. Blocks.
  public void guardMesh(List<OpenPort> ports) {
    if (hasNamespaces) {
      errors.attempt(REFUSALS, () -> guard.set(PortGuard.Kind.MESH, ports));
    }
  }

  /// Sets a task's policy for both firewalls, and returns whether it has changed.
  boolean setPolicy(String taskId, TaskFirewallPolicy policy) {
    var host = policy.hasHostFirewall() ? policy.getHostFirewall() : null;
    var changed = guard.setPolicy(taskId, host);
    return tasks.setPolicy(taskId, policy) || changed;
  }

  void forgetPolicy(String taskId) {
    tasks.forgetPolicy(taskId);
    var _ = guard.setPolicy(taskId, null);
  }

  public TaskFirewallMode mode() {
    return tasks.mode();
  }

  /// See [TaskFirewall#blocked].
  public List<BlockedConnection> blockedConnections() {
    return tasks.blocked();
  }

  /// Like [TaskFirewall#apply], but keeps a failure for [#findings].
  void applyTaskFirewall(boolean check) {
    errors.attempt(TASK_FIREWALL, () -> tasks.apply(check));
  }

  /// Returns the failures of both firewalls, and warnings about the host's rules. Blocks.
  ///
  /// @param isEncrypted whether the other nodes' proxies come through the tunnel
  List<Finding> findings(boolean isEncrypted) throws IOException {
    var findings = new ArrayList<Finding>();
    var refusals = Finding.newBuilder().setCheck("firewall");
    var error = errors.all().get(REFUSALS);
    if (error != null) {
      findings.add(
          refusals.setDetail("its refusals may not hold for published ports: " + error).build());
    }
    var stale = errors.all().get(TASK_FIREWALL);
    if (stale != null) {
      findings.add(refusals.setDetail("cannot update the task firewall: " + stale).build());
    }
    var warnings = new ArrayList<>(guard.doubts(DOUBTS_MAX));
    for (var refusal : guard.refusalsOfPeers(isEncrypted, DOUBTS_MAX)) {
      warnings.add(
          refusal
              + ", also those of routes. If only this node's port is to close, refuse the"
              + " published port, and publish it under another number than the replica's.");
    }
    refusals.setSeverity(Severity.SEVERITY_WARNING).setAdvisory(true);
    warnings.forEach(detail -> findings.add(refusals.setDetail(detail).build()));
    return findings;
  }
}
