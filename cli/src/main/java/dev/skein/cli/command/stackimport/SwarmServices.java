package dev.skein.cli.command.stackimport;

import static dev.skein.cli.compose.convert.ConvertedStack.STACK_LABEL;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.stackimport.ImportPlan.Creation;
import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.command.stackimport.SourceStack.Mount;
import dev.skein.cli.compose.export.StackExporter;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Reads a stack of Docker Swarm: its file from a manager, and its data from its tasks' machines.
final class SwarmServices {
  /// No node satisfies it, so it stops a global service.
  private static final String NOWHERE = "node.id==imported-by-skein";

  private static final String SATISFIABLE =
      "(?i)node\\.(platform\\..*|role *(== *manager|!= *worker))";

  private static final String STOP_SECONDS = "900";

  private final ImportHosts hosts;
  private final ImportHost manager;
  private final EngineClient docker;
  private final SourceStack stack;
  private final Map<String, ImportHost> byNode = new TreeMap<>();

  /// The filters of the services' containers, by host.
  private final Map<String, Set<String>> running = new TreeMap<>();

  private SwarmServices(ImportHosts hosts, ImportHost manager, EngineClient docker, String name) {
    this.hosts = hosts;
    this.manager = manager;
    this.docker = docker;
    stack = new SourceStack(name, "Swarm stack");
  }

  /// Returns null if the swarm has no such stack.
  static @Nullable SourceStack read(
      ImportHosts hosts, ImportHost manager, EngineClient docker, String name) throws IOException {
    var services =
        docker.list(RequestTarget.of("/services").filter("label", STACK_LABEL + "=" + name));
    if (services.isEmpty()) {
      return null;
    }
    var reader = new SwarmServices(hosts, manager, docker, name);
    reader.byNode.put(Json.text(docker.object("/info"), "Swarm.NodeID"), manager);
    var export = new StackExporter(name, docker, services.deepCopy().asList());
    reader.stack.file = export.file(List.of());
    reader.stack.notes.addAll(export.warnings());
    var sorted =
        services.asList().stream().sorted(Comparator.comparing(it -> Json.text(it, "Spec.Name")));
    for (var service : sorted.toList()) {
      reader.service(export.keyOf(Json.text(service, "Spec.Name")), service);
    }
    reader.externals();
    reader.running.forEach((host, filters) -> {
      var words = new ArrayList<>(List.of("stopped", STOP_SECONDS));
      words.addAll(filters);
      reader.stack.stops.add(new Order(host, words));
    });
    return reader.stack;
  }

  private void service(String key, JsonElement service) throws IOException {
    var name = Json.text(service, "Spec.Name");
    var tasks =
        docker
            .list(RequestTarget.of("/tasks").filter("service", Json.text(service, "ID")))
            .asList();
    var live =
        tasks.stream()
            .filter(task -> Json.text(task, "Status.State").equals("running"))
            .filter(task -> Json.text(task, "DesiredState").equals("running"))
            .sorted(Comparator.comparingLong(task -> Json.number(task, "Slot", 0)))
            .toList();
    var later = new ArrayList<List<String>>();
    for (var slot = 1; slot <= live.size(); slot++) {
      task(key, service, slot, live, later);
    }
    if (live.isEmpty()) {
      withoutTask(key, service, tasks);
    }
    noteFormerNodes(key, tasks, live);
    dropConstraints(key);
    for (var kind : List.of("Secrets", "Configs")) {
      for (var file : Json.array(service, "Spec.TaskTemplate.ContainerSpec." + kind)) {
        stack.givenFiles.add(Json.text(file, "File.Name").replaceFirst("^/?", "/"));
      }
    }
    var first = manager.address().toString();
    var replicas = Json.at(service, "Spec.Mode.Replicated.Replicas");
    stack.starts.addAll(later);
    if (replicas != null && live.isEmpty() && hasCompleted(service, tasks)) {
      SourceStack.inner(stack.entry("services", key), "deploy").set("replicas", 0);
      stack.notes.add("service %s has completed, and gets no replica".formatted(key));
    } else if (replicas != null) {
      stack.stops.add(new Order(first, "docker", "service", "scale", "--detach", name + "=0"));
      stack.starts.add(List.of("service", "scale", "--detach", name + "=" + replicas.getAsLong()));
    } else if (Json.at(service, "Spec.Mode.Global") != null) {
      stack.stops.add(
          new Order(
              first, "docker", "service", "update", "--detach", "--constraint-add", NOWHERE, name));
      stack.starts.add(List.of("service", "update", "--detach", "--constraint-rm", NOWHERE, name));
    } else {
      stack.notes.add("the job %s runs once more".formatted(key));
    }
  }

  /// A task that Swarm has moved has left its data behind.
  private void noteFormerNodes(String key, List<JsonElement> tasks, List<JsonElement> live)
      throws IOException {
    if (live.isEmpty() || !hasData(key)) {
      return;
    }
    var nodes = new TreeSet<String>();
    tasks.forEach(task -> nodes.add(Json.text(task, "NodeID")));
    live.forEach(task -> nodes.remove(Json.text(task, "NodeID")));
    nodes.remove("");
    for (var id : nodes) {
      var name =
          docker.find("/nodes/" + id).map(it -> Json.text(it, "Description.Hostname")).orElse(id);
      stack.notes.add(
          "service %s once ran on %s, and what it wrote there is not copied".formatted(key, name));
    }
  }

  private boolean hasData(String key) {
    return stack.mounts.stream()
        .anyMatch(it -> it.service().equals(key) && DataLayout.mayHoldData(it));
  }

  private static boolean hasCompleted(JsonElement service, List<JsonElement> tasks) {
    return Json.text(service, "Spec.TaskTemplate.RestartPolicy.Condition")
            .matches("none|on-failure")
        && tasks.stream()
            .max(Comparator.comparing(task -> Json.text(task, "CreatedAt")))
            .filter(task -> Json.text(task, "Status.State").equals("complete"))
            .isPresent();
  }

  private static String imageId(ImportHost host, JsonObject container, String service)
      throws IOException {
    try (var own = host.docker()) {
      var recreate = "docker service update --force " + service;
      return Json.text(ContainerImages.of(own, container, recreate), "Id");
    }
  }

  /// @param later gets what the way back must do before the service starts
  private void task(
      String key, JsonElement service, int slot, List<JsonElement> tasks, List<List<String>> later)
      throws IOException {
    var task = tasks.get(slot - 1);
    var spec = Json.at(service, "Spec.TaskTemplate.ContainerSpec");
    var host = hostOf(Json.text(task, "NodeID"));
    var hostKey = host.address().toString();
    var name = Json.text(service, "Spec.Name");
    running
        .computeIfAbsent(hostKey, _ -> new TreeSet<>())
        .add("label=com.docker.swarm.service.name=" + name);
    JsonObject container;
    try (var own = host.docker()) {
      container =
          own.object(
              "/containers/" + Json.text(task, "Status.ContainerStatus.ContainerID") + "/json");
    }
    stack.containers.add(Json.text(container, "Id"));
    stack.runs = true;
    if (slot == 1) {
      var image = imageId(host, container, name);
      stack
          .entry("services", key)
          .put("image", stack.image(hostKey, image, Json.text(spec, "Image")));
      secrets(
          spec, new Order(hostKey, "read", Long.toString(Json.number(container, "State.Pid", 0))));
    }
    var entries =
        Json.array(container, "Mounts").asList().stream()
            .filter(it -> Json.text(it, "Type").matches("volume|bind"));
    for (var entry :
        entries.sorted(Comparator.comparing(it -> Json.text(it, "Destination"))).toList()) {
      var mount = Mount.of(key, slot, hostKey, entry.getAsJsonObject());
      var written =
          Json.array(spec, "Mounts").asList().stream()
              .filter(it -> Json.text(it, "Target").equals(mount.target()))
              .findAny();
      stack.mounts.add(mount);
      var source = written.map(it -> Json.text(it, "Source")).orElse("");
      var expected =
          source
              .replaceAll("\\{\\{ *\\.Task\\.Slot *}}", Integer.toString(slot))
              .replaceAll("\\{\\{ *\\.Service\\.Name *}}", name);
      if (source.contains("{{")
          && !expected.equals(mount.volume().isEmpty() ? mount.path() : mount.volume())) {
        stack.refusals.add(
            "the mount %s of service %s would have another name in the cluster"
                .formatted(source, key));
      }
      if (mount.isAnonymous()) {
        stack.stops.add(new Order(hostKey, "hold", mount.volume(), imageId(host, container, name)));
        if (written.isEmpty() && slot == 1) {
          // The leader looks for the data of the mounts that it knows.
          stack.entry("services", key).json().add("volumes", withVolume(key, mount.target()));
        }
        if (tasks.size() == 1) {
          // Swarm would give the next task a new, empty volume.
          var again =
              "type=volume,source=%s,\"target=%s\"".formatted(mount.volume(), mount.target());
          later.add(
              List.of(
                  "service",
                  "update",
                  "--detach",
                  "--mount-add",
                  again,
                  "--constraint-add",
                  "node.id==" + Json.text(task, "NodeID"),
                  name));
        } else {
          stack.notes.add(
              "on the way back, Swarm gives the replicas of %s empty anonymous volumes; the old one of replica %d is %s"
                  .formatted(key, slot, mount.volume()));
        }
      }
    }
  }

  private JsonArray withVolume(String key, String target) {
    var volumes = Json.array(stack.entry("services", key).json(), "volumes");
    volumes.add(new YamlMapping().put("type", "volume").put("target", target).json());
    return volumes;
  }

  /// Its data is where it last ran.
  private void withoutTask(String key, JsonElement service, List<JsonElement> tasks)
      throws IOException {
    var spec = Json.at(service, "Spec.TaskTemplate.ContainerSpec");
    var last =
        tasks.stream()
            .filter(task -> !Json.text(task, "NodeID").isEmpty())
            .max(Comparator.comparing(task -> Json.text(task, "CreatedAt")));
    var host = last.isPresent() ? hostOf(Json.text(last.get(), "NodeID")) : manager;
    var hostKey = host.address().toString();
    try (var own = host.docker()) {
      var known = Json.text(spec, "Image");
      own.find("/images/" + known + "/json")
          .ifPresent(image ->
              stack
                  .entry("services", key)
                  .put("image", stack.image(hostKey, Json.text(image, "Id"), known)));
    }
    for (var mount : Json.array(spec, "Mounts")) {
      var source = Json.text(mount, "Source");
      var isBind = Json.text(mount, "Type").equals("bind");
      if (source.contains("{{")) {
        stack.refusals.add(
            "service %s has no running task, which would show its mount %s".formatted(key, source));
      } else if (!source.isEmpty()) {
        stack.mounts.add(
            new Mount(
                key,
                1,
                hostKey,
                isBind ? "" : source,
                isBind ? source : "",
                Json.text(mount, "Target"),
                !Json.flag(mount, "ReadOnly")));
      }
    }
    secrets(spec, Order.NONE);
  }

  /// @param reading lacks only the file; [Order#NONE] without a container
  private void secrets(@Nullable JsonElement spec, Order reading) throws IOException {
    for (var secret : Json.array(spec, "Secrets")) {
      var file = Json.text(secret, "File.Name");
      var words = new ArrayList<>(reading.words());
      words.add(file.startsWith("/") ? file : "/run/secrets/" + file);
      var origin = reading.equals(Order.NONE) ? reading : new Order(reading.host(), words);
      var stored = docker.object("/secrets", Json.text(secret, "SecretID"));
      stack.creations.add(
          new Creation("secret", Json.text(secret, "SecretName"), stackOf(stored), origin, ""));
    }
  }

  private static String stackOf(JsonObject object) {
    var label = Json.object(object, "Spec.Labels").get(STACK_LABEL);
    return label == null ? "" : label.getAsString();
  }

  /// The names and labels of the swarm's nodes mean nothing in the cluster, which may have fewer
  /// nodes and no worker. Any constraint could part a service from its data.
  private void dropConstraints(String key) {
    var placement = Json.object(stack.entry("services", key).json(), "deploy.placement");
    var kept = new JsonArray();
    for (var constraint : Json.texts(placement, "constraints")) {
      if (!hasData(key) && constraint.strip().matches(SATISFIABLE)) {
        kept.add(constraint);
      } else {
        stack.notes.add("service %s loses the constraint %s".formatted(key, constraint));
      }
    }
    placement.remove("constraints");
    if (placement.remove("max_replicas_per_node") != null) {
      stack.notes.add("service %s loses max_replicas_per_node".formatted(key));
    }
    if (!kept.isEmpty()) {
      placement.add("constraints", kept);
    } else if (placement.isEmpty()) {
      Json.object(stack.entry("services", key).json(), "deploy").remove("placement");
    }
  }

  private void externals() throws IOException {
    for (var kind : List.of("network", "config")) {
      for (var each : Json.object(stack.file.json(), kind + "s").entrySet()) {
        if (!Json.flag(each.getValue(), "external")) {
          continue;
        }
        var given = Json.text(each.getValue(), "name");
        var name = given.isEmpty() ? each.getKey() : given;
        var object = docker.object("/" + kind + "s", name);
        var data =
            kind.equals("config")
                ? Json.text(object, "Spec.Data")
                : Json.flag(object, "Internal") ? "internal" : "";
        if (kind.equals("network") && !Json.text(object, "Driver").matches("overlay|host|bridge")) {
          stack.refusals.add(
              "network %s has the driver %s: deploy such a stack by hand, with a LAN network"
                  .formatted(name, Json.text(object, "Driver")));
        }
        stack.creations.add(new Creation(kind, name, stackOf(object), Order.NONE, data));
      }
    }
  }

  /// Tries the manager's login at the address that the swarm has for another node.
  private ImportHost hostOf(String nodeId) throws IOException {
    var known = byNode.get(nodeId);
    if (known != null) {
      return known;
    }
    var node = docker.object("/nodes", nodeId);
    var ssh = (DaemonAddress.Ssh) manager.address();
    var address =
        new DaemonAddress.Ssh(
            ssh.user(), Json.text(node, "Status.Addr"), ssh.port(), "", "skein", true);
    try {
      var host = hosts.get(address);
      try (var own = host.docker()) {
        if (!Json.text(own.object("/info"), "Swarm.NodeID").equals(nodeId)) {
          throw new FailureException("that is another machine");
        }
      }
      byNode.put(nodeId, host);
      return host;
    } catch (IOException e) {
      throw new FailureException(
          "%s has a task on the node %s, but %s failed: %s. Give that address a Host entry in ssh's configuration."
              .formatted(
                  stack.name, Json.text(node, "Description.Hostname"), address, e.getMessage()));
    }
  }
}
