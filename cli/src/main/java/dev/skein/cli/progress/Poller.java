package dev.skein.cli.progress;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.framework.CommandContext;
import java.io.Closeable;
import java.io.IOException;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Follows the leader's work by repeating a request. A command calls [#next] until it has the
/// answer that it waits for. A poller serves one wait, and all its times are in nanoseconds.
///
/// An outage is a request that reaches no daemon or no leader. By default it fails the wait.
///
/// @param <T> the request's answer
public final class Poller<T> {
  private final CommandContext context;
  private final long interval;
  private final EngineClient.Change<T> request;
  private final long startedAt;
  private long timeout = Long.MAX_VALUE;
  private long silenceMax = -1;
  private int outagesMax;
  private Closeable afterOutage = () -> {};
  private @Nullable T answer;
  private long answeredAt;
  private long latency;
  private long pause;
  private int round = -1;
  private boolean timedOut;

  /// Makes a poller that leaves the handling of `^C` as it is. See [#armed].
  ///
  /// @param interval the pause between two requests
  public Poller(CommandContext context, long interval, EngineClient.Change<T> request) {
    this.context = context;
    this.interval = interval;
    this.request = request;
    startedAt = context.nanoTime();
    answeredAt = startedAt;
  }

  /// Makes a poller, and lets `^C` end waits instead of the program from now on.
  public static <T> Poller<T> armed(
      CommandContext context, long interval, EngineClient.Change<T> request) {
    context.interrupts().arm();
    return new Poller<>(context, interval, request);
  }

  /// Takes this answer in place of the first request.
  public Poller<T> startingWith(T first) {
    answer = first;
    return this;
  }

  /// Limits the time of the whole wait.
  public Poller<T> within(long nanos) {
    timeout = nanos;
    return this;
  }

  /// Outlasts outages for this long after the last answer.
  ///
  /// @param connection is closed after each outage
  public Poller<T> toleratingSilence(long nanos, Closeable connection) {
    silenceMax = nanos;
    afterOutage = connection;
    return this;
  }

  /// Outlasts this many outages in a row.
  public Poller<T> toleratingOutages(int count) {
    outagesMax = count;
    return this;
  }

  /// Returns whether a failure may pass, as an election or a daemon's restart does.
  public static boolean isOutage(IOException failure) {
    return failure instanceof UnreachableException
        || (failure instanceof ApiException refusal && refusal.status() == 503);
  }

  /// Fetches the next [#answer], after a pause unless it is the first. Returns false after `^C`,
  /// and when the time is over.
  public boolean next() throws IOException {
    for (int outages = 0; ; outages++) {
      timedOut = round >= 0 && context.nanoTime() - startedAt > timeout;
      if (timedOut || (round >= 0 && context.interrupts().await(pause))) {
        return false;
      }
      pause = interval;
      if (++round == 0 && answer != null) {
        return true;
      }
      long askedAt = context.nanoTime();
      try {
        answer = request.attempt();
        answeredAt = context.nanoTime();
        latency = answeredAt - askedAt;
        return true;
      } catch (IOException e) {
        if (!isOutage(e)
            || (outages >= outagesMax && context.nanoTime() - answeredAt > silenceMax)) {
          throw e;
        }
        afterOutage.close();
      }
    }
  }

  /// Fetches answers until one passes a test. Returns false if the wait ends before that.
  public boolean until(Predicate<T> isFinal) throws IOException {
    while (next()) {
      if (isFinal.test(answer())) {
        return true;
      }
    }
    return false;
  }

  /// Returns the latest answer. There must have been one.
  public T answer() {
    return Objects.requireNonNull(answer);
  }

  /// Returns the time of the latest answer.
  public long answeredAt() {
    return answeredAt;
  }

  /// Returns the number of pauses so far.
  public int round() {
    return round;
  }

  /// Returns whether the time limit has ended the wait, and not `^C`.
  public boolean hasTimedOut() {
    return timedOut;
  }

  /// Replaces the next pause only.
  public void pauseOnce(long nanos) {
    pause = nanos;
  }

  /// Makes the next pause at least as long as the last answer took, to spare a leader that judges
  /// many tasks.
  public void spareLeader() {
    pause = Math.max(pause, latency);
  }
}
