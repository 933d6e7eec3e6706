package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.BYTES;
import static dev.skein.cli.option.OptionType.COMMAND;
import static dev.skein.cli.option.OptionType.DURATION;
import static dev.skein.cli.option.OptionType.PAIRS;
import static dev.skein.cli.option.OptionType.SWITCH;
import static dev.skein.cli.option.OptionType.TEXT;
import static dev.skein.cli.option.OptionType.TEXTS;
import static dev.skein.cli.option.ServiceOption.NONE;
import static dev.skein.cli.option.ServiceOption.row;
import static dev.skein.cli.option.SpecPart.CONTAINER;
import static dev.skein.cli.option.SpecPart.DNS;
import static dev.skein.cli.option.SpecPart.LOG;
import static dev.skein.cli.option.SpecPart.OWNERS;

/// The rows of [ServiceOptions] for a service's containers.
public final class ContainerOptions {
  public static final OptionGroup ROWS =
      new OptionGroup(
          row(CONTAINER, "Image", TEXT, NONE, NONE).flag("image", "Service image").onlyForUpdate(),
          row(CONTAINER, "Command", ContainerOptionTypes.ENTRYPOINT, "entrypoint", "Command")
              .flag("entrypoint", "Override the image entrypoint")
              .exportsZero(),
          row(CONTAINER, "Args", COMMAND, "command", "Args")
              .flag("args", "Command arguments, as one string")
              .onlyForUpdate(),
          row(CONTAINER, "Env", ContainerOptionTypes.ENVIRONMENT, "environment", "Env")
              .flag("env", 'e', "Set an environment variable")
              .addAndRemove(
                  "Add or update an environment variable", "Remove an environment variable"),
          row(CONTAINER, "Dir", TEXT, "working_dir", "Dir")
              .flag("workdir", 'w', "Working directory"),
          row(CONTAINER, "User", TEXT, "user", "User")
              .flag("user", 'u', "User to run as (NAME|UID[:GROUP|GID])"),
          row(CONTAINER, "StopSignal", TEXT, "stop_signal", "StopSignal")
              .flag("stop-signal", "Signal that stops a task"),
          row(CONTAINER, "StopGracePeriod", DURATION, "stop_grace_period", "StopGracePeriod")
              .flag("stop-grace-period", "Time to wait for a task to stop before killing it")
              .byDefault("10s; 2m for virtual machines"),
          row(CONTAINER, "Hostname", TEXT, "hostname", "Hostname")
              .flag("hostname", "Container host name"),
          row(CONTAINER, "Init", SWITCH, "init", "Init")
              .flag("init", "Run an init that forwards signals and reaps processes")
              .exportsZero(),
          row(CONTAINER, "System", SWITCH, "x-skein.system", "System")
              .flag("system", "Run a system container, with the image's init as PID 1"),
          row(CONTAINER, "TTY", SWITCH, "tty", "TTY").flag("tty", 't', "Allocate a pseudo-TTY"),
          row(CONTAINER, "OpenStdin", SWITCH, "stdin_open", "OpenStdin")
              .flag("interactive", 'i', "Keep standard input open"),
          row(CONTAINER, "ReadOnly", SWITCH, "read_only", "ReadOnly")
              .flag("read-only", "Mount the root file system read-only"),
          row(CONTAINER, "Privileged", SWITCH, "privileged", "Privileged")
              .flag(
                  "privileged",
                  "Give containers all capabilities and devices, on nodes that allow it"),
          row(CONTAINER, "HostPID", ContainerOptionTypes.HOST_PID, "pid", "HostPID")
              .flag("pid", "PID namespace; 'host' requires a node with --allow-privileged"),
          row(CONTAINER, "IPCShareable", SWITCH, NONE, "IPCShareable"),
          row(
                  CONTAINER,
                  "OomScoreAdj",
                  ContainerOptionTypes.OOM_SCORE,
                  "oom_score_adj",
                  "OomScoreAdj")
              .flag("oom-score-adj", "Out-of-memory (OOM) score adjustment, -1000 to 1000"),
          row(CONTAINER, "Umask", UmaskOption.TYPE, "umask", "Umask").exportsZero(),
          row(OWNERS, "Network", TEXT, NONE, "Network of"),
          row(OWNERS, "PID", TEXT, NONE, "PID of"),
          row(OWNERS, "IPC", TEXT, NONE, "IPC of"),
          row(CONTAINER, "ShmSize", BYTES, "shm_size", "ShmSize")
              .flag("shm-size", "Size of /dev/shm")
              .byDefault("64M"),
          row(CONTAINER, "Privileges", SecurityOptionTypes.PRIVILEGES, "security_opt", "Privileges")
              .flag(
                  "security-opt",
                  "Security option: no-new-privileges[=false], seccomp=default|unconfined|FILE"
                      + " or apparmor=default|unconfined"),
          row(CONTAINER, "Groups", TEXTS, "group_add", "Groups")
              .listFlag("group", "a supplementary user group", "NAME|GID"),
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
              .listFlag("host", "an /etc/hosts entry", "NAME:ADDRESS"),
          row(DNS, "Nameservers", ContainerOptionTypes.NAMES, "dns", "DNS Nameservers")
              .listFlag("dns", "a DNS server", "ADDRESS"),
          row(DNS, "Search", ContainerOptionTypes.NAMES, "dns_search", "DNS Search")
              .listFlag("dns-search", "a DNS search domain", "DOMAIN"),
          row(DNS, "Options", ContainerOptionTypes.NAMES, "dns_opt", "DNS Options")
              .listFlag("dns-option", "a DNS option", "NAME[:VALUE]"),
          row(CONTAINER, "Ulimits", ContainerOptionTypes.ULIMITS, "ulimits", "Ulimit")
              .listFlag("ulimit", "a ulimit", "NAME=SOFT[:HARD]"),
          row(CONTAINER, "Devices", ContainerOptionTypes.DEVICES, "devices", "Device")
              .listFlag("device", "a host device", "PATH[:PATH][:rwm]"),
          row(CONTAINER, "Mounts", ContainerOptionTypes.MOUNTS, NONE, "Mount")
              .flag("mount", "Add a mount: type=volume|bind|tmpfs|image,source=,target=[,readonly]")
              .addAndRemove("Remove a mount by target path"),
          row(LOG, "Name", ContainerOptionTypes.LOG_DRIVER, "logging.driver", "Log Driver")
              .flag("log-driver", "Logging driver: json-file, local or none"),
          // Maps come last, because each has a heading of its own.
          row(LOG, "Options", PAIRS, "logging.options", "Log Options")
              .flag("log-opt", "Log rotation option: max-size=10m, max-file=3"),
          row(
                  CONTAINER,
                  "Sysctls",
                  OptionType.pairs(gone -> gone.split("=", 2)[0]),
                  "sysctls",
                  "Sysctls")
              .flag("sysctl", "Set a kernel parameter: NAME=VALUE")
              .addAndRemove("Remove a kernel parameter"));

  private ContainerOptions() {}
}
