package dev.skein.cli.client;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.protobuf.Message;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.Json;
import dev.skein.model.cluster.FeatureLevels;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The calls of an [EngineClient] that take and return protobuf messages.
///
/// [#get] asks for protobuf's own format, which is quick to read. All else travels as JSON, as do
/// the answers that the daemon adds fields to. JSON needs protobuf's descriptors, which are not in
/// the start-up cache: the first use takes about 0.4 s.
///
/// Each `prototype` is the default instance of the answer's type.
public sealed interface TypedClient permits EngineClient {
  /// Reads a list one element at a time, without holding all of it in memory.
  void each(String target, Json.Each<JsonElement> reader) throws IOException;

  /// Sends a POST.
  ///
  /// @param body the request's JSON; null for none
  /// @return the answer; JSON null if it is empty
  JsonElement post(String target, @Nullable JsonElement body) throws IOException;

  /// Fetches a message.
  <M extends Message> M get(String target, M prototype) throws IOException;

  /// Fetches a message.
  default <M extends Message> M get(RequestTarget target, M prototype) throws IOException {
    return get(target.toString(), prototype);
  }

  /// Fetches a whole list.
  default <M extends Message> List<M> list(String target, M prototype) throws IOException {
    List<M> all = new ArrayList<>();
    each(target, prototype, all::add);
    return all;
  }

  /// Reads a list one message at a time, without holding all of it in memory.
  default <M extends Message> void each(String target, M prototype, Json.Each<M> reader)
      throws IOException {
    each(target, element -> reader.accept(read(element, prototype)));
  }

  /// Sends a POST. It refuses a request that holds a part of an answer with a field or a value that
  /// this client does not know: sending that part back would drop it.
  ///
  /// @param request null for none
  /// @return the answer; `prototype` if it is empty
  default <M extends Message> M post(String target, @Nullable Message request, M prototype)
      throws IOException {
    if (request != null && FeatureLevels.beyond(FeatureLevels.PROGRAM, request) != null) {
      throw new IOException(
          "Nothing was changed: the object has settings that this client does not know. Use a"
              + " client that is as new as the daemon.");
    }
    JsonElement answer = post(target, request == null ? null : ProtoJson.toJson(request));
    return answer.isJsonNull() ? prototype : read(answer, prototype);
  }

  /// Sends a POST, as the other form does.
  default <M extends Message> M post(RequestTarget target, @Nullable Message request, M prototype)
      throws IOException {
    return post(target.toString(), request, prototype);
  }

  /// Reads a message from a daemon's JSON.
  static <M extends Message> M read(JsonElement json, M prototype) throws UnreachableException {
    String unexpected = "The answer is not what a Skein daemon sends: ";
    if (!(json instanceof JsonObject object)) {
      throw new UnreachableException(unexpected + "expected an object", null);
    }
    try {
      return ProtoJson.fromAnswer(object, prototype);
    } catch (IllegalArgumentException e) {
      throw new UnreachableException(unexpected + e.getMessage(), e);
    }
  }
}
