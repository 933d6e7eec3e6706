package dev.skein.worker.agent.log.request;

import dev.skein.ingress.requestlog.RequestLogFiles;
import dev.skein.ingress.requestlog.RequestLogFiles.Segment;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LoggedRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/// The segments that one proxy process wrote for one service. Its lines are in order of time.
///
/// @param id `NODE_ID/SERVICE_ID/WRITER`, which names the log in lines and positions
/// @param segments the oldest first; not empty
record WriterLog(String id, String serviceId, List<Segment> segments) {

  /// Lists the logs of all services.
  static List<WriterLog> list(RequestLogFiles files, String nodeId) throws IOException {
    var logs = new ArrayList<WriterLog>();
    for (var serviceId : files.serviceIds()) {
      files.segments(serviceId).stream()
          .collect(Collectors.groupingBy(Segment::writer))
          .forEach((writer, segments) ->
              logs.add(
                  new WriterLog(String.join("/", nodeId, serviceId, writer), serviceId, segments)));
    }
    return logs;
  }

  /// Identifies a segment in positions.
  static long number(Segment segment) {
    var first = segment.first();
    return first.getEpochSecond() * 1_000_000 + first.getNano() / 1_000;
  }

  LogPosition position(Segment segment, long offset) {
    return LogPosition.newBuilder()
        .setTaskId(id)
        .setSegment(number(segment))
        .setOffset(offset)
        .build();
  }

  LogLine line(Segment segment, long endOffset, LoggedRequest request) {
    return LogLine.newBuilder()
        .setTaskId(id)
        .setServiceId(serviceId)
        .setTimestamp(request.getTime())
        .setRequest(request)
        .setSegment(number(segment))
        .setEndOffset(endOffset)
        .build();
  }
}
