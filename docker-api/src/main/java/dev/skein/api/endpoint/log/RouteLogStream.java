package dev.skein.api.endpoint.log;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.INSPECT;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.common.time.Times;
import dev.skein.model.log.RequestFilters;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.RequestFilter;
import dev.skein.proto.v1.RouteLogLine;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.Optional;

/// `/skein/v1/routes/logs`: the requests of a route from all nodes, one [RouteLogLine] per line.
///
/// A follower makes two calls to the leader. The first gets the past in order of time, with the
/// positions at which the nodes stopped reading. The second continues from those positions.
public record RouteLogStream(ControlClient control, InstantSource clock) {
  private static final String PATH =
      "/skein/v1/routes/logs?route&since&until&status&slower&id&grep&ignoreCase&tail&follow";

  /// `route` is `HOST[/PATH]` or a URL, `status` a list such as `404,5xx`, and `slower` a duration
  /// such as `1s`. `tail` counts the requests of all nodes together, and defaults to `all`.
  public Operation<?, ?> operation() {
    return Operation.operation("GET " + PATH, "route.logs", INSPECT)
        .answers(ReplyFormat.lines(RouteLogLine.class), this::search);
  }

  private Response.Body search(ApiRequest<?> request) throws StatusException, InterruptedException {
    var tail = LogStream.tail(request);
    if (tail > RequestFilters.TAIL_MAX) {
      throw badRequest(
          "tail can be at most %d: use all, or a time range".formatted(RequestFilters.TAIL_MAX));
    }
    var follows = request.flag("follow");
    // One more request tells whether the tail leaves any out.
    var options = options(request).setTail(tail > 0 ? tail + 1 : tail);
    if (follows && options.hasUntil()) {
      throw badRequest("follow and until do not go together");
    }
    var search = LogsRequest.newBuilder().setRequests(filter(request)).setOptions(options).build();
    var began = Times.timestamp(clock.instant());
    var past = new ServiceLogReader(control, search);
    past.awaitFound();
    return sink -> {
      var lines = new RouteLogLines(sink);
      try {
        var positions = lines.writePast(past, (int) tail);
        if (follows) {
          options.setFollow(true).setTail(-1).addAllPositions(positions);
          if (tail >= 0 && Times.compare(options.getSince(), began) < 0) {
            // A node that returns later must not send its whole log.
            options.setSince(began);
          }
          var rest = search.toBuilder().setOptions(options).setResumed(true);
          lines.writeNew(new ServiceLogReader(control, rest.build()));
        }
      } catch (StatusException e) {
        // The status line is sent, so report the error in the stream.
        var error = RouteLogLine.newBuilder().setError(ErrorResponses.message(e.getStatus()));
        sink.write(ReplyFormat.line(error.build()));
      }
    };
  }

  private static LogOptions.Builder options(ApiRequest<?> request) {
    var options = LogOptions.newBuilder().setStdout(true);
    Optional.ofNullable(request.time("since")).ifPresent(options::setSince);
    Optional.ofNullable(request.time("until")).ifPresent(options::setUntil);
    if (options.hasUntil() && Times.compare(options.getSince(), options.getUntil()) > 0) {
      throw badRequest("'since' is after 'until': swap them");
    }
    options
        .getPatternBuilder()
        .setText(request.query("grep", ""))
        .setIgnoreCase(request.flag("ignoreCase"));
    return options;
  }

  private static RequestFilter filter(ApiRequest<?> request) {
    try {
      var filter = RequestFilters.parseAddress(request.query("route", ""));
      Optional.ofNullable(request.query("status"))
          .map(RequestFilters::parseStatuses)
          .ifPresent(filter::addAllStatuses);
      Optional.ofNullable(request.query("id"))
          .map(RequestFilters::parseId)
          .ifPresent(filter::setRequestId);
      request.duration("slower").map(Times::proto).ifPresent(filter::setSlower);
      return filter.build();
    } catch (IllegalArgumentException e) {
      throw badRequest(String.valueOf(e.getMessage()));
    }
  }
}
