package dev.skein.api.dashboard;

import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ReplyFormat;
import org.jspecify.annotations.Nullable;

/// A complete response to a call of the page. Its messages lack their prefix with the call's id, so
/// that tabs can share them.
record CallResponse(int status, JsonElement body) {
  static CallResponse of(Response response) {
    return switch (response) {
      case Response.Indexed indexed -> of(indexed.answer());
      case Response.Json(var status, var body) -> new CallResponse(status, body);
      case Response.Empty(var status) -> new CallResponse(status, JsonNull.INSTANCE);
      case Response.Text(var status, var text, var headers) ->
          new CallResponse(
              status,
              headers.containsValue(ReplyFormat.JSON)
                  ? JsonParser.parseString(text)
                  : new JsonPrimitive(text));
      case Response.Stream _, Response.Upgraded _, Response.Socket _ ->
          of(Response.error(400, "a stream can't be watched"));
    };
  }

  /// The message that ends a call.
  ByteString last() {
    return message("Body", body + ",\"End\":true");
  }

  ByteString whole() {
    return message("Body", body.toString());
  }

  /// Returns the message for a tab that has the earlier response, or null if it needs the [#whole]
  /// one.
  @Nullable ByteString since(CallResponse earlier) {
    if (status != 200
        || earlier.status != 200
        || !(body instanceof JsonObject is && earlier.body instanceof JsonObject was)) {
      return null;
    }
    var changed = new JsonObject();
    was.keySet().stream().filter(name -> !is.has(name)).forEach(name -> changed.add(name, null));
    for (var member : is.entrySet()) {
      if (!member.getValue().equals(was.get(member.getKey()))) {
        if (member.getValue().isJsonNull()) {
          return null;
        }
        changed.add(member.getKey(), member.getValue());
      }
    }
    return message("Changed", changed.toString());
  }

  private ByteString message(String name, String json) {
    return ByteString.copyFromUtf8("\"Status\":" + status + ",\"" + name + "\":" + json + "}");
  }
}
