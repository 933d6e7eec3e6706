package dev.skein.host.cgroup;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A daemon's claim on its cgroup directory: a file lock, which always ends with the daemon's
/// process.
///
/// A node that left its swarm, or whose state was deleted, never comes back under its id, so its
/// cgroups would stay for ever. The next daemon on the machine removes directories without a claim
/// and without processes.
final class CgroupClaim {

  private static final Logger LOG = LoggerFactory.getLogger(CgroupClaim.class);
  private static final String LOCKED = "cgroup.procs";
  private static final int ATTEMPTS = 10;

  /// Directories that this process has claimed. Don't try to lock them again: closing any channel
  /// to a file releases all locks that the process has on it.
  private static final Set<Path> HELD = ConcurrentHashMap.newKeySet();

  private final Path group;
  private final @Nullable FileChannel lock;

  private CgroupClaim(Path group, @Nullable FileChannel lock) {
    this.group = group;
    this.lock = lock;
  }

  /// Makes the directory and claims it. Goes on without the claim if another runtime of this
  /// process or a cleanup of the daemon holds it.
  static CgroupClaim take(Path group) throws IOException {
    CgroupDirectories.make(group);
    if (!HELD.add(group)) {
      return new CgroupClaim(group, null);
    }
    FileChannel held = null;
    try {
      for (var left = ATTEMPTS; left > 0 && held == null; left--) {
        var lock = lock(group);
        if (lock != null && Files.isDirectory(group)) {
          held = lock;
        } else {
          if (lock != null) {
            // Another daemon swept it up before it was held.
            lock.close();
          }
          CgroupDirectories.make(group);
        }
      }
    } finally {
      if (held == null) {
        LOG.debug("{} is held by another process", group);
        HELD.remove(group);
      }
    }
    return new CgroupClaim(group, held);
  }

  private static @Nullable FileChannel lock(Path group) throws IOException {
    FileChannel channel;
    try {
      channel =
          FileChannel.open(
              group.resolve(LOCKED), StandardOpenOption.READ, StandardOpenOption.WRITE);
    } catch (NoSuchFileException e) {
      return null;
    }
    try {
      if (channel.tryLock() != null) {
        return channel;
      }
    } catch (OverlappingFileLockException e) {
      LOG.debug("{} is held by this process", group);
    }
    channel.close();
    return null;
  }

  /// Releases the claim; then the directory may be removed.
  void release() throws IOException {
    if (lock != null) {
      lock.close();
      HELD.remove(group);
    }
  }

  /// Removes the directories of dead daemons, as far as they have no processes.
  ///
  /// @param tops the parent directories of all daemons' cgroups; a daemon locks its own in one of
  ///   them
  static void sweep(List<Path> tops) throws IOException {
    var daemons = new HashSet<String>();
    for (var top : tops) {
      daemons.addAll(CgroupDirectories.children(top));
    }
    for (var daemon : daemons) {
      try {
        sweep(tops, daemon);
      } catch (IOException e) {
        // The daemon may be starting or ending right now; its cgroups can stay.
        LOG.debug("the cgroups of {} are left as they are", daemon, e);
      }
    }
  }

  private static void sweep(List<Path> tops, String daemon) throws IOException {
    var groups = tops.stream().map(top -> top.resolve(daemon)).filter(Files::isDirectory).toList();
    if (groups.stream().anyMatch(HELD::contains)) {
      return;
    }
    var locks = new ArrayList<FileChannel>();
    try {
      for (var group : groups) {
        var lock = lock(group);
        if (lock == null) {
          return;
        }
        locks.add(lock);
      }
      if (isEmpty(groups)) {
        LOG.debug("removing the cgroups of {}, which is no daemon any more", daemon);
        for (var left : groups) {
          CgroupDirectories.removeTree(left);
        }
      }
    } finally {
      for (var lock : locks) {
        lock.close();
      }
    }
  }

  private static boolean isEmpty(Collection<Path> groups) throws IOException {
    for (var group : groups) {
      if (!CgroupDirectories.processes(group).isEmpty()) {
        return false;
      }
    }
    return true;
  }
}
