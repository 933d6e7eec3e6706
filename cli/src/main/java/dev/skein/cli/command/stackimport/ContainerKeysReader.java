package dev.skein.cli.command.stackimport;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.cli.option.ContainerOptionTypes;
import dev.skein.cli.option.UmaskOption;
import dev.skein.common.text.Quantity;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Writes a container's own settings as the keys of a Compose service. Pure.
final class ContainerKeysReader {
  private static final long USUAL_SHM_BYTES = 64 << 20;

  /// The fields of `HostConfig` that are a key of Compose as they are.
  private static final String PLAIN =
      """
      CapAdd=cap_add CapDrop=cap_drop Dns=dns DnsOptions=dns_opt DnsSearch=dns_search
      ExtraHosts=extra_hosts GroupAdd=group_add Init=init OomScoreAdj=oom_score_adj
      Privileged=privileged ReadonlyRootfs=read_only SecurityOpt=security_opt Sysctls=sysctls
      Memory=mem_limit MemoryReservation=mem_reservation CpuQuota=cpu_quota CpuPeriod=cpu_period
      PidsLimit=pids_limit ShmSize=shm_size
      """;

  /// Docker sets these by itself, or the caller reads them.
  private static final List<String> IGNORED =
      List.of(
          "Binds",
          "Mounts",
          "VolumesFrom",
          "Links",
          "NetworkMode",
          "PidMode",
          "IpcMode",
          "CgroupnsMode",
          "ConsoleSize",
          "MaskedPaths",
          "ReadonlyPaths",
          "RestartPolicy");

  private final UnreadFields config;
  private final UnreadFields host;
  private final UnreadFields image;
  private final YamlMapping service = new YamlMapping();

  /// @param container as Docker inspects it
  /// @param image the `Config` of its image
  ContainerKeysReader(JsonObject container, JsonObject image) {
    var all = new UnreadFields(container).copy();
    config = all.at("Config");
    host = all.at("HostConfig");
    this.image = new UnreadFields(image).copy();
    config.without("Hostname", all.peek("Id").substring(0, 12));
  }

  /// Leaves out what the image says, so that a later image can change it. Call it once.
  YamlMapping keys() {
    var hasEntrypoint = isOwn("Entrypoint");
    if (hasEntrypoint) {
      service.set("entrypoint", config.texts("Entrypoint"));
    }
    // An entrypoint of its own ends the image's command.
    if (hasEntrypoint || isOwn("Cmd")) {
      service.put("command", config.texts("Cmd"));
    }
    var variables = config.texts("Env");
    variables.removeAll(image.texts("Env"));
    // Without a value, a variable is unset.
    variables.removeIf(variable -> !variable.contains("="));
    service.put("environment", ContainerOptionTypes.environment(variables));
    if (!host.peek("NetworkMode").matches("host|container:.*")) {
      service.put("hostname", config.text("Hostname"));
    }
    for (var pair : List.of("User=user", "WorkingDir=working_dir", "StopSignal=stop_signal")) {
      var names = pair.split("=", 2);
      service.put(names[1], isOwn(names[0]) ? config.text(names[0]) : "");
    }
    service
        .put(
            "stop_grace_period",
            config.has("StopTimeout") ? config.number("StopTimeout") + "s" : "")
        .put("tty", config.flag("Tty"))
        .put("stdin_open", config.flag("OpenStdin"))
        .put("healthcheck", isOwn("Healthcheck") ? health(config.at("Healthcheck")) : "");
    var labels = config.pairs("Labels");
    labels.entrySet().removeAll(image.pairs("Labels").entrySet());
    labels.keySet().removeIf(key -> key.startsWith("com.docker.compose."));
    service.put("labels", labels);
    service.put("umask", host.has("Umask") ? UmaskOption.format(host.number("Umask")) : "");
    ofHost();
    return service;
  }

  /// The settings that the keys lack.
  List<String> leftovers() {
    return host.leftovers();
  }

  private boolean isOwn(String field) {
    return config.has(field)
        ? !config.json().get(field).equals(image.json().get(field))
        : image.has(field);
  }

  private static YamlMapping health(UnreadFields check) {
    var test = check.texts("Test");
    if (test.equals(List.of("NONE"))) {
      return new YamlMapping().put("disable", true);
    }
    return new YamlMapping()
        .put("test", test)
        .put("interval", check.without("Interval", 0).duration("Interval"))
        .put("timeout", check.without("Timeout", 0).duration("Timeout"))
        .put("retries", check.number("Retries"))
        .put("start_period", check.without("StartPeriod", 0).duration("StartPeriod"))
        .put("start_interval", check.without("StartInterval", 0).duration("StartInterval"));
  }

  private void ofHost() {
    host.without("ShmSize", USUAL_SHM_BYTES)
        .without("Runtime", "runc")
        .without("Isolation", "default");
    host.without("MemorySwap", 2 * Json.number(host.json(), "Memory", 0));
    if (host.peek("Privileged").equals("true")) {
      var options = host.texts("SecurityOpt");
      options.remove("label=disable");
      host.json().add("SecurityOpt", Json.strings(options));
    }
    for (var pair : PLAIN.strip().split("\\s+", -1)) {
      var names = pair.split("=", 2);
      service.put(names[1], host.take(names[0]));
    }
    var cpus = host.number("NanoCpus");
    service
        .put("cpus", cpus == 0 ? "" : Quantity.cpus(cpus))
        .put("ulimits", limits())
        .put(
            "devices", host.each("Devices").stream().map(ContainerOptionTypes::deviceText).toList())
        .put("ports", ports())
        .put("tmpfs", temporary());
    var logs = host.at("LogConfig");
    if (Set.of("json-file", "local").contains(logs.peek("Type"))) {
      logs.take("Type");
      service.put("logging", new YamlMapping().put("options", logs.pairs("Config")));
    }
    IGNORED.forEach(host::take);
  }

  private Map<String, YamlMapping> limits() {
    var limits = new TreeMap<String, YamlMapping>();
    for (var limit : host.each("Ulimits")) {
      limits.put(
          limit.text("Name"),
          new YamlMapping().set("soft", limit.number("Soft")).set("hard", limit.number("Hard")));
    }
    return limits;
  }

  private List<String> ports() {
    var ports = new LinkedHashSet<String>();
    var all = host.take("PortBindings") instanceof JsonObject object ? object : new JsonObject();
    for (var each : new TreeMap<>(all.asMap()).entrySet()) {
      for (var binding : each.getValue() instanceof JsonArray list ? list : new JsonArray()) {
        var address = Json.text(binding, "HostIp").replaceFirst("^(0\\.0\\.0\\.0|::)$", "");
        var outside =
            (address.isEmpty() ? "" : (address.contains(":") ? "[" + address + "]" : address) + ":")
                + Json.text(binding, "HostPort");
        ports.add((outside.isEmpty() ? "" : outside + ":") + each.getKey().replace("/tcp", ""));
      }
    }
    return List.copyOf(ports);
  }

  private List<String> temporary() {
    var paths = new ArrayList<String>();
    host.pairs("Tmpfs")
        .forEach((path, options) -> paths.add(options.isEmpty() ? path : path + ":" + options));
    for (var mount : host.each("Mounts")) {
      if (mount.peek("Type").equals("tmpfs")) {
        var size = mount.at("TmpfsOptions").size("SizeBytes");
        paths.add(mount.peek("Target") + (size.isEmpty() ? "" : ":size=" + size));
      }
    }
    return paths;
  }
}
