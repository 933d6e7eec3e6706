package dev.skein.cli.command.stackimport;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.stackimport.ImportPlan.Creation;
import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.command.stackimport.SourceStack.Mount;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.common.text.LetterCase;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Reads a Compose project from its containers. They have what really runs, while the files may
/// have changed, and lack the variables and overrides with which they were deployed.
final class ComposeContainers {
  private static final String PROJECT = "com.docker.compose.project";

  /// Images that Compose builds have the labels of the project and the service, and so has any
  /// container of theirs. Only Compose's own containers have this one.
  private static final String CONFIG_HASH = "com.docker.compose.config-hash";

  /// Docker Engine puts it on the container of a job's run.
  private static final String JOB_ID = "com.docker.job.id";

  private static final String SECRETS = "/run/secrets/";
  private static final String COMPLETED = "service_completed_successfully";

  private final ImportHost host;
  private final String hostKey;
  private final EngineClient docker;
  private final SourceStack stack;
  private final List<String> imported;

  /// By service, and then by number.
  private final Map<String, List<JsonObject>> containers = new TreeMap<>();

  private @Nullable JsonElement project;

  private ComposeContainers(
      ImportHost host, EngineClient docker, String name, List<String> imported) {
    this.imported = imported;
    this.host = host;
    this.docker = docker;
    hostKey = host.address().toString();
    stack = new SourceStack(name, "Compose project");
  }

  /// Returns null if Docker has no such project.
  ///
  /// @param imported all projects that move together
  static @Nullable SourceStack read(
      ImportHost host, EngineClient docker, String name, List<String> imported) throws IOException {
    var reader = new ComposeContainers(host, docker, name, imported);
    var target =
        RequestTarget.of("/containers/json").with("all", 1).filter("label", PROJECT + "=" + name);
    for (var listed : docker.list(target)) {
      var container = docker.object("/containers/" + Json.text(listed, "Id") + "/json");
      if (projectOf(listed).equals(name) && !label(container, "oneoff").equalsIgnoreCase("true")) {
        reader
            .containers
            .computeIfAbsent(label(container, "service"), _ -> new ArrayList<>())
            .add(container);
      }
    }
    return reader.containers.isEmpty() ? null : reader.stack();
  }

  /// Returns "" for a listed container that is not Compose's.
  static String projectOf(JsonElement listed) {
    var labels = Json.object(listed, "Labels");
    return labels.has(CONFIG_HASH) && labels.has(PROJECT) ? labels.get(PROJECT).getAsString() : "";
  }

  private static String label(JsonObject container, String name) {
    var value = Json.object(container, "Config.Labels").get("com.docker.compose." + name);
    return value == null ? "" : value.getAsString();
  }

  private static boolean runs(JsonObject container) {
    return Json.flag(container, "State.Running");
  }

  private SourceStack stack() throws IOException {
    stack.file.put("name", stack.name);
    for (var each : containers.entrySet()) {
      each.getValue()
          .sort(
              Comparator.comparing((JsonObject it) -> !runs(it))
                  .thenComparing(it -> "%9s".formatted(label(it, "container-number"))));
      service(each.getKey(), each.getValue());
    }
    reportJobs();
    orders();
    return stack;
  }

  /// Docker keeps a job's schedule outside its containers, and would go on running the job there.
  private void reportJobs() {
    var scheduled = new TreeSet<String>();
    containers.forEach((key, all) -> {
      if (all.stream().anyMatch(it -> Json.object(it, "Config.Labels").has(JOB_ID))) {
        scheduled.add(key);
      }
    });
    Json.object(project, "jobs")
        .asMap()
        .forEach((key, job) -> {
          if (!Json.array(job, "triggers.schedule").isEmpty()) {
            scheduled.add(key);
          } else if (!scheduled.contains(key)) {
            stack.notes.add(
                "the manual job %s is not imported: copy it from the project's jobs to the new file"
                    .formatted(key));
          }
        });
    for (var key : scheduled) {
      stack.refusals.add(
          ("%s is a job, whose triggers can't be imported: take it out of the project's file, run"
                  + " \"docker compose down\" (without -v) and \"docker compose up -d\", import"
                  + " the project, and add the job to the new file")
              .formatted(key));
    }
  }

  private void service(String key, List<JsonObject> all) throws IOException {
    var first = all.getFirst();
    stack.directory = label(first, "project.working_dir");
    var image = ContainerImages.of(docker, first, "docker compose up -d --force-recreate " + key);
    var own = new ContainerKeysReader(first, Json.object(image, "Config"));
    var service =
        stack
            .entry("services", key)
            .put(
                "image",
                stack.image(hostKey, Json.text(image, "Id"), Json.text(first, "Config.Image")))
            .putAll(own.keys());
    var lost = joined(own.leftovers(), uncopied(key, first));
    if (!lost.isEmpty()) {
      stack.notes.add(
          "service %s loses these settings: %s".formatted(key, String.join(", ", lost)));
    }
    var name = Json.text(first, "Name").substring(1);
    if (!name.replace('_', '-')
        .equals(
            "%s-%s-%s"
                .formatted(stack.name, key, label(first, "container-number"))
                .replace('_', '-'))) {
      service.put("container_name", name);
    }
    lifetime(key, all, service);
    networks(key, first, service);
    for (var mode : List.of("Pid", "Ipc")) {
      var shared = shared(key, Json.text(first, "HostConfig." + mode + "Mode"));
      service.put(LetterCase.lower(mode), shared.matches("host|service:.*") ? shared : "");
    }
    var secrets = secrets(first, service);
    configs(key, first, service);
    stack.givenFiles.addAll(Json.object(first, "HostConfig.Tmpfs").keySet());
    for (var slot = 1; slot <= all.size(); slot++) {
      var container = all.get(slot - 1);
      stack.runs |= runs(container);
      stack.containers.add(Json.text(container, "Id"));
      for (var entry : Json.array(container, "Mounts")) {
        var mount = Mount.of(key, slot, hostKey, entry.getAsJsonObject());
        if (Json.text(entry, "Type").matches("volume|bind") && !secrets.contains(mount.target())) {
          stack.mounts.add(mount);
        }
      }
    }
    service.put("volumes", volumes(key, first));
  }

  /// What the generated file lacks of a service's mounts and hooks.
  private List<String> uncopied(String key, JsonObject container) throws IOException {
    var lost = new TreeSet<String>();
    for (var mount : Json.array(container, "Mounts")) {
      var type = Json.text(mount, "Type");
      var target = Json.text(mount, "Destination");
      var propagation = Json.text(mount, "Propagation");
      if (!type.matches("volume|bind|tmpfs")) {
        lost.add("the %s mount %s".formatted(type, target));
      } else if (type.equals("bind") && !propagation.matches("r?private|")) {
        lost.add("the propagation %s of %s".formatted(propagation, target));
      }
    }
    for (var hook : List.of("pre_start", "post_start", "pre_stop")) {
      if (!Json.array(declared(key, container), hook).isEmpty()) {
        lost.add(hook);
      }
    }
    return List.copyOf(lost);
  }

  /// A service as the project's files have it, if they can be read.
  private @Nullable JsonElement declared(String key, JsonObject container) throws IOException {
    if (project == null) {
      project = project(container);
    }
    return Json.object(project, "services").get(key);
  }

  /// A service that does not run stays stopped, unless another waits for it to complete.
  private void lifetime(String key, List<JsonObject> all, YamlMapping service) {
    var policy = Json.text(all.getFirst(), "HostConfig.RestartPolicy.Name");
    var isAwaited =
        containers.keySet().stream().anyMatch(it -> COMPLETED.equals(needs(it).get(key)));
    var count = all.stream().filter(ComposeContainers::runs).count();
    service.put("restart", policy.equals("no") ? "" : restartPolicy(all.getFirst()));
    if (count == 0 && isAwaited) {
      stack.notes.add(
          "service %s runs once more, because others wait for it to complete".formatted(key));
    } else if (count != 1) {
      service.set("scale", count);
    }
    var needs = new YamlMapping();
    needs(key)
        .forEach(
            (other, condition) -> needs.put(other, new YamlMapping().put("condition", condition)));
    // Nothing can wait for a service that stays stopped.
    needs(key)
        .forEach((other, condition) -> {
          if (!condition.equals(COMPLETED) && !runs(containersOf(other).getFirst())) {
            needs.json().remove(other);
          }
        });
    service.put("depends_on", needs);
  }

  private List<JsonObject> containersOf(String key) {
    return Objects.requireNonNull(containers.get(key));
  }

  private static String restartPolicy(JsonObject container) {
    var tries = Json.number(container, "HostConfig.RestartPolicy.MaximumRetryCount", 0);
    return Json.text(container, "HostConfig.RestartPolicy.Name") + (tries > 0 ? ":" + tries : "");
  }

  /// The conditions of the services that one waits for. Compose 1 does not record them.
  private Map<String, String> needs(String key) {
    var needs = new TreeMap<String, String>();
    for (var each : label(containersOf(key).getFirst(), "depends_on").split(",", -1)) {
      var parts = each.split(":", -1);
      if (containers.containsKey(parts[0])) {
        needs.put(parts[0], parts.length > 1 ? parts[1] : "service_started");
      }
    }
    return needs;
  }

  /// Turns `container:ID` into `service:NAME`.
  private String shared(String key, String mode) {
    if (!mode.startsWith("container:")) {
      return mode;
    }
    var other = mode.substring("container:".length());
    for (var each : containers.entrySet()) {
      for (var container : each.getValue()) {
        if (Json.text(container, "Id").startsWith(other)
            || Json.text(container, "Name").equals("/" + other)) {
          return "service:" + each.getKey();
        }
      }
    }
    stack.refusals.add(
        "service %s shares a namespace with a container outside the project".formatted(key));
    return "";
  }

  private void networks(String key, JsonObject container, YamlMapping service) throws IOException {
    var mode = shared(key, Json.text(container, "HostConfig.NetworkMode"));
    if (mode.matches("host|none|bridge|service:.*")) {
      service.put("network_mode", mode);
      return;
    }
    var joined = new YamlMapping();
    var links = new TreeSet<String>();
    for (var each :
        new TreeMap<>(Json.object(container, "NetworkSettings.Networks").asMap()).entrySet()) {
      var aliases = new TreeSet<>(Json.texts(each.getValue(), "Aliases"));
      aliases.removeAll(
          List.of(
              key,
              Json.text(container, "Name").substring(1),
              Json.text(container, "Id").substring(0, 12),
              Json.text(container, "Config.Hostname")));
      joined.set(network(each.getKey()), new YamlMapping().put("aliases", List.copyOf(aliases)));
      var fixed = Json.text(each.getValue(), "IPAMConfig.IPv4Address");
      if (!fixed.isEmpty()) {
        stack.notes.add(
            "service %s loses its fixed address %s, and is reached by its name"
                .formatted(key, fixed));
      }
      for (var link : Json.texts(each.getValue(), "Links")) {
        var parts = link.split(":", 2);
        var other = shared(key, "container:" + parts[0]).replaceFirst("^service:", "");
        links.add(other + ":" + parts[parts.length - 1]);
      }
    }
    var isUsual =
        joined.json().keySet().equals(Set.of("default"))
            && YamlMapping.isEmpty(joined.json().get("default"));
    service.put("networks", isUsual ? "" : joined).put("links", List.copyOf(links));
  }

  /// Declares a network, and returns its key.
  private String network(String name) throws IOException {
    var network = docker.object("/networks", name);
    var labels = Json.object(network, "Labels");
    if (!Json.text(network, "Driver").matches("bridge|overlay")) {
      stack.refusals.add(
          "network %s has the driver %s: deploy such a project by hand, with a LAN network"
              .formatted(name, Json.text(network, "Driver")));
    }
    var isOwn = labels.has(PROJECT) && labels.get(PROJECT).getAsString().equals(stack.name);
    var key =
        isOwn && name.startsWith(stack.name + "_") ? name.substring(stack.name.length() + 1) : name;
    var isInternal = Json.flag(network, "Internal");
    if (key.equals(name)) {
      stack.entry("networks", key).put("external", true);
      stack.creations.add(
          new Creation("network", name, "", Order.NONE, isInternal ? "internal" : ""));
    } else if (isInternal || !key.equals("default")) {
      stack.entry("networks", key).put("internal", isInternal);
    }
    var others = new TreeSet<String>();
    for (var other : docker.list(RequestTarget.of("/containers/json").filter("network", name))) {
      if (!imported.contains(projectOf(other))) {
        Json.texts(other, "Names").forEach(it -> others.add(it.substring(1)));
      }
    }
    if (!others.isEmpty()) {
      stack.notes.add(
          "the containers %s stay in Docker's network %s, where they no longer reach the project"
              .formatted(String.join(", ", others), name));
    }
    return key;
  }

  /// Compose binds the secrets of files, and copies the others into the container.
  ///
  /// @return their paths in the container
  private Set<String> secrets(JsonObject container, YamlMapping service) throws IOException {
    var origins = new TreeMap<String, Order>();
    var pid = Long.toString(Json.number(container, "State.Pid", 0));
    var mounts = Json.array(container, "Mounts").asList();
    var isMounted =
        mounts.stream().anyMatch(it -> SECRETS.startsWith(Json.text(it, "Destination") + "/"));
    if (runs(container) && !isMounted) {
      for (var name : host.ask("secrets", pid).getOrDefault("names", "").split("/", -1)) {
        origins.put(name, new Order(hostKey, "read", pid, SECRETS + name));
      }
      origins.remove("");
    }
    for (var mount : mounts) {
      var target = Json.text(mount, "Destination");
      var source = Json.text(mount, "Source");
      if (target.matches(SECRETS + "[^/]+") && "file".equals(host.describe(source).get("kind"))) {
        origins.put(
            String.valueOf(Path.of(target).getFileName()), new Order(hostKey, "read", "1", source));
      }
    }
    var paths = new HashSet<String>();
    var references = new ArrayList<Object>();
    origins.forEach((file, origin) -> {
      var key = secret(file, label(container, "service"), origin);
      paths.add(SECRETS + file);
      references.add(
          key.equals(file) ? key : new YamlMapping().put("source", key).put("target", file));
    });
    service.put("secrets", references);
    return paths;
  }

  /// Compose binds the configs of files, and copies the others into the container. Only the
  /// project's files tell where.
  private void configs(String key, JsonObject container, YamlMapping service) throws IOException {
    var references = new ArrayList<YamlMapping>();
    for (var each : Json.array(declared(key, container), "configs")) {
      var source = Json.text(each, "source");
      var target = Json.text(each, "target").isEmpty() ? "/" + source : Json.text(each, "target");
      if (!runs(container)
          || Json.array(container, "Mounts").asList().stream()
              .anyMatch(it -> Path.of(target).startsWith(Json.text(it, "Destination")))) {
        continue;
      }
      var read =
          host.ask(
              "read", Long.toString(Json.number(container, "State.Pid", 0)), target, "optional");
      if (read.containsKey("data")) {
        var name = stack.name + "_" + source;
        var data =
            Base64.getEncoder()
                .encodeToString(HexFormat.of().parseHex(read.getOrDefault("data", "")));
        stack.entry("configs", source).put("external", true).put("name", name);
        stack.creations.add(new Creation("config", name, stack.name, Order.NONE, data));
        stack.givenFiles.add(target);
        references.add(new YamlMapping(each.getAsJsonObject().deepCopy()).put("target", target));
      }
    }
    service.put("configs", references);
  }

  /// Without the files, the plan names the configs among the files that a container has changed.
  private JsonElement project(JsonObject container) throws IOException {
    try {
      return Json.parse(
          host.ask("configs", stack.directory, label(container, "project.config_files"))
              .getOrDefault("project", ""));
    } catch (Json.SyntaxException _) {
      return new JsonObject();
    }
  }

  /// Declares a secret, and returns its key. Two services may have different files of one name.
  private String secret(String file, String service, Order origin) {
    var plain = file.replaceAll("[^\\w.-]", "-");
    var isTaken =
        stack.creations.stream()
            .anyMatch(
                it -> it.name().equals(stack.name + "_" + plain) && !it.origin().equals(origin));
    var key = isTaken ? service + "-" + plain : plain;
    var name = stack.name + "_" + key;
    stack.entry("secrets", key).put("external", true).put("name", name);
    stack.creations.add(new Creation("secret", name, stack.name, origin, ""));
    return key;
  }

  /// [DataLayout] decides later which binds are relative.
  private List<YamlMapping> volumes(String key, JsonObject container) {
    var given = new LinkedHashMap<String, JsonObject>();
    Json.array(container, "HostConfig.Mounts")
        .forEach(it -> given.put(Json.text(it, "Target"), it.getAsJsonObject()));
    var entries = new ArrayList<YamlMapping>();
    var mounts = stack.mounts.stream().filter(it -> it.service().equals(key) && it.slot() == 1);
    for (var mount : mounts.sorted(Comparator.comparing(Mount::target)).toList()) {
      var source =
          mount.volume().isEmpty()
              ? mount.path()
              : mount.isAnonymous() ? "" : volume(mount.volume());
      var options = given.getOrDefault(mount.target(), new JsonObject());
      entries.add(
          new YamlMapping()
              .put("type", mount.volume().isEmpty() ? "bind" : "volume")
              .put("source", source)
              .put("target", mount.target())
              .put("read_only", !mount.writes())
              .put(
                  "volume",
                  new YamlMapping()
                      .put("nocopy", Json.flag(options, "VolumeOptions.NoCopy"))
                      .put("subpath", Json.text(options, "VolumeOptions.Subpath"))));
    }
    return entries;
  }

  /// Declares a volume, and returns its key.
  private String volume(String name) {
    var isPrefixed = name.startsWith(stack.name + "_");
    var key = isPrefixed ? name.substring(stack.name.length() + 1) : name;
    stack.entry("volumes", key).put("name", isPrefixed ? "" : name);
    return key;
  }

  /// Stops each service before those that it needs. A restart policy would start the containers
  /// again at the next boot, beside the stack.
  private void orders() {
    var left = new TreeSet<>(containers.keySet());
    var filters = new ArrayList<>(List.of("stopped", "0"));
    var restored = new ArrayList<List<String>>();
    var disarm = new ArrayList<>(List.of("docker", "update", "--restart=no"));
    var stops = new ArrayList<Order>();
    while (!left.isEmpty()) {
      var free =
          left.stream()
              .filter(key -> left.stream().noneMatch(it -> needs(it).containsKey(key)))
              .toList();
      var level = free.isEmpty() ? List.copyOf(left) : free;
      level.forEach(left::remove);
      var running = new ArrayList<String>();
      for (var container : level.stream().flatMap(key -> containersOf(key).stream()).toList()) {
        var id = Json.text(container, "Id");
        filters.add("id=" + id);
        disarm.add(id);
        if (!restartPolicy(container).matches("no|")) {
          restored.add(List.of("update", "--restart=" + restartPolicy(container), id));
        }
        if (runs(container)) {
          running.add(id);
        }
      }
      if (!running.isEmpty()) {
        stops.add(new Order(hostKey, joined(List.of("docker", "stop"), running)));
        stack.starts.addFirst(joined(List.of("start"), running));
      }
    }
    stack.starts.addAll(0, restored);
    stack.stops.add(new Order(hostKey, disarm));
    stack.stops.addAll(stops);
    stack.stops.add(new Order(hostKey, filters));
  }

  private static List<String> joined(List<String> first, List<String> second) {
    var all = new ArrayList<>(first);
    all.addAll(second);
    return all;
  }
}
