package dev.skein.api.operation;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.api.http.Response;
import java.util.List;
import java.util.function.Consumer;

/// Reports how a streamed response ends. Its status is sent before the work is done, so a stream of
/// JSON reports a failure in its last line. Owned by the request's thread.
final class AuditedStream {
  /// The fields that hold the error of a pull, of a backup, and of a restore from a file.
  private static final List<String> ERROR_FIELDS = List.of("error", "Error", "message");

  private final AuditResult success;
  private final Consumer<AuditResult> listener;
  private byte[] lastWrite = new byte[0];

  /// @param success the result of a stream that ends without an error
  AuditedStream(AuditResult success, Consumer<AuditResult> listener) {
    this.success = success;
    this.listener = listener;
  }

  /// Returns the same response, which calls the listener when it ends if it is a stream.
  Response watch(Response response) {
    return switch (response) {
      case Response.Indexed(var answer, var index) -> watch(answer).at(index);
      case Response.Stream(var type, var headers, var body) ->
          new Response.Stream(type, headers, sink -> write(type, body, sink));
      case Response.Upgraded(var type, var dialogue) ->
          new Response.Upgraded(
              type, (source, sink) -> write(type, out -> dialogue.hold(source, out), sink));
      case Response.Json _, Response.Empty _, Response.Text _, Response.Socket _ -> response;
    };
  }

  private void write(String type, Response.Body body, Response.Sink sink) throws Exception {
    // If the client has gone, the work may have completed all the same.
    var result = AuditResult.NO_RESULT;
    try {
      body.writeTo(bytes -> {
        lastWrite = bytes;
        sink.write(bytes);
      });
      result = type.equals(ReplyFormat.JSON) && hasError() ? AuditResult.failed("error") : success;
    } finally {
      listener.accept(result);
    }
  }

  private boolean hasError() {
    try {
      return JsonParser.parseString(new String(lastWrite, UTF_8)) instanceof JsonObject line
          && ERROR_FIELDS.stream().anyMatch(line::has);
    } catch (JsonParseException _) {
      // An error is always written as one whole line.
      return false;
    }
  }
}
