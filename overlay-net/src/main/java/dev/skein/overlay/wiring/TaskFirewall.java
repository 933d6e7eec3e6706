package dev.skein.overlay.wiring;

import dev.skein.host.net.NftBatch;
import dev.skein.host.net.Nftables;
import dev.skein.host.process.KernelText;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Keeps [TaskFirewallRules] in the kernel. Their table exists only while it has work to do, and
/// stays while the daemon is stopped. Thread-safe; only [#apply] and [#blocked] block.
public final class TaskFirewall {
  /// The policy of a task that has none.
  private static final TaskFirewallPolicy NO_EXCEPTIONS =
      TaskFirewallPolicy.newBuilder().setExceptionsRecorded(true).build();

  private final Underlay node;
  private final NodeNetworkFabric fabric;
  private final Supplier<Map<String, List<PortConfig>>> ports;
  private final Supplier<NetworkTable> table;
  private final StaticNftTable rules;
  private final Map<String, TaskFirewallPolicy> policies = new ConcurrentHashMap<>();
  private final AtomicReference<TaskFirewallMode> mode =
      new AtomicReference<>(TaskFirewallMode.ON_BY_DEFAULT);
  private final LongSupplier nanoTime;
  private final BlockedConnections blocked = new BlockedConnections();
  private volatile List<NetworkPeer> savedPeers = List.of();
  private volatile boolean started;
  private volatile boolean mayExist = true;
  private boolean lowersOwnTtl;

  /// The ids of the tasks that the last [#apply] saw, by their uplinks' numbers.
  private Map<Integer, String> clients = Map.of();

  /// @param ports the ports of the attached tasks, by task id
  public TaskFirewall(
      Underlay node,
      NodeNetworkFabric fabric,
      Supplier<Map<String, List<PortConfig>>> ports,
      Supplier<NetworkTable> table,
      LongSupplier nanoTime) {
    this.node = node;
    this.nanoTime = nanoTime;
    this.fabric = fabric;
    this.ports = ports;
    this.table = table;
    rules = rulesOf(node);
  }

  private static StaticNftTable rulesOf(Underlay node) {
    return new StaticNftTable(node.host(), "inet", tableName(node), TaskFirewallRules.SETS);
  }

  private static String tableName(Underlay node) {
    return "skein_" + node.tag() + "_firewall";
  }

  /// Removes the rules of a node that no longer runs.
  public static void purge(Underlay node) throws IOException {
    rulesOf(node).deleteIfPresent();
  }

  /// Lets [#apply] replace an earlier daemon's rules. All running tasks must have their policies.
  public void start() {
    started = true;
  }

  /// Sets a task's policy, and returns whether it has changed.
  public boolean setPolicy(String taskId, TaskFirewallPolicy policy) {
    return !policy.equals(policies.put(taskId, policy));
  }

  /// Drops the policy of a task that has ended.
  public void forgetPolicy(String taskId) {
    policies.remove(taskId);
  }

  /// Takes the cluster's setting, and returns whether it has changed.
  public boolean setMode(TaskFirewallMode newMode) {
    return mode.getAndSet(newMode) != newMode;
  }

  public TaskFirewallMode mode() {
    return mode.get();
  }

  /// Sets the nodes that count as peers until the managers have sent a table.
  public void restorePeers(List<NetworkPeer> saved) {
    savedPeers = saved;
  }

  /// Whether the kernel may have rules, which the end of a task can make obsolete.
  public boolean hasRules() {
    return started && mayExist;
  }

  /// Makes the kernel follow the tasks. Starts no program if nothing has changed.
  ///
  /// @param check whether to compare the rules with the kernel's
  public synchronized void apply(boolean check) throws IOException {
    if (!started) {
      return;
    }
    if (check) {
      var ttl = node.host().call(this::defaultTtl).strip();
      lowersOwnTtl = TaskFirewallRules.resemblesTag(Integer.parseInt(ttl));
    }
    var present = clients();
    if (!present.entrySet().containsAll(clients.entrySet())) {
      // A task may have ended because it was blocked.
      collect();
    }
    clients = present;
    var now = mode.get();
    var older = peers(NetworkPeer::getPredatesFirewallDefaults);
    var chains =
        new TaskFirewallRules(now, tasks(now), peers(_ -> true), older, lowersOwnTtl).chains();
    if (!chains.isEmpty()) {
      mayExist = true;
      rules.apply(chains, check);
    } else if (mayExist) {
      rules.deleteIfPresent();
      mayExist = false;
    }
  }

  /// Returns the connections that were refused lately. Call it at least every 30 seconds.
  public synchronized List<BlockedConnection> blocked() {
    collect();
    return blocked.recent(nanoTime.getAsLong());
  }

  private void collect() {
    if (!hasRules() || mode.get() == TaskFirewallMode.PENDING || clients.isEmpty()) {
      return;
    }
    try (var kernel = new Nftables(node.host())) {
      for (var set : TaskFirewallRules.SETS.keySet()) {
        var keys = kernel.keys(NftBatch.INET, tableName(node), set);
        if (!keys.isEmpty()) {
          blocked.add(keys, owners(), nanoTime.getAsLong());
        }
      }
    } catch (IOException e) {
      // Somebody has removed the table, and the next repair restores it.
    }
  }

  private BlockedConnections.Owners owners() {
    var nodes = new HashMap<InetAddress, String>();
    for (var peer : table.get().peers().values()) {
      PortGuard.addresses(List.of(peer)).forEach(address -> nodes.put(address, peer.getNodeId()));
    }
    var tasks = new HashMap<InetAddress, String>();
    clients.forEach((uplink, id) -> {
      tasks.put(IpArguments.address(Uplinks.address(uplink)), id);
      tasks.put(IpArguments.address(Uplinks.ipv6Address(uplink)), id);
    });
    return new BlockedConnections.Owners(tasks, nodes, node.nodeId());
  }

  private Map<Integer, String> clients() {
    var ids = new HashMap<Integer, String>();
    fabric.sandboxes().forEach((id, sandbox) -> ids.put(sandbox.record().getUplink(), id));
    return ids;
  }

  private List<TaskFirewallRules.Task> tasks(TaskFirewallMode now) {
    var tasks = new HashMap<String, TaskFirewallRules.Task>();
    ports
        .get()
        .forEach((id, given) ->
            tasks.put(id, new TaskFirewallRules.Task("", false, given, policy(id, now))));
    for (var sandbox : fabric.sandboxes().values()) {
      var record = sandbox.record();
      var link = Uplinks.PREFIX + record.getUplink();
      tasks.put(
          sandbox.id(),
          new TaskFirewallRules.Task(
              link, record.getBridged(), record.getPortsList(), policy(sandbox.id(), now)));
    }
    return List.copyOf(tasks.values());
  }

  private TaskFirewallPolicy policy(String id, TaskFirewallMode now) {
    return now.enforced(policies.getOrDefault(id, NO_EXCEPTIONS));
  }

  private List<InetAddress> peers(Predicate<NetworkPeer> isWanted) {
    var now = table.get();
    var all = now.port() == 0 ? savedPeers : now.peers().values();
    var others =
        all.stream()
            .filter(peer -> !peer.getNodeId().equals(node.nodeId()))
            .filter(isWanted)
            .toList();
    return PortGuard.addresses(others).stream().filter(peer -> !peer.isLoopbackAddress()).toList();
  }

  private String defaultTtl() throws IOException {
    if (node.address() instanceof Inet4Address) {
      return KernelText.contents("/proc/sys/net/ipv4/ip_default_ttl");
    }
    var link = NetworkInterface.getByInetAddress(node.address());
    var name = link == null ? "default" : link.getName();
    return KernelText.contents("/proc/sys/net/ipv6/conf/" + name + "/hop_limit");
  }
}
