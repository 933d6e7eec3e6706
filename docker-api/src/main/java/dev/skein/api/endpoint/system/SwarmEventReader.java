package dev.skein.api.endpoint.system;

import dev.skein.api.backend.ControlClient;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/// Reads the swarm's events from one leader after the other, each event once. Fails if a new leader
/// no longer has the events in between. Owned by one thread.
final class SwarmEventReader {
  private final ControlClient control;
  private final EventsRequest request;
  private final InstantSource clock;
  private @Nullable BlockingClientCall<?, Event> call;

  // All events up to `complete` were read, and `begun` more of the next index. The present call
  // repeats the first `repeated` of these.
  private long complete;
  private int begun;
  private int repeated;

  SwarmEventReader(ControlClient control, EventsRequest request, InstantSource clock) {
    this.clock = clock;
    this.control = control;
    this.request = request;
    complete = request.getAfterIndex();
  }

  /// Waits for the next event, also while there is no leader; null at the end.
  @Nullable Event read() throws StatusException, InterruptedException {
    while (true) {
      try {
        if (call == null) {
          repeated = begun;
          call =
              control.stream()
                  .events(request.toBuilder().setAfterIndex(complete).setProgress(true).build());
        }
        var event = call.read();
        if (event == null || isNew(event)) {
          return event;
        }
      } catch (StatusException e) {
        call = null;
        if (!mayGoOn() || !control.awaitRetry(e.getStatus())) {
          throw e;
        }
      }
    }
  }

  /// A stream can't be resumed until the leader has reported its position. And a client does not
  /// wait for a leader beyond the end that it has named.
  private boolean mayGoOn() {
    return (complete > 0 || request.hasSince())
        && (!request.hasUntil() || clock.instant().isBefore(Times.instant(request.getUntil())));
  }

  private boolean isNew(Event event) {
    var isProgress = event.getType().isEmpty();
    var passed = isProgress ? event.getIndex() : event.getIndex() - 1;
    if (passed > complete) {
      complete = passed;
      begun = 0;
      repeated = 0;
    }
    if (isProgress) {
      return false;
    }
    if (repeated > 0) {
      repeated--;
      return false;
    }
    begun++;
    return true;
  }
}
