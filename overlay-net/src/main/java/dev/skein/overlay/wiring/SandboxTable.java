package dev.skein.overlay.wiring;

import static dev.skein.overlay.wiring.NetworkErrors.part;

import dev.skein.proto.v1.SandboxRecord;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.function.Consumer;

/// The namespaces of a node's tasks, and the released namespaces that wait for their removal.
/// Thread-safe.
final class SandboxTable {
  /// Tasks that are removed at the same time; the kernel pauses for each.
  private static final int TASKS_AT_ONCE = 8;

  private final Map<String, NetworkSandbox> sandboxes = new ConcurrentSkipListMap<>();
  private final Queue<NetworkSandbox> released = new ConcurrentLinkedQueue<>();

  void add(NetworkSandbox sandbox) {
    sandboxes.put(sandbox.id(), sandbox);
  }

  /// Drops a namespace from the table without removing it from the kernel.
  void forget(NetworkSandbox sandbox) {
    sandboxes.remove(sandbox.id());
  }

  Optional<NetworkSandbox> find(String taskId) {
    return Optional.ofNullable(sandboxes.get(taskId));
  }

  /// A view of the namespaces that are not released, in the order of their ids.
  Collection<NetworkSandbox> values() {
    return sandboxes.values();
  }

  Map<String, NetworkSandbox> copy() {
    // A TreeMap's constructor throws if an entry is removed while it copies.
    return new ConcurrentSkipListMap<>(sandboxes);
  }

  List<SandboxRecord> records() {
    return sandboxes.values().stream().map(NetworkSandbox::record).toList();
  }

  void requireAttached(NetworkSandbox sandbox) throws IOException {
    if (!sandbox.equals(sandboxes.get(sandbox.id()))) {
      throw new IOException("the task has ended");
    }
  }

  /// Refuses a record with a link-local address that another namespace has.
  void requireFreeAddresses(NetworkSandbox sandbox, SandboxRecord wanted) {
    for (var address : wanted.getLinkLocalAddressesList()) {
      if (sandboxes.values().stream()
          .anyMatch(other ->
              !other.equals(sandbox)
                  && other.record().getLinkLocalAddressesList().contains(address))) {
        throw new IllegalArgumentException("another container has the address " + address);
      }
    }
  }

  /// Leaves a task's namespace for [#removeReleased]; false if the task has no namespace.
  boolean release(String taskId) {
    synchronized (released) {
      var sandbox = sandboxes.remove(taskId);
      return sandbox != null && released.add(sandbox);
    }
  }

  boolean hasReleased() {
    return !released.isEmpty();
  }

  boolean isUnused() {
    synchronized (released) {
      return sandboxes.isEmpty() && released.isEmpty();
    }
  }

  /// Call this method under the [WiringLock]. A namespace whose removal fails stays released.
  void removeReleased(SwitchNamespace bridges, NetworkErrors problems) {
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

  private static void inParallel(List<NetworkSandbox> tasks, Consumer<NetworkSandbox> change) {
    try (var threads = Executors.newFixedThreadPool(TASKS_AT_ONCE, Thread.ofVirtual().factory())) {
      tasks.forEach(task -> threads.execute(() -> change.accept(task)));
    }
  }
}
