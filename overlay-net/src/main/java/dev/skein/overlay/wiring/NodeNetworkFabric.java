package dev.skein.overlay.wiring;

import static dev.skein.overlay.wiring.NetworkErrors.part;

import com.google.protobuf.ByteString;
import dev.skein.host.file.FileTree;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.Ipv6Forwarding;
import dev.skein.host.net.NeighbourTableLimits;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeInterface;
import dev.skein.proto.v1.SandboxRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/// All that a node has in the kernel for its tasks' networks. It exists from the first task with a
/// namespace to the last. The node's directory is made first and removed last, so the next daemon
/// finds whatever a crash left.
///
/// One thread at a time calls the methods that don't say "thread-safe". Changes block.
public final class NodeNetworkFabric {

  private static final String TABLE_FILE = "table";

  private static final int FINISH_ATTEMPTS = 5;

  private final WiringLock wiring = new WiringLock();
  private final Underlay node;
  private final Supplier<NetworkTable> table;
  private final WireGuard wireGuard;
  private final SwitchNamespace bridges;
  private final Uplinks uplinks;
  private final LanParents parents;
  private final NodeLans lans;
  private final HostFilter filter;
  private final SandboxTable sandboxes = new SandboxTable();
  private final NetworkErrors problems = new NetworkErrors();
  private NetworkTable stored = NetworkTable.EMPTY;

  /// @param wireGuardProgram implements WireGuard in user space; empty for the kernel's
  /// @param table the latest; called on any thread
  public NodeNetworkFabric(Underlay node, String wireGuardProgram, Supplier<NetworkTable> table) {
    this.node = node;
    this.table = table;
    wireGuard = new WireGuard(node, wireGuardProgram);
    bridges = new SwitchNamespace(node, wireGuard);
    uplinks = new Uplinks(node);
    parents = new LanParents(node);
    lans = new NodeLans(node, parents, sandboxes, wiring);
    filter = new HostFilter(node, table, sandboxes, problems);
  }

  /// Reads what an earlier daemon left, and returns its last table. Changes nothing.
  public NetworkTable recover() throws IOException {
    for (var file : FileTree.list(node.directory())) {
      var name = file.getFileName().toString();
      if (name.endsWith(NetworkSandbox.SUFFIX)) {
        var sandbox =
            new NetworkSandbox(
                node, name.substring(0, name.length() - NetworkSandbox.SUFFIX.length()));
        sandboxes.add(sandbox);
        problems.attempt(part(sandbox) + ", record", sandbox::load);
        LanLinks.of(sandbox.record()).forEach(parents::inherit);
      } else if (name.equals(TABLE_FILE)) {
        problems.attempt(
            TABLE_FILE,
            () -> stored = stored.with(NetworkUpdate.parseFrom(Files.readAllBytes(file))));
      }
    }
    return stored;
  }

  /// The tasks' namespaces by task id. Thread-safe.
  public Map<String, NetworkSandbox> sandboxes() {
    return sandboxes.copy();
  }

  /// A task's namespace. Thread-safe.
  public Optional<NetworkSandbox> sandbox(String taskId) {
    return sandboxes.find(taskId);
  }

  /// The error of each part that is not as it should be. Thread-safe.
  public Map<String, String> problems() {
    return problems.all();
  }

  /// The interfaces that can be the parent of a LAN network. Thread-safe.
  public List<NodeInterface> interfaces() throws IOException {
    return parents.describe();
  }

  /// The WireGuard key to tell the managers; empty before [#renewKey]. Thread-safe.
  public ByteString publicKey() {
    return wireGuard.publicKey();
  }

  /// Makes a WireGuard key, which is used once the table has it.
  public void renewKey() {
    problems.attempt("WireGuard key", () -> wiring.run(wireGuard::renew));
  }

  /// Leaves a task's namespace for the next change to remove; false if it has none. Thread-safe.
  public boolean release(String taskId) {
    return sandboxes.release(taskId);
  }

  /// Makes a task's namespace, or changes its networks. Adds the uplink if it needs one.
  /// Thread-safe for different tasks.
  public NetworkSandbox build(String taskId, SandboxRecord wanted) throws IOException {
    var known = sandbox(taskId);
    var sandbox = known.orElseGet(() -> new NetworkSandbox(node, taskId));
    if (known.isEmpty()) {
      wiring.run(() -> create(sandbox));
    }
    var joining = NodeLans.onlyOf(wanted, sandbox.record());
    try {
      lans.claim(sandbox, joining);
      wiring.run(() -> {
        // Whoever follows the table must find no record of cards without their tap devices.
        synchronized (sandbox) {
          save(sandbox, wanted);
          if (known.isEmpty() && sandbox.record().getGuest().getCardsCount() > 0) {
            sandbox.guard(false);
            GuestLinks.plug(sandbox);
          }
        }
      });
    } finally {
      lans.endClaim(joining);
    }
    // The rules come before the links that they guard.
    filter.apply(false);
    if (known.isEmpty() && !GuestLinks.routed(sandbox.record().getGuest()).isEmpty()) {
      plugRelay(sandbox);
    }
    wiring.run(() -> plug(sandbox, known.isPresent()));
    sandbox.serve(tableOf(sandbox), false);
    for (var link : joining) {
      new LanClaim(sandbox, link).announce();
    }
    return sandbox;
  }

  private Supplier<NetworkTable> tableOf(NetworkSandbox sandbox) {
    return () -> Bridges.seenBy(sandbox, sandboxes.values(), table.get());
  }

  private void create(NetworkSandbox sandbox) throws IOException {
    // A container that starts again has the id of its earlier namespace.
    sandboxes.removeReleased(bridges, problems);
    if (!Files.exists(node.directory())) {
      Files.createDirectories(node.directory());
      Files.setPosixFilePermissions(node.directory(), PosixFilePermissions.fromString("rwx------"));
      problems.attempt("neighbour table", () -> NeighbourTableLimits.enlarge(node.host()));
      problems.attempt("firewall", () -> Firewall.openTasks(node.host()));
    }
    sandboxes.add(sandbox);
    sandbox.create();
  }

  private void save(NetworkSandbox sandbox, SandboxRecord wanted) throws IOException {
    // An ended task may still hold the address that this one gets.
    sandboxes.removeReleased(bridges, problems);
    sandboxes.requireAttached(sandbox);
    sandboxes.requireFreeAddresses(sandbox, wanted);
    var record = wanted.toBuilder();
    if (wanted.getUplink() == 0 && (Uplinks.leadsOut(wanted) || wanted.getPortsCount() > 0)) {
      record.setUplink(
          uplinks.freeNumber(
              sandbox.id(), sandboxes.records().stream().map(SandboxRecord::getUplink).toList()));
    }
    if (wanted.hasGuest()) {
      record.setGuest(GuestLinks.complete(node, parents, wanted));
    }
    sandbox.lans().unplug(NodeLans.onlyOf(sandbox.record(), wanted));
    sandbox.save(record.build());
    store(table.get());
  }

  /// Gives a task's namespace another id, and a record without links. Thread-safe.
  void rename(NetworkSandbox task, String id, SandboxRecord record) throws IOException {
    wiring.run(() -> {
      sandboxes.requireAttached(task);
      task.lans().unplug(LanLinks.of(task.record()));
      var renamed = new NetworkSandbox(node, id);
      renamed.save(record);
      task.namespace().alias(renamed.namespace().file());
      sandboxes.add(renamed);
      sandboxes.forget(task);
      task.stopServing();
      task.deleteFiles();
      problems.forget(part(task) + ",");
      bridges.prune(sandboxes.values(), table.get());
    });
  }

  /// Makes a guest's latest relay, if it has one. Thread-safe for different tasks.
  void plugRelay(NetworkSandbox sandbox) throws IOException {
    filter.apply(false);
    sandbox.guard(false);
    var relays = MigrationTunnel.of(sandbox.record().getGuest());
    if (!relays.isEmpty()) {
      relays.getLast().plug(node, sandbox, table.get().port());
    }
  }

  /// Removes a guest's relay to its previous node.
  void unplugPrevious(NetworkSandbox sandbox) throws IOException {
    wiring.run(() -> {
      sandboxes.requireAttached(sandbox);
      var links =
          sandbox.namespace().links().stream()
              .filter(name -> name.startsWith(MigrationTunnel.PREVIOUS));
      NetworkSandbox.deleteLinks(sandbox.namespace(), links.toList());
      var record = sandbox.record().toBuilder();
      record.getGuestBuilder().clearPrevious();
      sandbox.save(record.build());
    });
  }

  private void plug(NetworkSandbox sandbox, boolean hadLinks) throws IOException {
    sandboxes.requireAttached(sandbox);
    var now = table.get();
    if (hadLinks) {
      bridges.prune(sandboxes.values(), now);
    }
    connect(sandbox, now);
    if (sandbox.record().getUplink() != 0) {
      uplinks.plug(sandbox);
      plugIpv6(sandbox);
    }
    if (!LanLinks.of(sandbox.record()).isEmpty()) {
      problems.attempt("LAN networks", () -> lans.follow(false));
      sandbox.lans().plug(sandbox.record(), parents, false);
    }
  }

  /// A task works without it.
  private void plugIpv6(NetworkSandbox sandbox) {
    problems.attempt(part(sandbox) + ", IPv6", () -> uplinks.plugIpv6(sandbox));
  }

  private void connect(NetworkSandbox sandbox, NetworkTable now) throws IOException {
    try {
      bridges.connect(sandbox, now);
    } catch (IOException e) {
      // Somebody may have changed the switch since the last repair, or a removed network still has
      // the VXLAN id.
      bridges.forget();
      bridges.prune(sandboxes.values(), now);
      bridges.connect(sandbox, now);
    }
  }

  /// Applies what has changed. A part that fails holds up no other; see [#problems].
  public void follow() {
    serve(rewire(false), false);
  }

  /// Makes the links follow the table, and returns the tasks that have a namespace.
  ///
  /// @param check whether to compare the links with the kernel's
  private List<NetworkSandbox> rewire(boolean check) {
    return wiring.call(() -> {
      if (check) {
        problems.attempt("switch", bridges::check);
        uplinks.forget();
      }
      followLinks(check);
      var all = List.copyOf(sandboxes.values());
      if (check && !all.isEmpty()) {
        problems.attempt("uplinks", () -> repairUplinks(all));
      }
      return all;
    });
  }

  private void followLinks(boolean check) {
    if (!Files.exists(node.directory())) {
      return;
    }
    var now = table.get();
    problems.attempt(TABLE_FILE, () -> store(now));
    sandboxes.removeReleased(bridges, problems);
    if (sandboxes.isUnused()) {
      problems.attempt("removal", this::remove);
      return;
    }
    problems.attempt("host rules", () -> filter.apply(false));
    problems.attempt("switch", () -> bridges.prune(sandboxes.values(), now));
    for (var sandbox : sandboxes.values()) {
      problems.attempt(part(sandbox) + ", links", () -> connect(sandbox, now));
      problems.attempt(
          part(sandbox) + ", LAN", () -> sandbox.lans().plug(sandbox.record(), parents, check));
    }
    problems.attempt("LAN networks", () -> lans.follow(check));
  }

  /// The last [#follow]. No repair comes after it, so it repeats a removal that failed.
  public void finish() {
    follow();
    for (var attempt = 1; attempt < FINISH_ATTEMPTS && isRemoving(); attempt++) {
      follow();
    }
  }

  private boolean isRemoving() {
    return sandboxes.hasReleased() || (sandboxes.isUnused() && Files.exists(node.directory()));
  }

  private void serve(List<NetworkSandbox> tasks, boolean check) {
    tasks.forEach(
        task -> problems.attempt(part(task) + ", rules", () -> task.serve(tableOf(task), check)));
  }

  /// Like [#follow], but compares with the kernel, and so restores what others have changed.
  public void repair() {
    serve(rewire(true), true);
    repairFilter();
  }

  /// The part of [#repair] that follows a reload of the host's firewall.
  public void repairFilter() {
    var all = sandboxes.records();
    if (!all.isEmpty()) {
      filter.repair(
          all.stream().anyMatch(task -> task.getUplink() != 0),
          all.stream().anyMatch(uplinks::needsIpv6));
    }
  }

  /// Makes the refusals of the host's firewall hold. Thread-safe.
  public PortGuard guard() {
    return filter.guard();
  }

  private void repairUplinks(List<NetworkSandbox> all) throws IOException {
    var routed = uplinks.routed();
    for (var sandbox : all) {
      if (!sandbox.uplinkAddress().map(routed::contains).orElse(true)) {
        problems.attempt(part(sandbox) + ", uplink", () -> uplinks.plug(sandbox));
      }
      var task = sandbox.record();
      if (uplinks.needsIpv6(task) && !routed.contains(Uplinks.ipv6Address(task.getUplink()))) {
        plugIpv6(sandbox);
      }
    }
  }

  private void store(NetworkTable now) throws IOException {
    if (!now.equals(stored)) {
      NetworkSandbox.store(node.directory().resolve(TABLE_FILE), now.whole());
      stored = now;
    }
  }

  /// Removes everything, also the namespaces that are not released.
  public void remove() throws IOException {
    for (var sandbox : sandboxes.values()) {
      sandbox.delete();
    }
    bridges.prune(List.of(), NetworkTable.EMPTY);
    parents.follow(List.of(), false);
    filter.deleteRules();
    if (!uplinks.anyPresent()) {
      Firewall.close(node.host(), Uplinks.PREFIX);
      IpForwarding.release(node.host());
      Ipv6Forwarding.release(node.host());
    }
    stored = NetworkTable.EMPTY;
    for (var file : FileTree.list(node.directory())) {
      Files.delete(file);
    }
    Files.deleteIfExists(node.directory());
    problems.forget("");
  }

  /// Starts the name servers of what was recovered.
  public void serveNames() {
    for (var task : sandboxes.values()) {
      problems.attempt(part(task) + ", rules", () -> task.serveNames(tableOf(task)));
    }
  }

  /// Stops the name servers. All else works on without the daemon.
  public void stopServing() {
    sandboxes.values().forEach(sandbox -> problems.attempt(part(sandbox), sandbox::stopServing));
    filter.close();
    problems.attempt("switch", () -> wiring.run(bridges::forget));
    problems.attempt("uplinks", () -> wiring.run(uplinks::close));
    problems.attempt("LAN networks", parents::close);
  }
}
