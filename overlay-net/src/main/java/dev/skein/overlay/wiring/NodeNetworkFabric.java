package dev.skein.overlay.wiring;

import com.google.protobuf.ByteString;
import dev.skein.host.file.FileTree;
import dev.skein.host.net.Firewall;
import dev.skein.host.net.IpForwarding;
import dev.skein.host.net.NeighbourTableLimits;
import dev.skein.host.net.NftChains;
import dev.skein.host.process.IoRunnable;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.NodeInterface;
import dev.skein.proto.v1.SandboxRecord;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// All that a node has in the kernel for its tasks' networks. It exists from the first task with a
/// namespace to the last. The node's directory is made first and removed last, so the next daemon
/// finds whatever a crash left.
///
/// One thread at a time calls the methods that don't say "thread-safe". Changes block.
public final class NodeNetworkFabric {

  private static final String TABLE_FILE = "table";

  /// Tasks that are removed at the same time; the kernel pauses for each.
  private static final int TASKS_AT_ONCE = 8;

  private static final int FINISH_ATTEMPTS = 5;

  /// Guards the links and the files. Rules take far longer, so they have locks of their own, which
  /// come after this one. Fair, so that many starts don't hold up an update.
  private final ReentrantLock wiring = new ReentrantLock(true);

  private final Underlay node;
  private final Supplier<NetworkTable> table;
  private final WireGuard wireGuard;
  private final SwitchNamespace bridges;
  private final Uplinks uplinks;
  private final LanParents parents;

  /// The links to LANs that are made, but in no record yet.
  private final Queue<Link> claimed = new ConcurrentLinkedQueue<>();

  private final StaticNftTable rules;
  private final NftChains ports;
  private final Map<String, NetworkSandbox> sandboxes = new ConcurrentSkipListMap<>();
  private final Queue<NetworkSandbox> released = new ConcurrentLinkedQueue<>();
  private final NetworkErrors problems = new NetworkErrors();
  private NetworkTable stored = NetworkTable.EMPTY;

  /// The state of the host's packet filter before the last repair that succeeded.
  private List<Object> repairedFilter = List.of();

  /// @param wireGuardProgram implements WireGuard in user space; empty for the kernel's
  /// @param table the latest; called on any thread
  public NodeNetworkFabric(Underlay node, String wireGuardProgram, Supplier<NetworkTable> table) {
    this.node = node;
    this.table = table;
    wireGuard = new WireGuard(node, wireGuardProgram);
    bridges = new SwitchNamespace(node, wireGuard);
    uplinks = new Uplinks(node);
    parents = new LanParents(node);
    rules = new StaticNftTable(node.host(), "skein_" + node.tag());
    ports = new NftChains(node.host(), "skein_" + node.tag() + "_ports");
  }

  /// Reads what an earlier daemon left, and returns its last table. Changes nothing.
  public NetworkTable recover() throws IOException {
    for (var file : FileTree.list(node.directory())) {
      var name = file.getFileName().toString();
      if (name.endsWith(NetworkSandbox.SUFFIX)) {
        var sandbox =
            new NetworkSandbox(
                node, name.substring(0, name.length() - NetworkSandbox.SUFFIX.length()));
        sandboxes.put(sandbox.id(), sandbox);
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
    return new TreeMap<>(sandboxes);
  }

  /// A task's namespace. Thread-safe.
  public Optional<NetworkSandbox> sandbox(String taskId) {
    return Optional.ofNullable(sandboxes.get(taskId));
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
    problems.attempt("WireGuard key", () -> locked(wireGuard::renew));
  }

  /// Leaves a task's namespace for the next change to remove; false if it has none. Thread-safe.
  public boolean release(String taskId) {
    synchronized (released) {
      var sandbox = sandboxes.remove(taskId);
      return sandbox != null && released.add(sandbox);
    }
  }

  /// Makes a task's namespace, or changes its networks. Adds the uplink if it needs one.
  /// Thread-safe for different tasks.
  public NetworkSandbox build(String taskId, SandboxRecord wanted) throws IOException {
    var known = sandbox(taskId);
    var sandbox = known.orElseGet(() -> new NetworkSandbox(node, taskId));
    if (known.isEmpty()) {
      locked(() -> create(sandbox));
    }
    var joining = lansOnlyOf(wanted, sandbox.record());
    try {
      claim(sandbox, joining);
      locked(
          () -> {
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
      joining.forEach(claimed::remove);
    }
    // The rules come before the links that they guard.
    applyHostRules(false);
    if (known.isEmpty() && !GuestLinks.routed(sandbox.record().getGuest()).isEmpty()) {
      plugRelay(sandbox);
    }
    locked(() -> plug(sandbox, known.isPresent()));
    sandbox.serve(tableOf(sandbox), false);
    for (var link : joining) {
      new LanClaim(sandbox, link).announce();
    }
    return sandbox;
  }

  private static List<Link> lansOnlyOf(SandboxRecord one, SandboxRecord other) {
    return LanLinks.of(one).stream().filter(link -> !other.getLinksList().contains(link)).toList();
  }

  /// Makes new links to LANs, and waits until the task may use them. A failure leaves none.
  private void claim(NetworkSandbox sandbox, List<Link> links) throws IOException {
    claimed.addAll(links);
    for (var link : links) {
      try {
        parents.requireCarrier(link);
        locked(() -> sandbox.lans().make(link, parents));
        new LanClaim(sandbox, link).await(node, parents, sandboxes.values());
      } catch (IOException e) {
        locked(() -> sandbox.lans().unplug(links));
        throw new IOException(link.getNetwork().getSpec().getName() + ": " + e.getMessage(), e);
      }
    }
  }

  private void followLans(boolean check) throws IOException {
    var used = new ArrayList<>(claimed);
    records().forEach(record -> used.addAll(LanLinks.of(record)));
    parents.follow(used, check);
  }

  private Supplier<NetworkTable> tableOf(NetworkSandbox sandbox) {
    return () -> Bridges.seenBy(sandbox, sandboxes.values(), table.get());
  }

  private void create(NetworkSandbox sandbox) throws IOException {
    // A container that starts again has the id of its earlier namespace.
    removeReleased();
    if (!Files.exists(node.directory())) {
      Files.createDirectories(node.directory());
      Files.setPosixFilePermissions(node.directory(), PosixFilePermissions.fromString("rwx------"));
      problems.attempt("neighbour table", () -> NeighbourTableLimits.enlarge(node.host()));
      problems.attempt("firewall", () -> Firewall.open(node.host(), Uplinks.PREFIX));
    }
    sandboxes.put(sandbox.id(), sandbox);
    sandbox.create();
  }

  private void save(NetworkSandbox sandbox, SandboxRecord wanted) throws IOException {
    // An ended task may still hold the address that this one gets.
    removeReleased();
    requireAttached(sandbox);
    for (var address : wanted.getLinkLocalAddressesList()) {
      if (sandboxes.values().stream()
          .anyMatch(
              other ->
                  !other.equals(sandbox)
                      && other.record().getLinkLocalAddressesList().contains(address))) {
        throw new IllegalArgumentException("another container has the address " + address);
      }
    }
    var record = wanted.toBuilder();
    if (wanted.getUplink() == 0 && (Uplinks.leadsOut(wanted) || wanted.getPortsCount() > 0)) {
      record.setUplink(
          uplinks.freeNumber(
              sandbox.id(), records().stream().map(SandboxRecord::getUplink).toList()));
    }
    if (wanted.hasGuest()) {
      record.setGuest(GuestLinks.complete(node, parents, wanted));
    }
    sandbox.lans().unplug(lansOnlyOf(sandbox.record(), wanted));
    sandbox.save(record.build());
    store(table.get());
  }

  /// Gives a task's namespace another id, and a record without links. Thread-safe.
  void rename(NetworkSandbox task, String id, SandboxRecord record) throws IOException {
    locked(
        () -> {
          requireAttached(task);
          task.lans().unplug(LanLinks.of(task.record()));
          var renamed = new NetworkSandbox(node, id);
          renamed.save(record);
          task.namespace().alias(renamed.namespace().file());
          sandboxes.put(id, renamed);
          sandboxes.remove(task.id());
          task.stopServing();
          task.deleteFiles();
          problems.forget(part(task) + ",");
          bridges.prune(sandboxes.values(), table.get());
        });
  }

  /// Makes a guest's latest relay, if it has one. Thread-safe for different tasks.
  void plugRelay(NetworkSandbox sandbox) throws IOException {
    applyHostRules(false);
    sandbox.guard(false);
    var relays = MigrationTunnel.of(sandbox.record().getGuest());
    if (!relays.isEmpty()) {
      relays.getLast().plug(node, sandbox, table.get().port());
    }
  }

  /// Removes a guest's relay to its previous node.
  void unplugPrevious(NetworkSandbox sandbox) throws IOException {
    locked(
        () -> {
          requireAttached(sandbox);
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
    requireAttached(sandbox);
    var now = table.get();
    if (hadLinks) {
      bridges.prune(sandboxes.values(), now);
    }
    connect(sandbox, now);
    if (sandbox.record().getUplink() != 0) {
      uplinks.plug(sandbox);
    }
    if (!LanLinks.of(sandbox.record()).isEmpty()) {
      problems.attempt("LAN networks", () -> followLans(false));
      sandbox.lans().plug(sandbox.record(), parents, false);
    }
  }

  private void requireAttached(NetworkSandbox sandbox) throws IOException {
    if (!sandbox.equals(sandboxes.get(sandbox.id()))) {
      throw new IOException("the task has ended");
    }
  }

  /// One transaction serves all tasks that have waited for it.
  ///
  /// @param check whether to compare the rules with the kernel's
  private void applyHostRules(boolean check) throws IOException {
    synchronized (rules) {
      if (isUnused()) {
        return;
      }
      var records = records();
      ports.apply(PortNftRules.of(node, records));
      var chains = HostNftRules.of(node, table.get(), records);
      if (check) {
        ports.repair();
      }
      rules.apply(chains, check);
    }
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
    wiring.lock();
    try {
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
    } finally {
      wiring.unlock();
    }
  }

  private void followLinks(boolean check) {
    if (!Files.exists(node.directory())) {
      return;
    }
    var now = table.get();
    problems.attempt(TABLE_FILE, () -> store(now));
    removeReleased();
    if (isUnused()) {
      problems.attempt("removal", this::remove);
      return;
    }
    problems.attempt("host rules", () -> applyHostRules(false));
    problems.attempt("switch", () -> bridges.prune(sandboxes.values(), now));
    for (var sandbox : sandboxes.values()) {
      problems.attempt(part(sandbox) + ", links", () -> connect(sandbox, now));
      problems.attempt(
          part(sandbox) + ", LAN", () -> sandbox.lans().plug(sandbox.record(), parents, check));
    }
    problems.attempt("LAN networks", () -> followLans(check));
  }

  /// The last [#follow]. No repair comes after it, so it repeats a removal that failed.
  public void finish() {
    follow();
    for (var attempt = 1; attempt < FINISH_ATTEMPTS && isRemoving(); attempt++) {
      follow();
    }
  }

  private boolean isRemoving() {
    return !released.isEmpty() || (isUnused() && Files.exists(node.directory()));
  }

  private void serve(List<NetworkSandbox> tasks, boolean check) {
    tasks.forEach(
        task -> problems.attempt(part(task) + ", rules", () -> task.serve(tableOf(task), check)));
  }

  private static void inParallel(List<NetworkSandbox> tasks, Consumer<NetworkSandbox> change) {
    try (var threads = Executors.newFixedThreadPool(TASKS_AT_ONCE, Thread.ofVirtual().factory())) {
      tasks.forEach(task -> threads.execute(() -> change.accept(task)));
    }
  }

  private boolean isUnused() {
    synchronized (released) {
      return sandboxes.isEmpty() && released.isEmpty();
    }
  }

  /// Like [#follow], but compares with the kernel, and so restores what others have changed.
  public void repair() {
    var all = rewire(true);
    serve(all, true);
    if (!all.isEmpty()) {
      repairFilter(all.stream().anyMatch(sandbox -> sandbox.uplinkAddress().isPresent()));
    }
  }

  private void repairFilter(boolean forwards) {
    var now = List.of(Firewall.version(node.host()), forwards);
    if (!now.equals(repairedFilter)) {
      var done = problems.attempt("host rules", () -> applyHostRules(true));
      done &= problems.attempt("firewall", () -> Firewall.open(node.host(), Uplinks.PREFIX));
      done &= !forwards || problems.attempt("forwarding", () -> IpForwarding.repair(node.host()));
      repairedFilter = done ? now : List.of();
    }
  }

  private void repairUplinks(List<NetworkSandbox> all) throws IOException {
    var routed = uplinks.routed();
    for (var sandbox : all) {
      if (!sandbox.uplinkAddress().map(routed::contains).orElse(true)) {
        problems.attempt(part(sandbox) + ", uplink", () -> uplinks.plug(sandbox));
      }
    }
  }

  private List<SandboxRecord> records() {
    return sandboxes.values().stream().map(NetworkSandbox::record).toList();
  }

  private void store(NetworkTable now) throws IOException {
    if (!now.equals(stored)) {
      NetworkSandbox.store(node.directory().resolve(TABLE_FILE), now.whole());
      stored = now;
    }
  }

  private void removeReleased() {
    var gone = ConcurrentHashMap.<NetworkSandbox>newKeySet();
    inParallel(
        List.copyOf(released),
        sandbox -> {
          // A container that was started again has taken over what could not be removed.
          if (sandboxes.containsKey(sandbox.id())
              || problems.attempt(part(sandbox) + ", removal", sandbox::delete)) {
            gone.add(sandbox);
          }
        });
    for (var sandbox : gone) {
      released.remove(sandbox);
      bridges.unplugged(sandbox);
      problems.forget(part(sandbox) + ",");
    }
  }

  /// Removes everything, also the namespaces that are not released.
  public void remove() throws IOException {
    for (var sandbox : sandboxes.values()) {
      sandbox.delete();
    }
    bridges.prune(List.of(), NetworkTable.EMPTY);
    parents.follow(List.of(), false);
    synchronized (rules) {
      ports.delete();
      rules.delete();
    }
    if (!uplinks.anyPresent()) {
      Firewall.close(node.host(), Uplinks.PREFIX);
      IpForwarding.release(node.host());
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
    synchronized (rules) {
      problems.attempt("host rules", ports::close);
    }
    problems.attempt("switch", () -> locked(bridges::forget));
    problems.attempt("uplinks", () -> locked(uplinks::close));
    problems.attempt("LAN networks", parents::close);
  }

  private static String part(NetworkSandbox sandbox) {
    return "task " + sandbox.id();
  }

  private void locked(IoRunnable step) throws IOException {
    wiring.lock();
    try {
      step.run();
    } finally {
      wiring.unlock();
    }
  }
}
