package dev.skein.cli.client;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.protobuf.Message;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.Json;
import dev.skein.model.Features;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Calls the API with protobuf messages. They travel as the API's JSON, so a daemon of any release
/// understands them. Calls fail as those of [EngineClient] do.
///
/// The first message of a process builds protobuf's descriptors, which takes about half as long as
/// a short command. The resident client does that only once.
///
/// Each `prototype` is the default instance of the answer's type.
public record TypedClient(EngineClient untyped) {
  /// Fetches a message.
  public <M extends Message> M get(String target, M prototype) throws IOException {
    return read(untyped.object(target), prototype);
  }

  /// Fetches a list of messages.
  public <M extends Message> List<M> list(String target, M prototype) throws IOException {
    List<M> all = new ArrayList<>();
    each(target, prototype, all::add);
    return all;
  }

  /// Reads a list one message at a time, without holding all of it in memory.
  public <M extends Message> void each(String target, M prototype, Json.Each<M> reader)
      throws IOException {
    untyped.each(target, element -> reader.accept(read(element, prototype)));
  }

  /// Sends a POST. It refuses a request that holds a part of an answer with a field or a value that
  /// this client does not know: sending that part back would drop it.
  ///
  /// @param request null for none
  /// @return the answer; `prototype` if it is empty
  public <M extends Message> M post(String target, @Nullable Message request, M prototype)
      throws IOException {
    if (request != null && Features.beyond(Features.PROGRAM, request) != null) {
      throw new IOException(
          "Nothing was changed: the object has settings that this client does not know. Use a"
              + " client that is as new as the daemon.");
    }
    JsonElement answer = untyped.post(target, request == null ? null : ProtoJson.toJson(request));
    return answer.isJsonNull() ? prototype : read(answer, prototype);
  }

  /// Reads a message from a daemon's JSON.
  public static <M extends Message> M read(JsonElement json, M prototype)
      throws UnreachableException {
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
