package dev.skein.worker.volume.store;

import dev.skein.host.file.FileStatus;
import dev.skein.host.file.LayerStack;
import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PrivateMount;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Gives an empty volume the files, owner and mode that the image has at the mount's target.
///
/// @param layers the container's root, the highest layer first; not mounted yet
/// @param scratch a directory of the task's own
/// @param daemonId see [StagedMounts]
public record CopyUp(VolumeStore store, List<Path> layers, Path scratch, String daemonId) {
  static final String NEXT = "_data.next";

  /// Fills the volume if it is empty. The task must be one of its users.
  public void fill(String taskId, Volume volume, String target) throws IOException {
    if (new LayerStack(layers).find(target).isEmpty()) {
      // This early return saves mounting the image.
      return;
    }
    store.exclusively(
        volume.getName(),
        () -> {
          var alone = store.users(volume.getName()).size() == 1;
          if (volume.getOptionsCount() == 0) {
            fillOwn(taskId, volume.getName(), target, alone);
          } else if (alone) {
            // Another container could put links into the way of the copy.
            fillDevice(taskId, FileSystemSource.of(volume), target);
          }
          return volume;
        });
  }

  /// Copies beside the volume first: a failed copy leaves it empty, and no container can redirect
  /// the copy by a link.
  private void fillOwn(String taskId, String name, String target, boolean alone)
      throws IOException {
    try (var home = store.roots().open(name);
        var data = store.roots().openData(name)) {
      discard(home, NEXT);
      if (!isEmpty(data.path())) {
        return;
      }
      try (var next = home.makeDirectory(NEXT)) {
        if (!copy(taskId, target, next)) {
          return;
        }
        VolumeInventory.markFilled(home.path().resolve("_data"));
        if (alone) {
          home.move(NEXT, home, "_data");
          return;
        }
        // Other containers have mounted this very directory.
        for (var entry : VolumeStore.entries(next.path())) {
          Files.move(next.path().resolve(entry), data.path().resolve(entry));
        }
        var stat = next.stat();
        data.setAccess(stat.uid(), stat.gid(), stat.mode() & 07777);
      } finally {
        discard(home, NEXT);
      }
    }
  }

  static void discard(PathHandle home, String copy) throws IOException {
    if (FileStatus.find(home, copy) != null) {
      VolumeStore.erase(home, copy, "cannot remove a copy of the image's files");
    }
  }

  private void fillDevice(String taskId, FileSystemSource source, String target)
      throws IOException {
    if (source.options().contains("ro") || source.type().equals("tmpfs")) {
      return;
    }
    try (var staged = new StagedMounts(daemonId);
        var to = store.hostPaths().open(Path.of(staged.stage(source).device()))) {
      if (isEmpty(to.path())) {
        // The image's links must not pass for an admin's.
        store.hostPaths().beginWriting(taskId, to);
        var before = to.stat();
        copy(taskId, target, to);
        // A user's directory on the host stays theirs.
        if (source.type().equals("bind") && before.uid() != 0) {
          to.setAccess(before.uid(), before.gid(), before.mode() & 07777);
        }
      }
    }
  }

  static boolean isEmpty(Path directory) throws IOException {
    try (var entries = Files.newDirectoryStream(directory)) {
      return !entries.iterator().hasNext();
    }
  }

  /// Copies the image's directory. Returns false if the image has no such directory.
  boolean copy(String taskId, String target, PathHandle to) throws IOException {
    var failure =
        "cannot copy the image's " + target + " into its volume (volume-nocopy skips that)";
    try (var image = NamespaceMount.ofLayers(layers, scratch);
        var root = PathHandle.open(image.root());
        var from = directory(root, target)) {
      if (from == null) {
        return false;
      }
      try (var source = PrivateMount.of(from);
          var destination = PrivateMount.of(to, PrivateMount.Option.NO_FOLLOW)) {
        if (!destination.enforcesOptions() && store.hostPaths().hasOtherWriter(to, taskId)) {
          throw new IOException(
              failure + ": another task can write there, and a safe copy needs Linux 5.14");
        }
        // Unlike the JDK, cp keeps hard links, holes and all extended attributes.
        Programs.runToEnd(
            failure, List.of("cp", "-aT", source.path() + "/.", destination.path() + "/."));
      }
      return true;
    }
  }

  ImageFiles readImageFiles(String target) throws IOException {
    if (new LayerStack(layers).find(target).isEmpty()) {
      return ImageFiles.NONE;
    }
    try (var image = NamespaceMount.ofLayers(layers, scratch);
        var root = PathHandle.open(image.root());
        var from = directory(root, target)) {
      return from == null ? ImageFiles.NONE : ImageFiles.read(from.path());
    }
  }

  private static @Nullable PathHandle directory(PathHandle root, String path) throws IOException {
    try (var file = root.resolveBeneath(path)) {
      return file.child(".");
    } catch (NoSuchFileException _) {
      return null;
    }
  }
}
