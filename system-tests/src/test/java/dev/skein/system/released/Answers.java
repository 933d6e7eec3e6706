package dev.skein.system.released;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.regex.Pattern;

/// Asks a manager of a recorded swarm: first the release's daemon, later this build's.
public final class Answers {
  /// The routes that list the kinds of objects that Docker has. Others are at `/skein/v1/KINDs`.
  private static final Map<String, String> LISTS =
      Map.of(
          "cluster", "/swarm",
          "node", "/nodes",
          "service", "/services",
          "task", "/tasks",
          "network", "/networks",
          "config", "/configs",
          "secret", "/secrets",
          "volume", "/volumes");

  /// The kinds whose answers are not recorded: no operation lists the first five, and a finished
  /// job is removed after a day.
  static final List<String> UNLISTED =
      List.of(
          "stack_definition",
          "certificate",
          "problem_record",
          "ownership",
          "registry_copy",
          "volume_job");

  /// Routes whose JSON is not only that of a protobuf message.
  private static final List<String> REPORTS =
      List.of("/info", "/version", "/skein/v1/node", "/skein/v1/state", "/system/df");

  /// The parts of the reports whose presence depends on the machine.
  private static final List<String> OF_THE_MACHINE =
      List.of(
          "/info.Warnings[]",
          "/info.Runtimes.",
          "/system/df.Images[]",
          "/skein/v1/node.Description.Host.",
          "/skein/v1/node.Description.Interfaces");

  private static final Pattern TYPE = Pattern.compile("(?m)^# TYPE (\\w+) (\\w+)$");
  private static final Pattern SERIES = Pattern.compile("(?m)^(\\w+)\\{(.*)} ");
  private static final Pattern LABEL = Pattern.compile("(\\w+)=\"[^\"]*\"");
  private static final Pattern TASK_VARIABLE = Pattern.compile("(SKEIN|DOCKER)_\\w+|PORT");

  private final EngineClient client;

  public Answers(EngineClient client) {
    this.client = client;
  }

  /// Every field of every object, like `service/web.Spec.Name = "web"`.
  public List<String> objects() throws IOException {
    var entries = new ArrayList<String>();
    var kinds = new TreeSet<>(LISTS.keySet());
    Kinds.ALL.forEach(kind -> kinds.add(kind.toString()));
    kinds.removeAll(UNLISTED);
    for (var kind : kinds) {
      for (var object : list(kind)) {
        JsonEntries.values(kind + "/" + name(kind, object), object).forEach(entries::add);
      }
    }
    return entries;
  }

  private List<JsonElement> list(String kind) throws IOException {
    var route = LISTS.getOrDefault(kind, "/skein/v1/" + kind + "s");
    return switch (kind) {
      case "cluster" -> List.of(client.object(route));
      case "image" -> client.list("/images/json").asList();
      case "stack" ->
          client
              .find(route)
              .map(all -> all.getAsJsonArray("Stacks"))
              .map(JsonArray::asList)
              .orElse(List.of());
      case "alert_channel" -> client.list("/skein/v1/alerts/channels").asList();
      case "repository" -> client.list("/skein/v1/repositories").asList();
      case "volume" ->
          client.find(route).map(all -> all.getAsJsonArray("Volumes").asList()).orElse(List.of());
      default -> client.list(route).asList();
    };
  }

  private static String name(String kind, JsonElement object) {
    return switch (kind) {
      case "node" -> Json.text(object, "Description.Hostname");
      case "task" -> Json.text(object, "ServiceName") + "/" + Json.text(object, "ID");
      case "image" -> Json.text(object, "Id");
      case "token" -> Json.text(object, "ID");
      case "network", "stack", "volume" -> Json.text(object, "Name");
      default -> Json.text(object, "Spec.Name");
    };
  }

  /// The type of every field in the reports, like `/info.Swarm.Nodes: number`.
  public List<String> reports() throws IOException {
    var entries = new ArrayList<String>();
    for (var route : REPORTS) {
      client.find(route).ifPresent(json -> JsonEntries.types(route, json).forEach(entries::add));
    }
    entries.removeIf(entry -> OF_THE_MACHINE.stream().anyMatch(entry::startsWith));
    return entries;
  }

  /// The type and the labels of every metric.
  public List<String> metrics() throws IOException {
    var text = text("/metrics");
    var entries = new ArrayList<String>();
    TYPE.matcher(text).results().forEach(type -> entries.add(type.group(1) + ": " + type.group(2)));
    for (var series : SERIES.matcher(text).results().toList()) {
      LABEL
          .matcher(series.group(2))
          .results()
          .forEach(label -> entries.add(series.group(1) + "{" + label.group(1) + "}"));
    }
    return entries;
  }

  private String text(String route) throws IOException {
    try (var body = client.stream(route).body()) {
      return new String(body.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /// The names of Skein's variables in the log of a task of the service `reader`.
  public static List<String> taskVariables(String log) {
    return log.lines().filter(TASK_VARIABLE.asMatchPredicate()).toList();
  }
}
