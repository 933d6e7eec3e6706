package dev.skein.chaos.lab;

import dev.skein.host.libc.Libc;
import java.io.IOException;
import java.nio.file.Path;

/// Moves single threads into the network namespace of an isolated lab. Their new connections are in
/// the lab's network; the rest of the process is not affected.
public final class NetworkNamespace {

  /// `CLONE_NEWNET`, linux/sched.h.
  private static final int NETWORK = 0x40000000;

  private NetworkNamespace() {}

  /// Moves the calling thread, which must be a platform thread and stays there until it ends.
  public static void enter(Path namespace) throws IOException {
    if (Thread.currentThread().isVirtual()) {
      throw new IllegalStateException("a virtual thread has no network of its own");
    }
    var descriptor = Libc.call("open", namespace, 0);
    try {
      if (Libc.attempt("setns", descriptor, NETWORK) != 0) {
        throw new IOException(namespace + " can't be entered; this needs root");
      }
    } finally {
      Libc.call("close", descriptor);
    }
  }
}
