package dev.skein.api.endpoint.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.endpoint.image.PlaceholderImage;
import dev.skein.api.endpoint.network.NetworkViews;
import dev.skein.api.json.ProtoJson;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceStatus;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskDetail;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Objects as Docker's clients expect them: the messages' JSON with Docker's extra fields.
public final class DockerViews {
  private DockerViews() {}

  /// A node, with `tls` as the details of its root certificates.
  public static JsonObject node(Node node, JsonObject tls) {
    var json = ProtoJson.toJson(node);
    // Docker's clients read these fields without a check.
    ensureObject(json, "Spec");
    var description = ensureObject(json, "Description");
    ensureObject(description, "Platform");
    description.add("TLSInfo", tls);
    ensureObject(json, "Status");
    return json;
  }

  static JsonObject service(Service service, @Nullable ServiceStatus status) {
    var json = ProtoJson.toJson(service);
    ensureContainerSpec(ensureObject(ensureObject(json, "Spec"), "TaskTemplate"));
    if (json.has("PreviousSpec")) {
      ensureContainerSpec(ensureObject(json.getAsJsonObject("PreviousSpec"), "TaskTemplate"));
    }
    var endpoint = ensureObject(json, "Endpoint");
    insertDefaults(endpoint);
    for (var spec :
        List.of(
            ensureObject(endpoint, "Spec"),
            ensureObject(ensureObject(json, "Spec"), "EndpointSpec"))) {
      insertDefaults(spec);
      ensure(spec, "Mode", "vip");
    }
    if (status != null) {
      json.add("ServiceStatus", ProtoJson.toJson(status));
    }
    return json;
  }

  /// Fills in values that the user left out, as dockerd does.
  private static void insertDefaults(JsonObject endpoint) {
    if (endpoint.get("Ports") instanceof JsonArray ports) {
      for (var port : ports) {
        ensure(port.getAsJsonObject(), "Protocol", "tcp");
        ensure(port.getAsJsonObject(), "PublishMode", "ingress");
      }
    }
  }

  private static void ensure(JsonObject json, String name, String text) {
    if (!json.has(name)) {
      json.addProperty(name, text);
    }
  }

  /// @param ports those of its node that lead to the task
  static JsonObject task(Task task, TaskDetail detail, List<PortConfig> ports) {
    var json = ProtoJson.toJson(task);
    json.add("Labels", new JsonObject());
    json.add("Spec", ensureContainerSpec(ProtoJson.toJson(detail.getSpec())));
    json.add("NetworksAttachments", NetworkViews.attachments(task, detail.getNetworksList()));
    var portStatus = ensureObject(ensureObject(json, "Status"), "PortStatus");
    if (!ports.isEmpty()) {
      var shown = new JsonArray();
      ports.forEach(port -> shown.add(ProtoJson.toJson(port)));
      portStatus.add("Ports", shown);
      insertDefaults(portStatus);
    }
    // This field is not in Docker's API. It saves clients a request for the service's name.
    if (!detail.getServiceName().isEmpty()) {
      json.addProperty("ServiceName", detail.getServiceName());
    }
    return json;
  }

  private static JsonObject ensureContainerSpec(JsonObject taskSpec) {
    PlaceholderImage.hideRuntime(taskSpec);
    ensureObject(taskSpec, "ContainerSpec");
    return taskSpec;
  }

  private static JsonObject ensureObject(JsonObject json, String name) {
    if (json.get(name) instanceof JsonObject present) {
      return present;
    }
    var empty = new JsonObject();
    json.add(name, empty);
    return empty;
  }
}
