package dev.skein.node;

import dev.skein.model.cluster.OlderReleaseException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides whether the daemon outlives its manager. The node's tasks, mesh and routes go on without
/// a manager whose disk refuses writes. After any other failure, only a new daemon can be trusted.
///
/// @param stopIfUnwritable stops the manager if its disk is the cause, and returns whether it is
/// @param startAgain starts the manager as soon as the disk takes writes
/// @param die ends the daemon
record ManagerFailure(
    LifecycleThread thread,
    Duration stopLimit,
    Callable<Boolean> stopIfUnwritable,
    Runnable startAgain,
    Runnable die) {
  private static final Logger LOG = LoggerFactory.getLogger(ManagerFailure.class);

  /// Blocks. It must not run on one of the manager's threads, which end when the manager stops.
  void handle(Throwable cause) {
    if (cause instanceof OlderReleaseException) {
      LOG.error("this daemon stops: {}", cause.getMessage());
      die.run();
      return;
    }
    LOG.error("this node's manager cannot go on", cause);
    try {
      if (thread.call(stopIfUnwritable, stopLimit)) {
        thread.execute(startAgain);
        return;
      }
      LOG.error("this daemon ends, as its manager cannot go on");
    } catch (RejectedExecutionException stopping) {
      return;
    } catch (ExecutionException | TimeoutException | InterruptedException e) {
      LOG.error("this daemon ends, as its failed manager could not be stopped", e);
    }
    die.run();
  }
}
