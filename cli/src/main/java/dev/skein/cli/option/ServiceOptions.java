package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.BYTES;
import static dev.skein.cli.option.OptionType.COMMAND;
import static dev.skein.cli.option.OptionType.COUNT;
import static dev.skein.cli.option.OptionType.CPUS;
import static dev.skein.cli.option.OptionType.DURATION;
import static dev.skein.cli.option.OptionType.LIMIT;
import static dev.skein.cli.option.OptionType.PAIRS;
import static dev.skein.cli.option.OptionType.POSITIVE_DURATION;
import static dev.skein.cli.option.OptionType.RATIO;
import static dev.skein.cli.option.OptionType.SWITCH;
import static dev.skein.cli.option.OptionType.TEXT;
import static dev.skein.cli.option.OptionType.TEXTS;
import static dev.skein.cli.option.OptionType.TEXT_SET;
import static dev.skein.cli.option.OptionType.choice;
import static dev.skein.cli.option.SpecPart.AUTOSCALE;
import static dev.skein.cli.option.SpecPart.BACKUP;
import static dev.skein.cli.option.SpecPart.CONTAINER;
import static dev.skein.cli.option.SpecPart.DNS;
import static dev.skein.cli.option.SpecPart.ENDPOINT;
import static dev.skein.cli.option.SpecPart.HEALTH;
import static dev.skein.cli.option.SpecPart.LIMITS;
import static dev.skein.cli.option.SpecPart.LOG;
import static dev.skein.cli.option.SpecPart.OWNERS;
import static dev.skein.cli.option.SpecPart.PLACEMENT;
import static dev.skein.cli.option.SpecPart.RESERVATIONS;
import static dev.skein.cli.option.SpecPart.RESTART;
import static dev.skein.cli.option.SpecPart.ROLLBACK;
import static dev.skein.cli.option.SpecPart.SCHEDULE;
import static dev.skein.cli.option.SpecPart.SERVICE;
import static dev.skein.cli.option.SpecPart.STANDBY;
import static dev.skein.cli.option.SpecPart.UPDATE;
import static dev.skein.cli.option.SpecPart.VM;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.HealthCheckSyntax;
import dev.skein.common.text.CommandWords;
import dev.skein.common.text.Quantity;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.EndpointMode;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.PlacementStrategy;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.UpdateOrder;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// The table of a service's options.
///
/// A row gives the message and the JSON name of a field, its type, its Compose key and its label in
/// `service inspect --pretty`, and then its flag. Within a group, the rows have the order of their
/// lines in that output.
///
/// The mode, ports, routes, networks, secrets and configs have no rows, because their notations
/// refer to other objects or differ too much between the flags and Compose.
public final class ServiceOptions {
  /// Leaves a setting of a virtual machine to the image, or else to its default.
  public static final String AUTO = "auto";

  /// Stands for the Compose key or the label that a row lacks.
  private static final String NONE = "";

  /// A Compose file may write -1 for no limit.
  private static final OptionType MEMORY_LIMIT =
      BYTES.read(given -> given.read(text -> text.equals("-1") ? 0 : Quantity.bytes(text)));

  private static final OptionType PIDS_LIMIT =
      LIMIT.read(given -> given.integer().map(most -> Math.max(0, most)));

  private static final OptionType ALIASES =
      TEXT_SET.named("name").shownEach((sheet, _, alias) -> sheet.item(alias.getAsString()));

  /// Has no flag of its own: `--backup-keep` sets all four counts.
  private static final OptionType SNAPSHOTS = COUNT.read(ComposeKey::smallCount);

  private static final OptionType LOAD =
      OptionType.single(OptionType.Kind.DOUBLE, "decimal", ServiceOptions::load);

  private static final OptionType PERCENT =
      OptionType.single(
          OptionType.Kind.DOUBLE, "percent", text -> load(text.replaceFirst("%\\z", "")));

  /// A Compose file has a list, or one text as the flag has.
  private static final OptionType BACKUP_COMMAND =
      COMMAND.read(
          given ->
              given.value() instanceof ComposeValue.Scalar
                  ? given.read(CommandWords::split)
                  : Optional.of(given.texts()));

  public static final OptionGroup LABEL_OPTIONS =
      new OptionGroup(
          row(SERVICE, "Labels", PAIRS, NONE, "Labels")
              .flag("label", 'l', "Label of the service (KEY=VALUE)")
              .addAndRemove("Add or change a label (KEY=VALUE)", "Remove a label by its key"),
          row(CONTAINER, "Labels", PAIRS, NONE, NONE)
              .flag("container-label", "Label of each task (KEY=VALUE)")
              .addAndRemove(
                  "Add or change a label of each task", "Remove a label of each task by its key"));

  public static final OptionGroup SERVICE_OPTIONS =
      new OptionGroup(
          row(SERVICE, "MaxUnavailable", COUNT, "x-skein.budget.max_unavailable", "Max Unavailable")
              .flag(
                  "max-unavailable",
                  "Tasks that updates and drains may have down at the same time; no limit by"
                      + " default")
              .exportsZero(),
          row(SERVICE, "VolumeRoaming", SWITCH, "x-skein.volume_roaming", "Volume Roaming")
              .flag(
                  "volume-roaming",
                  "Let a replica start with empty volumes on another node instead of waiting for"
                      + " its own"));

  public static final OptionGroup CONTAINER_OPTIONS =
      new OptionGroup(
          row(CONTAINER, "Image", TEXT, NONE, NONE)
              .flag("image", "Image that tasks run")
              .onlyForUpdate(),
          row(CONTAINER, "Command", ContainerOptionTypes.ENTRYPOINT, "entrypoint", "Command")
              .flag("entrypoint", "Program with leading arguments")
              .exportsZero(),
          row(CONTAINER, "Args", COMMAND, "command", "Args")
              .flag("args", "Arguments of the command, as one text")
              .onlyForUpdate(),
          row(CONTAINER, "Env", ContainerOptionTypes.ENVIRONMENT, "environment", "Env")
              .flag("env", 'e', "Set an environment variable")
              .addAndRemove("Add or change an environment variable", "Remove a variable"),
          row(CONTAINER, "Dir", TEXT, "working_dir", "Dir")
              .flag("workdir", 'w', "Directory that tasks start in"),
          row(CONTAINER, "User", TEXT, "user", "User")
              .flag("user", 'u', "User that tasks run as (NAME|UID[:GROUP|GID])"),
          row(CONTAINER, "StopSignal", TEXT, "stop_signal", "StopSignal")
              .flag("stop-signal", "Signal that stops a task"),
          row(CONTAINER, "StopGracePeriod", DURATION, "stop_grace_period", "StopGracePeriod")
              .flag("stop-grace-period", "How long a task may take to stop")
              .byDefault("10s; 2m for virtual machines"),
          row(CONTAINER, "Hostname", TEXT, "hostname", "Hostname")
              .flag("hostname", "Host name that containers see"),
          row(CONTAINER, "Init", SWITCH, "init", "Init")
              .flag("init", "Run an init that forwards signals and reaps processes")
              .exportsZero(),
          row(CONTAINER, "System", SWITCH, "x-skein.system", "System")
              .flag("system", "Run system containers: the image's own init is process 1"),
          row(CONTAINER, "TTY", SWITCH, "tty", "TTY")
              .flag("tty", 't', "Give containers a terminal"),
          row(CONTAINER, "OpenStdin", SWITCH, "stdin_open", "OpenStdin")
              .flag("interactive", 'i', "Keep the containers' standard input open"),
          row(CONTAINER, "ReadOnly", SWITCH, "read_only", "ReadOnly")
              .flag("read-only", "Make the containers' root file system read-only"),
          row(CONTAINER, "Privileged", SWITCH, "privileged", "Privileged")
              .flag(
                  "privileged",
                  "Give containers all capabilities and devices, on nodes that allow it"),
          row(CONTAINER, "HostPID", ContainerOptionTypes.HOST_PID, "pid", "HostPID")
              .flag("pid", "Whose processes containers see; host only on nodes that allow it"),
          row(CONTAINER, "IPCShareable", SWITCH, NONE, "IPCShareable"),
          row(
                  CONTAINER,
                  "OomScoreAdj",
                  ContainerOptionTypes.OOM_SCORE,
                  "oom_score_adj",
                  "OomScoreAdj")
              .flag(
                  "oom-score-adj",
                  "How soon a node out of memory kills the containers, -1000 to 1000"),
          row(OWNERS, "Network", TEXT, NONE, "Network of"),
          row(OWNERS, "PID", TEXT, NONE, "PID of"),
          row(OWNERS, "IPC", TEXT, NONE, "IPC of"),
          row(CONTAINER, "ShmSize", BYTES, "shm_size", "ShmSize")
              .flag("shm-size", "Size of /dev/shm")
              .byDefault("64M"),
          row(CONTAINER, "Privileges", SecurityOptionTypes.PRIVILEGES, "security_opt", "Privileges")
              .flag(
                  "security-opt",
                  "no-new-privileges[=false], seccomp=default|unconfined|FILE or"
                      + " apparmor=default|unconfined"),
          row(CONTAINER, "Groups", TEXTS, "group_add", "Groups")
              .listFlag("group", "a group of the container's user", "NAME|GID"),
          row(
                  CONTAINER,
                  "CapabilityAdd",
                  SecurityOptionTypes.ADDED_CAPABILITIES,
                  "cap_add",
                  "CapabilityAdd")
              .flag("cap-add", "Add a Linux capability, or ALL"),
          row(
                  CONTAINER,
                  "CapabilityDrop",
                  SecurityOptionTypes.DROPPED_CAPABILITIES,
                  "cap_drop",
                  "CapabilityDrop")
              .flag("cap-drop", "Drop a Linux capability, or ALL"),
          row(CONTAINER, "Hosts", ContainerOptionTypes.HOSTS, "extra_hosts", "Hosts")
              .listFlag("host", "a name of /etc/hosts", "NAME:ADDRESS"),
          row(DNS, "Nameservers", ContainerOptionTypes.NAMES, "dns", "DNS Nameservers")
              .listFlag("dns", "a DNS server", "ADDRESS"),
          row(DNS, "Search", ContainerOptionTypes.NAMES, "dns_search", "DNS Search")
              .listFlag("dns-search", "a DNS search domain", "DOMAIN"),
          row(DNS, "Options", ContainerOptionTypes.NAMES, "dns_opt", "DNS Options")
              .listFlag("dns-option", "a DNS option", "NAME[:VALUE]"),
          row(CONTAINER, "Ulimits", ContainerOptionTypes.ULIMITS, "ulimits", "Ulimit")
              .listFlag("ulimit", "a ulimit", "NAME=SOFT[:HARD]"),
          row(CONTAINER, "Devices", ContainerOptionTypes.DEVICES, "devices", "Device")
              .listFlag("device", "a device of the node", "PATH[:PATH][:rwm]"),
          row(CONTAINER, "Mounts", ContainerOptionTypes.MOUNTS, NONE, "Mount")
              .flag("mount", "Add a mount: type=volume|bind|tmpfs|image,source=,target=[,readonly]")
              .addAndRemove("Remove a mount by its target"),
          row(LOG, "Name", ContainerOptionTypes.LOG_DRIVER, "logging.driver", "Log Driver")
              .flag("log-driver", "json-file or local; logs stay on the nodes with any other too"),
          // Maps come last, because each has a heading of its own.
          row(LOG, "Options", PAIRS, "logging.options", "Log Options")
              .flag("log-opt", "How much log is kept: max-size=10m, max-file=3"),
          row(
                  CONTAINER,
                  "Sysctls",
                  OptionType.pairs(gone -> gone.split("=", 2)[0]),
                  "sysctls",
                  "Sysctls")
              .flag("sysctl", "Set a kernel setting of the container: NAME=VALUE")
              .addAndRemove("Remove a kernel setting"));

  public static final OptionGroup HEALTH_OPTIONS =
      new OptionGroup(
          row(
                  HEALTH,
                  "Test",
                  COMMAND.named("string").parsed(HealthCheckSyntax::shell),
                  NONE,
                  "Test")
              .flag(
                  "health-cmd",
                  "A line for the shell, run beside a task: the task is healthy when it exits with"
                      + " 0"),
          row(
                  HEALTH,
                  "Test",
                  COMMAND.named("[port]/path").parsed(HealthCheckSyntax::http),
                  NONE,
                  NONE)
              .flag(
                  "health-http",
                  "A task is healthy when it answers this with a status of 200 to 399; the port is"
                      + " a target port, by default the first"),
          row(HEALTH, "Test", COMMAND.named("port").parsed(HealthCheckSyntax::tcp), NONE, NONE)
              .flag(
                  "health-tcp", "A task is healthy when it takes a connection to this target port"),
          row(HEALTH, "Interval", POSITIVE_DURATION, "healthcheck.interval", "Interval")
              .flag("health-interval", "Time between two probes")
              .byDefault("30s"),
          row(HEALTH, "Timeout", POSITIVE_DURATION, "healthcheck.timeout", "Timeout")
              .flag("health-timeout", "How long a probe may take")
              .byDefault("30s"),
          row(HEALTH, "Retries", COUNT, "healthcheck.retries", "Retries")
              .flag("health-retries", "Consecutive failures that make a task unhealthy")
              .byDefault("3"),
          row(HEALTH, "StartPeriod", POSITIVE_DURATION, "healthcheck.start_period", "Start Period")
              .flag("health-start-period", "How long failures after the start do not count")
              .byDefault("0s"),
          row(
                  HEALTH,
                  "StartInterval",
                  POSITIVE_DURATION,
                  "healthcheck.start_interval",
                  "Start Interval")
              .flag("health-start-interval", "Time between two probes in the start period")
              .byDefault("5s"));

  public static final OptionGroup NETWORK_OPTIONS =
      new OptionGroup(
          row(SERVICE, "Aliases", ALIASES, "x-skein.aliases", "Aliases")
              .flag("alias", "Add a DNS name of the service in all its networks")
              .addAndRemove("Remove a DNS name of the service"),
          row(
                  ENDPOINT,
                  "Mode",
                  choice(EndpointMode::values, "vip", "dnsrr"),
                  "deploy.endpoint_mode",
                  NONE)
              .flag(
                  "endpoint-mode",
                  "What the service's name resolves to: a virtual IP, or all ready tasks")
              .byDefault("vip")
              .exportedUnless("vip"));

  public static final OptionGroup PLACEMENT_OPTIONS =
      new OptionGroup(
          row(
                  PLACEMENT,
                  "Constraints",
                  PlacementOptionTypes.CONSTRAINTS,
                  "deploy.placement.constraints",
                  "Constraint")
              .flag("constraint", "Where tasks may run, for example node.labels.disk==ssd")
              .addAndRemove("Add a constraint", "Remove a constraint"),
          row(
                  PLACEMENT,
                  "Preferences",
                  PlacementOptionTypes.PREFERENCES,
                  "deploy.placement.preferences",
                  "Spread")
              .flag("placement-pref", "How tasks are spread, for example spread=node.labels.zone")
              .addAndRemove("Add a preference", "Remove a preference"),
          row(
                  PLACEMENT,
                  "Strategy",
                  choice(PlacementStrategy::values, "spread", "binpack"),
                  "x-skein.placement_strategy",
                  "Strategy")
              .flag(
                  "placement-strategy",
                  "Whether tasks go to the least or the most loaded nodes first"),
          row(
                  PLACEMENT,
                  "MaxReplicas",
                  LIMIT,
                  "deploy.placement.max_replicas_per_node",
                  "Max Replicas Per Node")
              .flag("replicas-max-per-node", "Most tasks on one node; 0 for any number"));

  public static final OptionGroup LIMIT_OPTIONS =
      new OptionGroup(
          row(LIMITS, "NanoCPUs", CPUS, "deploy.resources.limits.cpus", "CPU")
              .flag("limit-cpu", "Most CPUs of a task")
              .olderKey("cpus"),
          row(LIMITS, "MemoryBytes", MEMORY_LIMIT, "deploy.resources.limits.memory", "Memory")
              .flag("limit-memory", "Most memory of a task")
              .olderKey("mem_limit"),
          row(LIMITS, "Pids", PIDS_LIMIT, "deploy.resources.limits.pids", "Processes")
              .flag("limit-pids", "Most processes of a task")
              .olderKey("pids_limit"));

  public static final OptionGroup RESERVATION_OPTIONS =
      new OptionGroup(
          row(RESERVATIONS, "NanoCPUs", CPUS, "deploy.resources.reservations.cpus", "CPU")
              .flag("reserve-cpu", "CPUs kept for a task"),
          row(RESERVATIONS, "MemoryBytes", BYTES, "deploy.resources.reservations.memory", "Memory")
              .flag("reserve-memory", "Memory kept for a task")
              .olderKey("mem_reservation"),
          row(
                  RESERVATIONS,
                  "GenericResources",
                  PlacementOptionTypes.GENERIC_RESOURCES,
                  "deploy.resources.reservations.generic_resources",
                  "Generic Resources")
              .flag("generic-resource", "Generic resource for each task, for example gpu=1")
              .addAndRemove(
                  "Add or change a generic resource", "Remove a generic resource by its kind"));

  public static final OptionGroup RESTART_OPTIONS =
      new OptionGroup(
          row(
                  RESTART,
                  "Condition",
                  choice(RestartCondition::values, "none", "on-failure", "any"),
                  "deploy.restart_policy.condition",
                  "Condition")
              .flag("restart-condition", "When a task is replaced")
              .byDefault("any")
              .exportedUnless("any"),
          row(RESTART, "Delay", DURATION, "deploy.restart_policy.delay", "Delay")
              .flag("restart-delay", "Time before a replacement")
              .byDefault("5s")
              .exportedUnless(Defaults.RESTART_DELAY.toNanos()),
          row(RESTART, "MaxAttempts", COUNT, "deploy.restart_policy.max_attempts", "Max attempts")
              .flag(
                  "restart-max-attempts", "How often a task is replaced; without limit by default"),
          row(RESTART, "Window", DURATION, "deploy.restart_policy.window", "Window")
              .flag("restart-window", "A task that ran this long starts the count of attempts anew")
              .exportedUnless(0),
          row(RESTART, "MaxDelay", DURATION, "x-skein.restart_backoff", "Longest delay")
              .flag("restart-backoff", "Double the delay with every restart in a row, up to this"));

  public static final OptionGroup UPDATE_OPTIONS =
      rollout(
          UPDATE,
          row(UPDATE, "Canary", COUNT, "x-skein.canary", "Canaries")
              .flag(
                  "update-canary",
                  "Tasks replaced before the update waits for `skein service promote`; 0 for no"
                      + " wait")
              .onlyForUpdate(),
          "pause",
          "continue",
          "rollback");

  public static final OptionGroup ROLLBACK_OPTIONS =
      rollout(ROLLBACK, row(ROLLBACK, "Canary", COUNT, NONE, "Canaries"), "pause", "continue");

  public static final OptionGroup SCHEDULE_OPTIONS =
      new OptionGroup(
          row(SCHEDULE, "Expression", TEXT.named("cron"), "x-skein.schedule.cron", "Expression")
              .flag(
                  "schedule",
                  "When a job runs: five cron fields, or six with the second first, or @daily and"
                      + " the like")
              .shownIfAbsent(""),
          row(SCHEDULE, "Timezone", TEXT.named("zone"), "x-skein.schedule.timezone", "Time Zone")
              .flag(
                  "schedule-timezone",
                  "Time zone of the schedule, for example Europe/Berlin; UTC by default")
              .shownIfAbsent("UTC"),
          row(
                  SCHEDULE,
                  "Concurrency",
                  choice(ScheduleConcurrency::values, "forbid", "allow", "replace"),
                  "x-skein.schedule.concurrency",
                  "Concurrency")
              .flag("concurrency", "Policy for overlapping runs")
              .byDefault("forbid")
              .shownIfAbsent("forbid"));

  /// `VolumeBackupFlags` shows the rows without a label, with their effective values.
  public static final OptionGroup BACKUP_OPTIONS =
      new OptionGroup(
          row(BACKUP, "Repository", TEXT.named("name"), "x-skein.backup.repository", "Repository")
              .flag(
                  "backup-repository",
                  "Back the volumes up to this repository; by default the only one")
              .shownIfAbsent(""),
          row(BACKUP, "Schedule", TEXT.named("cron"), "x-skein.backup.schedule", "Schedule")
              .flag("backup-schedule", "When the volumes are backed up; empty for by hand only")
              .shownIfAbsent("none: by hand only"),
          row(BACKUP, "Timezone", TEXT.named("zone"), "x-skein.backup.timezone", "Time Zone")
              .flag("backup-timezone", "Time zone of that schedule")
              .byDefault("UTC"),
          row(
                  BACKUP,
                  "Consistency",
                  choice(BackupConsistency::values, "freeze", "stop", "command"),
                  "x-skein.backup.consistency",
                  NONE)
              .flag(
                  "backup-consistency",
                  "Freeze or stop the task during a backup, or run a command in it first")
              .byDefault("freeze"),
          row(BACKUP, "PauseLimit", DURATION, "x-skein.backup.pause_limit", NONE)
              .flag("backup-pause-limit", "How long a backup may freeze or stop the task")
              .byDefault("10s, or 2m with stop"),
          row(BACKUP, "Command", BACKUP_COMMAND, "x-skein.backup.command", NONE)
              .flag(
                  "backup-command",
                  "Run this in the task before a backup, such as a dump into the volume"),
          row(BACKUP, "KeepLast", SNAPSHOTS, "x-skein.backup.keep.last", NONE),
          row(BACKUP, "KeepDaily", SNAPSHOTS, "x-skein.backup.keep.daily", NONE),
          row(BACKUP, "KeepWeekly", SNAPSHOTS, "x-skein.backup.keep.weekly", NONE),
          row(BACKUP, "KeepMonthly", SNAPSHOTS, "x-skein.backup.keep.monthly", NONE));

  /// `StandbyFlags` has the flag that turns the standby on and off.
  public static final OptionGroup STANDBY_OPTIONS =
      new OptionGroup(
          row(STANDBY, "Every", DURATION, "x-skein.standby.every", "Every")
              .flag("standby-every", "How often the standby is renewed; at least 1s")
              .byDefault("1m"),
          row(STANDBY, "FreezeLimit", DURATION, "x-skein.standby.freeze_limit", "Freeze Limit")
              .flag("standby-freeze-limit", "How long a renewal may freeze the tasks")
              .byDefault("5s"),
          row(STANDBY, "Failover", SWITCH, "x-skein.standby.failover", "Failover")
              .flag(
                  "standby-failover",
                  "Start the replica on its standby without asking when its node is down")
              .shownIfAbsent("false"),
          row(
                  STANDBY,
                  "FailoverAfter",
                  DURATION,
                  "x-skein.standby.failover_after",
                  "Failover After")
              .flag("standby-failover-after", "How long the node must be down before that")
              .byDefault("3s"),
          row(STANDBY, "MaxAge", DURATION, "x-skein.standby.max_age", "Max Age")
              .flag("standby-max-age", "An older standby fails over only by hand")
              .byDefault("two intervals and 5m"));

  public static final OptionGroup VM_OPTIONS =
      new OptionGroup(
          row(VM, "CPUs", VmOptionTypes.PROCESSORS, "x-skein.vm.cpus", "CPUs")
              .flag("cpus", "Processors of a virtual machine")
              .byDefault("the image's, or 1"),
          row(VM, "MemoryBytes", BYTES, "x-skein.vm.memory", "Memory")
              .flag("memory", "Memory of a virtual machine")
              .byDefault("the image's, or 512M"),
          row(
                  VM,
                  "Firmware",
                  choice(Firmware::values, AUTO, "bios", "uefi"),
                  "x-skein.vm.firmware",
                  "Firmware")
              .flag("firmware", "Firmware of a virtual machine"),
          row(VM, "SecureBoot", SWITCH, "x-skein.vm.secure_boot", "Secure Boot")
              .flag("secure-boot", "Let a virtual machine's UEFI start only signed boot loaders")
              .exportsZero(),
          row(VM, "TPM", SWITCH, "x-skein.vm.tpm", "TPM")
              .flag("tpm", "Give a virtual machine a TPM 2.0")
              .exportsZero(),
          row(
                  VM,
                  "DiskBus",
                  choice(DiskBus::values, AUTO, "virtio", "sata", "ide", "scsi", "sas", "pvscsi"),
                  "x-skein.vm.disk_bus",
                  "Disk Bus")
              .flag("disk-bus", "Disk controller of a virtual machine"),
          row(
                  VM,
                  "NetworkCard",
                  choice(
                      NetworkCard::values, AUTO, "virtio", "e1000", "e1000e", "vmxnet3", "pcnet"),
                  "x-skein.vm.network_card",
                  "Network Card")
              .flag("network-card", "Network card of a virtual machine"),
          row(VM, "CardNames", TEXT, "x-skein.vm.card_names", "Card Names")
              .flag(
                  "card-names", "Names that Linux must give the cards, for example ens192,ens224"),
          row(VM, "MachineType", TEXT, "x-skein.vm.machine_type", "Machine Type")
              .flag("machine-type", "QEMU's machine type, for example pc-q35-7.2"),
          row(VM, "CPUModel", TEXT, "x-skein.vm.cpu_model", "CPU Model")
              .flag("cpu-model", "QEMU's CPU model, for example Nehalem"),
          row(VM, "BootCDROM", SWITCH, "x-skein.vm.boot_cdrom", "Boot CD-ROM")
              .flag("boot-cdrom", "Boot a virtual machine's first disc before its disk"),
          row(VM, "SSHKeys", VmOptionTypes.SSH_KEYS, "x-skein.vm.ssh_keys", "SSH Key")
              .flag("ssh-key", "Public keys that may log in to a virtual machine")
              .addAndRemove("Add public keys", "Remove keys by their file or comment"),
          row(VM, "UserData", VmOptionTypes.USER_DATA, "x-skein.vm.user_data", "User Data")
              .flag("user-data", "Data for a virtual machine's cloud-init; \"\" for none"),
          // An export never has this key, because the row above takes the field.
          row(VM, "UserData", VmOptionTypes.USER_DATA_FILE, "x-skein.vm.user_data_file", NONE),
          row(VM, "PCIDevices", TEXT_SET.named("address"), "x-skein.vm.pci_devices", "PCI Devices")
              .flag("pci-device", "Pass a node's PCI device to a virtual machine: 0000:01:00.0")
              .addAndRemove("Add a PCI device", "Remove a PCI device"),
          row(
                  VM,
                  "Arguments",
                  VmOptionTypes.QEMU_ARGUMENTS,
                  "x-skein.vm.qemu_args",
                  "QEMU Arguments")
              .flag(
                  "qemu-arg", "An argument of QEMU, in place of the earlier ones; \"\" for none"));

  /// These flags belong to `service autoscale`.
  public static final OptionGroup AUTOSCALE_OPTIONS =
      new OptionGroup(
          row(AUTOSCALE, "Min", COUNT, "x-skein.autoscale.min", NONE)
              .flag("min", "Least number of tasks")
              .byDefault("1")
              .exportsZero(),
          row(AUTOSCALE, "Max", COUNT, "x-skein.autoscale.max", NONE)
              .flag("max", "Greatest number of tasks"),
          row(AUTOSCALE, "TargetCPU", PERCENT, "x-skein.autoscale.target_cpu", NONE)
              .flag(
                  "target-cpu",
                  "CPU that a task should use, of what it reserves, else of its limit, else of one"
                      + " CPU"),
          row(AUTOSCALE, "TargetConnections", LOAD, "x-skein.autoscale.target_connections", NONE)
              .flag(
                  "target-connections",
                  "Open connections for each task; at routes, requests under way"),
          row(AUTOSCALE, "TargetRPS", LOAD, "x-skein.autoscale.target_rps", NONE)
              .flag(
                  "target-rps",
                  "Requests per second for each task at routes and at ports with app=http; at other"
                      + " ports, new connections"),
          row(AUTOSCALE, "ScaleDownDelay", DURATION, "x-skein.autoscale.scale_down_delay", NONE)
              .flag("scale-down-delay", "Time of low load before scaling down")
              .byDefault("5m"),
          row(AUTOSCALE, "ScaleUpDelay", DURATION, "x-skein.autoscale.scale_up_delay", NONE)
              .flag("scale-up-delay", "Time of high load before scaling up")
              .byDefault("0s"));

  /// The groups of `service create` and `service update`, in the order of an export's keys below
  /// `deploy`.
  public static final List<OptionGroup> GROUPS =
      List.of(
          LABEL_OPTIONS,
          SERVICE_OPTIONS,
          CONTAINER_OPTIONS,
          HEALTH_OPTIONS,
          NETWORK_OPTIONS,
          PLACEMENT_OPTIONS,
          LIMIT_OPTIONS,
          RESERVATION_OPTIONS,
          RESTART_OPTIONS,
          UPDATE_OPTIONS,
          ROLLBACK_OPTIONS,
          SCHEDULE_OPTIONS,
          BACKUP_OPTIONS,
          STANDBY_OPTIONS,
          VM_OPTIONS);

  private ServiceOptions() {}

  /// Returns all rows.
  static Stream<ServiceOption> all() {
    return Stream.concat(GROUPS.stream(), Stream.of(AUTOSCALE_OPTIONS))
        .flatMap(group -> group.options().stream());
  }

  /// Returns the rows that have a Compose key.
  public static List<ServiceOption> withComposeKey() {
    return all().filter(option -> !option.composeKey().isEmpty()).toList();
  }

  /// Returns the rows of an update or a rollback. The parameters are the parts that differ.
  private static OptionGroup rollout(SpecPart part, ServiceOption canary, String... actions) {
    boolean update = part == UPDATE;
    String name = update ? "update" : "rollback";
    String deadlineKey = "x-skein." + (update ? "" : "rollback_") + "progress_deadline";
    String key = "deploy." + name + "_config.";
    return new OptionGroup(
        row(part, "Parallelism", COUNT, key + "parallelism", "Parallelism")
            .flag(name + "-parallelism", "Tasks replaced at the same time; 0 for all")
            .byDefault("1")
            .exportedUnless(Defaults.UPDATE_PARALLELISM)
            .exportsZero()
            .shownIfAbsent("0"),
        row(part, "Delay", POSITIVE_DURATION, key + "delay", "Delay")
            .flag(name + "-delay", "Time between two replacements")
            .byDefault("0s"),
        row(
                part,
                "FailureAction",
                choice(FailureAction::values, actions),
                key + "failure_action",
                "On failure")
            .flag(name + "-failure-action", "What follows a failure")
            .byDefault(update ? "pause; rollback with a health check" : "pause"),
        row(part, "Monitor", POSITIVE_DURATION, key + "monitor", "Monitoring Period")
            .flag(
                name + "-monitor",
                "How long a new task is watched; attached commands wait as long, but 1 s for"
                    + " process services that name none")
            .byDefault("5s")
            .exportedUnless(Defaults.UPDATE_MONITOR.toNanos()),
        row(part, "MaxFailureRatio", RATIO, key + "max_failure_ratio", "Max failure ratio")
            .flag(name + "-max-failure-ratio", "Share of tasks that may fail")
            .byDefault("0"),
        row(
                part,
                "Order",
                choice(UpdateOrder::values, "start-first", "stop-first"),
                key + "order",
                "Order")
            .flag(name + "-order", "Which of two tasks goes first")
            .byDefault("stop-first")
            .exportedUnless("stop-first"),
        row(part, "ProgressDeadline", DURATION, deadlineKey, "Progress deadline")
            .flag(name + "-progress-deadline", "Time until a new task must run, or it has failed")
            .byDefault("10m"),
        canary);
  }

  private static ServiceOption row(
      SpecPart part, String field, OptionType type, String key, String label) {
    return new ServiceOption(part, field, type, key, label);
  }

  private static double load(String text) {
    return Flag.readDecimal(text, Double.MIN_VALUE, Double.MAX_VALUE, "more than 0");
  }
}
