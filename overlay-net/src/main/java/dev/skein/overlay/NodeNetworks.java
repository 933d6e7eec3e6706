package dev.skein.overlay;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.DamageWatch;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Threads;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.overlay.wiring.ConnectionResets;
import dev.skein.overlay.wiring.KernelSupport;
import dev.skein.overlay.wiring.MigrationNetwork;
import dev.skein.overlay.wiring.NetworkDoctor;
import dev.skein.overlay.wiring.NetworkErrors;
import dev.skein.overlay.wiring.NetworkSandbox;
import dev.skein.overlay.wiring.NodeNetworkFabric;
import dev.skein.overlay.wiring.OverlayProber;
import dev.skein.overlay.wiring.PortGuard;
import dev.skein.overlay.wiring.TaskFirewall;
import dev.skein.overlay.wiring.TaskTrafficProbe;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Guest.Stage;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeInterface;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.SandboxRecord;
import dev.skein.proto.v1.SandboxRecord.Link;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// All networks of a node. Its thread makes the kernel follow the managers' table and repairs it.
/// Closing it leaves the tasks connected, and the next one takes them over. Thread-safe.
public final class NodeNetworks implements TaskNetwork, AutoCloseable {

  /// How often the kernel is compared with what it should hold.
  public static final Duration REPAIR_PERIOD = Duration.ofSeconds(5);

  /// How long a node uses a WireGuard key; Docker rotates its keys as often.
  public static final Duration KEY_PERIOD = Duration.ofHours(12);

  private final Underlay node;
  private final HostTaskNetwork hostPorts;
  private final LongSupplier nanoTime;
  private final KernelSupport support;
  private final NodeNetworkFabric fabric;
  private final TaskFirewall taskFirewall;
  private final NodeFirewalls firewalls;
  private final MigrationNetwork migrations;
  private final OverlayProber watch;
  private final ConnectionResets resets;
  private final DamageWatch damage;
  private final AtomicBoolean damaged = new AtomicBoolean();
  private final Thread keeper;
  private final Object probing = new Object();
  private final Object reconnecting = new Object();
  private final Semaphore work = new Semaphore(0);
  private final Set<String> unclaimed = ConcurrentHashMap.newKeySet();
  private final AtomicReference<@Nullable Runnable> unanswered = new AtomicReference<>();
  private NetworkTable incoming = NetworkTable.EMPTY;
  private volatile IntSupplier tunnelPort = () -> 0;
  private volatile NetworkTable table = NetworkTable.EMPTY;
  private Set<String> lost = Set.of();
  private Set<InetAddress> shunned = Set.of();

  /// The table that the kernel follows: it avoids the lost nodes.
  private volatile NetworkTable served = NetworkTable.EMPTY;

  private Consumer<NetworkTable> listener = _ -> {};
  private final NetworkErrors errors = new NetworkErrors();
  private volatile List<NodeInterface> interfaces = List.of();
  private volatile Runnable onChange = () -> {};
  private volatile boolean closed;

  /// Tries what the machine can do and reads what an earlier daemon left. Call [#adopt] for each
  /// running task, then [#start].
  ///
  /// @param wireGuard a program that implements WireGuard in user space; empty to choose one
  /// @param nanoTime a monotonic clock in nanoseconds
  public NodeNetworks(
      Underlay node, String wireGuard, HostTaskNetwork hostPorts, LongSupplier nanoTime)
      throws IOException {
    this.node = node;
    this.hostPorts = hostPorts;
    this.nanoTime = nanoTime;
    support = KernelSupport.of(node, wireGuard);
    fabric = new NodeNetworkFabric(node, support.wireGuard(), () -> served);
    taskFirewall = new TaskFirewall(node, fabric, hostPorts::byTask, () -> table, nanoTime);
    firewalls = new NodeFirewalls(taskFirewall, fabric.guard(), support.namespaces().isEmpty());
    migrations = new MigrationNetwork(node, fabric);
    watch = new OverlayProber(node.nodeId(), fabric, () -> table, this::avoid);
    if (Files.isReadable(node.directory())) {
      table = fabric.recover();
      served = table;
      fabric
          .sandboxes()
          .forEach((id, sandbox) -> {
            if (sandbox.stage() != Stage.STAGE_LEFT) {
              unclaimed.add(id);
            }
          });
    }
    resets = new ConnectionResets(node, fabric, table, hostPorts::byTask, nanoTime.getAsLong());
    renewKey();
    listInterfaces();
    damage =
        new DamageWatch(
            node.host(),
            () -> {
              damaged.set(true);
              work.release();
            });
    keeper = Thread.ofPlatform().name("networks").daemon().unstarted(this::keep);
  }

  /// Removes all that a node of this machine has left. Its tasks and worker must have ended.
  public static void purge(String nodeId) throws IOException {
    var node = Underlay.of(nodeId);
    var left = new NodeNetworkFabric(node, "", () -> NetworkTable.EMPTY);
    if (Files.exists(node.directory())) {
      left.recover();
      left.remove();
    }
    new NetworkErrors()
        .attempt(
            NodeFirewalls.REFUSALS,
            () -> {
              left.guard().set(PortGuard.Kind.MESH, List.of());
              TaskFirewall.purge(node);
            });
  }

  /// Answers names from the earlier daemon's table. [#start] does that too, but later.
  public void serveNames() {
    fabric.serveNames();
  }

  /// Removes the namespaces that no task has adopted, and starts to serve and repair the others.
  public void start() {
    unclaimed.forEach(fabric::release);
    unclaimed.clear();
    if (support.namespaces().isEmpty()) {
      taskFirewall.start();
      damage.start();
    }
    keeper.start();
  }

  public NodeFirewalls firewalls() {
    return firewalls;
  }

  /// See [ConnectionResets#meshMarks].
  public void meshMarks(Function<InetAddress, OptionalInt> marks) {
    resets.meshMarks(marks);
  }

  private void followFirewall() {
    if (firewalls.followHostFirewall()) {
      onChange.run();
    }
  }

  @Override
  public void setFirewallPolicy(String taskId, TaskFirewallPolicy policy) {
    if (firewalls.setPolicy(taskId, policy)) {
      work.release();
    }
  }

  @Override
  public void forgetFirewallPolicy(String taskId) {
    firewalls.forgetPolicy(taskId);
  }

  @Override
  public void setFirewallMode(TaskFirewallMode mode) {
    if (taskFirewall.setMode(mode)) {
      work.release();
    }
  }

  @Override
  public void restorePeers(List<NetworkPeer> saved) {
    taskFirewall.restorePeers(saved);
  }

  /// Sets the listener that gets each table, the present one first. It must not block.
  public synchronized void onTable(Consumer<NetworkTable> newListener) {
    listener = newListener;
    if (table.port() != 0) {
      listener.accept(table);
    }
  }

  @Override
  public NetworkTable table() {
    return table;
  }

  /// Sets what runs when the node's interfaces or its firewall have changed. It must not block.
  public void onChange(Runnable changed) {
    onChange = changed;
  }

  /// Starts no program unless the kernel has reported a change of a link.
  private void listInterfaces() {
    var before = interfaces;
    if (support.namespaces().isEmpty()) {
      errors.attempt("interfaces", () -> interfaces = fabric.interfaces());
    }
    if (!interfaces.equals(before)) {
      onChange.run();
    }
  }

  /// Adds the capabilities, the interfaces, the data address and the WireGuard key.
  public void describe(NodeDescription.Builder description) {
    description.addAllCapabilities(support.capabilities()).setWireguardKey(fabric.publicKey());
    description.addAllInterfaces(interfaces);
    fabric.guard().describe(description);
    SctpSupport.describe(description);
    if (!node.dataAddress().equals(node.address())) {
      description.setDataPathAddr(node.dataAddress().getHostAddress());
    }
  }

  /// See [KernelSupport#tunnel].
  public Capability tunnelCapability() {
    return support.tunnel(node);
  }

  /// Like [#tunnelCapability], but tries the machine again. Blocks.
  public Capability tunnelCapabilityNow(String wireGuard) {
    return KernelSupport.of(node, wireGuard).tunnel(node);
  }

  /// Sets the source of the tunnel's port, which [#diagnose] names. It gives 0 without a tunnel.
  public void tunnelPort(IntSupplier port) {
    tunnelPort = port;
  }

  /// Checks this node and the way to the other nodes of its networks. Blocks for some seconds.
  public Diagnosis diagnose() {
    return new NetworkDoctor(node, table, tunnelPort.getAsInt()).examine(support, fabric);
  }

  /// Sends packets from and to a temporary task, and judges the host's firewall. Blocks for some
  /// seconds. Finds nothing on a node whose tasks have no networks of their own.
  public List<Finding> probeFirewall() throws IOException {
    if (support.namespaces().isPresent()) {
      return List.of();
    }
    var findings = new ArrayList<Finding>();
    synchronized (probing) {
      var id = "doctor-probe";
      try {
        attach(new AttachRequest(id, Mode.BRIDGE, List.of(), List.of(), false, List.of()));
        findings.addAll(new TaskTrafficProbe(node, fabric.sandbox(id).orElseThrow()).run());
      } catch (NetworkRejection e) {
        findings.add(TaskTrafficProbe.finding(false, "no task can start: " + e.getMessage()));
      } finally {
        detach(id);
      }
    }
    resets.warning().ifPresent(findings::add);
    findings.addAll(firewalls.findings(tunnelPort.getAsInt() != 0));
    return findings;
  }

  @Override
  public TaskAddressAndPorts attach(AttachRequest request) throws NetworkRejection {
    var attached = connect(request);
    try {
      if (request.mode() != Mode.HOST || !request.ports().isEmpty()) {
        taskFirewall.apply(false);
      }
      return attached;
    } catch (IOException e) {
      detach(request.id());
      throw new NetworkRejection("cannot update the task firewall: " + e.getMessage());
    }
  }

  private TaskAddressAndPorts connect(AttachRequest request) throws NetworkRejection {
    if (request.mode() == Mode.HOST) {
      if (request.guest() != null) {
        throw new NetworkRejection("a virtual machine can't join the network \"host\"");
      }
      return hostPorts.attach(request);
    }
    require(support.namespaces(), "give a task another network than \"host\"");
    if (!request.ports().isEmpty() && request.mode() == Mode.NONE) {
      throw new NetworkRejection("a task on the network \"none\" can't publish ports");
    }
    if (!request.ports().isEmpty() && !(node.address() instanceof Inet4Address)) {
      throw new NetworkRejection(
          "a node that advertises an IPv6 address publishes ports only for tasks on the network"
              + " \"host\"");
    }
    if (unclaimed.remove(request.id())) {
      fabric.release(request.id());
    }
    var record =
        SandboxRecord.newBuilder()
            .setBridged(request.mode() == Mode.BRIDGE)
            .addAllNameServers(request.dnsServers())
            .addAllLinkLocalAddresses(request.linkLocal())
            .addAllPorts(hostPorts.forward(request));
    if (request.guest() != null) {
      record.setGuest(request.guest());
    }
    try {
      return build(request.id(), record.build(), request.networks(), request.bridges());
    } catch (NetworkRejection e) {
      detach(request.id());
      throw e;
    }
  }

  /// Changes the overlay and bridge networks of an attached container. Those that stay are not
  /// touched.
  ///
  /// @throws NetworkRejection if it has no namespace of its own, or can't join one of them
  public TaskAddressAndPorts reconnect(
      String id, List<NetworkAttachment> networks, List<Link> bridges) throws NetworkRejection {
    synchronized (reconnecting) {
      var sandbox =
          fabric
              .sandbox(id)
              .orElseThrow(
                  () -> new NetworkRejection("container " + id + " has no network of its own"));
      return build(id, sandbox.record(), networks, bridges);
    }
  }

  private TaskAddressAndPorts build(
      String id, SandboxRecord before, List<NetworkAttachment> networks, List<Link> bridges)
      throws NetworkRejection {
    try {
      var links = new ArrayList<Link>();
      for (var attachment : networks) {
        links.add(link(before, attachment));
      }
      links.addAll(bridges);
      var wanted = SandboxLinks.replace(before, links);
      return attachment(Namespace.together(() -> fabric.build(id, wanted)));
    } catch (NetworkRejection e) {
      throw e;
    } catch (IOException | IllegalArgumentException e) {
      throw new NetworkRejection("cannot make the network: " + e.getMessage());
    }
  }

  private Link link(SandboxRecord before, NetworkAttachment attachment) throws NetworkRejection {
    for (var link : before.getLinksList()) {
      if (link.getNetwork().getId().equals(attachment.getNetworkId())
          && link.getAddressesList().equals(attachment.getAddressesList())) {
        return link;
      }
    }
    var link =
        Link.newBuilder()
            .setNetwork(joinable(attachment.getNetworkId()))
            .addAllAddresses(attachment.getAddressesList());
    var spec = link.getNetwork().getSpec();
    if (Lans.isLan(spec)) {
      var self = table.peers().getOrDefault(node.nodeId(), NetworkPeer.getDefaultInstance());
      link.setParent(Lans.parent(spec, self.getHostname()).toString());
      link.setMacAddress(Lans.mac(lanMac(before, attachment)));
    }
    return link.build();
  }

  private static String lanMac(SandboxRecord task, NetworkAttachment attachment)
      throws NetworkRejection {
    if (task.hasGuest()) {
      return task.getGuest().getCardsList().stream()
          .filter(card -> card.getNetworkId().equals(attachment.getNetworkId()))
          .map(GuestCard::getMac)
          .findFirst()
          .orElseThrow(
              () -> new NetworkRejection("the machine's card on a LAN has no MAC address"));
    }
    if (attachment.getAddressesCount() == 0) {
      throw new NetworkRejection("only virtual machines can join a LAN network without a subnet");
    }
    var fixed = attachment.getMacAddress();
    return fixed.isEmpty() ? Networks.mac(attachment.getAddresses(0)) : fixed;
  }

  private Network joinable(String networkId) throws NetworkRejection {
    require(support.overlay(), "make overlay networks");
    var overlay = table.networks().get(networkId);
    if (overlay == null) {
      throw new NetworkRejection("the managers have not told this node of network " + networkId);
    }
    var network = overlay.network();
    var name = network.getSpec().getName();
    if (Networks.isEncrypted(network.getSpec())) {
      require(support.encryption(), "encrypt network " + name);
    }
    return network;
  }

  private static void require(Optional<String> missing, String what) throws NetworkRejection {
    if (missing.isPresent()) {
      throw new NetworkRejection("this node can't " + what + ": " + missing.get());
    }
  }

  private static TaskAddressAndPorts attachment(NetworkSandbox sandbox) {
    var record = sandbox.record();
    var uplink = sandbox.uplinkAddress();
    var overlays =
        record.getLinksList().stream()
            .flatMap(link -> link.getAddressesList().stream())
            .map(Networks::bare);
    return new TaskAddressAndPorts(
        "0.0.0.0",
        record.getPortsList().stream()
            .map(port -> port.toBuilder().setTaskAddr(uplink.orElse("")).build())
            .toList(),
        sandbox.namespace().file(),
        Stream.concat(overlays, uplink.filter(_ -> record.getBridged()).stream()).toList(),
        record.getGuest().getCardsList());
  }

  @Override
  public Optional<TaskAddressAndPorts> ownNetwork(String taskId) {
    return fabric.sandbox(taskId).map(NodeNetworks::attachment);
  }

  @Override
  public void detach(String taskId) {
    var hadNamespace = fabric.release(taskId);
    var hadPorts = hostPorts.release(taskId);
    if (hadNamespace || (hadPorts && taskFirewall.hasRules())) {
      work.release();
    }
  }

  @Override
  public void adopt(String taskId, List<PortConfig> ports) {
    unclaimed.remove(taskId);
    hostPorts.adopt(taskId, ownNetwork(taskId).map(TaskAddressAndPorts::ports).orElse(ports));
  }

  @Override
  public byte[] exportFlows(String taskId) throws IOException {
    return migrations.exportFlows(taskId);
  }

  @Override
  public void importFlows(String taskId, byte[] flows) throws IOException {
    migrations.importFlows(taskId, flows);
  }

  @Override
  public void activate(String taskId) throws IOException {
    migrations.activate(taskId);
  }

  @Override
  public void handOver(String taskId, String migrationId, String target) throws IOException {
    try {
      migrations.handOver(taskId, migrationId, target);
    } finally {
      detach(taskId);
    }
  }

  @Override
  public synchronized void update(NetworkUpdate part, Runnable applied) {
    incoming = incoming.with(part);
    if (!part.getMore()) {
      table = incoming;
      served = incoming.avoiding(avoided());
      unanswered.set(applied);
      work.release();
      listener.accept(incoming);
    }
  }

  private synchronized void avoid(Set<String> nodeIds) {
    lost = nodeIds;
    served = table.avoiding(avoided());
    work.release();
  }

  /// Sets further nodes, by their advertised addresses, that virtual IPs and DNS avoid.
  public synchronized void avoidPeers(Set<InetAddress> addresses) {
    shunned = addresses;
    avoid(lost);
  }

  private Set<String> avoided() {
    if (shunned.isEmpty()) {
      return lost;
    }
    var ids = new HashSet<>(lost);
    for (var peer : table.peers().values()) {
      if (NumericAddress.parse(peer.getAdvertiseAddr()).filter(shunned::contains).isPresent()) {
        ids.add(peer.getNodeId());
      }
    }
    return ids;
  }

  private void keep() {
    var repairAt = nanoTime.getAsLong();
    var renewAt = repairAt + KEY_PERIOD.toNanos();
    try {
      while (!closed) {
        var now = nanoTime.getAsLong();
        if (now - renewAt >= 0) {
          renewAt = now + KEY_PERIOD.toNanos();
          renewKey();
        }
        var urgent = damaged.getAndSet(false);
        if (urgent) {
          firewalls.applyTaskFirewall(true);
          followFirewall();
          fabric.repairFilter();
        }
        var repair = urgent || now - repairAt >= 0;
        var untilResets = converge(repair);
        if (repair) {
          repairAt = nanoTime.getAsLong() + REPAIR_PERIOD.toNanos();
        }
        var wait = Math.min(untilResets, repairAt - nanoTime.getAsLong());
        var _ = work.tryAcquire(wait, TimeUnit.NANOSECONDS);
        work.drainPermits();
      }
    } catch (InterruptedException e) {
      // An interrupt only ever ends this thread.
      Thread.currentThread().interrupt();
    }
  }

  /// Returns the nanoseconds until further resets of connections are due.
  private long converge(boolean repair) {
    var answer = unanswered.getAndSet(null);
    resets.observe(table, nanoTime.getAsLong());
    firewalls.applyTaskFirewall(repair);
    if (!table.networks().isEmpty() && table.peers().size() > 1) {
      watch.start();
    }
    try {
      // The tunnel must know a new node before a network sends to it.
      hostPorts.settle();
    } catch (IOException e) {
      // The tunnel reports it, and starts no task. Its routes and its rules each suffice alone.
    }
    if (repair) {
      followFirewall();
      migrations.tidy();
      fabric.repair();
      listInterfaces();
    } else {
      fabric.follow();
    }
    // Also if a task's rules failed: one broken task must not hold up every drain.
    if (answer != null) {
      answer.run();
    }
    return resets.reset(nanoTime.getAsLong());
  }

  private void renewKey() {
    if (support.encryption().isEmpty()) {
      fabric.renewKey();
    }
  }

  /// Finishes the pending removals and stops the name servers.
  @Override
  public void close() {
    closed = true;
    damage.close();
    watch.close();
    work.release();
    Threads.join(keeper);
    resets.close();
    migrations.close();
    fabric.finish();
    firewalls.applyTaskFirewall(false);
    fabric.stopServing();
  }
}
