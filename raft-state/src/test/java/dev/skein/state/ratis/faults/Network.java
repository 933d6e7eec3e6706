package dev.skein.state.ratis.faults;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/// The faults between members, which each member's [Relay] applies to its calls.
final class Network implements AutoCloseable {
  /// The faults of one direction between two members.
  static final class Link {
    /// A stream that has lost a message loses all later ones, until it is reset.
    volatile boolean loses;

    volatile Duration delayMax = Duration.ZERO;

    /// Whether some requests arrive a second time, later and on another stream.
    volatile boolean repeats;
  }

  final Random random;

  /// Crashed members, which send and receive nothing.
  final Set<String> down = ConcurrentHashMap.newKeySet();

  final Set<Relay.Stream> streams = ConcurrentHashMap.newKeySet();

  /// Names the likely sender of a request for a member's term, which only names its recipient.
  final UnaryOperator<String> readerOf;

  private final Map<List<String>, Link> links = new ConcurrentHashMap<>();
  private final ScheduledThreadPoolExecutor thread =
      new ScheduledThreadPoolExecutor(1, new ThreadPoolExecutor.DiscardPolicy());

  Network(Random random, UnaryOperator<String> readerOf) {
    this.random = random;
    this.readerOf = readerOf;
  }

  Link link(String from, String to) {
    return links.computeIfAbsent(List.of(from, to), _ -> new Link());
  }

  boolean loses(String from, String to) {
    return link(from, to).loses || down.contains(from) || down.contains(to);
  }

  /// Runs a task on the network's only thread.
  void after(long nanos, Runnable task) {
    var _ = thread.schedule(task, nanos, TimeUnit.NANOSECONDS);
  }

  void reset(Predicate<Relay.Stream> which) {
    after(0, () -> streams.stream().filter(which).forEach(Relay.Stream::reset));
  }

  /// Resets the streams that have lost messages, where messages get through again.
  void resetBroken() {
    reset(each -> each.isBroken() && !loses(each.from, each.to) && !loses(each.to, each.from));
  }

  void heal() {
    links.clear();
    resetBroken();
  }

  @Override
  public void close() {
    thread.shutdownNow();
  }
}
