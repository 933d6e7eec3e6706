package dev.skein.chaos.history;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Reads the files that [OperationHistory#to] writes.
public final class HistoryReader {

  private HistoryReader() {}

  /// Reads a recorded history. Ignores an incomplete last line.
  ///
  /// @throws IOException if a line is not a record; the message has its number
  public static OperationHistory read(Path file) throws IOException {
    var history = new OperationHistory(Writer.nullWriter());
    var text = Files.readString(file);
    var complete = text.substring(0, text.lastIndexOf('\n') + 1);
    var number = 0;
    for (var line : complete.lines().toList()) {
      number++;
      try {
        read(line, history);
      } catch (IllegalArgumentException e) {
        throw new IOException(file + ", line " + number + ": " + e.getMessage(), e);
      }
    }
    return history;
  }

  /// Adds a line's record to a history.
  ///
  /// @throws IllegalArgumentException if the line is not a record
  private static void read(String line, OperationHistory into) {
    JsonObject json;
    try {
      json = Json.parse(line).getAsJsonObject();
    } catch (Json.SyntaxException | IllegalStateException e) {
      throw new IllegalArgumentException("not a JSON object: " + line, e);
    }
    if (json.has("watcher")) {
      into.add(
          new WatchEvent(
              Json.text(json, "watcher"),
              WatchEvent.Type.valueOf(Json.text(json, "type")),
              Json.number(json, "index", 0),
              Json.text(json, "action"),
              Json.text(json, "id"),
              Json.text(json, "name")));
    } else if (json.has("digest")) {
      into.add(
          new StateCopy(
              Json.text(json, "manager"),
              Json.number(json, "index", 0),
              Json.text(json, "digest")));
    } else {
      into.add(operation(json));
    }
  }

  private static RecordedOperation operation(JsonObject json) {
    return new RecordedOperation(
        (int) Json.number(json, "client", 0),
        Json.text(json, "key"),
        OperationKind.valueOf(Json.text(json, "kind")),
        content(json),
        Json.number(json, "expected", 0),
        OperationOutcome.valueOf(Json.text(json, "outcome")),
        Json.text(json, "reason"),
        Json.number(json, "index", 0),
        Json.number(json, "invoked", 0),
        Json.number(json, "returned", RecordedOperation.NEVER),
        Json.text(json, "manager"));
  }

  private static @Nullable ObjectContent content(JsonObject json) {
    return json.has("stamp")
        ? new ObjectContent(Json.number(json, "stamp", 0), Json.number(json, "replicas", 0))
        : null;
  }
}
