package dev.skein.worker.engine;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import dev.skein.worker.local.BlockingCalls;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/// What happens to this node's containers. Thread-safe.
final class ContainerEvents {
  /// Past events that are kept, as by Docker.
  private static final int KEPT = 256;

  /// A reader that is further behind gets an error.
  private static final int BACKLOG_MAX = 4096;

  private final InstantSource clock;
  private final Deque<Event> past = new ArrayDeque<>();
  private final List<Consumer<Event>> readers = new CopyOnWriteArrayList<>();
  private final List<Consumer<Event>> waiters = new CopyOnWriteArrayList<>();

  /// Ends a subscription.
  interface Subscription extends AutoCloseable {
    @Override
    void close();
  }

  ContainerEvents(InstantSource clock) {
    this.clock = clock;
  }

  void publish(ContainerInfo container, String action) {
    publish(container, action, Map.of());
  }

  synchronized void publish(ContainerInfo container, String action, Map<String, String> details) {
    var event = event(container, action, details);
    if (past.size() == KEPT) {
      past.removeFirst();
    }
    past.addLast(event);
    waiters.forEach(waiter -> waiter.accept(event));
    readers.forEach(reader -> reader.accept(event));
  }

  /// Repeats an earlier daemon's event, only to the container's waiters.
  synchronized void repeat(ContainerInfo container, String action, Map<String, String> details) {
    waiters.forEach(waiter -> waiter.accept(event(container, action, details)));
  }

  private Event event(ContainerInfo container, String action, Map<String, String> details) {
    return Event.newBuilder()
        .setType("container")
        .setAction(action)
        .setActorId(container.getId())
        .setTime(Times.timestamp(clock.instant()))
        .putAllAttributes(container.getConfig().getLabelsMap())
        .putAttributes("name", container.getName().substring(1))
        .putAttributes("image", container.getConfig().getImage())
        .putAllAttributes(details)
        .build();
  }

  /// @param listener runs on the publisher's thread, so it must be quick
  Subscription subscribe(String containerId, Consumer<Event> listener) {
    Consumer<Event> waiter =
        event -> {
          if (event.getActorId().equals(containerId)) {
            listener.accept(event);
          }
        };
    waiters.add(waiter);
    return () -> waiters.remove(waiter);
  }

  private synchronized Subscription subscribe(Consumer<Event> listener, boolean withPast) {
    if (withPast) {
      past.forEach(listener);
    }
    readers.add(listener);
    return () -> readers.remove(listener);
  }

  /// Sends an empty event, then those of the request's time.
  void stream(EventsRequest request, BlockingCalls.Sink<Event> sink)
      throws InterruptedException, IOException {
    var since = Times.instant(request.getSince());
    var until = request.hasUntil() ? Times.instant(request.getUntil()) : Instant.MAX;
    var backlog = new LinkedBlockingQueue<Event>(BACKLOG_MAX);
    var lost = new AtomicBoolean();
    try (var _ =
        subscribe(
            event -> lost.compareAndSet(false, !backlog.offer(event)),
            request.hasSince() || request.hasUntil())) {
      sink.send(Event.getDefaultInstance());
      while (!lost.get()) {
        var left = TimeUnit.NANOSECONDS.convert(Duration.between(clock.instant(), until));
        var event = backlog.poll(left, TimeUnit.NANOSECONDS);
        if (event == null || Times.instant(event.getTime()).isAfter(until)) {
          return;
        }
        if (!Times.instant(event.getTime()).isBefore(since)) {
          sink.send(event);
        }
      }
      throw new IOException("events were lost: the client reads too slowly");
    }
  }
}
