package dev.skein.chaos.history;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;

/// Converts history records to lines of JSON. Field names are short: a run writes a hundred
/// thousand records.
final class HistoryLine {
  private HistoryLine() {}

  static String of(RecordedOperation operation) {
    var json = new JsonObject();
    json.addProperty("client", operation.client());
    json.addProperty("key", operation.key());
    json.addProperty("kind", operation.kind().name());
    var content = operation.content();
    if (content != null) {
      json.addProperty("stamp", content.stamp());
      json.addProperty("replicas", content.replicas());
    }
    if (operation.expected() != 0) {
      json.addProperty("expected", operation.expected());
    }
    json.addProperty("outcome", operation.outcome().name());
    if (!operation.reason().isEmpty()) {
      json.addProperty("reason", operation.reason());
    }
    if (operation.index() != 0) {
      json.addProperty("index", operation.index());
    }
    json.addProperty("invoked", operation.invokedNanos());
    if (operation.returnedNanos() != RecordedOperation.NEVER) {
      json.addProperty("returned", operation.returnedNanos());
    }
    json.addProperty("manager", operation.manager());
    return Json.write(json);
  }

  static String of(WatchEvent notice) {
    var json = new JsonObject();
    json.addProperty("watcher", notice.watcher());
    json.addProperty("type", notice.type().name());
    json.addProperty("index", notice.index());
    if (notice.type() == WatchEvent.Type.EVENT) {
      json.addProperty("action", notice.action());
      json.addProperty("id", notice.id());
      json.addProperty("name", notice.name());
    }
    return Json.write(json);
  }

  static String of(StateCopy copy) {
    var json = new JsonObject();
    json.addProperty("manager", copy.manager());
    json.addProperty("index", copy.index());
    json.addProperty("digest", copy.digest());
    return Json.write(json);
  }
}
