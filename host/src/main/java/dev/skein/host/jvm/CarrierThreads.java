package dev.skein.host.jvm;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import jdk.management.VirtualThreadSchedulerMXBean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Replaces the carriers of virtual threads that are stuck in the kernel, as Go's runtime does.
///
/// A virtual thread keeps its carrier during every call to a file system. So a few calls to a disk
/// that hangs would stop all other virtual threads: the API, the name servers and the managers'
/// calls. While virtual threads wait for a carrier, this looks which carriers use no processor
/// time, and lets the scheduler start others. Busy carriers are not replaced.
public final class CarrierThreads implements AutoCloseable {
  /// The most carriers. Each stuck one costs a thread's stack.
  private static final int CARRIERS_MAX = 2_048;

  private static final Duration PERIOD = Duration.ofMillis(200);
  private static final Logger LOG = LoggerFactory.getLogger(CarrierThreads.class);

  private final VirtualThreadSchedulerMXBean scheduler =
      ManagementFactory.getPlatformMXBean(VirtualThreadSchedulerMXBean.class);
  private final ThreadMXBean threads = ManagementFactory.getThreadMXBean();
  private final int usual = scheduler.getParallelism();
  private final CountDownLatch closed = new CountDownLatch(1);

  // Each carrier's processor time at the last look; empty if no virtual thread waited then.
  private Map<Long, Long> used = Map.of();

  private CarrierThreads() {}

  /// Watches the JVM's scheduler until closed.
  public static CarrierThreads watch() {
    var carriers = new CarrierThreads();
    Thread.ofPlatform().daemon().name("carriers").start(carriers::run);
    return carriers;
  }

  private void run() {
    try {
      while (!closed.await(PERIOD.toNanos(), TimeUnit.NANOSECONDS)) {
        look();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void look() {
    var before = used;
    var present = scheduler.getParallelism();
    if (scheduler.getQueuedVirtualThreadCount() == 0) {
      used = Map.of();
      if (present > usual && scheduler.getMountedVirtualThreadCount() < usual) {
        scheduler.setParallelism(usual);
      }
      return;
    }
    used = processorTimes();
    var still = used.entrySet().stream().filter(before.entrySet()::contains).count();
    var stuck = (int) Math.min(still, scheduler.getMountedVirtualThreadCount());
    // The pool grows by more than the stuck carriers, because waiting threads may want that disk.
    var wanted = Math.min(CARRIERS_MAX, 2 * stuck);
    if (wanted > present) {
      scheduler.setParallelism(wanted);
      // New work makes the scheduler start carriers. And the log may be on the disk that hangs.
      Thread.startVirtualThread(
          () -> LOG.warn("{} threads are stuck, probably on a disk; others take over", stuck));
    }
  }

  private Map<Long, Long> processorTimes() {
    var root = Thread.currentThread().getThreadGroup();
    while (root.getParent() != null) {
      root = root.getParent();
    }
    var all = new Thread[2 * root.activeCount()];
    var times = new HashMap<Long, Long>();
    for (int i = 0, count = root.enumerate(all); i < count; i++) {
      if (all[i].getClass().getSimpleName().equals("CarrierThread")) {
        times.put(all[i].threadId(), threads.getThreadCpuTime(all[i].threadId()));
      }
    }
    return times;
  }

  @Override
  public void close() {
    closed.countDown();
  }
}
