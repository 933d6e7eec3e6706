package dev.skein.manager.control;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.query.EventFilter;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.ServerStream;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.concurrent.TimeUnit;

/// Sends the events that one request asks for, until the request's end time or its cancellation.
final class EventStream {
  private static final int EVENTS_PER_BATCH = 256;

  private final EventLog events;
  private final InstantSource clock;
  private final EventsRequest request;
  private final EventFilter filter;

  EventStream(EventLog events, InstantSource clock, EventsRequest request) throws StatusException {
    this.events = events;
    this.clock = clock;
    this.request = request;
    filter = new EventFilter(request);
  }

  void send(ReadScope scope, ServerStream<Event> stream)
      throws StatusException, InterruptedException {
    // Without a start, the stream begins after the latest committed entry.
    var cursor = cursor(scope.state().index());
    var told = 0L;
    while (!stream.isCancelled()) {
      if (events.isClosed()) {
        throw StreamRunner.stopping();
      }
      var passed = cursor.passed();
      if (request.getProgress() && passed > told) {
        told = passed;
        stream.send(Event.newBuilder().setIndex(passed).build());
      }
      // Kept events are sent even after the end time. Then an empty batch ends the stream.
      var left = TimeUnit.NANOSECONDS.convert(clock.instant().until(filter.until()));
      var batch = cursor.next(EVENTS_PER_BATCH, Math.clamp(left, 0, EventLog.LOOK_NANOS));
      if (batch.isEmpty() && left <= 0) {
        return;
      }
      for (var event : batch) {
        var shown = scope.shown(event);
        if (shown != null && filter.includes(shown)) {
          stream.send(shown);
        }
      }
    }
  }

  private EventLog.Cursor cursor(long now) throws Rejection {
    if (request.getAfterIndex() > 0) {
      return events.after(request.getAfterIndex());
    }
    return request.hasSince() ? events.fromOldest() : events.from(now);
  }
}
