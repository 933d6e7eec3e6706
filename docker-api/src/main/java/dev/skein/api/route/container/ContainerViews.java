package dev.skein.api.route.container;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.Timestamp;
import dev.skein.api.json.ProtoJson;
import dev.skein.model.Times;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerState;
import dev.skein.proto.v1.ContainerStats;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/// The JSON of containers where Docker's is not that of a message: lists and statistics. Pure.
public final class ContainerViews {
  private static final long NANOS_PER_MILLI = 1_000_000;

  private ContainerViews() {}

  /// A row of `docker ps`.
  public static JsonObject summary(ContainerInfo container, Instant now) {
    var whole = ProtoJson.toJson(container);
    var json = new JsonObject();
    json.addProperty("Id", container.getId());
    json.add("Names", array(new JsonPrimitive(container.getName())));
    json.addProperty("Image", container.getConfig().getImage());
    json.addProperty("ImageID", container.getImage());
    json.addProperty(
        "Command", (container.getPath() + " " + String.join(" ", container.getArgsList())).strip());
    json.addProperty("Created", container.getCreated().getSeconds());
    json.add("Ports", ports(container));
    json.add("Labels", whole.getAsJsonObject("Config").get("Labels"));
    json.addProperty("State", container.getState().getStatus());
    json.addProperty("Status", status(container.getState(), now));
    json.add(
        "HostConfig",
        object("NetworkMode", new JsonPrimitive(container.getHostConfig().getNetworkMode())));
    json.add("NetworkSettings", whole.get("NetworkSettings"));
    json.add("Mounts", whole.get("Mounts"));
    return json;
  }

  private static JsonArray ports(ContainerInfo container) {
    var ports = new JsonArray();
    container
        .getNetworkSettings()
        .getPortsMap()
        .forEach(
            (target, bindings) -> {
              var parts = target.split("/", 2);
              for (var binding : bindings.getElementsList()) {
                var port = number("PrivatePort", Long.parseLong(parts[0]));
                port.addProperty("Type", parts[1]);
                port.addProperty("IP", binding.getHostIp());
                port.addProperty("PublicPort", Long.parseLong(binding.getHostPort()));
                ports.add(port);
              }
            });
    return ports;
  }

  static String health(ContainerState state) {
    var status = ProtoJson.toJson(state.getHealth()).get("Status");
    return status == null ? "none" : status.getAsString();
  }

  private static String status(ContainerState state, Instant now) {
    if (state.getRestarting()) {
      return "Restarting (%d) %s ago"
          .formatted(state.getExitCode(), since(state.getFinishedAt(), now));
    }
    if (state.getRunning()) {
      return "Up "
          + since(state.getStartedAt(), now)
          + switch (health(state)) {
            case "none" -> "";
            case "starting" -> " (health: starting)";
            case String health -> " (" + health + ")";
          };
    }
    return state.getStatus().equals("exited")
        ? "Exited (%d) %s ago".formatted(state.getExitCode(), since(state.getFinishedAt(), now))
        : "Created";
  }

  private static String since(Timestamp then, Instant now) {
    var time = Duration.between(Times.instant(then), now);
    if (time.toDays() > 1) {
      return time.toDays() + " days";
    } else if (time.toHours() > 0) {
      return time.toHours() == 1 ? "About an hour" : time.toHours() + " hours";
    } else if (time.toMinutes() > 0) {
      return time.toMinutes() == 1 ? "About a minute" : time.toMinutes() + " minutes";
    } else if (time.toSeconds() > 0) {
      return time.toSeconds() == 1 ? "1 second" : time.toSeconds() + " seconds";
    }
    return "Less than a second";
  }

  /// A sample of `docker stats`, with the one before it.
  static JsonObject stats(
      ContainerInfo container,
      ContainerStats before,
      ContainerStats now,
      int processors,
      long machineBytes) {
    var limit = container.getHostConfig().getMemory();
    var memory = number("usage", now.getMemoryBytes());
    memory.addProperty("limit", limit > 0 ? limit : machineBytes);
    // Clients subtract the file cache, which the usage is without already.
    memory.add("stats", number("inactive_file", 0));
    var networks = new JsonObject();
    now.getLinksMap()
        .forEach(
            (name, link) -> {
              var traffic = number("rx_bytes", link.getReceivedBytes());
              traffic.addProperty("tx_bytes", link.getSentBytes());
              networks.add(name, traffic);
            });
    var json = new JsonObject();
    json.addProperty("id", container.getId());
    json.addProperty("name", container.getName());
    json.addProperty("read", ProtoJson.rfc3339(now.getRead()));
    json.addProperty("preread", ProtoJson.rfc3339(before.getRead()));
    json.add("cpu_stats", cpu(now, processors));
    json.add("precpu_stats", cpu(before, processors));
    json.add("memory_stats", memory);
    json.add("pids_stats", number("current", now.getProcesses()));
    json.add(
        "blkio_stats",
        object(
            "io_service_bytes_recursive",
            array(disk("read", now.getReadBytes()), disk("write", now.getWrittenBytes()))));
    json.add("networks", networks);
    return json;
  }

  private static JsonObject cpu(ContainerStats stats, int processors) {
    var json = object("cpu_usage", number("total_usage", stats.getCpuNanos()));
    json.addProperty("system_cpu_usage", stats.getUptimeMillis() * NANOS_PER_MILLI * processors);
    json.addProperty("online_cpus", processors);
    return json;
  }

  private static JsonObject disk(String operation, long bytes) {
    var json = number("value", bytes);
    json.addProperty("op", operation);
    return json;
  }

  private static JsonObject number(String name, long value) {
    return object(name, new JsonPrimitive(value));
  }

  private static JsonObject object(String name, JsonElement value) {
    var json = new JsonObject();
    json.add(name, value);
    return json;
  }

  private static JsonArray array(JsonElement... elements) {
    var json = new JsonArray();
    List.of(elements).forEach(json::add);
    return json;
  }
}
