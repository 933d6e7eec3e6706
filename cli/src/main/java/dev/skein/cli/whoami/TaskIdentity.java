package dev.skein.cli.whoami;

import com.google.gson.JsonObject;
import java.util.LinkedHashMap;
import java.util.Map;

/// A sample task's identity, from its environment. Unknown fields are empty.
///
/// @param node host name of the node
/// @param nodeId id of the node
/// @param service name of the service
/// @param slot number of the task within the service; empty for a global service
/// @param taskId id of the task
/// @param version version of the task's service spec
public record TaskIdentity(
    String node, String nodeId, String service, String slot, String taskId, String version) {
  /// Reads the variables that the `process` runtime sets.
  public static TaskIdentity of(Map<String, String> environment) {
    return new TaskIdentity(
        environment.getOrDefault("SKEIN_NODE_HOSTNAME", ""),
        environment.getOrDefault("SKEIN_NODE_ID", ""),
        environment.getOrDefault("SKEIN_SERVICE_NAME", ""),
        environment.getOrDefault("SKEIN_TASK_SLOT", ""),
        environment.getOrDefault("SKEIN_TASK_ID", ""),
        environment.getOrDefault("SKEIN_SERVICE_VERSION", ""));
  }

  private Map<String, String> fields() {
    Map<String, String> fields = new LinkedHashMap<>();
    fields.put("Node", node);
    fields.put("NodeID", nodeId);
    fields.put("Service", service);
    fields.put("Slot", slot);
    fields.put("Task", taskId);
    fields.put("Version", version);
    return fields;
  }

  /// One line per field.
  public String toText() {
    StringBuilder text = new StringBuilder();
    fields().forEach((name, value) -> text.append(name).append(": ").append(value).append('\n'));
    return text.toString();
  }

  /// The fields as JSON.
  public JsonObject toJson() {
    JsonObject json = new JsonObject();
    fields().forEach(json::addProperty);
    return json;
  }

  /// The task's short name, as in log prefixes: `web.1@node-2`.
  public String label() {
    return service + "." + slot + "@" + node;
  }
}
