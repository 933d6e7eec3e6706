package dev.skein.cli.command.stackimport;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.client.ContextStore;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.command.cluster.PackageSetup;
import dev.skein.cli.command.cluster.ProductionOffers;
import dev.skein.cli.command.cluster.RootShell;
import dev.skein.cli.command.cluster.ScriptRun;
import dev.skein.cli.command.stackimport.ImportPlan.Creation;
import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.time.GoDuration;
import dev.skein.model.review.LossTypes;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ServiceSpec;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Supplier;

/// `skein stack import`
public final class StackImportCommand {
  private static final int NAMES_MAX = 32;
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final CommandContext context;
  private final Arguments arguments;
  private final Command.Group stacks;
  private final List<String> names;
  private final String cluster;
  private final String timeout;
  private final ImportHosts hosts;

  private StackImportCommand(CommandContext context, Arguments arguments, Command.Group stacks)
      throws IOException {
    this.context = context;
    this.arguments = arguments;
    this.stacks = stacks;
    names = arguments.positional().stream().distinct().sorted().toList();
    cluster = arguments.text("create-cluster", "");
    var nanos = arguments.number("timeout", TIMEOUT.toNanos());
    timeout = GoDuration.format(nanos);
    hosts = new ImportHosts(context, names.getFirst());
    for (var name : names) {
      if (!name.matches("[a-zA-Z0-9][\\w.-]{0,62}")) {
        throw new UsageException("invalid name of a project or stack: \"%s\"".formatted(name));
      }
    }
    if (!arguments.text("from", "").startsWith("ssh://")) {
      throw new UsageException("name Docker's machine with --from ssh://[USER@]HOST[:PORT]");
    }
    if (nanos <= 0 || nanos > Duration.ofDays(1).toNanos()) {
      throw new UsageException("--timeout must be longer than 0, and at most 24h");
    }
    if (arguments.has("create-cluster")) {
      ContextStore.requireValid(cluster);
    }
    if (arguments.has(cluster.isEmpty() ? "package" : "to")) {
      throw new UsageException(
          cluster.isEmpty()
              ? "--package needs --create-cluster"
              : "--to does not go with --create-cluster");
    }
  }

  /// Declares the command.
  ///
  /// @param stacks gives the commands below `skein stack`
  public static Leaf leaf(Supplier<Command.Group> stacks) {
    return Leaf.of(
            "[OPTIONS] NAME [NAME...]",
            "Import running Compose projects or Swarm stacks with their images, data,"
                + " configs and secrets. Skein shows a plan, copies data while the source is"
                + " running, then stops the source and deploys the stack. On failure, Skein"
                + " restarts the source; it never deletes the source. If interrupted, run the"
                + " command again to resume.")
        .arguments(1, NAMES_MAX)
        .flags(
            Flag.string(
                "from", "ssh://host", "Docker host to import from (a manager, for Swarm stacks)"),
            Flag.string("to", "ssh://host", "Destination node for the data")
                .byDefault("Docker's machine if it is a node, or else the context's"),
            Flag.string(
                "create-cluster",
                "name",
                "Install Skein on the Docker host and create a cluster with this name"),
            Flag.string("package", "path", "The Debian package for --create-cluster"),
            Flag.bool(
                "with-secrets", "With --force, allow copying secrets from the source containers"),
            Flag.duration("timeout", "Undo the import if a stack is not healthy within this time")
                .byDefault("5m"),
            Flag.bool("dry-run", "Only show the plan, and write the Compose files"),
            Confirmation.FORCE,
            Confirmation.ACCEPT_LOSSES)
        .examples(
            "skein stack import --from ssh://root@old.example.com shop",
            "skein stack import --from ssh://root@web1 --create-cluster prod shop blog")
        .does(
            (context, arguments) -> new StackImportCommand(context, arguments, stacks.get()).run());
  }

  private int run() throws IOException {
    var source = hosts.get(RootShell.address(arguments.text("from", "")));
    try (var lock = source.start(ImportHost.COPY_LIMIT, List.of("lock"))) {
      var _ = lock.readUntil("locked", ScriptRun.Listener.NONE);
      source.refresh();
      var code =
          switch (source.fact("phase")) {
            case ImportRun.STOPPING, ImportRun.COPIED -> resume(source);
            case "" -> begin(source);
            default ->
                throw new FailureException(
                    "%1$s was imported from %2$s already. To import it anew, first go back: remove the stack, and run \"sh /var/lib/skein-import/%1$s/back\" as root on %2$s."
                        .formatted(names.getFirst(), source.name()));
          };
      if (code == ExitCode.SUCCESS && !cluster.isEmpty() && !arguments.is("dry-run")) {
        ProductionOffers.offer(context);
      }
      return code;
    }
  }

  private ImportHost node(ImportHost source) throws IOException {
    if (arguments.has("to")) {
      return hosts.get(RootShell.address(arguments.text("to", "")));
    }
    return !cluster.isEmpty() || !source.fact("node").isEmpty()
        ? source
        : hosts.get(context.endpoint());
  }

  private int resume(ImportHost source) throws IOException {
    var plan = StoredPlan.read(new String(Base64.getDecoder().decode(source.fact("plan")), UTF_8));
    var node = node(source);
    if (arguments.is("dry-run")
        || !plan.names().equals(names)
        || !plan.cluster().equals(cluster)
        || !plan.node().equals(node.name())) {
      throw new FailureException(
          "An import of %s to %s was interrupted, and its source is stopped. Repeat that command with the same names%s, and without --dry-run."
              .formatted(
                  String.join(" ", plan.names()),
                  plan.node(),
                  plan.cluster().isEmpty()
                      ? " and node"
                      : " and --create-cluster " + plan.cluster()));
    }
    hosts.logInAs((DaemonAddress.Ssh) source.address());
    return newRun(plan, source, node).resume(timeout);
  }

  private int begin(ImportHost source) throws IOException {
    var node = node(source);
    var survey = new SourceSurvey(hosts, source, node);
    var plan = checked(survey, survey.plan(names, cluster), source, node);
    var ports = new PortHandOver(node, List.of());
    if (cluster.isEmpty()) {
      try (var client = context.client()) {
        ports = PortHandOver.of(node, plan.ports(), client);
      }
    }
    if (!ports.ports().isEmpty()) {
      survey.notes.add(
          "%s will no longer reserve %s, which restarts its daemon but no task"
              .formatted(node.name(), String.join(", ", ports.ports())));
    }
    PlanPrinter.print(context, hosts, plan, source, survey.notes);
    if (!survey.refusals.isEmpty()) {
      survey.refusals.forEach(refusal -> context.printError("Error: " + refusal));
      throw new FailureException("Nothing was changed.");
    }
    if (arguments.is("dry-run")) {
      return ExitCode.SUCCESS;
    }
    if (!Confirmation.ask(
        context,
        arguments,
        "This stops %s on %s.".formatted(String.join(", ", names), source.name()))) {
      throw new FailureException("Nothing was changed.");
    }
    if (!cluster.isEmpty()) {
      PackageSetup.install(context, source.address().toString(), arguments.text("package"));
      source.refresh();
    }
    var run = newRun(withSecrets(plan), source, node);
    ports.carryOut(context);
    run.prepare(survey.notes);
    var again = new SourceSurvey(hosts, source, node);
    if (!plan.fits(again.plan(names, cluster)) || !again.refusals.isEmpty()) {
      throw new FailureException(
          "The source has changed during the copy, and still runs. Repeat the command.");
    }
    return run.begin(timeout);
  }

  /// Adds to the survey's notes and refusals, and writes the Compose files.
  private ImportPlan checked(
      SourceSurvey survey, ImportPlan found, ImportHost source, ImportHost node)
      throws IOException {
    var check = new DestinationCheck(hosts, node, survey.notes, survey.refusals);
    var plan = found;
    if (cluster.isEmpty()) {
      try (var client = context.client()) {
        plan = check.ofCluster(found, client);
      }
    } else if (!node.fact("node").isEmpty() || context.contexts().exists(cluster)) {
      survey.refusals.add(
          "%s is a node already, or the context %s exists: import without --create-cluster, or choose another name"
              .formatted(node.name(), cluster));
    }
    check.ofNode(plan);
    check.ofDockerSocket(survey.socketUsers);
    var specs = new ArrayList<ServiceSpec>();
    for (var stack : plan.stacks()) {
      var folder = new ProjectFolder(hosts, plan, stack);
      folder.write(context);
      specs.addAll(folder.check(survey.notes, survey.refusals));
    }
    if (cluster.isEmpty()) {
      try (var client = context.client()) {
        var nodes = client.list("/nodes", Node.getDefaultInstance());
        check.ofFirewalls(nodes, source, specs, acceptsClosedPorts());
      }
    } else if (!acceptsClosedPorts()
        && specs.stream().anyMatch(spec -> spec.getEndpointSpec().getPortsCount() > 0)) {
      survey.notes.add(
          "a published port that bypasses the firewall of %s stays reachable, with the exception host-firewall:PORT; to let the firewall close it, add --accept-losses access"
              .formatted(node.name()));
    }
    for (var secret : plan.creations().stream().filter(it -> it.kind().equals("secret")).toList()) {
      if (secret.origin().equals(Order.NONE)) {
        survey.refusals.add(
            "no running task has the secret %s: start its service, or create it in the cluster"
                .formatted(secret.name()));
      } else if (arguments.is("force") && !arguments.is("with-secrets")) {
        survey.refusals.add(
            "the cluster lacks the secret %s: create it, or agree to its copy with --with-secrets"
                .formatted(secret.name()));
      }
    }
    return plan;
  }

  private boolean acceptsClosedPorts() {
    return arguments.texts(Confirmation.ACCEPT_LOSSES.name()).stream()
        .anyMatch(
            text -> LossTypes.split(text).contains(LossTypes.name(LossType.LOSS_TYPE_ACCESS)));
  }

  private ImportRun newRun(ImportPlan plan, ImportHost source, ImportHost node) {
    var steps = new ClusterSteps(context, stacks, hosts, node, plan);
    return new ImportRun(steps, source, acceptsClosedPorts());
  }

  private ImportPlan withSecrets(ImportPlan plan) throws IOException {
    var all = new ArrayList<Creation>();
    for (var each : plan.creations()) {
      var data = each.data();
      if (each.kind().equals("secret")) {
        var read =
            hosts.get(each.origin().host()).ask(each.origin().words().toArray(String[]::new));
        data =
            Base64.getEncoder()
                .encodeToString(HexFormat.of().parseHex(read.getOrDefault("data", "")));
      }
      all.add(new Creation(each.kind(), each.name(), each.stack(), each.origin(), data));
    }
    return plan.with(all);
  }
}
