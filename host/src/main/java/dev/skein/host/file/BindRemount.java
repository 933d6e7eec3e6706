package dev.skein.host.file;

import dev.skein.host.libc.Libc;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/// Replaces a bind mount inside a running container. Needs root and Linux 5.2.
public final class BindRemount {
  private static final long SYS_OPEN_TREE = 428;
  private static final long SYS_MOVE_MOUNT = 429;
  private static final int AT_FDCWD = -100;
  private static final int O_CLOEXEC = 0x80000;
  private static final int OPEN_TREE_CLONE = 1;
  private static final int MOVE_MOUNT_F_EMPTY_PATH = 4;
  private static final int CLONE_FS = 0x200;
  private static final int CLONE_NEWNS = 0x20000;
  private static final int MNT_DETACH = 2;

  private BindRemount() {}

  /// Mounts the node's `source` in place of the file that the process sees at `target`.
  public static void replace(long pid, Path source, String target)
      throws IOException, InterruptedException {
    // The thread never leaves the container's mount namespace, so it must end.
    var work = new FutureTask<>(() -> enterAndMount(pid, source, target));
    Thread.ofPlatform().daemon().name("rebinding").start(work);
    try {
      work.get();
    } catch (ExecutionException e) {
      throw new IOException("cannot mount " + source + " at " + target + ": " + e.getMessage(), e);
    }
  }

  private static int enterAndMount(long pid, Path source, String target) throws IOException {
    var open = new ArrayList<Integer>();
    try {
      var tree = Libc.call("syscall", SYS_OPEN_TREE, AT_FDCWD, source, OPEN_TREE_CLONE | O_CLOEXEC);
      open.add(tree);
      var namespace = Libc.call("open", "/proc/" + pid + "/ns/mnt", O_CLOEXEC);
      open.add(namespace);
      Libc.call("unshare", CLONE_FS);
      Libc.call("setns", namespace, CLONE_NEWNS);
      Libc.call("umount2", target, MNT_DETACH);
      return Libc.call(
          "syscall", SYS_MOVE_MOUNT, tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH);
    } finally {
      for (int fd : open) {
        Libc.call("close", fd);
      }
    }
  }
}
