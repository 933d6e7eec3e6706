package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/// The keys of the Compose Specification, and the values of keys, that have no counterpart on a
/// cluster. All others are mapped. A key is refused only if the application would not run as meant
/// without it, or would be less safe.
final class UnmappedKeys {
  private static final String SERVICE = "services.*.";

  /// @param refused false for a warning
  /// @param values a pattern for the values to which it applies; "" stands for a list or a mapping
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
    ignore("", "device_cgroup_rules", "list each device under devices");
    ignore("", "domainname", "write the full name in hostname");
    ignore("", "expose", "services in a network reach all of each other's ports");
    ignore("", "external_links", "join the other stack's network with `external: true`");
    ignore("", "gpus deploy.resources.reservations.devices", "list a GPU's files under devices");
    ignore("", "pre_stop", "a task only gets its stop_signal");

    ignore("", "userns_mode", "containers have the users of their node");
    ignore("", "ports.app_protocol", "x-skein.ports has the option app");
    ignore("", "volumes.bind.selinux", "containers get no SELinux labels");
    ignore(
        "networks.*.",
        "link_local_ips",
        "the cluster assigns addresses, so reach the service by its name");
    ignore("networks.*.", "interface_name priority gw_priority", "nodes set up the interfaces");
    ignore(
        "build.",
        "cache_from cache_to entitlements isolation no_cache_filter privileged provenance sbom"
            + " secrets.uid secrets.gid secrets.mode",
        "Docker, Podman and Buildah have no common option for it");
    ignoreValue(SERVICE + "cgroup", "host", "each container has its own cgroup namespace");
    ignoreValue(SERVICE + "ipc", "host|none", "for more shared memory, set shm_size");
    ignoreValue(SERVICE + "isolation", "(?!default$).+", "it is for Windows");
    ignoreValue(SERVICE + "runtime", "nvidia", "list a GPU's files under devices");
    ignoreValue(SERVICE + "uts", ".+", "write `hostname: \"{{.Node.Hostname}}\"`");
    ignoreValue("networks.*.enable_ipv4", "false", "every network has IPv4 addresses");
    ignoreValue("models", "", "run the model's server as a service");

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
        // Other extensions hold anything, often the anchors that services merge.
        var isExtension = !NAMED.contains(path) && entry.name().startsWith("x-");
        if (isExtension && entry.name().equals(SkeinKeys.KEY) && !path.equals("services.*")) {
          entry.warn("has no effect here: write it directly under a service");
        } else if (!isExtension && !entry.items().isEmpty() && !applyRule(entry, key)) {
          walk(entry, key);
        }
      }
    }
  }

  private static boolean applyRule(ComposeKey setting, String key) {
    var text = setting.value() instanceof ComposeValue.Scalar scalar ? scalar.text() : "";
    for (var rule : RULES.getOrDefault(key, List.of())) {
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
