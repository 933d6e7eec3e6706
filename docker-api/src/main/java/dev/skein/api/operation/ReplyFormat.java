package dev.skein.api.operation;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonArray;
import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/// How an operation answers when it succeeds.
///
/// @param type of the JSON, or of each of its elements or lines; `Empty` if the answer is no JSON
/// @param <A> what the handler returns: messages, or a `Response` that it has made itself
public record ReplyFormat<A>(
    List<Integer> statuses,
    Form form,
    List<String> mediaTypes,
    Class<? extends Message> type,
    Function<A, Response> writer) {
  public static final String JSON = "application/json";

  /// What the body consists of.
  public enum Form {
    NOTHING,
    MESSAGE,
    LIST,
    LINES,
    BYTES
  }

  static <M extends Message> ReplyFormat<M> message(int status, Class<M> type) {
    return json(
        status, Form.MESSAGE, type, one -> new Response.Json(status, ProtoJson.toJson(one)));
  }

  /// 201 with a message. The audit log records its field `id`.
  public static <M extends Message> ReplyFormat<M> created(Class<M> type) {
    return message(201, type);
  }

  public static <M extends Message> ReplyFormat<List<M>> list(Class<M> type) {
    return json(
        200,
        Form.LIST,
        type,
        messages -> {
          var json = new JsonArray();
          messages.forEach(message -> json.add(ProtoJson.toJson(message)));
          return Response.json(json);
        });
  }

  /// JSON that the handler writes itself: the message's fields, and those that `Added` lists for
  /// it.
  public static ReplyFormat<Response> view(Class<? extends Message> type) {
    return json(200, Form.MESSAGE, type, own -> own);
  }

  /// A list of [#view]s.
  public static ReplyFormat<Response> views(Class<? extends Message> type) {
    return json(200, Form.LIST, type, own -> own);
  }

  /// A stream with the JSON of one message in each line. The handler writes each with [#line].
  public static ReplyFormat<Response.Body> lines(Class<? extends Message> type) {
    return json(200, Form.LINES, type, body -> new Response.Stream(JSON, body));
  }

  public static byte[] line(Message message) {
    return (ProtoJson.toJson(message) + "\n").getBytes(UTF_8);
  }

  /// Text, a file, or a stream of bytes.
  public static ReplyFormat<Response> bytes(String... mediaTypes) {
    return new ReplyFormat<>(
        List.of(200), Form.BYTES, List.of(mediaTypes), Empty.class, own -> own);
  }

  /// No body. An operation without a status never succeeds.
  public static ReplyFormat<Response> empty(Integer... statuses) {
    return new ReplyFormat<>(List.of(statuses), Form.NOTHING, List.of(), Empty.class, own -> own);
  }

  /// The same body may come with another status.
  public ReplyFormat<A> or(int status) {
    var all = Stream.concat(statuses.stream(), Stream.of(status)).toList();
    return new ReplyFormat<>(all, form, mediaTypes, type, writer);
  }

  private static <A> ReplyFormat<A> json(
      int status, Form form, Class<? extends Message> type, Function<A, Response> writer) {
    return new ReplyFormat<>(List.of(status), form, List.of(JSON), type, writer);
  }
}
