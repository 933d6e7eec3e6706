package dev.skein.manager.rights;

import static java.util.Map.entry;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.skein.model.LetterCase;
import dev.skein.model.Networks;
import dev.skein.proto.v1.VolumeOptions;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The fields of specs that a deployer may set. Any other field must have its default, so a new one
/// is refused until it is listed here.
final class AllowedFields {
  private static final String PACKAGE = "skein.v1.";

  /// Each line has a message and fields of it. [SpecRights] and [Newcomers] check what they name.
  static final Set<String> FIELDS =
      fields(
          """
          AppArmorOptions mode
          Autoscale min max target_cpu target_connections target_rps scale_down_delay scale_up_delay
          ConfigReference file config_id config_name
          ConfigSpec name labels data templating
          ContainerSpec image labels command args hostname env dir user groups secrets configs
          ContainerSpec stop_signal stop_grace_period init tty open_stdin read_only mounts hosts
          ContainerSpec dns_config privileges sysctls capability_drop ulimits oom_score_adj shm_size
          ContainerSpec healthcheck
          DnsConfig nameservers search options
          DriverConfig name options
          EndpointSpec mode ports route_ports
          FileTarget name uid gid mode
          GenericLimits nano_cpus memory_bytes pids
          Healthcheck test interval timeout retries start_period start_interval
          ImageOptions subpath
          Ipam driver config
          IpamConfig subnet ip_range gateway auxiliary_addresses
          MountSpec type source target read_only consistency volume_options tmpfs_options image_options
          NetworkAttachmentConfig target aliases encrypted
          NetworkSpec name labels driver options internal attachable enable_ipv6 ipam
          Placement constraints preferences max_replicas platforms strategy
          PlacementPreference spread
          Platform architecture os
          PortConfig name protocol target_port published_port publish_mode options host_addr
          PortOptions proxy_protocol policy affinity app max_rate max_connections
          Privileges seccomp app_armor no_new_privileges
          ReplicatedJob max_concurrent total_completions
          ReplicatedMode replicas
          ResourceRequirements limits reservations
          Resources nano_cpus memory_bytes
          RestartPolicy condition delay max_attempts window max_delay
          Route host path target_port strip_prefix tls certificate_secret allow_http h2c sticky_cookie
          Route max_body_bytes max_rate response_timeout idle_timeout allow basic_auth_secret
          Route access_log from_label
          Schedule expression timezone concurrency
          SeccompOptions mode
          SecretReference file secret_id secret_name
          ServiceMode replicated global replicated_job global_job
          ServiceSpec name labels task_template mode update_config rollback_config endpoint_spec
          ServiceSpec max_unavailable volume_roaming autoscale schedule aliases shipped_from routes
          SpreadPreference spread_descriptor
          TaskSpec container_spec resources restart_policy placement log_driver force_update networks
          TaskSpec runtime
          Templating name
          TmpfsOption elements
          TmpfsOptions size_bytes mode options
          Ulimit name soft hard
          UpdateConfig parallelism delay failure_action monitor max_failure_ratio order canary
          UpdateConfig progress_deadline
          VolumeOptions no_copy labels driver_config subpath seed_image
          """);

  /// The allowed values of a field, or the allowed keys of a map.
  private record Values(String words, Pattern allowed) {
    Values(String words, String allowed) {
      this(words, Pattern.compile(allowed));
    }
  }

  private static final Map<String, Values> VALUES =
      Map.ofEntries(
          entry("AppArmorOptions.mode", new Values("the AppArmor mode", "|default")),
          entry("ContainerSpec.oom_score_adj", new Values("the oom-score-adj", "[0-9]+")),
          entry(
              "ContainerSpec.sysctls",
              new Values(
                  "the sysctl",
                  "kernel\\.shm_rmid_forced|net\\.core\\.somaxconn|net\\.ipv6\\.conf\\.all\\.disable_ipv6"
                      + "|net\\.ipv4\\.(ip_local_(port_range|reserved_ports)|ip_unprivileged_port_start"
                      + "|ping_group_range|tcp_(syncookies|fin_timeout|keepalive_(time|intvl|probes)))")),
          entry("DriverConfig.name", new Values("the driver", "|local|json-file|none")),
          entry("Ipam.driver", new Values("the IPAM driver", "|default")),
          // A larger subnet could leave the address pool without one for others.
          entry(
              "IpamConfig.subnet",
              new Values("the large subnet", "(?s)(?!.*/0*(1[0-5]|[0-9])$).*")),
          entry("MountSpec.type", new Values("a mount of the type", "volume|tmpfs|image")),
          entry("NetworkSpec.driver", new Values("the network driver", "|" + Networks.OVERLAY)),
          entry(
              "NetworkSpec.options",
              new Values(
                  "the network option",
                  Networks.ENCRYPTED_OPTION + "|" + Pattern.quote(Networks.MTU_OPTION))),
          entry("SeccompOptions.mode", new Values("the seccomp mode", "|default")),
          entry("TaskSpec.runtime", new Values("the runtime", "|container")),
          entry("Templating.name", new Values("the template driver", "|golang")),
          entry(
              "Ulimit.name",
              new Values(
                  "the ulimit", "as|core|cpu|data|fsize|locks|memlock|nofile|nproc|rss|stack")));

  /// Other refused fields have the names of their JSON.
  private static final Map<String, String> WORDS =
      Map.of(
          "ContainerSpec.capability_add", "added capabilities (cap_add)",
          "ContainerSpec.devices", "devices",
          "ContainerSpec.host_pid", "the node's processes (pid: host)",
          "ContainerSpec.privileged", "privileged containers",
          "NetworkAttachmentConfig.driver_opts", "driver options of a service's network",
          "NetworkSpec.ingress", "an ingress network",
          "Privileges.selinux_context", "SELinux options",
          "Resources.generic_resources", "generic resources");

  private AllowedFields() {}

  private static Set<String> fields(String table) {
    var fields = new HashSet<String>();
    for (var line : table.lines().toList()) {
      var words = List.of(line.split(" ", -1));
      words.stream().skip(1).forEach(each -> fields.add(PACKAGE + words.getFirst() + "." + each));
    }
    return Set.copyOf(fields);
  }

  /// The first setting of a spec that is not allowed, in the user's words; null if there is none.
  static @Nullable String refused(Message spec) {
    if (!spec.getUnknownFields().asMap().isEmpty()) {
      return "settings that the leader does not know";
    }
    if (spec instanceof VolumeOptions volume && volume.getDriverConfig().getOptionsCount() > 0) {
      return "driver options of a volume";
    }
    for (var field : spec.getDescriptorForType().getFields()) {
      var isMessage = field.getJavaType() == FieldDescriptor.JavaType.MESSAGE;
      // The default of a number or text counts too: a mount without a type is a bind.
      var values =
          field.isRepeated()
              ? (List<?>) spec.getField(field)
              : isMessage && !spec.hasField(field) ? List.of() : List.of(spec.getField(field));
      for (var value : values) {
        var refused = refused(spec, field, value);
        if (refused != null) {
          return refused;
        }
      }
    }
    return null;
  }

  private static @Nullable String refused(Message spec, FieldDescriptor field, Object value) {
    var name = field.getFullName().substring(PACKAGE.length());
    if (!FIELDS.contains(field.getFullName())) {
      return field.isRepeated() || spec.hasField(field)
          ? WORDS.getOrDefault(name, "the setting " + name)
          : null;
    }
    if (value instanceof Message inner && !field.isMapField()) {
      return inner.getDescriptorForType().getFullName().startsWith(PACKAGE) ? refused(inner) : null;
    }
    var values = VALUES.get(name);
    return values == null || values.allowed.matcher(text(value)).matches()
        ? null
        : values.words + " " + text(value);
  }

  private static String text(Object value) {
    return switch (value) {
      case Message entry ->
          entry.getField(entry.getDescriptorForType().findFieldByName("key")).toString();
      case EnumValueDescriptor type ->
          LetterCase.lower(
              type.getName().replace("MOUNT_TYPE_", "").replace("UNSPECIFIED", "BIND"));
      default -> value.toString();
    };
  }
}
