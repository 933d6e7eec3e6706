package dev.skein.api.endpoint.log;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.INSPECT;
import static dev.skein.api.operation.Operation.operation;
import static java.util.Objects.requireNonNullElse;

import com.google.protobuf.ByteString;
import com.google.protobuf.Timestamp;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.proto.v1.GetResponse;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogSearch;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.ObjectKind;
import io.grpc.StatusException;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// `/services/{id}/logs` and `/tasks/{id}/logs`, in Docker's frames: a byte for the stream, three
/// zeros, the length as a big-endian 32-bit integer, and one line with its newline ([LineFrames]).
///
/// Warnings about missing lines come last, in one frame of stream 3, where Docker's client stops
/// with an error. With `warnings=1` each is sent at once. With `names=1` the details include the
/// task's name, and a follower gets lines that stay unfinished. With `notices=1`, frames of stream
/// 4 tell what is no failure, and tell a follower each warning when it arises.
///
/// `/skein/v1/logs` answers in the same frames. It searches: it also reads the logs of tasks and
/// services that are gone, and the nodes send only the lines that match.
public record LogStream(ControlClient control) {
  public static final byte STDOUT = 1;
  public static final byte STDERR = 2;
  public static final byte SYSTEM_ERROR = 3;

  /// The query parameters of all logs.
  public static final String OPTIONS = "?follow&tail&stdout&stderr&since&until&timestamps";

  private static final String FRAMED = "application/vnd.docker.multiplexed-stream";
  private static final String RAW = "application/vnd.docker.raw-stream";

  /// The response with a log, or with a command's output.
  public static final ReplyFormat<Response> FRAMES = ReplyFormat.bytes(FRAMED, RAW);

  private static final String TASK_OPTIONS = OPTIONS + "&details&names&warnings&notices";
  private static final byte NOTICE = 4;
  private static final int FRAME_HEADER_BYTES = 8;
  private static final int MAX_WARNINGS = 100;
  private static final Pattern TAIL = Pattern.compile("-?[0-9]{1,9}");

  /// The operation at a path whose parameter `id` names an object of this kind.
  public Operation<?, ?> declared(ObjectKind kind, String path, String action) {
    return operation("GET " + path + TASK_OPTIONS, action, INSPECT)
        .forDocker(Quirk.UNFRAMES_TERMINAL_LOGS)
        .answers(FRAMES, request -> read(kind, request));
  }

  /// The search. `sources` are services and tasks with commas between them, as in [LogSearch], and
  /// `grep` is a pattern in RE2's syntax.
  public Operation<?, ?> search() {
    var path = "/skein/v1/logs" + TASK_OPTIONS + "&sources&stack&grep&ignoreCase";
    return operation("GET " + path, "log.search", INSPECT).answers(FRAMES, this::search);
  }

  private Response read(ObjectKind kind, ApiRequest<?> request) throws StatusException {
    var options = options(request).toBuilder().setUnfinishedLines(request.flag("names"));
    // Fail now if the object is missing: a started stream can't change its status.
    var found = control.get(kind, request.parameter("id"));
    var framed = !hasTerminal(found) || !request.has(Quirk.UNFRAMES_TERMINAL_LOGS);
    var logs = LogsRequest.newBuilder().setRef(id(found)).setKind(kind).setOptions(options);
    return stream(request, new ServiceLogReader(control, logs.build()), framed);
  }

  private Response search(ApiRequest<?> request) throws StatusException, InterruptedException {
    var logs = LogsRequest.newBuilder().setOptions(options(request));
    logs.getOptionsBuilder()
        .setUnfinishedLines(request.flag("names"))
        .getPatternBuilder()
        .setText(requireNonNullElse(request.query("grep"), ""))
        .setIgnoreCase(request.flag("ignoreCase"));
    var sources = requireNonNullElse(request.query("sources"), "").split(",", -1);
    logs.getSearchBuilder()
        .setStack(requireNonNullElse(request.query("stack"), ""))
        .addAllSources(Stream.of(sources).filter(source -> !source.isEmpty()).toList());
    var parts = new ServiceLogReader(control, logs.build());
    parts.awaitFound();
    return stream(request, parts, true);
  }

  private static Response stream(ApiRequest<?> request, ServiceLogReader parts, boolean framed) {
    var lines =
        new LineFrames(request.flag("timestamps"), request.flag("details"), request.flag("names"));
    var warnAtOnce = request.flag("warnings");
    var withNotices = request.flag("notices");
    return new Response.Stream(
        contentType(request.version(), framed),
        client -> {
          Response.Sink sink = framed ? client : frames -> client.write(unframed(frames));
          var warnings = new LinkedHashSet<String>();
          try {
            for (var part = parts.read(); part != null; part = parts.read()) {
              if (parts.isInterrupted()) {
                // The next leader is asked for all missing lines, and repeats its warnings.
                warnings.clear();
              }
              var frames = lines.of(part);
              if (frames.length > 0) {
                sink.write(frames);
              }
              var notice = part.getNotice() + (request.flag("follow") ? part.getWarning() : "");
              if (withNotices && !notice.isEmpty()) {
                sink.write(frame(NOTICE, notice));
              }
              if (warnAtOnce && !part.getWarning().isEmpty()) {
                sink.write(frame(SYSTEM_ERROR, part.getWarning()));
              } else if (!part.getWarning().isEmpty() && warnings.size() < MAX_WARNINGS) {
                warnings.add(part.getWarning());
              }
            }
            if (!warnings.isEmpty()) {
              var all = String.join("; ", warnings);
              sink.write(frame(SYSTEM_ERROR, "incomplete log stream: " + all));
            }
          } catch (StatusException e) {
            // The status line is sent, so report the error in the stream.
            sink.write(frame(SYSTEM_ERROR, ErrorResponses.message(e.getStatus())));
          }
        });
  }

  /// A name may belong to another service by the time that the call is resumed.
  private static String id(GetResponse found) {
    var object = found.getObject();
    return object.hasTask() ? object.getTask().getId() : object.getService().getId();
  }

  private static boolean hasTerminal(GetResponse found) {
    var spec =
        found.hasTaskDetail()
            ? found.getTaskDetail().getSpec()
            : found.getObject().getService().getSpec().getTaskTemplate();
    return spec.getContainerSpec().getTty();
  }

  /// The media type that a client of this version expects.
  ///
  /// @param framed false for the output of a terminal
  public static String contentType(ApiVersion version, boolean framed) {
    return framed && version.compareTo(ApiVersion.MULTIPLEXED_STREAM) >= 0 ? FRAMED : RAW;
  }

  public static LogOptions options(ApiRequest<?> request) {
    var options =
        LogOptions.newBuilder()
            .setFollow(request.flag("follow"))
            .setTail(tail(request))
            .setStdout(request.flag("stdout"))
            .setStderr(request.flag("stderr"));
    if (!options.getStdout() && !options.getStderr()) {
      throw badRequest("Bad parameters: you must choose at least one stream");
    }
    Optional.ofNullable(request.time("since")).ifPresent(options::setSince);
    var until = request.time("until");
    // Docker's clients send 0 for "no end".
    if (until != null && !until.equals(Timestamp.getDefaultInstance())) {
      options.setUntil(until);
    }
    return options.build();
  }

  static long tail(ApiRequest<?> request) {
    var text = request.query("tail");
    if (text == null || text.equals("all")) {
      return -1;
    }
    if (!TAIL.matcher(text).matches()) {
      throw badRequest("invalid 'tail' value '" + text + "', expected a number of lines or all");
    }
    return Long.parseLong(text);
  }

  /// The payloads of whole frames: a terminal's output has no frames.
  public static byte[] unframed(byte[] frames) {
    var payloads = new ByteArrayOutputStream();
    for (var at = 0; at < frames.length; ) {
      var length = ByteBuffer.wrap(frames).getInt(at + FRAME_HEADER_BYTES - Integer.BYTES);
      payloads.write(frames, at + FRAME_HEADER_BYTES, length);
      at += FRAME_HEADER_BYTES + length;
    }
    return payloads.toByteArray();
  }

  static byte[] frame(byte stream, String text) {
    return frame(stream, ByteString.copyFromUtf8(text + "\n"));
  }

  public static byte[] frame(byte stream, ByteString payload) {
    var frame = ByteBuffer.allocate(FRAME_HEADER_BYTES + payload.size());
    payload.copyTo(frame.put(stream).put(new byte[3]).putInt(payload.size()));
    return frame.array();
  }
}
