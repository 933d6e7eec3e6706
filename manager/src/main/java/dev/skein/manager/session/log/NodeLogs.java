package dev.skein.manager.session.log;

import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.PublishLogsMessage;
import io.grpc.Status;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// One node's logs for one call. Lines are taken in on the thread of the node's stream; the
/// dispatcher's thread owns the rest.
final class NodeLogs {

  /// Maximum lines and bytes in one message: several times what agents send.
  static final int LINES_MAX = 1_024;

  static final int MESSAGE_BYTES_MAX = 1 << 20;

  /// Maximum characters of a node's warning.
  private static final int WARNING_CHARS = 4_096;

  /// Maximum tasks that one node's search finds: several times what a node has and keeps.
  private static final int FOUND_MAX = 50_000;

  private static final Pattern WORD = Pattern.compile("[A-Za-z0-9_.-]{0,128}");

  final String id;
  final LogCall call;
  final String nodeId;
  final String nodeName;
  final LogMerge.Source lines;

  /// The source of each asked task's lines, by task id; complete before the node is asked.
  final Map<String, LogLineOrigin> sources = new HashMap<>();

  /// The same for the other tasks that a search has found; empty if the client may not read one.
  private final Map<String, Optional<LogLineOrigin>> found = new HashMap<>();

  /// When the node must have begun to publish.
  final Instant deadline;

  boolean publishing;
  private boolean closed;

  /// Whether the node turned out to have no request log.
  private boolean isOutdated;

  /// @param id the subscription's id
  /// @param nodeName for messages
  NodeLogs(String id, LogCall call, String nodeId, String nodeName, Instant deadline) {
    this.id = id;
    this.call = call;
    this.nodeId = nodeId;
    this.nodeName = nodeName;
    this.lines = call.merge.open(nodeName);
    this.deadline = deadline;
  }

  /// The tasks that the node was asked for, in a message.
  String tasks() {
    return sources.size() == 1 ? "1 task" : sources.size() + " tasks";
  }

  /// Tells the client that this node's lines are missing. That is a failure, unless the node is not
  /// known to have any.
  void tellMissing(String why) {
    var requests = call.target.requests();
    if (requests != null && ((publishing && !isOutdated) || requests.isServedBy(nodeId))) {
      call.client.warn("node %s %s: its requests are missing".formatted(nodeName, why));
    } else if (requests != null || (sources.isEmpty() && !publishing)) {
      call.client.notice("node %s %s: any logs that it keeps are missing".formatted(nodeName, why));
    } else {
      var which = sources.isEmpty() ? "former tasks" : tasks();
      call.client.warn("node %s %s: the logs of %s are missing".formatted(nodeName, why, which));
    }
  }

  /// Takes no more lines, because the node may be asked for them again.
  synchronized void close() {
    closed = true;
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
    var requests = call.target.requests();
    if (requests != null) {
      return takeRequests(requests, message, more);
    }
    var refusal = call.target.search() == null ? null : takeSearch(message);
    if (refusal != null) {
      return refusal;
    }
    var named = new ArrayList<LogLine>(message.getLinesCount());
    for (var line : message.getLinesList()) {
      var source = source(line.getTaskId());
      if (!isKnown(line.getTaskId())) {
        return Status.PERMISSION_DENIED.withDescription("not a task that was asked for");
      }
      if (!ReportSanitizer.isTime(line.getTimestamp())) {
        return Status.INVALID_ARGUMENT.withDescription("a line without a time");
      }
      source.ifPresent(origin -> named.add(origin.name(line, nodeId)));
    }
    if (!message.getStartsList().stream().allMatch(it -> isKnown(it.getTaskId()))) {
      return Status.PERMISSION_DENIED.withDescription("not a task that was asked for");
    }
    var starts =
        message.getStartsList().stream().filter(it -> source(it.getTaskId()).isPresent()).toList();
    pass(message, starts, named, more);
    return null;
  }

  private @Nullable Status takeRequests(
      RouteLogTarget requests, PublishLogsMessage message, Runnable more) {
    if (!message.getSearchesRequests() && !isOutdated) {
      isOutdated = true;
      tellMissing("runs release " + FeatureLevels.PREVIOUS_RELEASE);
    }
    var logIds =
        Stream.concat(
            message.getLinesList().stream().map(LogLine::getTaskId),
            message.getStartsList().stream().map(LogPosition::getTaskId));
    if (!logIds.allMatch(logId -> RouteLogTarget.isLogOf(nodeId, logId))) {
      return Status.PERMISSION_DENIED.withDescription("not a request log of this node");
    }
    var named = new ArrayList<LogLine>(message.getLinesCount());
    for (var line : message.getLinesList()) {
      if (!ReportSanitizer.isTime(line.getTimestamp())) {
        return Status.INVALID_ARGUMENT.withDescription("a line without a time");
      }
      if (requests.admits(line)) {
        named.add(requests.withNames(line, nodeName));
      }
    }
    if (!named.isEmpty()) {
      call.found();
    }
    pass(message, message.getStartsList(), named, more);
    return null;
  }

  private void pass(
      PublishLogsMessage message, List<LogPosition> starts, List<LogLine> named, Runnable more) {
    starts.forEach(call.positions::add);
    named.forEach(call.positions::add);
    if (!message.getWarning().isEmpty() || !message.getNotice().isEmpty() || !starts.isEmpty()) {
      // A node that reads its request log doesn't know its own name.
      var prefix = call.target.requests() == null ? "" : "node " + nodeName + " ";
      var told =
          LogsResponse.newBuilder()
              .setWarning(sanitize(prefix, message.getWarning()))
              .setNotice(sanitize(prefix, message.getNotice()))
              .addAllStarts(starts);
      // Ask for more only once this is sent, or a node could fill the memory with such messages.
      call.client.add(told.build(), named.isEmpty() ? more : () -> {});
      call.client.flush();
      if (named.isEmpty()) {
        return;
      }
    }
    call.merge.add(lines, named, more);
  }

  private static String sanitize(String prefix, String text) {
    return text.isEmpty()
        ? ""
        : prefix + new ReportSanitizer().line("warning", text, WARNING_CHARS);
  }

  /// Notes the tasks that the node has found, or returns why its lines are refused.
  private @Nullable Status takeSearch(PublishLogsMessage message) {
    call.heard(nodeId);
    for (var origin : message.getOriginsList()) {
      var words = Stream.of(origin.getTaskId(), origin.getServiceId(), origin.getServiceName());
      if (found.size() >= FOUND_MAX || !words.allMatch(WORD.asMatchPredicate())) {
        return Status.INVALID_ARGUMENT.withDescription("too many tasks, or an invalid name");
      }
      var source =
          LogLineOrigin.of(
              origin.getServiceId(), origin.getServiceName(), origin.getSlot(), nodeId);
      var admitted = call.target.admit(origin);
      found.put(origin.getTaskId(), admitted ? Optional.of(source) : Optional.empty());
      if (admitted) {
        call.found();
      }
    }
    return null;
  }

  private boolean isKnown(String taskId) {
    return sources.containsKey(taskId) || found.containsKey(taskId);
  }

  private Optional<LogLineOrigin> source(String taskId) {
    return Optional.ofNullable(sources.get(taskId))
        .or(() -> found.getOrDefault(taskId, Optional.empty()));
  }
}
