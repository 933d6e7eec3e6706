package dev.skein.host.process;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.IOException;

/// A descriptor that stands for one process, even after its number is reused. It becomes readable
/// when the process ends. Needs Linux 5.3.

final class Pidfd {
  /// No such process.
  static final int ESRCH = 3;

  /// Calls this recent have the same number on every architecture.
  private static final long SYS_PIDFD_OPEN = 434;

  private static final long SYS_PIDFD_SEND_SIGNAL = 424;
  private static final int ENOENT = 2;
  private static final int EINVAL = 22;

  private Pidfd() {}

  /// Opens a descriptor, or returns -1 if the process has ended.
  static int open(ProcessId id) throws IOException {
    var pidfd = Libc.attempt("syscall", SYS_PIDFD_OPEN, id.pid(), 0);
    // If a thread has the number by now, kernels return EINVAL up to 6.14 and ENOENT since.
    if (pidfd == -ESRCH || pidfd == -EINVAL || pidfd == -ENOENT) {
      return -1;
    }
    if (pidfd < 0) {
      throw new SystemCallException("pidfd_open(" + id.pid() + ")", -pidfd);
    }
    // The descriptor pins the process, so its number can't be reused after this check.
    if (!ProcFs.alive(id)) {
      Libc.call("close", pidfd);
      return -1;
    }
    return pidfd;
  }

  /// False if the kernel is too old, or a sandbox forbids the call.
  static boolean isAvailable() throws SystemCallException {
    var pidfd = Libc.attempt("syscall", SYS_PIDFD_OPEN, ProcessHandle.current().pid(), 0);
    return pidfd >= 0 && Libc.call("close", pidfd) == 0;
  }

  /// Returns 0, or the negative `errno`.
  static int signal(int pidfd, Signal signal) {
    return Libc.attempt("syscall", SYS_PIDFD_SEND_SIGNAL, pidfd, signal.number(), 0, 0);
  }
}
