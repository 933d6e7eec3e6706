package dev.skein.cli.client;

import com.google.gson.JsonElement;
import dev.skein.cli.format.Json;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// The answer to a change was lost: the change may have been made, or may still be.
public final class UnknownOutcomeException extends IOException {
  /// @param message how the answer was lost, in full sentences for the user
  /// @param target the request's target
  /// @param body the request's body; null for none
  UnknownOutcomeException(
      String message, String target, @Nullable JsonElement body, @Nullable Throwable cause) {
    super(message + " To see whether it was done: " + look(target, body), cause);
  }

  /// The command that shows the object to be changed.
  private static String look(String target, @Nullable JsonElement body) {
    String path = target.split("\\?", 2)[0];
    if (path.startsWith("/skein/v1/stacks/")) {
      return "skein stack ls";
    }
    for (String kind : new String[] {"service", "node", "config", "secret"}) {
      String start = "/" + kind + "s/";
      int at = path.indexOf(start);
      if (at >= 0) {
        String id = path.substring(at + start.length()).split("/", 2)[0];
        String name = Json.text(body, "Name").isEmpty() ? id : Json.text(body, "Name");
        return "skein " + kind + (name.equals("create") ? " ls" : " inspect --pretty " + name);
      }
    }
    for (String kind : new String[] {"network", "volume", "image"}) {
      if (path.startsWith("/" + kind + "s/")) {
        return "skein " + kind + " ls";
      }
    }
    return "skein info";
  }
}
