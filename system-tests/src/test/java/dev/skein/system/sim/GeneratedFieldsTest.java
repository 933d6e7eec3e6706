package dev.skein.system.sim;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/// The simulator generates every field and enum value of the specs that the planners read, unless
/// it is exempt for a stated reason. A new field fails this test until it is one or the other.
class GeneratedFieldsTest {
  private static final List<Descriptor> ROOTS =
      List.of(
          ServiceSpec.getDescriptor(),
          NodeSpec.getDescriptor(),
          NodeDescription.getDescriptor(),
          ClusterSpec.getDescriptor());

  /// The search ends as soon as it has seen everything.
  private static final int SEEDS_MAX = 300;

  private static final String TASK = "ServiceSpec.task_template.";
  private static final String CONTAINER = TASK + "container_spec.";

  /// The reasons by path. An exemption covers everything below its path.
  private static final Map<String, String> EXEMPT = new TreeMap<>();

  static {
    exempt(
        "only the runtime reads it",
        CONTAINER,
        """
        labels command hostname dir user groups stop_signal init tty open_stdin read_only hosts
        dns_config privileges sysctls capability_add capability_drop ulimits oom_score_adj devices
        umask shm_size mounts.consistency mounts.bind_options mounts.tmpfs_options mounts.image_options\
        """);
    exempt(
        "only the runtime reads it",
        CONTAINER + "mounts.volume_options.",
        "no_copy labels subpath seed_image disk_bytes project_bind");
    exempt("only the runtime reads it", TASK, "log_driver resources.limits networks.driver_opts");
    exempt(
        "only the runtime reads it",
        TASK + "vm.",
        """
        cpus disk_bus network_card ssh_keys user_data pci_devices arguments card_names boot_cdrom\
        """);
    exempt(
        "it is delivered to whichever node has the task", CONTAINER, "secrets secret_env configs");
    exempt("it is placed like any container with the same mounts", CONTAINER, "system");
    exempt(
        "it concerns names or traffic, which are not simulated",
        "ServiceSpec.",
        """
        aliases routes task_firewall_allow task_template.networks.aliases endpoint_spec.mode
        endpoint_spec.route_ports endpoint_spec.ports.name endpoint_spec.ports.options
        endpoint_spec.ports.task_addr endpoint_spec.ports.host_addr\
        """);
    exempt(
        "admission copies only the name, the driver and the parents",
        TASK + "networks.lan.",
        "labels internal attachable ingress enable_ipv6 ipam");
    exempt("only the client reads it", "ServiceSpec.", "shipped_from");
    exempt("admission refuses it", "ServiceSpec.", "rollback_config.canary");
    exempt(
        "it decides when or how many tasks run, but not where",
        "ServiceSpec.",
        """
        schedule autoscale.target_connections autoscale.target_rps autoscale.scale_up_delay
        autoscale.scale_down_delay\
        """);
    exempt("the volume and standby seeds cover it", "ServiceSpec.", "volume_backup standby");
    exempt("the careless operator's seeds cover it", "NodeDescription.", "shares");
    exempt(
        "it is a known gap: the simulator's users never give up data",
        "ServiceSpec.",
        "volume_discard");
    exempt("the volume seeds cover it", "NodeSpec.", "move_volumes");
    exempt("the seeds with ordinary services cover it", "NodeSpec.", "ephemeral ephemeral_after");
    exempt("it is only displayed", "NodeSpec.", "name");
    exempt("only the worker reads it", "NodeSpec.", "released_ports");
    exempt(
        "it is only displayed, or reported as a problem",
        "NodeDescription.",
        """
        engine.engine_version capabilities.reason firewall host.busy_ports host.networks
        host.reserved_ports.id host_firewall unconfirmed_containers
        host.other_docker_socket checks.conditions.second_disk outdated_volumes\
        """);
    exempt("only the leader sets it", "NodeDescription.checks.conditions.", "since until");
    exempt(
        "the leader derives it from other reports",
        "NodeDescription.checks.conditions.",
        """
        type.NODE_PART_REACH type.NODE_PART_PROXY type.NODE_PART_SESSION
        reason.NODE_AILMENT_LOSES_PACKETS reason.NODE_AILMENT_FLAPS\
        """);
    exempt(
        "certificates, the data path and reboots are not simulated",
        "NodeDescription.",
        """
        tls_info data_path_addr wireguard_key container_networks tunnel floating boot
        host.reserved_ports.address\
        """);
    exempt(
        "it is a known gap: simulated nodes don't report what is on their disks",
        "NodeDescription.",
        "former_node_ids kept_disks volumes volume_room has_rounds");
    exempt(
        "it matters only for migrations between unequal nodes, a known gap",
        "NodeDescription.vm.",
        "cpu_flags accelerator.ACCELERATOR_EMULATION");
    exempt(
        "it does not affect scheduling",
        "ClusterSpec.",
        """
        name labels raft ca_config encryption_config task_defaults backup routing api logs tunnel
        floating oidc task_firewall image_retention\
        """);
  }

  private static void exempt(String reason, String prefix, String names) {
    Pattern.compile("\\s+").splitAsStream(names).forEach(name -> EXEMPT.put(prefix + name, reason));
  }

  @Test
  void everyFieldIsGeneratedOrExempt() {
    var missing = paths(path -> !EXEMPT.containsKey(path));
    for (var i = 0; i < SEEDS_MAX && !missing.isEmpty(); i++) {
      var cluster = new SimulatedCluster(SmallCluster.SEEDS_START + i);
      cluster.read(commit -> commit.changes().forEach(it -> observe(it.object(), missing)));
      cluster.run();
    }
    assertThat(missing)
        .as("fields to generate in RandomSpecs and to judge in PlacementOracle, or to exempt here")
        .isEmpty();
  }

  @Test
  void everyExemptionNamesAField() {
    assertThat(paths(_ -> true)).containsAll(EXEMPT.keySet());
  }

  private static Set<String> paths(Predicate<String> filter) {
    var paths = new TreeSet<String>();
    ROOTS.forEach(root -> walk(root.getName(), root, filter, paths));
    return paths;
  }

  private static void walk(
      String prefix, Descriptor type, Predicate<String> filter, Set<String> paths) {
    for (var field : type.getFields()) {
      var path = prefix + "." + field.getName();
      if (!filter.test(path)) {
        continue;
      }
      paths.add(path);
      if (hasFields(field)) {
        walk(path, field.getMessageType(), filter, paths);
      } else if (field.getType() == FieldDescriptor.Type.ENUM) {
        field.getEnumType().getValues().stream()
            .filter(value -> value.getNumber() != 0)
            .map(value -> path + "." + value.getName())
            .filter(filter)
            .forEach(paths::add);
      }
    }
  }

  private static boolean hasFields(FieldDescriptor field) {
    return field.getType() == FieldDescriptor.Type.MESSAGE
        && !field.isMapField()
        && field.getMessageType().getFullName().startsWith("skein.");
  }

  private static void observe(Object object, Set<String> missing) {
    List<Message> specs =
        switch (object) {
          case Service service -> List.of(service.getSpec());
          case Node node -> List.of(node.getSpec(), node.getDescription());
          case Cluster cluster -> List.of(cluster.getSpec());
          default -> List.of();
        };
    specs.forEach(spec -> observe(spec.getDescriptorForType().getName(), spec, missing));
  }

  private static void observe(String prefix, Message message, Set<String> missing) {
    message
        .getAllFields()
        .forEach((field, set) -> {
          var path = prefix + "." + field.getName();
          missing.remove(path);
          for (var value : set instanceof List<?> values ? values : List.of(set)) {
            if (value instanceof Message inner && hasFields(field)) {
              observe(path, inner, missing);
            } else if (value instanceof EnumValueDescriptor constant) {
              missing.remove(path + "." + constant.getName());
            }
          }
        });
  }
}
