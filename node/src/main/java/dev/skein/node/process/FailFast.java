package dev.skein.node.process;

import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Ends the daemon when one of its threads dies of an unexpected exception. Without its dispatcher
/// or agent loop the daemon would look alive but do nothing; a restarted daemon takes over its
/// tasks.
///
/// @param stopping whether the daemon is shutting down: failures are then only logged
/// @param die ends the process
public record FailFast(BooleanSupplier stopping, Runnable die)
    implements Thread.UncaughtExceptionHandler {
  private static final Logger LOG = LoggerFactory.getLogger(FailFast.class);

  @Override
  public void uncaughtException(Thread thread, Throwable cause) {
    // A rejected task means a closed executor: the daemon is stopping or its role has changed.
    if (stopping.getAsBoolean() || cause instanceof RejectedExecutionException) {
      LOG.warn("thread {} failed while its work was ended", thread.getName(), cause);
      return;
    }
    LOG.error("this daemon ends, as its thread {} cannot go on", thread.getName(), cause);
    die.run();
  }
}
