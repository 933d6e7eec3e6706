package dev.skein.manager.alert.notify;

import dev.skein.common.time.Backoff;
import dev.skein.common.time.Times;
import dev.skein.manager.alert.send.AlertSender;
import dev.skein.manager.alert.send.SendFailure;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.AlertMessage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/// Sends one channel's pending message until the receiver has taken it. Each attempt has a thread
/// of its own, and no method blocks. Owned by one thread.
final class ChannelDelivery {
  private static final Backoff RETRY = new Backoff(Duration.ofSeconds(2), Duration.ofMinutes(1));

  private final AlertSender sender;
  private final Executor threads;
  private @Nullable FutureTask<?> attempt;
  private Duration retryDelay = Duration.ZERO;
  private Instant retryAt = Instant.MIN;

  ChannelDelivery(AlertSender sender, Executor threads) {
    this.threads = threads;
    this.sender = sender;
  }

  /// Whether an attempt is under way, or its outcome is still to be stored.
  boolean isBusy() {
    return attempt != null;
  }

  /// Begins an attempt, unless the pause after a failure still lasts.
  void send(AlertChannelSpec channel, AlertMessage message, Instant steady) {
    if (attempt == null && !steady.isBefore(retryAt)) {
      attempt =
          new FutureTask<>(() -> {
            sender.send(channel, message);
            return message;
          });
      threads.execute(attempt);
    }
  }

  /// Returns the status with the attempt's outcome; null if no attempt has ended.
  @Nullable AlertChannelStatus outcome(AlertChannelStatus status, Instant wall) {
    if (attempt == null || !attempt.isDone()) {
      return null;
    }
    var next = status.toBuilder();
    var now = Times.timestamp(wall);
    if (attempt.state() == Future.State.SUCCESS) {
      return next.clearPending().clearError().clearFailingSince().setLastSentAt(now).build();
    }
    // Only the sender's own reasons are free of the address.
    var failure = attempt.exceptionNow();
    next.setError(
        failure instanceof IOException
            ? String.valueOf(failure.getMessage())
            : "the sender failed with " + failure.getClass().getName());
    return (status.hasFailingSince() ? next : next.setFailingSince(now)).build();
  }

  /// Ends the attempt after its outcome was stored.
  void finish(boolean hasFailed, Instant steady) {
    var asked =
        attempt != null
                && attempt.state() == Future.State.FAILED
                && attempt.exceptionNow() instanceof SendFailure refusal
            ? refusal.pause()
            : Duration.ZERO;
    attempt = null;
    retryDelay = hasFailed ? RETRY.next(retryDelay) : Duration.ZERO;
    retryAt = steady.plus(asked.compareTo(retryDelay) > 0 ? asked : retryDelay);
  }

  void cancel() {
    if (attempt != null) {
      attempt.cancel(true);
    }
  }
}
