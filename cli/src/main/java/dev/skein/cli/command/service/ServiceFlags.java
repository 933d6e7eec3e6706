package dev.skein.cli.command.service;

import dev.skein.cli.framework.Flag;
import dev.skein.cli.value.KeyValue;
import dev.skein.cli.value.PublishedPort;
import dev.skein.model.CommandWords;
import dev.skein.model.Quantity;
import dev.skein.model.RuntimeKind;
import java.util.ArrayList;
import java.util.List;

/// The options of `service create` and `service update`.
public final class ServiceFlags {
  public static final Flag DETACH =
      Flag.bool("detach", 'd', "Do not wait for the service to converge");
  public static final Flag QUIET = Flag.bool("quiet", 'q', "Print no progress");

  private static final Flag ENV = Flag.list("env", 'e', "list", "Set an environment variable");
  private static final Flag LABEL =
      Flag.list("label", 'l', "list", "Label of the service (KEY=VALUE)").reading(KeyValue::parse);
  private static final Flag CONTAINER_LABEL =
      Flag.list("container-label", "list", "Label of each task (KEY=VALUE)")
          .reading(KeyValue::parse);
  private static final Flag CONSTRAINT =
      Flag.list("constraint", "list", "Where tasks may run, for example node.labels.disk==ssd");
  private static final Flag PREFERENCE =
      Flag.list(
          "placement-pref", "pref", "How tasks are spread, for example spread=node.labels.zone");
  private static final Flag PUBLISH =
      Flag.list(
              "publish",
              'p',
              "port",
              "Publish a port: [[ADDRESS:]PUBLISHED:]TARGET[/tcp|udp|sctp], or"
                  + " published=,target=,protocol=,mode=ingress|host; the long form also takes"
                  + " address=IP, proxy-protocol=v1|v2, policy=local, affinity=client, app=http,"
                  + " max-rate=N, max-connections=N")
          .reading(PublishedPort::parse);

  private ServiceFlags() {}

  static List<Flag> create() {
    List<Flag> flags = new ArrayList<>();
    flags.add(Flag.string("name", "string", "Name of the service"));
    for (RuntimeKind kind : RuntimeKind.values()) {
      if (kind != RuntimeKind.DEFAULT) {
        flags.add(Flag.bool(kind.id(), "Run " + kind.singular() + " rather than a container"));
      }
    }
    flags.add(
        Flag.choice(
                "mode",
                "How many tasks there are, and whether they run for good or until they complete",
                "replicated",
                "global",
                "replicated-job",
                "global-job")
            .byDefault("replicated"));
    flags.addAll(ScheduleFlags.create());
    flags.add(PUBLISH);
    flags.add(RouteFlags.ROUTE);
    flags.addAll(NetworkFlags.create());
    flags.add(ENV);
    flags.add(Flag.list("env-file", "list", "Read environment variables from a file"));
    flags.addAll(FileFlags.create());
    flags.add(LABEL);
    flags.add(CONTAINER_LABEL);
    flags.add(CONSTRAINT);
    flags.add(PREFERENCE);
    flags.addAll(PlacementFlags.create());
    flags.addAll(ContainerFlags.create());
    flags.addAll(VmFlags.create());
    flags.addAll(VolumeBackupFlags.create());
    flags.addAll(common());
    flags.add(DETACH);
    flags.add(QUIET);
    return flags;
  }

  static List<Flag> update() {
    List<Flag> flags = new ArrayList<>();
    flags.add(Flag.of("mode", "string", "Can't be changed", ServiceFlags::refuseMode));
    flags.add(Flag.string("image", "string", "Image that tasks run"));
    flags.add(
        Flag.of("args", "command", "Arguments of the command, as one text", CommandWords::split));
    both(flags, PUBLISH, "Add or change a published port", "Remove by the target port");
    both(
        flags,
        RouteFlags.ROUTE,
        "Add a route, or replace the one with its host and path: HOST[/PATH]:PORT[,OPTION...]",
        "Remove a route by HOST[/PATH]");
    flags.addAll(NetworkFlags.update());
    both(flags, ENV, "Add or change an environment variable", "Remove a variable");
    both(flags, LABEL, "Add or change a label (KEY=VALUE)", "Remove a label by its key");
    both(
        flags,
        CONTAINER_LABEL,
        "Add or change a label of each task",
        "Remove a label of each task by its key");
    both(flags, CONSTRAINT, "Add a constraint", "Remove a constraint");
    both(flags, PREFERENCE, "Add a preference", "Remove a preference");
    flags.addAll(FileFlags.update());
    flags.addAll(ScheduleFlags.update());
    flags.addAll(PlacementFlags.update());
    flags.addAll(ContainerFlags.update());
    flags.addAll(VmFlags.update());
    flags.addAll(VolumeBackupFlags.update());
    flags.addAll(common());
    flags.add(Flag.bool("force", "Replace all tasks although nothing has changed"));
    flags.add(Flag.bool("rollback", "Go back to the previous specification"));
    flags.add(
        Flag.uint(
            "update-canary",
            "Tasks replaced before the update waits for `skein service promote`; 0 for no wait"));
    flags.add(DETACH);
    flags.add(QUIET);
    return flags;
  }

  private static String refuseMode(String mode) {
    throw new IllegalArgumentException(
        "the mode of a service can't be changed, because what counts as its tasks would change:"
            + " remove the service and create it again");
  }

  static void both(List<Flag> flags, Flag create, String add, String remove) {
    flags.add(create.named(create.name() + "-add", add));
    flags.add(Flag.list(create.name() + "-rm", create.type(), remove));
  }

  private static List<Flag> common() {
    List<Flag> flags = new ArrayList<>();
    flags.add(
        Flag.uint("replicas", "Number of tasks; of a replicated job those that have to complete"));
    flags.add(
        Flag.uint(
            "max-concurrent",
            "Tasks of a replicated job that run at the same time; by default all"));
    flags.add(
        Flag.uint(
            "max-unavailable",
            "Tasks that updates and drains may have down at the same time; no limit by default"));
    flags.add(Flag.uint("replicas-max-per-node", "Most tasks on one node; 0 for any number"));
    flags.add(
        Flag.of("entrypoint", "command", "Program with leading arguments", CommandWords::split));
    flags.add(Flag.string("hostname", "string", "Host name that containers see"));
    flags.add(Flag.string("user", 'u', "string", "User that tasks run as (NAME|UID[:GROUP|GID])"));
    flags.add(Flag.string("workdir", 'w', "string", "Directory that tasks start in"));
    flags.add(Flag.string("stop-signal", "string", "Signal that stops a task"));
    flags.add(
        Flag.duration("stop-grace-period", "How long a task may take to stop")
            .byDefault("10s; 2m for virtual machines"));
    flags.add(Flag.of("limit-cpu", "decimal", "Most CPUs of a task", Quantity::nanoCpus));
    flags.add(Flag.of("limit-memory", "bytes", "Most memory of a task", Quantity::bytes));
    flags.add(Flag.uint("limit-pids", "Most processes of a task"));
    flags.add(Flag.of("reserve-cpu", "decimal", "CPUs kept for a task", Quantity::nanoCpus));
    flags.add(Flag.of("reserve-memory", "bytes", "Memory kept for a task", Quantity::bytes));
    flags.add(
        Flag.choice("restart-condition", "When a task is replaced", "none", "on-failure", "any")
            .byDefault("any"));
    flags.add(Flag.duration("restart-delay", "Time before a replacement").byDefault("5s"));
    flags.add(
        Flag.uint(
            "restart-max-attempts", "How often a task is replaced; without limit by default"));
    flags.add(
        Flag.duration(
            "restart-window", "A task that ran this long starts the count of attempts anew"));
    flags.add(
        Flag.duration(
            "restart-backoff", "Double the delay with every restart in a row, up to this"));
    flags.addAll(HealthFlags.flags());
    flags.addAll(rollout("update", "pause", "continue", "rollback"));
    flags.addAll(rollout("rollback", "pause", "continue"));
    return flags;
  }

  private static List<Flag> rollout(String which, String... actions) {
    return List.of(
        Flag.uint(which + "-parallelism", "Tasks replaced at the same time; 0 for all")
            .byDefault("1"),
        Flag.duration(which + "-delay", "Time between two replacements").byDefault("0s"),
        Flag.duration(
                which + "-monitor",
                "How long a new task is watched; attached commands wait as long, but 1 s for"
                    + " process services that name none")
            .byDefault("5s"),
        Flag.choice(which + "-failure-action", "What follows a failure", actions)
            .byDefault(which.equals("update") ? "pause; rollback with a health check" : "pause"),
        Flag.of(
                which + "-max-failure-ratio",
                "float",
                "Share of tasks that may fail",
                Flag::readRatio)
            .byDefault("0"),
        Flag.choice(which + "-order", "Which of two tasks goes first", "start-first", "stop-first")
            .byDefault("stop-first"),
        Flag.duration(
                which + "-progress-deadline", "Time until a new task must run, or it has failed")
            .byDefault("10m"));
  }
}
