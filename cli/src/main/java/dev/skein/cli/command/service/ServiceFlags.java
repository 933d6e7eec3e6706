package dev.skein.cli.command.service;

import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.FlagGroup;
import dev.skein.cli.option.FlagOrder;
import dev.skein.cli.option.OptionGroup;
import dev.skein.cli.option.ServiceOption;
import dev.skein.cli.option.ServiceOptions;
import dev.skein.model.service.RuntimeKind;
import java.util.ArrayList;
import java.util.List;

/// The flags of `service create` and `service update`: those of [ServiceOptions], and those that
/// have no row there.
public final class ServiceFlags {
  public static final Flag DETACH =
      Flag.bool("detach", 'd', "Do not wait for the service to converge");
  public static final Flag QUIET = Flag.bool("quiet", 'q', "Suppress progress output");

  /// The order of the help, after the flags that differ between the two commands.
  private static final String SHARED_ORDER =
      """
      generic-resource placement-strategy mount host dns dns-search dns-option group ulimit device
      sysctl volume-roaming volume-discard volume-together init system tty interactive read-only
      privileged pid shm-size cap-add
      cap-drop security-opt oom-score-adj log-driver log-opt isolation credential-spec cpus memory
      firmware disk-bus network-card card-names machine-type cpu-model user-data keep-disk qemu-arg
      keep-disk-rm ssh-key disk pci-device backup-repository backup-schedule backup-timezone backup-consistency
      backup-pause-limit backup-command backup-include backup-exclude backup-keep backup-rm standby standby-every standby-freeze-limit
      standby-failover standby-failover-after standby-max-age replicas max-concurrent max-unavailable
      workload workload-group
      replicas-max-per-node entrypoint hostname user workdir stop-signal stop-grace-period limit-cpu
      limit-memory limit-pids reserve-cpu reserve-memory restart-condition restart-delay
      restart-max-attempts restart-window restart-backoff health-cmd health-http health-tcp
      health-interval health-timeout health-retries health-start-period health-start-interval
      no-healthcheck update-parallelism update-delay update-monitor update-failure-action
      update-max-failure-ratio update-order update-progress-deadline rollback-parallelism
      rollback-delay rollback-monitor rollback-failure-action rollback-max-failure-ratio
      rollback-order rollback-progress-deadline * force rollback update-canary detach quiet
      """;

  private static final String CREATE_ORDER =
      """
      schedule schedule-timezone schedule-timeout concurrency
      publish route network alias endpoint-mode env env-file
      secret config label container-label constraint placement-pref
      """;

  private static final String UPDATE_ORDER =
      """
      mode image args publish route network alias endpoint-mode env label container-label constraint
      move-volumes placement-pref secret config schedule schedule-timezone schedule-timeout concurrency schedule-rm
      """;

  private ServiceFlags() {}

  /// The headings in the help of both commands. Every flag belongs to exactly one group.
  static List<FlagGroup> groups() {
    return List.of(
        new FlagGroup(
            "General options",
            "name process vm mode replicas label detach quiet strict accept-losses"),
        new FlagGroup("Image options", "image with-registry-auth resolve-image no-resolve-image"),
        new FlagGroup(
            "Command and environment options",
            "entrypoint args env env-file secret config user group workdir"),
        new FlagGroup(
            "Network options",
            "publish route route-set network alias endpoint-mode host hostname dns*"),
        new FlagGroup(
            "Storage and backup options",
            "mount volume-roaming volume-discard volume-together keep-disk backup-*"),
        new FlagGroup("Standby and failover options", "standby*"),
        new FlagGroup(
            "Placement options",
            "constraint move-volumes placement-* replicas-max-per-node workload*"),
        new FlagGroup(
            "Resource options", "limit-* reserve-* generic-resource ulimit shm-size oom-score-adj"),
        new FlagGroup("Health check options", "health-* no-healthcheck"),
        new FlagGroup("Restart and stop options", "restart-* stop-*"),
        new FlagGroup("Update options", "update-* max-unavailable force"),
        new FlagGroup("Rollback options", "rollback*"),
        new FlagGroup("Job options", "schedule* concurrency max-concurrent"),
        new FlagGroup(
            "Container options", "container-label init system tty interactive device sysctl log-*"),
        new FlagGroup(
            "Security options",
            "read-only privileged pid cap-* security-opt isolation credential-spec"
                + " task-firewall-allow"),
        new FlagGroup(
            "Virtual machine options",
            "cpus memory firmware secure-boot tpm disk disk-bus cdrom boot-cdrom eject"
                + " network-card card-names machine-type cpu-model user-data ssh-key"
                + " pci-device qemu-arg"));
  }

  static List<Flag> create() {
    List<Flag> flags = new ArrayList<>();
    flags.add(Flag.string("name", "string", "Service name"));
    for (RuntimeKind kind : RuntimeKind.values()) {
      if (kind != RuntimeKind.DEFAULT) {
        flags.add(Flag.bool(kind.id(), "Run " + kind.singular() + " instead of a container"));
      }
    }
    flags.add(
        Flag.choice("mode", "Service mode", "replicated", "global", "replicated-job", "global-job")
            .byDefault("replicated"));
    List<Flag> others = shared(false);
    others.addAll(List.of(PortFlags.PUBLISH, RouteFlags.ROUTE, NetworkFlags.NETWORK));
    others.add(Flag.list("env-file", "list", "Read environment variables from a file"));
    others.addAll(SecretAndConfigFlags.create());
    others.addAll(VmFlags.create());
    flags.addAll(sorted(others, CREATE_ORDER));
    return flags;
  }

  static List<Flag> update() {
    List<Flag> flags = shared(true);
    flags.add(
        Flag.of(
            "mode",
            "string",
            "Not supported: the service mode cannot be changed",
            ServiceFlags::refuseMode));
    flags.addAll(
        ServiceOption.addAndRemove(
            PortFlags.PUBLISH,
            "Add or update a published port",
            "Remove a published port by target port"));
    flags.addAll(
        ServiceOption.addAndRemove(
            RouteFlags.ROUTE,
            "Add a route, replacing any with the same host and path:"
                + " HOST[/PATH]:PORT[,OPTION...]",
            "Remove a route by HOST[/PATH]"));
    flags.addAll(NetworkFlags.update());
    flags.addAll(SecretAndConfigFlags.update());
    flags.addAll(VmFlags.update());
    flags.addAll(List.of(ScheduleFlags.REMOVE, VolumeBackupFlags.REMOVE));
    flags.add(Flag.bool("move-volumes", "Move volumes off the nodes that the constraints exclude"));
    flags.add(Flag.bool("force", "Replace all tasks even if nothing changed"));
    flags.add(Flag.bool("rollback", "Roll back to the previous specification"));
    return sorted(flags, UPDATE_ORDER);
  }

  private static String refuseMode(String mode) {
    throw new IllegalArgumentException(
        "the mode of a service can't be changed, because what counts as its tasks would change:"
            + " remove the service and create it again");
  }

  private static List<Flag> shared(boolean update) {
    List<Flag> flags =
        new ArrayList<>(
            List.of(
                HealthFlags.DISABLE, VolumeBackupFlags.KEEP, StandbyFlags.STANDBY, DETACH, QUIET));
    for (OptionGroup group : ServiceOptions.GROUPS) {
      flags.addAll(group.flags(update));
    }
    flags.add(Flag.uint("replicas", "Number of tasks to run (for a replicated job, to complete)"));
    flags.add(
        Flag.uint(
            "max-concurrent", "Maximum concurrent tasks of a replicated job; by default all"));
    flags.add(
        Flag.string("isolation", "string", "Container isolation; only 'default' is supported"));
    flags.add(
        Flag.of(
            "credential-spec",
            "string",
            "Not supported (Windows only)",
            _ -> {
              throw new IllegalArgumentException("only Windows containers have credential specs");
            }));
    return flags;
  }

  private static List<Flag> sorted(List<Flag> flags, String first) {
    return FlagOrder.of(first + SHARED_ORDER).sort(flags, Flag::name);
  }
}
