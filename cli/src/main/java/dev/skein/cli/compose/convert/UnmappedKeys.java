package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// The keys of the Compose Specification, and the values of keys, that have no counterpart on a
/// cluster. All others are mapped. A key is refused if the application would behave differently
/// without it, or would be less safe. Tuning keys and hints get a warning.
final class UnmappedKeys {
  private static final String SERVICE = "services.*.";

  /// @param refused false for a warning
  /// @param values a pattern for the values to which it applies. A list counts as its texts with
  ///   nothing between them, and a mapping as ""
  private record Rule(boolean refused, String values, String message) {}

  /// The mappings whose keys are names that the user chooses.
  private static final Set<String> NAMED =
      Set.of("services", "networks", "volumes", "secrets", "configs", SERVICE + "networks");

  /// By the path of the key. The first rule that applies counts.
  private static final Map<String, List<Rule>> RULES = new HashMap<>();

  static {
    ignore("", "annotations", "use labels");
    ignore("", "attach", "`skein stack logs` shows the logs");
    ignore("", "blkio_config storage_opt", "a task's disk has no limits");
    ignore("", "cgroup_parent oom_kill_disable", "nodes manage the cgroups of tasks");
    ignore("", "cpu_count cpu_percent cpu_shares", "limit processor time with cpus");
    ignoreValue(SERVICE + "cpuset", ".+", "limit processor time with cpus");
    ignore("", "cpu_rt_period cpu_rt_runtime", "tasks have no real-time scheduling");
    ignore("", "memswap_limit", "limit memory with mem_limit");
    ignoreValue(SERVICE + "mem_swappiness", ".+", "limit memory with mem_limit");
    ignore("", "develop", "deploy again after a change");
    ignore("", "expose", "services in a network reach all of each other's ports");
    refuse(
        SERVICE + "external_links",
        ".*:.*",
        "a link can't rename another stack's service: give that service the alias, and join its"
            + " network with `external: true`");
    ignore("", "external_links", "join the other stack's network with `external: true`");
    ignore("", "ports.app_protocol", "x-skein.ports has the option app");
    ignore("", "volumes.bind.selinux", "containers get no SELinux labels");
    ignore("networks.*.", "priority", "nodes set up the interfaces");
    ignore(
        "build.",
        "cache_from cache_to isolation provenance sbom secrets.uid secrets.gid secrets.mode",
        "Docker, Podman and Buildah have no common option for it");
    ignoreValue("models", "", "run the model's server as a service");

    var gpu = "list the GPU's files under devices";
    unsupported("gpus deploy.resources.reservations.devices", ".*", gpu);
    unsupported("runtime", "nvidia", gpu);
    unsupported("device_cgroup_rules", ".+", "list each device under devices");
    unsupported("domainname", ".+", "write the full name in hostname");
    unsupported("pre_stop", "", "let the entrypoint do that when it gets the stop_signal");
    unsupported("userns_mode", "(?!host$).+", "set user to one that is not root");
    unsupported("cgroup", "host", "to read the node's cgroups, bind /sys/fs/cgroup");
    unsupported("ipc", "host|none", "set shm_size for more shared memory, or use service:NAME");
    unsupported("isolation", "(?!default$).+", "it is for Windows, so leave it out");
    unsupported("uts", ".+", "write `hostname: \"{{.Node.Hostname}}\"`");
    unsupported("networks.*.link_local_ips", ".+", "reach the service by its name");
    unsupported("networks.*.interface_name", ".+", "nodes name the interfaces, so leave it out");
    unsupported(
        "networks.*.gw_priority",
        "(?!0$).+",
        "give the network of the default route the name that sorts first");
    unsupported("build.no_cache_filter", ".+", "write `no_cache: true`");
    unsupported(
        "build.entitlements build.privileged",
        "(?!false$).+",
        "build and push the image yourself, and name it under image");
    refuse("networks.*.enable_ipv4", "false", "every network has IPv4 addresses: leave it out");
    refuse(SERVICE + "credential_spec", "", "it is for Windows containers: leave it out");
    refuse(SERVICE + "models", ".*", "nodes run no models: run the model's server as a service");
    refuse(SERVICE + "provider", "", "nodes have no providers: give the service an image");
    refuse(
        SERVICE + "post_start",
        "",
        "nothing runs in a task after its start: use pre_start, or the entrypoint");
    refuse(SERVICE + "runtime", "(?!runc$).+", "containers run with runc: leave it out");
    refuse(
        SERVICE + "volumes.type",
        "npipe|cluster",
        "not supported: use volume, bind, tmpfs or image");
    refuse(
        "networks.*.driver",
        "(?!(overlay|bridge|default|macvlan|lan-bridge)$).+",
        "not supported: use overlay, macvlan for addresses on the LAN, or `network_mode: host` for"
            + " the node's network");
    for (var key : List.of("secrets.*.driver", "secrets.*.driver_opts")) {
      refuse(key, ".*", "there are no plugins for secrets: use file, environment or external");
    }
  }

  private UnmappedKeys() {}

  /// Keys of a service that have no effect, unless they only ask for that with `false` or 0.
  private static void ignore(String prefix, String keys, String why) {
    for (var key : keys.split(" ", -1)) {
      ignoreValue(SERVICE + prefix + key, key.equals("attach") ? "false" : "(?!(false|0)$).*", why);
    }
  }

  private static void ignoreValue(String key, String values, String why) {
    add(key, new Rule(false, values, "has no effect: " + why));
  }

  /// Refuses keys of a service.
  private static void unsupported(String keys, String values, String instead) {
    for (var key : keys.split(" ", -1)) {
      refuse(SERVICE + key, values, "not supported: " + instead);
    }
  }

  private static void refuse(String key, String values, String message) {
    add(key, new Rule(true, values, message));
  }

  private static void add(String key, Rule rule) {
    RULES.computeIfAbsent(key, _ -> new ArrayList<>()).add(rule);
  }

  /// Warns about, or refuses, all such keys of a project.
  static void report(ComposeKey root) {
    walk(root, "");
  }

  /// @param path with `*` for names, and without the indexes of lists
  private static void walk(ComposeKey setting, String path) {
    for (var item : setting.items()) {
      if (!(item.value() instanceof ComposeValue.Mapping)) {
        continue;
      }
      for (var entry : item.entries()) {
        var key = (path.isEmpty() ? "" : path + ".") + (NAMED.contains(path) ? "*" : entry.name());
        // A step of pre_start has the keys of a service.
        key = key.replace(SERVICE + "pre_start.", SERVICE);
        // Extensions hold anything, often the anchors that services merge.
        var isExtension = !NAMED.contains(path) && entry.name().matches("(?s)(x-|#).*");
        if (!isExtension && !entry.items().isEmpty() && !applyRule(entry, key)) {
          walk(entry, key);
        }
      }
    }
  }

  private static boolean applyRule(ComposeKey setting, String key) {
    for (var rule : RULES.getOrDefault(key, List.of())) {
      var text =
          setting.items().stream()
              .map(item -> item.value() instanceof ComposeValue.Scalar scalar ? scalar.text() : "")
              .collect(Collectors.joining());
      if (Pattern.compile(rule.values, Pattern.DOTALL).matcher(text).matches()) {
        if (rule.refused) {
          setting.error(rule.message);
        } else {
          setting.warn(rule.message);
        }
        return true;
      }
    }
    return false;
  }
}
