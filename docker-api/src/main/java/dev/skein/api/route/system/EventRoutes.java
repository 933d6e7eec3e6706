package dev.skein.api.route.system;

import static dev.skein.api.http.ApiException.badRequest;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import com.google.protobuf.Timestamp;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.operation.Queries;
import dev.skein.api.route.container.ContainerFilters;
import dev.skein.model.Times;
import dev.skein.proto.v1.ContainersGrpc;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.EventsRequest;
import dev.skein.proto.v1.Filter;
import io.grpc.Context;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// `/events`: changes to the swarm's objects and this node's containers, as a stream of JSON
/// objects. Besides Docker's parameters, `afterIndex` resumes after the event with that `index`.
public final class EventRoutes {
  private static final long NANOS_PER_SECOND = 1_000_000_000;
  private static final Timestamp LONG_PAST = Timestamp.newBuilder().setSeconds(1).build();
  private static final Pattern INDEX = Pattern.compile("[0-9]{1,18}");

  private static final long LOOK_AGAIN_MS = 200;

  private final ControlClient control;
  private final LocalNode node;
  private final InstantSource clock;

  public EventRoutes(ControlClient control, LocalNode node, InstantSource clock) {
    this.control = control;
    this.node = node;
    this.clock = clock;
  }

  public List<Route> routes() {
    return List.of(Route.of("GET", "/events", this::stream));
  }

  private Response stream(Request request) throws StatusException, InterruptedException {
    var events = EventsRequest.newBuilder().addAllFilters(Queries.filters(request));
    var since = Queries.time(request, "since");
    if (since != null) {
      events.setSince(since);
    }
    var until = Queries.time(request, "until");
    if (until != null) {
      events.setUntil(until);
    }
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
    // Skein's own client gets the refusal, so that it can ask a manager.
    if (!request.isDockers()
        || (node.info().getControlAvailable() && !isAboutContainers(events.build()))) {
      refuseEarly(events.build());
    }
    Response.Body swarm =
        sink -> {
          if (awaitManager(until)) {
            var all = new SwarmEvents(control, events.build(), clock);
            for (var event = all.read(); event != null; event = all.read()) {
              write(event, sink);
            }
          }
        };
    return new Response.Stream(
        "application/json", request.isDockers() ? withContainers(events.build(), swarm) : swarm);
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

  /// Returns when all have ended, or one has failed; the request's end then cancels the others.
  private static void writeAll(List<Response.Body> bodies, Response.Sink sink)
      throws InterruptedException, ExecutionException {
    var writers =
        new ExecutorCompletionService<Response.Body>(
            Context.currentContextExecutor(Thread::startVirtualThread));
    for (var body : bodies) {
      var _ =
          writers.submit(
              () -> {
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
        write(event, sink);
      }
    }
  }

  private static void write(Event event, Response.Sink sink)
      throws IOException, InterruptedException {
    sink.write((json(event) + "\n").getBytes(UTF_8));
  }

  /// Waits until this node is a manager: other nodes have no events of the swarm.
  ///
  /// @return false if the client goes or the stream's end time passes first
  private boolean awaitManager(@Nullable Timestamp until) throws InterruptedException {
    var gone = new CountDownLatch(1);
    Context.current().addListener(context -> gone.countDown(), Runnable::run);
    while (!node.info().getControlAvailable()) {
      var isOver = until != null && !clock.instant().isBefore(Times.instant(until));
      if (isOver || gone.await(LOOK_AGAIN_MS, TimeUnit.MILLISECONDS)) {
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

  private static JsonObject json(Event event) {
    var attributes = new JsonObject();
    event.getAttributesMap().forEach(attributes::addProperty);
    var actor = new JsonObject();
    actor.addProperty("ID", event.getActorId());
    actor.add("Attributes", attributes);
    var json = new JsonObject();
    json.addProperty("Type", event.getType());
    json.addProperty("Action", event.getAction());
    json.add("Actor", actor);
    var isLocal = event.getType().equals("container");
    json.addProperty("scope", isLocal ? "local" : "swarm");
    if (isLocal) {
      // Older clients read these.
      json.addProperty("status", event.getAction());
      json.addProperty("id", event.getActorId());
      json.addProperty("from", event.getAttributesOrDefault("image", ""));
    }
    var time = event.getTime();
    json.addProperty("time", time.getSeconds());
    json.addProperty("timeNano", time.getSeconds() * NANOS_PER_SECOND + time.getNanos());
    json.addProperty("index", event.getIndex());
    return json;
  }
}
