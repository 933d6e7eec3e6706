package dev.skein.manager.access.write;

import static java.util.Map.entry;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.VolumeOptions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The fields of specs that a deployer may set. Any other field must have its default, so a new one
/// is refused until it is listed here.
final class AllowedFields {
  private static final String PACKAGE = "skein.v1.";

  /// Each line has a message and some of its fields. A pattern after `=` limits a field's values,
  /// or a map's keys. [SpecRights] checks the objects that the fields name, and [DeployerRights]
  /// that an admin has granted the firewall exceptions.
  static final Map<String, String> FIELDS =
      fields(
          """
          AppArmorOptions mode=|default
          Autoscale min max target_cpu target_connections target_rps scale_down_delay scale_up_delay
          ConfigReference file config_id config_name
          ConfigSpec name labels data templating generate
          ContainerSpec image labels command args hostname env dir user groups secrets configs
          ContainerSpec stop_signal stop_grace_period init tty open_stdin read_only mounts hosts
          ContainerSpec dns_config privileges capability_drop ulimits oom_score_adj=[0-9]+ shm_size
          ContainerSpec healthcheck system sysctls=kernel.shm_rmid_forced|net.core.somaxconn
          ContainerSpec sysctls=net.ipv4.ip_(local_(port_range|reserved_ports)|unprivileged_port_start)
          ContainerSpec sysctls=net.ipv4.tcp_(syncookies|fin_timeout|keepalive_(time|intvl|probes))
          ContainerSpec sysctls=net.ipv4.ping_group_range|net.ipv6.conf.all.disable_ipv6
          ContainerSpec ipc_shareable namespace_owners secret_env umask
          DnsConfig nameservers search options
          DriverConfig name=|local|json-file|none options
          EndpointSpec mode ports route_ports
          FileTarget name uid gid mode
          GenericLimits nano_cpus memory_bytes pids
          Healthcheck test interval timeout retries start_period start_interval
          ImageOptions subpath own_private_files
          Ipam driver=|default config
          IpamConfig subnet=(?!.*/0*(1[0-5]|[0-9])$).* ip_range gateway auxiliary_addresses
          MountSpec type=volume|tmpfs|image source target read_only consistency
          MountSpec volume_options tmpfs_options image_options
          NamespaceOwners network pid ipc
          NetworkAttachmentConfig target aliases encrypted ipv4_address ipv6_address
          NetworkAttachmentConfig mac_address lan
          NetworkSpec name labels driver=|overlay internal attachable enable_ipv6 ipam
          NetworkSpec options=encrypted|com.docker.network.driver.mtu
          Placement constraints preferences max_replicas platforms strategy
          PlacementPreference spread
          Platform architecture os
          PortConfig name protocol target_port published_port publish_mode options host_addr
          PortOptions proxy_protocol policy affinity app max_rate max_connections allow
          Privileges seccomp app_armor no_new_privileges
          ReplicatedJob max_concurrent total_completions
          ReplicatedMode replicas
          ResourceRequirements limits reservations
          Resources nano_cpus memory_bytes
          RestartPolicy condition delay max_attempts window max_delay
          Route host path target_port strip_prefix tls certificate_secret allow_http h2c sticky_cookie
          Route max_body_bytes max_rate response_timeout idle_timeout allow basic_auth_secret
          Route access_log from_label redirect request_headers response_headers hsts cors
          Route maintenance forward_auth https compress prefer_local user_header add_slash
          Route no_request_log
          RouteForwardAuth address headers sign_in
          RouteHeader name value
          RouteMaintenance page_secret allow on
          RouteRedirect to status
          Schedule expression timezone concurrency timeout skip_missed scheduled_only
          SeccompOptions mode=|default
          SecretReference file secret_id secret_name
          SecretVariable name secret_id secret_name
          ServiceMode replicated global replicated_job global_job
          ServiceSpec name labels task_template mode update_config rollback_config endpoint_spec
          ServiceSpec max_unavailable volume_roaming autoscale schedule aliases shipped_from routes
          ServiceSpec volume_backup standby volume_discard volume_together workload workload_group
          ServiceSpec task_firewall_allow
          SpreadPreference spread_descriptor
          StandbyConfig every failover failover_after max_age freeze_limit
          TaskSpec container_spec resources restart_policy placement log_driver force_update networks
          TaskSpec runtime=|container|vm vm
          Templating name=|golang
          TmpfsOption elements
          TmpfsOptions size_bytes mode options
          Ulimit name=as|core|cpu|data|fsize|locks|memlock|nofile|nproc|rss|stack soft hard
          UpdateConfig parallelism delay failure_action monitor max_failure_ratio order canary
          UpdateConfig progress_deadline
          VmSpec cpus memory_bytes firmware disk_bus network_card machine_type cpu_model ssh_keys
          VmSpec user_data image_labels tpm secure_boot boot_cdrom card_names
          VolumeBackupConfig repository schedule timezone consistency command pause_limit
          VolumeBackupConfig keep_last keep_daily keep_weekly keep_monthly include exclude inherited
          VolumeOptions no_copy labels driver_config subpath seed_image disk_bytes project_bind
          ProjectBind path service
          """);

  private AllowedFields() {}

  private static Map<String, String> fields(String table) {
    var fields = new HashMap<String, String>();
    for (var line : table.lines().toList()) {
      var words = List.of(line.split(" ", -1));
      for (var word : words.subList(1, words.size())) {
        var parts = word.split("=", 2);
        var name = PACKAGE + words.getFirst() + "." + parts[0];
        fields.merge(name, parts.length == 1 ? "" : parts[1], (one, other) -> one + "|" + other);
      }
    }
    return Map.copyOf(fields);
  }

  /// Returns the spec's first forbidden setting in the user's words, or null if there is none.
  static @Nullable String refused(Message spec) {
    if (!spec.getUnknownFields().asMap().isEmpty()) {
      return "fields that the leader does not know";
    }
    if (spec instanceof VolumeOptions volume && volume.getDriverConfig().getOptionsCount() > 0) {
      return "VolumeOptions.driver_config.options";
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
    var allowed = FIELDS.get(field.getFullName());
    if (allowed == null) {
      return field.isRepeated() || spec.hasField(field) ? name : null;
    }
    // Admission copies a service's `lan` from the network, whatever the deployer has sent.
    if (value instanceof Message inner && !field.isMapField() && !field.getName().equals("lan")) {
      return inner.getDescriptorForType().getFullName().startsWith(PACKAGE) ? refused(inner) : null;
    }
    return allowed.isEmpty() || text(value).matches(allowed) ? null : name + " to " + text(value);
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
