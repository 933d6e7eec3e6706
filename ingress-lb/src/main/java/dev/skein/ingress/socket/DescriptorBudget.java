package dev.skein.ingress.socket;

import java.util.concurrent.atomic.AtomicInteger;

/// The file descriptors that the clients of all published ports may use together.
///
/// A port may grow while it has less than [#GREED] times the free descriptors. A single busy port
/// gets eight ninths of the budget, two get equal halves, and a new port always finds some free.
/// Ports need no registration, and no connection is ended to make room. (Choudhury and Hahne,
/// "Dynamic queue length thresholds for shared-memory packet switches", 1998.)
///
/// Thread-safe.
public final class DescriptorBudget {
  private static final long GREED = 8;

  private final int max;
  private final AtomicInteger used = new AtomicInteger();

  /// @param max descriptors of all ports together, 1 or more
  public DescriptorBudget(int max) {
    this.max = max;
  }

  /// Takes `count` descriptors for a port that already has `own`. Returns false, and takes nothing,
  /// when they exceed the port's share.
  public boolean tryTake(int count, int own) {
    int after = used.addAndGet(count);
    if ((long) own + count <= GREED * ((long) max - after)) {
      return true;
    }
    used.addAndGet(-count);
    return false;
  }

  /// Takes descriptors that a port can't do without, even over the budget.
  public void take(int count) {
    used.addAndGet(count);
  }

  /// Returns descriptors.
  public void giveBack(int count) {
    used.addAndGet(-count);
  }

  /// Descriptors in use.
  public int used() {
    return used.get();
  }
}
