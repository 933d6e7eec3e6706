package dev.skein.cli.compose.export;

import static java.util.Objects.requireNonNull;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.compose.read.ProjectPrinter;
import dev.skein.cli.option.FlagOrder;
import dev.skein.cli.option.ServiceOptions;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.common.text.LetterCase;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.StackService;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Writes one stack as a Compose file.
public final class StackExporter {

  private static final Pattern STEP =
      Pattern.compile("(.*)" + ConvertedStack.HOOK + "([0-9]{1,9})");

  /// The keys that precede a service's labels.
  private static final FlagOrder CONTAINER_KEYS =
      FlagOrder.of(
          """
          image entrypoint command environment hostname working_dir user group_add stop_signal
          stop_grace_period init tty stdin_open read_only privileged pid shm_size oom_score_adj
          umask sysctls dns dns_search dns_opt extra_hosts cap_add cap_drop security_opt ulimits devices
          * healthcheck
          """);

  private static final FlagOrder OWN_KEYS =
      FlagOrder.of(
          """
          runtime vm system keep_disk health_http health_tcp ports aliases autoscale backup budget
          canary placement_strategy progress_deadline restart_backoff rollback_progress_deadline
          schedule secret_env standby volume_discard volume_roaming volume_together workload
          workload_group
          * routes
          """);

  private final String stack;
  private final List<String> warnings = new ArrayList<>();
  private final TopLevelResources declared;
  private boolean lacksSettings;

  /// The specs of the services by their names.
  private final Map<String, UnreadFields> specs = new TreeMap<>();

  /// The services' keys in the file, by their names.
  private final Map<String, String> keys = new LinkedHashMap<>();

  /// @param client leads to a manager of Skein or of Docker Swarm
  /// @param services the stack's, as the API lists them
  public StackExporter(String stack, EngineClient client, List<JsonElement> services) {
    this.stack = stack;
    declared = new TopLevelResources(stack, client, warnings);
    for (var service : services) {
      var spec = new UnreadFields(service.getAsJsonObject()).at("Spec");
      specs.put(spec.text("Name"), spec);
    }
  }

  /// Returns the settings that the written file lacks.
  public List<String> warnings() {
    return warnings.stream().distinct().toList();
  }

  /// Returns whether deploying the written file would remove a setting from a service.
  public boolean lacksSettings() {
    return lacksSettings;
  }

  /// The file. Call it once.
  ///
  /// @param order the services' names and dependencies, as far as they are known
  public String yaml(List<StackService> order) throws IOException {
    declared.fetchGeneratedSecrets();
    var file = file(order);
    declared.warnOfSecrets();
    return ProjectPrinter.yaml(file.json());
  }

  /// Returns a service's key in the file that was written.
  public String keyOf(String service) {
    return keys.getOrDefault(service, service);
  }

  /// As [#yaml], for a caller that changes the file and supplies its secrets.
  public YamlMapping file(List<StackService> order) throws IOException {
    var steps = takeSteps();
    specs.forEach((name, spec) -> keys.put(name, key(name, spec)));
    var services = new YamlMapping();
    var backups = new StackBackupFields();
    for (var each : keys.entrySet()) {
      var name = each.getKey();
      var spec = requireNonNull(specs.get(name));
      backups.read(each.getValue(), spec);
      var service = service(each.getValue(), spec, false);
      var hooks = new ArrayList<YamlMapping>();
      for (var step : steps.getOrDefault(name, Map.of()).values()) {
        hooks.add(StepFields.step(service(each.getValue(), step, true), service));
      }
      service.put("pre_start", hooks);
      for (var known : order) {
        if (known.getSpec().getName().equals(name)) {
          service.put("depends_on", dependencies(known.getDependsOnList()));
        }
      }
      if (!(service.json().get("deploy") instanceof JsonObject deploy)
          || deploy.keySet().equals(Set.of("resources"))) {
        // Such a service would otherwise be taken for one that runs once.
        service.put("restart", "always");
      }
      services.set(each.getValue(), service);
      var leftovers = spec.leftovers();
      if (!leftovers.isEmpty()) {
        lacksSettings = true;
        warnings.add(
            "service %s: the file can't say %s".formatted(name, String.join(", ", leftovers)));
      }
    }
    var file = new YamlMapping();
    if (stack.matches("[a-z0-9][a-z0-9_-]*")) {
      file.put("name", stack);
    } else {
      warnings.add(
          "a project can't be named %1$s: deploy it with `skein stack deploy %1$s`"
              .formatted(stack));
    }
    backups.addTo(file, services);
    var jobs = JobFields.take(services);
    declared.addTo(file.set("services", services).put("jobs", jobs));
    return file;
  }

  /// Removes the jobs of `pre_start` from the services. Unlike a service, they lack their key as an
  /// alias.
  private Map<String, Map<Integer, UnreadFields>> takeSteps() {
    var steps = new TreeMap<String, Map<Integer, UnreadFields>>();
    for (var each : new TreeMap<>(specs).entrySet()) {
      var name = STEP.matcher(each.getKey());
      var mode = each.getValue().at("Mode");
      if (name.matches()
          && specs.containsKey(name.group(1))
          && (mode.has("ReplicatedJob") || mode.has("GlobalJob"))
          && !aliases(each.getValue()).contains(declared.shortName(each.getKey()))) {
        steps
            .computeIfAbsent(name.group(1), _ -> new TreeMap<>())
            .put(Integer.valueOf(name.group(2)), each.getValue());
        specs.remove(each.getKey());
      }
    }
    return steps;
  }

  private static List<String> aliases(UnreadFields spec) {
    return spec.at("TaskTemplate").each("Networks").stream()
        .flatMap(network -> network.copy().texts("Aliases").stream())
        .toList();
  }

  /// Only its alias keeps the dots of a service's key.
  private String key(String name, UnreadFields spec) {
    if (!name.startsWith(stack + "_")) {
      warnings.add(
          "service %s lacks the stack's prefix, so the file deploys another".formatted(name));
      return name;
    }
    return aliases(spec).reversed().stream()
        .filter(alias -> ConvertedStack.serviceName(stack, alias).equals(name))
        .findFirst()
        .orElse(declared.shortName(name));
  }

  private YamlMapping service(String key, UnreadFields spec, boolean isStep) throws IOException {
    var task = spec.at("TaskTemplate");
    var container = task.at("ContainerSpec");
    var service = options(spec);
    var own = service.remove("x-skein");
    var logging = service.remove("logging");
    var deploy = service.remove("deploy");
    var image = container.text("Image");
    var implied = task.has("VM") ? RuntimeKind.VM : RuntimeKind.DEFAULT;
    var runtime = task.without("Runtime", implied.id()).text("Runtime");
    if (runtime.isEmpty() && !TemplateRuntime.ofImage(image).hasImage()) {
      // Answers in Docker's format name a process only by its placeholder image.
      runtime = TemplateRuntime.ofImage(image).id();
    }
    // With the key `runtime`, a service is in no default network.
    var byImage =
        !task.each("Networks").isEmpty() && TemplateRuntime.ofImage(image).id().equals(runtime);
    own.put("runtime", byImage ? "" : runtime);
    service.put("image", own.json().has("runtime") ? "" : image);
    if (task.has("VM")) {
      own.set("vm", VmFields.addDisks(own.remove("vm"), task, declared));
    }
    if (spec.has("Standby") && !own.json().has("standby")) {
      own.put("standby", true);
    }
    for (var mount : container.each("Mounts")) {
      if (mount.peek("Target").equals(Vms.KEPT_TARGET)) {
        mount.take("Target");
        mount.take("Type");
        own.put("keep_disk", declared.volume(mount.text("Source"), mount.at("VolumeOptions")));
      }
    }
    var test = ContainerFields.healthTest(container.at("Healthcheck"), own);
    service.put("healthcheck", test.putAll(service.remove("healthcheck")));
    service = sorted(service, CONTAINER_KEYS).put("labels", declared.labels(container));
    NetworkFields.map(key, isStep, spec, service, own, declared);
    var owners = container.at("NamespaceOwners");
    for (var field : List.of("Network", "PID", "IPC")) {
      var owner = owners.text(field);
      if (!owner.isEmpty()) {
        var name = field.equals("Network") ? "network_mode" : LetterCase.lower(field);
        service.set(name, "service:" + keys.getOrDefault(owner, declared.shortName(owner)));
      }
    }
    if (container.flag("IPCShareable") && !service.json().has("ipc")) {
      service.put("ipc", "shareable");
    }
    MountFields.map(spec, service, declared);
    service.put("secrets", declared.secrets(container)).put("configs", declared.configs(container));
    own.put("secret_env", declared.secretVariables(container));
    var mode = DeployFields.mode(spec.at("Mode")).put("labels", declared.labels(spec));
    return service
        .put("platform", DeployFields.platform(task.at("Placement")))
        .put("logging", logging)
        .put("deploy", mode.putAll(deploy))
        .put("x-skein", sorted(own.put("routes", routes(spec)), OWN_KEYS));
  }

  /// Returns the keys that have a row in [ServiceOptions].
  private static YamlMapping options(UnreadFields spec) {
    var task = spec.at("TaskTemplate");
    var container = task.at("ContainerSpec").without("Isolation", "default");
    // A deployment keeps this counter.
    task.take("ForceUpdate");
    // A virtual machine has longer to stop by default.
    if (!task.has("VM")) {
      container.without("StopGracePeriod", Defaults.STOP_GRACE_PERIOD.toNanos());
    }
    spec.at("RollbackConfig").without("FailureAction", "pause");
    // With a health check, Skein's default is to roll back.
    if (!container.at("Healthcheck").has("Test")) {
      spec.at("UpdateConfig").without("FailureAction", "pause");
    }
    var service = new YamlMapping();
    ServiceOptions.withComposeKey().forEach(option -> option.export(spec, service));
    return service;
  }

  private static YamlMapping sorted(YamlMapping block, FlagOrder order) {
    var sorted = new YamlMapping();
    for (var entry : order.sort(List.copyOf(block.json().entrySet()), Map.Entry::getKey)) {
      sorted.json().add(entry.getKey(), entry.getValue());
    }
    return sorted;
  }

  /// Returns the routes that no label makes.
  private List<String> routes(UnreadFields spec) {
    var texts = new ArrayList<String>();
    for (var each : spec.each("Routes")) {
      var route = ProtoJson.fromAnswer(each.json(), Route.getDefaultInstance());
      if (!route.getFromLabel()) {
        texts.add(RouteText.format(Routes.withSecrets(route, declared::secret)));
      }
    }
    spec.take("Routes");
    return texts;
  }

  private YamlMapping dependencies(List<Dependency> all) {
    var dependencies = new YamlMapping();
    for (var dependency : all) {
      var key = keys.get(dependency.getService());
      if (key != null) {
        var condition =
            switch (dependency.getCondition()) {
              case DEPENDENCY_CONDITION_HEALTHY -> "service_healthy";
              case DEPENDENCY_CONDITION_COMPLETED -> "service_completed_successfully";
              default -> "service_started";
            };
        var block =
            new YamlMapping().put("condition", condition).put("restart", dependency.getRestart());
        dependencies.set(key, dependency.getOptional() ? block.set("required", false) : block);
      }
    }
    return dependencies;
  }
}
