package dev.skein.host.process;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.IOException;

/// Sends signals to processes.
public final class Signals {

  private Signals() {}

  /// Signals exactly this process; false when it has ended.
  public static boolean send(ProcessId id, Signal signal) throws IOException {
    if (!Pidfd.isAvailable()) {
      return ProcFs.alive(id) && send(id.pid(), signal);
    }
    var pidfd = Pidfd.open(id);
    if (pidfd < 0) {
      return false;
    }
    try {
      return arrived(Pidfd.signal(pidfd, signal), id.pid(), signal);
    } finally {
      Libc.call("close", pidfd);
    }
  }

  /// Signals a process whose number can't have been reused, for example a frozen one; false when
  /// there is none.
  public static boolean send(long pid, Signal signal) throws IOException {
    return arrived(Libc.attempt("kill", pid, signal.number()), pid, signal);
  }

  private static boolean arrived(int result, long pid, Signal signal) throws SystemCallException {
    if (result < 0 && result != -Pidfd.ESRCH) {
      throw new SystemCallException("cannot send " + signal.name() + " to process " + pid, -result);
    }
    return result == 0;
  }
}
