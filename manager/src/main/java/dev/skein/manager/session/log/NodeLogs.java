package dev.skein.manager.session.log;

import com.google.protobuf.Timestamp;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.PublishLogsMessage;
import io.grpc.Status;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One node's logs for one call. Lines are taken in on the thread of the node's stream; the
/// dispatcher's thread owns the rest.
final class NodeLogs {

  /// Maximum lines and bytes in one message: several times what agents send.
  static final int LINES_MAX = 1_024;

  static final int MESSAGE_BYTES_MAX = 1 << 20;

  /// Maximum characters of a node's warning.
  private static final int WARNING_CHARS = 4_096;

  final String id;
  final LogCall call;
  final String nodeId;
  final LogMerge.Source lines;

  /// The source of each task's lines, by task id; complete before the node is asked.
  final Map<String, LogLineOrigin> sources = new HashMap<>();

  /// When the node must have begun to publish.
  final Instant deadline;

  boolean publishing;
  private volatile @Nullable Timestamp last;
  private boolean closed;

  /// @param id the subscription's id
  /// @param nodeName for messages
  NodeLogs(String id, LogCall call, String nodeId, String nodeName, Instant deadline) {
    this.id = id;
    this.call = call;
    this.nodeId = nodeId;
    this.lines = call.merge.open(nodeName);
    this.deadline = deadline;
  }

  /// Takes no more lines, because the node may be asked for them again.
  synchronized void close() {
    closed = true;
  }

  /// The time of the last complete line that came without a position, or null.
  @Nullable Timestamp last() {
    return last;
  }

  /// Passes published lines on to the client.
  ///
  /// @param more asks the node for more
  /// @return why the message was refused, or null
  synchronized @Nullable Status take(PublishLogsMessage message, Runnable more) {
    if (closed) {
      return Status.NOT_FOUND.withDescription("nobody asks for these logs any more");
    }
    if (message.getLinesCount() > LINES_MAX || message.getSerializedSize() > MESSAGE_BYTES_MAX) {
      return Status.INVALID_ARGUMENT.withDescription(
          "%d lines in %d bytes; one message may have %d lines in %d bytes"
              .formatted(
                  message.getLinesCount(),
                  message.getSerializedSize(),
                  LINES_MAX,
                  MESSAGE_BYTES_MAX));
    }
    var named = new ArrayList<LogLine>(message.getLinesCount());
    for (var line : message.getLinesList()) {
      var source = sources.get(line.getTaskId());
      if (source == null) {
        return Status.PERMISSION_DENIED.withDescription("not a task that was asked for");
      }
      if (!ReportSanitizer.isTime(line.getTimestamp())) {
        return Status.INVALID_ARGUMENT.withDescription("a line without a time");
      }
      if (!line.getPartial() && !line.hasEndOffset()) {
        last = line.getTimestamp();
      }
      named.add(source.name(line, nodeId));
    }
    if (!message.getStartsList().stream().allMatch(it -> sources.containsKey(it.getTaskId()))) {
      return Status.PERMISSION_DENIED.withDescription("not a task that was asked for");
    }
    message.getStartsList().forEach(call.positions::add);
    named.forEach(call.positions::add);
    if (!message.getWarning().isEmpty() || message.getStartsCount() > 0) {
      var told =
          LogsResponse.newBuilder()
              .setWarning(
                  new ReportSanitizer().line("warning", message.getWarning(), WARNING_CHARS))
              .addAllStarts(message.getStartsList());
      // Ask for more only once this is sent, or a node could fill the memory with such messages.
      call.client.add(told.build(), named.isEmpty() ? more : () -> {});
      call.client.flush();
      if (named.isEmpty()) {
        return null;
      }
    }
    call.merge.add(lines, named, more);
    return null;
  }
}
