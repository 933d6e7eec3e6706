package dev.skein.worker.check;

import dev.skein.proto.v1.NodeCondition;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/// Runs a [DiskCheck] for each second disk that has volumes. One thread at a time calls [#check].
public final class SecondDiskChecks {
  private static final String FILE = ".disk-check";

  private final Supplier<Set<Path>> roots;
  private final LongSupplier nanoTime;
  private final Runnable changed;
  private final Map<Path, DiskCheck> checks = new ConcurrentSkipListMap<>();

  /// @param roots a directory on each disk; must not block
  public SecondDiskChecks(Supplier<Set<Path>> roots, LongSupplier nanoTime, Runnable changed) {
    this.roots = roots;
    this.nanoTime = nanoTime;
    this.changed = changed;
  }

  /// Does not block.
  public void check() {
    var present = roots.get();
    if (checks.keySet().retainAll(present)) {
      changed.run();
    }
    for (var root : present) {
      checks
          .computeIfAbsent(root, _ -> new DiskCheck(root.resolve(FILE), nanoTime, changed))
          .check();
    }
  }

  /// What is wrong with the first disk that has a fault. Thread-safe.
  public Optional<NodeCondition> condition() {
    return checks.entrySet().stream()
        .flatMap(each -> each.getValue().condition().map(it -> named(it, each.getKey())).stream())
        .findFirst();
  }

  private static NodeCondition named(NodeCondition condition, Path root) {
    var message = condition.getMessage().replace("its disk", "its disk with " + root);
    return condition.toBuilder().setMessage(message).setSecondDisk(true).build();
  }
}
