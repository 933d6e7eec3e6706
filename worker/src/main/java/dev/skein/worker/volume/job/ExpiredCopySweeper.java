package dev.skein.worker.volume.job;

import dev.skein.common.time.Times;
import dev.skein.worker.volume.store.CheckpointStore;
import dev.skein.worker.volume.store.InactiveCopies;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deletes inactive copies and checkpoints when they expire, and makes old copies of standbys that
/// have no order. It has a thread only while a copy is going to expire. Thread-safe.
public final class ExpiredCopySweeper implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ExpiredCopySweeper.class);
  private static final Duration RETRY = Duration.ofMinutes(10);

  private final InactiveCopies spares;
  private final CheckpointStore checkpoints;
  private final StandbyCopies standbys;
  private final InstantSource clock;
  private final Predicate<String> gone;
  private boolean running;
  private boolean woken;
  private boolean closed;

  /// @param gone see [InactiveCopies#sweep]
  public ExpiredCopySweeper(VolumeStaging staging, InstantSource clock, Predicate<String> gone) {
    spares = staging.spares();
    checkpoints = staging.store().checkpoints();
    standbys = new StandbyCopies(staging);
    this.clock = clock;
    this.gone = gone;
  }

  /// Starts a scan for expired copies. Returns at once.
  public synchronized void wake() {
    woken = true;
    notifyAll();
    if (!running) {
      running = true;
      Thread.ofPlatform().daemon().name("volume-sweeper").start(this::run);
    }
  }

  private void run() {
    for (Instant next = null; awaitTurn(next); ) {
      try {
        next = spares.sweep(clock.instant(), gone);
        next = Times.earlier(next, checkpoints.sweep(clock.instant(), gone));
        standbys.sweep(gone);
      } catch (IOException | UncheckedIOException e) {
        LOG.warn("cannot delete an old copy of a volume: {}", e.getMessage());
        next = clock.instant().plus(RETRY);
      }
    }
  }

  private synchronized boolean awaitTurn(@Nullable Instant next) {
    try {
      while (next != null && !woken && !closed && clock.instant().isBefore(next)) {
        wait(Math.max(1, Duration.between(clock.instant(), next).toMillis()));
      }
      running = !closed && (woken || next != null);
    } catch (InterruptedException e) {
      running = false;
    }
    woken = false;
    return running;
  }

  @Override
  public synchronized void close() {
    closed = true;
    notifyAll();
  }
}
