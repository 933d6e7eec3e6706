package dev.skein.worker.volume.store;

import dev.skein.host.file.FileStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Records which tasks have which of the [VolumeStore]'s volumes, and ends those uses. Thread-safe.
final class VolumeUsage {
  private final VolumeStore store;
  private final VolumeDirectories directories;
  private @Nullable Map<String, Set<String>> held;

  VolumeUsage(VolumeStore store, VolumeDirectories directories) {
    this.store = store;
    this.directories = directories;
  }

  void noteUser(String name, String taskId, String role) throws IOException {
    try (var home = store.roots().open(name);
        var users =
            FileStatus.find(home, "users") == null
                ? home.makeDirectory("users")
                : home.child("users")) {
      VolumeStore.writeMark(users.path().resolve(taskId), role);
    }
  }

  List<String> holders(List<String> names) throws IOException {
    return held().entrySet().stream()
        .filter(task -> names.stream().anyMatch(task.getValue()::contains))
        .map(Map.Entry::getKey)
        .toList();
  }

  List<String> heldBy(String taskId) throws IOException {
    return List.copyOf(held().getOrDefault(taskId, Set.of()));
  }

  void release(Predicate<String> gone) throws IOException {
    store.hostPaths().endWriting(gone);
    for (var entry : held().entrySet()) {
      var taskId = entry.getKey();
      if (gone.test(taskId)) {
        for (var name : entry.getValue()) {
          store.exclusively(name, () -> release(name, taskId));
        }
        held().remove(taskId);
      }
    }
  }

  /// The volumes of each task: an index of the files in `users/`, read once.
  synchronized Map<String, Set<String>> held() throws IOException {
    if (held == null) {
      var found = new ConcurrentHashMap<String, Set<String>>();
      for (var name : store.names()) {
        store
            .users(name)
            .forEach(id -> found.computeIfAbsent(id, _ -> ConcurrentHashMap.newKeySet()).add(name));
      }
      held = found;
    }
    return held;
  }

  boolean release(String name, String taskId) throws IOException {
    Path mark;
    try {
      mark = store.roots().locate(name).resolve("users").resolve(taskId);
    } catch (HostPaths.UntrustedException _) {
      // A refused volume stays as it is, and must not keep its task from being removed.
      return false;
    }
    if (store.users(name).equals(List.of(taskId))
        && store.guard().keeper(name).isEmpty()
        && (Files.size(mark) > 0 || directories.isUnwritten(name))) {
      directories.delete(store.root().resolve(name));
      return true;
    }
    return Files.deleteIfExists(mark);
  }
}
