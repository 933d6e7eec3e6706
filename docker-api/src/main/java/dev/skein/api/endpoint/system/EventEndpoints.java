package dev.skein.api.endpoint.system;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Timestamp;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.endpoint.container.ContainerFilters;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.ContainersGrpc;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventLine;
import dev.skein.proto.v1.EventsRequest;
import dev.skein.proto.v1.Filter;
import io.grpc.Context;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// `/events`: changes to the swarm's objects and this node's containers, as a stream of JSON
/// objects. Besides Docker's parameters, `afterIndex` resumes after the event with that `index`.
public record EventEndpoints(ControlClient control, LocalNode node, InstantSource clock) {
  private static final long NANOS_PER_SECOND = 1_000_000_000;
  private static final Timestamp LONG_PAST = Timestamp.newBuilder().setSeconds(1).build();
  private static final Pattern INDEX = Pattern.compile("[0-9]{1,18}");

  private static final Duration LOOK_AGAIN = Duration.ofMillis(200);

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /events?filters&since&until&afterIndex", "system.events", VIEW)
            .forDocker(Quirk.ADDS_CONTAINER_EVENTS)
            .answers(ReplyFormat.lines(EventLine.class), this::stream));
  }

  private Response.Body stream(ApiRequest<?> request) throws StatusException, InterruptedException {
    var events = EventsRequest.newBuilder().addAllFilters(request.filters());
    var since = request.time("since");
    var until = request.time("until");
    Optional.ofNullable(since).ifPresent(events::setSince);
    Optional.ofNullable(until).ifPresent(events::setUntil);
    var afterIndex = request.query("afterIndex");
    if (afterIndex != null) {
      if (!INDEX.matcher(afterIndex).matches()) {
        throw badRequest("invalid 'afterIndex' value '" + afterIndex + "', expected a number");
      }
      events.setAfterIndex(Long.parseLong(afterIndex));
    }
    if (since != null && until != null && Times.instant(since).isAfter(Times.instant(until))) {
      throw badRequest("'since' is after 'until': swap them");
    }
    var isForDocker = request.has(Quirk.ADDS_CONTAINER_EVENTS) && ADMIN.isGranted();
    // Skein's own client gets the refusal, so that it can ask a manager.
    if (!isForDocker || (node.info().getControlAvailable() && !isAboutContainers(events.build()))) {
      refuseEarly(events.build());
    }
    Response.Body swarm =
        sink -> {
          if (awaitManager(until)) {
            var all = new SwarmEventReader(control, events.build(), clock);
            for (var event = all.read(); event != null; event = all.read()) {
              sink.write(line(event));
            }
          }
        };
    return isForDocker ? withContainers(events.build(), swarm) : swarm;
  }

  /// Adds the events of this node's containers. These alone need no leader.
  private Response.Body withContainers(EventsRequest events, Response.Body swarm)
      throws StatusException, InterruptedException {
    var local = node.local();
    if (local == null) {
      return swarm;
    }
    var happened = ContainersGrpc.newBlockingV2Stub(local).events(events);
    happened.read();
    Response.Body containers =
        sink -> copy(happened, ContainerFilters.ofEvents(events.getFiltersList()), sink);
    return isAboutContainers(events)
        ? containers
        : sink -> writeAll(List.of(containers, swarm), sink);
  }

  private static boolean isAboutContainers(EventsRequest events) {
    return events
        .getFiltersList()
        .contains(Filter.newBuilder().setName("type").addValues("container").build());
  }

  /// Returns when all bodies have ended, or one has failed. The request's end then cancels the
  /// others.
  private static void writeAll(List<Response.Body> bodies, Response.Sink sink)
      throws InterruptedException, ExecutionException {
    var writers =
        new ExecutorCompletionService<Response.Body>(
            Context.currentContextExecutor(Thread::startVirtualThread));
    for (var body : bodies) {
      var _ =
          writers.submit(() -> {
            body.writeTo(sink);
            return body;
          });
    }
    for (var left = bodies.size(); left > 0; left--) {
      writers.take().get();
    }
  }

  private static void copy(
      BlockingClientCall<?, Event> events, Predicate<Event> wanted, Response.Sink sink)
      throws StatusException, InterruptedException, IOException {
    for (var event = events.read(); event != null; event = events.read()) {
      if (wanted.test(event)) {
        sink.write(line(event));
      }
    }
  }

  /// Waits until this node is a manager: other nodes have no events of the swarm.
  ///
  /// @return false if the client goes or the stream's end time passes first
  private boolean awaitManager(@Nullable Timestamp until) throws InterruptedException {
    while (!node.info().getControlAvailable()) {
      var isOver = until != null && !clock.instant().isBefore(Times.instant(until));
      if (isOver || ClientIdentity.leavesWithin(LOOK_AGAIN)) {
        return false;
      }
    }
    return true;
  }

  /// Lets the managers refuse a request before the stream's headers are sent. Asks for events until
  /// a time long past: that call ends or fails at once.
  private void refuseEarly(EventsRequest events) throws StatusException, InterruptedException {
    var past = control.call().events(events.toBuilder().setUntil(LONG_PAST).build());
    while (past.read() != null) {
      // No events are expected; drop any.
    }
  }

  private static byte[] line(Event event) {
    var time = event.getTime();
    var line =
        EventLine.newBuilder()
            .setType(event.getType())
            .setAction(event.getAction())
            .setScope("swarm")
            .setTime(time.getSeconds())
            .setTimeNano(time.getSeconds() * NANOS_PER_SECOND + time.getNanos())
            .setIndex(event.getIndex());
    line.getActorBuilder().setId(event.getActorId()).putAllAttributes(event.getAttributesMap());
    if (event.getType().equals("container")) {
      line.setScope("local").setStatus(event.getAction()).setId(event.getActorId());
      line.setFrom(event.getAttributesOrDefault("image", ""));
    }
    return ReplyFormat.line(line.build());
  }
}
