package dev.skein.api.endpoint.log;

import dev.skein.api.http.Response;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.log.LogPositions;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.RouteLogLine;
import io.grpc.StatusException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Writes the leader's responses about a route as [RouteLogLine]s. Owned by one thread.
final class RouteLogLines {
  private static final int CHUNK_BYTES = 64 << 10;
  private static final int REMARKS_MAX = 1_000;

  private final Response.Sink sink;

  /// The warnings and notices of the first call, which the second would repeat.
  private final Set<RouteLogLine> pastRemarks = new HashSet<>();

  RouteLogLines(Response.Sink sink) {
    this.sink = sink;
  }

  /// Writes the result of a search, and returns the positions at which a follower continues.
  ///
  /// @param tail how many of the last requests to write; negative for all
  List<LogPosition> writePast(ServiceLogReader search, int tail)
      throws IOException, StatusException, InterruptedException {
    var positions = new LogPositions();
    var ends = new LogPositions();
    var last = new ArrayDeque<LogLine>();
    var isTruncated = false;
    for (var part = search.read(); part != null; part = search.read()) {
      part.getStartsList().forEach(ends::add);
      // These count if a node is lost before it reports its end.
      part.getLinesList().forEach(positions::add);
      for (var remark : remarks(part)) {
        if (pastRemarks.size() < REMARKS_MAX) {
          pastRemarks.add(remark);
        }
        sink.write(ReplyFormat.line(remark));
      }
      if (tail < 0) {
        write(part.getLinesList());
      } else {
        last.addAll(part.getLinesList());
        for (; last.size() > tail; last.remove()) {
          isTruncated = true;
        }
      }
    }
    if (isTruncated) {
      sink.write(ReplyFormat.line(RouteLogLine.newBuilder().setTruncated(true).build()));
    }
    write(last);
    ends.of(_ -> true).forEach(positions::add);
    return positions.of(_ -> true);
  }

  /// Writes requests as they arrive, until the client disconnects.
  void writeNew(ServiceLogReader follower)
      throws IOException, StatusException, InterruptedException {
    for (var part = follower.read(); part != null; part = follower.read()) {
      for (var remark : remarks(part)) {
        if (!pastRemarks.remove(remark)) {
          sink.write(ReplyFormat.line(remark));
        }
      }
      write(part.getLinesList());
    }
  }

  private static List<RouteLogLine> remarks(LogsResponse part) {
    var warning = RouteLogLine.newBuilder().setWarning(part.getWarning()).build();
    var notice = RouteLogLine.newBuilder().setNotice(part.getNotice()).build();
    return List.of(warning, notice).stream()
        .filter(remark -> !remark.getWarning().isEmpty() || !remark.getNotice().isEmpty())
        .toList();
  }

  private void write(Collection<LogLine> lines) throws IOException, InterruptedException {
    var chunk = new ByteArrayOutputStream();
    for (var line : lines) {
      chunk.writeBytes(
          ReplyFormat.line(RouteLogLine.newBuilder().setRequest(line.getRequest()).build()));
      if (chunk.size() >= CHUNK_BYTES) {
        sink.write(chunk.toByteArray());
        chunk.reset();
      }
    }
    if (chunk.size() > 0) {
      sink.write(chunk.toByteArray());
    }
  }
}
