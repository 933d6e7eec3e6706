package dev.skein.cli.compose.export;

import com.google.gson.JsonNull;
import java.util.ArrayList;
import java.util.List;

/// Writes the keys of a service that describe its container alone.
final class ContainerFields {

  private ContainerFields() {}

  /// @param own the service's `x-skein`
  static void map(Fields container, Block service, Block own) {
    var entrypoint = container.texts("Command");
    if (!entrypoint.isEmpty()) {
      service.set("entrypoint", entrypoint.equals(List.of("")) ? List.of() : entrypoint);
    }
    container.without("Isolation", "default");
    var dns = container.at("DNSConfig");
    service
        .put("command", container.take("Args"))
        .put("environment", environment(container.texts("Env")))
        .put("hostname", container.take("Hostname"))
        .put("working_dir", container.take("Dir"))
        .put("user", container.take("User"))
        .put("group_add", container.take("Groups"))
        .put("stop_signal", container.take("StopSignal"))
        .put("stop_grace_period", container.duration("StopGracePeriod"))
        .optional("init", container, "Init")
        .put("tty", container.take("TTY"))
        .put("stdin_open", container.take("OpenStdin"))
        .put("read_only", container.take("ReadOnly"))
        .put("privileged", container.take("Privileged"))
        .put("pid", container.flag("HostPID") ? "host" : "")
        .put("shm_size", size(container.number("ShmSize")))
        .put("oom_score_adj", container.take("OomScoreAdj"))
        .put("sysctls", container.take("Sysctls"))
        .put("dns", dns.take("Nameservers"))
        .put("dns_search", dns.take("Search"))
        .put("dns_opt", dns.take("Options"))
        .put("extra_hosts", hosts(container.texts("Hosts")))
        .put("cap_add", capabilities(container.texts("CapabilityAdd")))
        .put("cap_drop", capabilities(container.texts("CapabilityDrop")))
        .put("security_opt", security(container.at("Privileges")))
        .put("ulimits", ulimits(container.each("Ulimits")))
        .put("devices", container.each("Devices").stream().map(ContainerFields::device).toList())
        .put("healthcheck", healthcheck(container.at("Healthcheck"), own));
  }

  /// A step of `pre_start`: how its job differs from the service.
  static Block step(Fields job, Fields service) {
    var container = job.at("TaskTemplate").at("ContainerSpec");
    var usual = service.copy().at("TaskTemplate").at("ContainerSpec");
    var variables = container.texts("Env");
    usual.texts("Env").forEach(variables::remove);
    if (container.peek("Image").equals(usual.text("Image"))) {
      container.without("User", usual.text("User")).take("Image");
    }
    return new Block()
        .put("image", container.take("Image"))
        .put("command", container.take("Args"))
        .put("environment", environment(variables))
        .put("user", container.take("User"))
        .put("working_dir", container.without("Dir", usual.text("Dir")).take("Dir"))
        .put("privileged", container.take("Privileged"))
        .put("per_replica", job.at("Mode").has("GlobalJob"));
  }

  private static Block environment(List<String> variables) {
    var environment = new Block();
    for (var variable : variables) {
      var parts = variable.split("=", 2);
      environment.set(parts[0], parts.length > 1 ? parts[1] : JsonNull.INSTANCE);
    }
    return environment;
  }

  /// With the largest unit that keeps it exact; "" for 0.
  static String size(long bytes) {
    var unit = Math.min(Long.numberOfTrailingZeros(bytes) / 10, 3);
    return bytes == 0 ? "" : (bytes >> (10 * unit)) + List.of("", "k", "m", "g").get(unit);
  }

  /// @param lines `ADDRESS NAME...`
  private static List<String> hosts(List<String> lines) {
    var hosts = new ArrayList<String>();
    for (var line : lines) {
      var words = List.of(line.strip().split("\\s+", -1));
      words.stream().skip(1).forEach(name -> hosts.add(name + ":" + words.getFirst()));
    }
    return hosts;
  }

  private static List<String> capabilities(List<String> names) {
    return names.stream().map(name -> name.replaceFirst("^CAP_", "")).toList();
  }

  /// A seccomp profile is left over, because the file can only name one.
  private static List<String> security(Fields privileges) {
    var options = new ArrayList<String>();
    if (privileges.flag("NoNewPrivileges")) {
      options.add("no-new-privileges:true");
    }
    var seccomp = privileges.at("Seccomp").text("Mode");
    if (seccomp.matches("default|unconfined")) {
      options.add("seccomp=" + seccomp);
    }
    var appArmor = privileges.at("AppArmor").text("Mode");
    if (!appArmor.isEmpty()) {
      options.add("apparmor=" + appArmor.replace("disabled", "unconfined"));
    }
    return options;
  }

  private static Block ulimits(List<Fields> limits) {
    var all = new Block();
    for (var limit : limits) {
      var soft = limit.number("Soft");
      var hard = limit.number("Hard");
      all.set(
          limit.text("Name"),
          soft == hard ? soft : new Block().set("soft", soft).set("hard", hard));
    }
    return all;
  }

  private static String device(Fields device) {
    return String.join(
        ":",
        device.text("PathOnHost"),
        device.text("PathInContainer"),
        device.text("CgroupPermissions"));
  }

  private static Block healthcheck(Fields check, Block own) {
    var block = new Block();
    var test = check.texts("Test");
    switch (test.isEmpty() ? "" : test.getFirst()) {
      case "NONE" -> block.put("disable", true);
      case "HTTP" ->
          own.put("health_http", String.join("", test.subList(1, test.size()).reversed()));
      case "TCP" -> own.put("health_tcp", test.getLast());
      default -> block.put("test", test);
    }
    return block
        .put("interval", check.without("Interval", 0).duration("Interval"))
        .put("timeout", check.without("Timeout", 0).duration("Timeout"))
        .put("retries", check.take("Retries"))
        .put("start_period", check.without("StartPeriod", 0).duration("StartPeriod"))
        .put("start_interval", check.without("StartInterval", 0).duration("StartInterval"));
  }
}
