package dev.skein.overlay.wiring;

import com.google.gson.JsonParseException;
import com.google.protobuf.ByteString;
import dev.skein.overlay.kernel.Firewall;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.SandboxRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// All that a node has in the kernel for its tasks' networks. It exists from the first task with a
/// namespace to the last. The node's directory is made first and removed last, so the next daemon
/// finds whatever a crash left.
///
/// Methods that change the kernel block and must be called one at a time; the others say so.
public final class Fabric {

  private static final Logger LOG = LoggerFactory.getLogger(Fabric.class);
  private static final String TABLE_FILE = "table";

  /// Tasks whose own rules one repair checks; they take turns, because each costs a process.
  private static final int TASK_CHECKS = 4;

  /// Tasks whose rules change at the same time; `nft` spends much of its time waiting.
  private static final int TASKS_AT_ONCE = 8;

  private final Underlay node;
  private final Supplier<NetworkTable> table;
  private final WireGuard wireGuard;
  private final Switch bridges;
  private final Uplinks uplinks;
  private final Rules rules;
  private final Map<String, Sandbox> sandboxes = new ConcurrentSkipListMap<>();
  private final Queue<Sandbox> released = new ConcurrentLinkedQueue<>();
  private final Map<String, String> problems = new ConcurrentSkipListMap<>();
  private NetworkTable stored = NetworkTable.EMPTY;
  private int turn;

  private interface Step {
    void run() throws IOException;
  }

  /// @param wireGuardProgram implements WireGuard in user space; empty for the kernel's
  /// @param table the latest; called on any thread
  public Fabric(Underlay node, String wireGuardProgram, Supplier<NetworkTable> table) {
    this.node = node;
    this.table = table;
    wireGuard = new WireGuard(node, wireGuardProgram);
    bridges = new Switch(node, wireGuard);
    uplinks = new Uplinks(node);
    rules = new Rules(node.host(), "skein_" + node.tag());
  }

  /// Reads what an earlier daemon left, and returns its last table. Changes nothing.
  public NetworkTable recover() throws IOException {
    for (var file : files()) {
      var name = file.getFileName().toString();
      if (name.endsWith(Sandbox.SUFFIX)) {
        var sandbox = new Sandbox(node, name.substring(0, name.length() - Sandbox.SUFFIX.length()));
        sandboxes.put(sandbox.id(), sandbox);
        attempt(part(sandbox) + ", record", sandbox::load);
      } else if (name.equals(TABLE_FILE)) {
        attempt(
            TABLE_FILE,
            () -> stored = stored.with(NetworkUpdate.parseFrom(Files.readAllBytes(file))));
      }
    }
    return stored;
  }

  private List<Path> files() throws IOException {
    try (var files = Files.list(node.directory())) {
      return files.toList();
    } catch (NoSuchFileException e) {
      return List.of();
    }
  }

  /// The tasks' namespaces by task id. Thread-safe.
  public Map<String, Sandbox> sandboxes() {
    return new TreeMap<>(sandboxes);
  }

  /// A task's namespace. Thread-safe.
  public Optional<Sandbox> sandbox(String taskId) {
    return Optional.ofNullable(sandboxes.get(taskId));
  }

  /// The error of each part that is not as it should be. Thread-safe.
  public Map<String, String> problems() {
    return new TreeMap<>(problems);
  }

  /// The WireGuard key to tell the managers; empty before [#renewKey]. Thread-safe.
  public ByteString publicKey() {
    return wireGuard.publicKey();
  }

  /// Makes a WireGuard key, which is used once the table has it.
  public void renewKey() {
    attempt("WireGuard key", wireGuard::renew);
  }

  /// Leaves a task's namespace for the next change to remove; false if it has none. Thread-safe.
  public boolean release(String taskId) {
    synchronized (released) {
      var sandbox = sandboxes.remove(taskId);
      return sandbox != null && released.add(sandbox);
    }
  }

  /// Makes a task's namespace, or changes its networks. Adds the uplink if it needs one.
  public Sandbox build(String taskId, SandboxRecord wanted) throws IOException {
    // An ended task may still hold the address that this one gets.
    removeReleased();
    if (!Files.exists(node.directory())) {
      Files.createDirectories(node.directory());
      Files.setPosixFilePermissions(node.directory(), PosixFilePermissions.fromString("rwx------"));
      attempt("firewall", () -> Firewall.open(node.host(), Uplinks.PREFIX));
    }
    var sandbox = sandboxes.computeIfAbsent(taskId, id -> new Sandbox(node, id));
    if (!sandbox.namespace().exists()) {
      sandbox.create();
    }
    var record = wanted.toBuilder();
    if (wanted.getUplink() == 0 && (Uplinks.leadsOut(wanted) || wanted.getPortsCount() > 0)) {
      record.setUplink(
          uplinks.freeNumber(taskId, records().stream().map(SandboxRecord::getUplink).toList()));
    }
    sandbox.save(record.build());
    var now = table.get();
    store(now);
    // The rules come before the links that they guard.
    rules.apply(HostRules.of(node, now, records()));
    bridges.prune(sandboxes.values(), now);
    connect(sandbox, now);
    if (record.getUplink() != 0) {
      uplinks.plug(sandbox);
    }
    sandbox.serve(table, false);
    return sandbox;
  }

  private void connect(Sandbox sandbox, NetworkTable now) throws IOException {
    try {
      bridges.connect(sandbox, now);
    } catch (IOException e) {
      // Somebody may have changed the switch since the last repair.
      bridges.forget();
      bridges.connect(sandbox, now);
    }
  }

  /// Applies what has changed. A part that fails holds up no other; see [#problems].
  public void follow() {
    if (!Files.exists(node.directory())) {
      return;
    }
    var now = table.get();
    attempt(TABLE_FILE, () -> store(now));
    removeReleased();
    if (isUnused()) {
      attempt("removal", this::remove);
      return;
    }
    attempt("host rules", () -> rules.apply(HostRules.of(node, now, records())));
    attempt("switch", () -> bridges.prune(sandboxes.values(), now));
    for (var sandbox : sandboxes.values()) {
      attempt(part(sandbox) + ", links", () -> connect(sandbox, now));
    }
    try (var threads = Executors.newFixedThreadPool(TASKS_AT_ONCE, Thread.ofVirtual().factory())) {
      for (var sandbox : sandboxes.values()) {
        threads.execute(
            () -> attempt(part(sandbox) + ", rules", () -> sandbox.serve(table, false)));
      }
    }
  }

  private boolean isUnused() {
    synchronized (released) {
      return sandboxes.isEmpty() && released.isEmpty();
    }
  }

  /// Like [#follow], but compares with the kernel, and so restores what others have changed.
  public void repair() {
    bridges.forget();
    follow();
    var all = List.copyOf(sandboxes.values());
    if (!all.isEmpty()) {
      attempt("host rules", () -> rules.repair(HostRules.of(node, table.get(), records())));
      attempt("firewall", () -> Firewall.open(node.host(), Uplinks.PREFIX));
      attempt("uplinks", () -> repairUplinks(all));
    }
    for (var i = 0; i < Math.min(TASK_CHECKS, all.size()); i++) {
      turn = (turn + 1) % all.size();
      var sandbox = all.get(turn);
      attempt(part(sandbox) + ", rules", () -> sandbox.serve(table, true));
    }
  }

  private void repairUplinks(List<Sandbox> all) throws IOException {
    var routed = uplinks.routed();
    if (!routed.isEmpty()) {
      node.host().sysctl("net.ipv4.ip_forward", "1");
    }
    for (var sandbox : all) {
      if (!sandbox.uplinkAddress().map(routed::contains).orElse(true)) {
        attempt(part(sandbox) + ", uplink", () -> uplinks.plug(sandbox));
      }
    }
  }

  private List<SandboxRecord> records() {
    return sandboxes.values().stream().map(Sandbox::record).toList();
  }

  private void store(NetworkTable now) throws IOException {
    if (!now.equals(stored)) {
      Sandbox.store(node.directory().resolve(TABLE_FILE), now.whole());
      stored = now;
    }
  }

  private void removeReleased() {
    for (var sandbox : List.copyOf(released)) {
      // A container that was started again has taken over what could not be removed.
      if (sandboxes.containsKey(sandbox.id())
          || attempt(part(sandbox) + ", removal", sandbox::delete)) {
        released.remove(sandbox);
        bridges.unplugged(sandbox);
        problems.keySet().removeIf(part -> part.startsWith(part(sandbox) + ","));
      }
    }
  }

  /// Removes everything, also the namespaces that are not released.
  public void remove() throws IOException {
    for (var sandbox : sandboxes.values()) {
      sandbox.delete();
    }
    bridges.prune(List.of(), NetworkTable.EMPTY);
    rules.delete();
    if (uplinks.present().isEmpty()) {
      Firewall.close(node.host(), Uplinks.PREFIX);
    }
    stored = NetworkTable.EMPTY;
    for (var file : files()) {
      Files.delete(file);
    }
    Files.deleteIfExists(node.directory());
    problems.clear();
  }

  /// Stops the name servers. All else works on without the daemon.
  public void stopServing() {
    sandboxes.values().forEach(sandbox -> attempt(part(sandbox), sandbox::stopServing));
  }

  private static String part(Sandbox sandbox) {
    return "task " + sandbox.id();
  }

  private boolean attempt(String part, Step step) {
    try {
      step.run();
      problems.remove(part);
      return true;
    } catch (IOException | IllegalArgumentException | JsonParseException e) {
      var reason = String.valueOf(e.getMessage());
      if (!reason.equals(problems.put(part, reason))) {
        LOG.warn("networks: {}: {}", part, reason);
      }
      return false;
    }
  }
}
