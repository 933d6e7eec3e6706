package dev.skein.worker.volume.store;

import dev.skein.host.file.FileTree;
import dev.skein.host.file.KeyedLock;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/// Turns a task's own anonymous volume into that of its replica. Thread-safe.
final class AnonymousVolumeHandover {
  private final VolumeStore store;
  private final Path root;
  private final KeyedLock busy;
  private final VolumeDirectories directories;
  private final VolumeUsage uses;

  AnonymousVolumeHandover(
      VolumeStore store,
      Path root,
      KeyedLock busy,
      VolumeDirectories directories,
      VolumeUsage uses) {
    this.store = store;
    this.root = root;
    this.busy = busy;
    this.directories = directories;
    this.uses = uses;
  }

  void handOn(String taskId, String target, String replica) throws IOException {
    var own = VolumeStore.name("", taskId, target);
    var kept = AnonymousVolumes.name(replica, target);
    if (!directories.exists(own) || Files.exists(root.resolve(kept))) {
      return;
    }
    store.exclusively(
        own,
        () -> {
          // The marks go first, so that nothing deletes the volume after a crash between the steps.
          var volume = directories.get(own).toBuilder().removeLabels(VolumeStore.ANONYMOUS);
          var data = Path.of(volume.getMountpoint());
          if (VolumeInventory.filledAt(data).equals(Instant.MIN)) {
            VolumeInventory.markFilled(data);
          }
          directories.write(volume.putLabels(VolumeInventory.TARGET, target).build());
          uses.noteUser(own, taskId, "");
          uses.held().computeIfAbsent(taskId, _ -> ConcurrentHashMap.newKeySet()).add(kept);
          return Files.move(root.resolve(own), root.resolve(kept));
        });
  }

  Volume acquireSubstitute(Volume kept, String taskId, String target) throws IOException {
    var request = CreateVolumeRequest.newBuilder().putAllLabels(kept.getLabelsMap());
    request.setName(VolumeStore.name("", taskId, target)).putLabels(VolumeStore.ANONYMOUS, "");
    var substitute = store.acquire(request.build(), taskId, target);
    store.exclusively(kept.getName(), () -> uses.release(kept.getName(), taskId));
    uses.held().getOrDefault(taskId, new HashSet<>()).remove(kept.getName());
    return substitute;
  }

  void makeWayForSubstitute(
      String taskId, String target, String replica, Predicate<String> isActive) throws IOException {
    var own = VolumeStore.name("", taskId, target);
    var kept = AnonymousVolumes.name(replica, target);
    if (!directories.exists(own) || !directories.exists(kept)) {
      return;
    }
    busy.exclusively(
        kept,
        () -> {
          if (!store.guard().keeper(kept).isEmpty()
              || store.users(kept).stream().anyMatch(isActive)) {
            return kept;
          }
          if (directories.isUnwritten(kept)) {
            directories.delete(root.resolve(kept));
          } else if (isActive.test(taskId)
              && store.roots().of(kept).equals(root)
              && (VolumeInventory.hasOwnData(store, taskId, target)
                  || !VolumeInventory.hasData(directories.get(kept)))) {
            FileTree.delete(root.resolve(kept).resolve("users"));
            Files.move(root.resolve(kept), root.resolve(kept + "-before-" + taskId));
          }
          return kept;
        });
  }
}
