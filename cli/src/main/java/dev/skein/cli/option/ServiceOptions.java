package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.COUNT;
import static dev.skein.cli.option.OptionType.PAIRS;
import static dev.skein.cli.option.OptionType.SWITCH;
import static dev.skein.cli.option.OptionType.TEXT;
import static dev.skein.cli.option.OptionType.TEXT_SET;
import static dev.skein.cli.option.OptionType.choice;
import static dev.skein.cli.option.ServiceOption.NONE;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.CONTAINER;
import static dev.skein.cli.option.SpecPart.ENDPOINT;
import static dev.skein.cli.option.SpecPart.SERVICE;

import com.google.gson.JsonElement;
import com.google.gson.JsonPrimitive;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.EndpointMode;
import dev.skein.proto.v1.Workload;
import java.util.List;
import java.util.stream.Stream;

/// The table of a service's options. This class has the rows of the service itself, and lists the
/// groups of the features, such as [VmOptions].
///
/// A row gives the message and the JSON name of a field, its type, its Compose key and its label in
/// `service inspect --pretty`, and then its flag. Within a group, the rows have the order of their
/// lines in that output.
///
/// The mode, ports, routes, networks, secrets and configs have no rows, because their notations
/// refer to other objects or differ too much between the flags and Compose.
public final class ServiceOptions {
  private static final OptionType ALIASES =
      TEXT_SET.named("name").shownEach((sheet, _, alias) -> sheet.item(alias.getAsString()));

  private static final OptionType FIREWALL_EXCEPTIONS =
      TEXT_SET
          .parsed(FirewallExceptions::checked)
          .edited(
              new ListOptionEditor(
                  JsonElement::getAsString,
                  true,
                  // A port's protocol is optional here too.
                  (entries, gone) ->
                      entries.removeIf(
                          entry -> List.of(gone, gone + "/tcp").contains(entry.getAsString()))))
          .readEach(item -> item.read(FirewallExceptions::checked).map(JsonPrimitive::new));

  public static final OptionGroup LABEL_ROWS =
      new OptionGroup(
          row(SERVICE, "Labels", PAIRS, NONE, "Labels")
              .flag("label", 'l', "Service label (KEY=VALUE)")
              .addAndRemove("Add or update a label (KEY=VALUE)", "Remove a label by key"),
          row(CONTAINER, "Labels", PAIRS, NONE, NONE)
              .flag("container-label", "Container label (KEY=VALUE)")
              .addAndRemove("Add or update a container label", "Remove a container label by key"));

  public static final OptionGroup SERVICE_ROWS =
      new OptionGroup(
          row(
                  SERVICE,
                  "Workload",
                  choice(Workload::values, "stateless", "singleton", "clustered").clearable(),
                  "x-skein.workload",
                  "Workload")
              .flag("workload", "What kind of software the service runs"),
          row(SERVICE, "WorkloadGroup", TEXT, "x-skein.workload_group", "Workload Group")
              .flag(
                  "workload-group", "Name shared by the clustered services that form one cluster"),
          row(SERVICE, "MaxUnavailable", COUNT, "x-skein.budget.max_unavailable", "Max Unavailable")
              .flag(
                  "max-unavailable",
                  "Maximum unavailable tasks during updates and drains; unlimited by default")
              .exportsZero(),
          row(SERVICE, "VolumeRoaming", SWITCH, "x-skein.volume_roaming", "Volume Roaming")
              .flag(
                  "volume-roaming",
                  "Let replicas start on any node, with empty volumes if their data is elsewhere"),
          row(SERVICE, "VolumeDiscard", SWITCH, "x-skein.volume_discard", "Volume Discard")
              .flag(
                  "volume-discard",
                  "Discard anonymous volumes and unnamed VM disks with each task"),
          row(SERVICE, "VolumeTogether", SWITCH, "x-skein.volume_together", "Volume Together")
              .flag(
                  "volume-together",
                  "Let all replicas write to the same volumes, on one node; not for databases"),
          row(
                  SERVICE,
                  "TaskFirewallAllow",
                  FIREWALL_EXCEPTIONS,
                  "x-skein.task_firewall_allow",
                  "Task Firewall Allow")
              .listFlag(
                  "task-firewall-allow",
                  "a firewall exception",
                  "metadata, ports, bridge or host-firewall:PORT[/PROTOCOL]"));

  public static final OptionGroup NETWORK_ROWS =
      new OptionGroup(
          row(SERVICE, "Aliases", ALIASES, "x-skein.aliases", "Aliases")
              .flag("alias", "Add a DNS alias on all attached networks")
              .addAndRemove("Remove a DNS alias"),
          row(
                  ENDPOINT,
                  "Mode",
                  choice(EndpointMode::values, "vip", "dnsrr"),
                  "deploy.endpoint_mode",
                  NONE)
              .flag("endpoint-mode", "Service discovery mode: virtual IP or DNS round-robin")
              .byDefault("vip")
              .exportedUnless("vip"));

  /// The groups of `service create` and `service update`, in the order of an export's keys below
  /// `deploy`.
  public static final List<OptionGroup> GROUPS =
      List.of(
          LABEL_ROWS,
          SERVICE_ROWS,
          ContainerOptions.ROWS,
          HealthOptions.ROWS,
          NETWORK_ROWS,
          PlacementOptions.ROWS,
          ResourceOptions.LIMIT_ROWS,
          ResourceOptions.RESERVATION_ROWS,
          ReplacementOptions.RESTART_ROWS,
          ReplacementOptions.UPDATE_ROWS,
          ReplacementOptions.ROLLBACK_ROWS,
          ScheduleOptions.ROWS,
          VolumeOptions.BACKUP_ROWS,
          VolumeOptions.STANDBY_ROWS,
          VmOptions.ROWS);

  private ServiceOptions() {}

  /// Returns all rows.
  static Stream<ServiceOption> all() {
    return Stream.concat(GROUPS.stream(), Stream.of(AutoscaleOptions.ROWS))
        .flatMap(group -> group.options().stream());
  }

  /// Returns the rows that have a Compose key.
  public static List<ServiceOption> withComposeKey() {
    return all().filter(option -> !option.composeKey().isEmpty()).toList();
  }
}
