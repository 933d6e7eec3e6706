package dev.skein.cli.command.stackimport;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.command.cluster.ScriptRun;
import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.FailureMessages;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/// Carries a plan out. From the stop on, Docker's machine has the plan and its phase, and a
/// repeated command goes on from there.
final class ImportRun {
  /// The source may be stopped, and the copies may lack its last writes.
  static final String STOPPING = "stopping";

  /// The copies are complete, and tasks may have written to them.
  static final String COPIED = "copied";

  private static final int ROUNDS_MAX = 6;

  /// After a round that was this short, another one would not shorten the last.
  private static final Duration SHORT_ROUND = Duration.ofSeconds(3);

  private final CommandContext context;
  private final ClusterSteps cluster;
  private final ImportPlan plan;
  private final ImportHosts hosts;
  private final ImportHost source;
  private final ImportHost node;
  private final WayBack wayBack;
  private final String names;
  private final boolean acceptsClosedPorts;
  private final List<DataCopier> copiers = new ArrayList<>();
  private int rounds;
  private boolean isDeployed;

  ImportRun(ClusterSteps cluster, ImportHost source, boolean acceptsClosedPorts) {
    this.cluster = cluster;
    this.acceptsClosedPorts = acceptsClosedPorts;
    this.source = source;
    context = cluster.context();
    plan = cluster.plan();
    hosts = cluster.hosts();
    node = cluster.node();
    wayBack = new WayBack(plan, (DaemonAddress.Ssh) source.address());
    names = String.join(", ", plan.names());
  }

  private List<ProjectFolder> folders() {
    return plan.stacks().stream().map(stack -> new ProjectFolder(hosts, plan, stack)).toList();
  }

  /// Does all that the source can run through.
  ///
  /// @param notes those of the plan, which the user has read
  void prepare(Set<String> notes) throws IOException {
    var senders = new LinkedHashSet<ImportHost>();
    for (var copy : plan.copies().stream().filter(Copy::goesToNode).toList()) {
      senders.addAll(List.of(hosts.get(copy.host()), node));
    }
    for (var host : senders.stream().filter(it -> it.fact("rsync").isEmpty()).toList()) {
      context.announce("Installing rsync and perl on " + host.name());
      var _ = host.ask("rsync");
    }
    cluster.copyImages();
    if (plan.cluster().isEmpty()) {
      cluster.createObjects();
      for (var folder : folders()) {
        cluster.rehearse(folder, notes);
      }
    }
    findCopies("prepare");
    var last = Duration.ofDays(1);
    while (rounds < ROUNDS_MAX - 1) {
      var began = context.nanoTime();
      copyRound();
      var took = Duration.ofNanos(context.nanoTime() - began);
      if (took.compareTo(SHORT_ROUND) < 0 || took.compareTo(last.minus(last.dividedBy(5))) > 0) {
        break;
      }
      last = took;
    }
  }

  private void copyRound() throws IOException {
    if (!copiers.isEmpty()) {
      context.announce("Copying while the source runs, round " + (rounds + 1));
      copy(false);
    }
    rounds++;
  }

  /// @param verb `prepare` sets aside what is in the way, and `locate` changes nothing
  private void findCopies(String verb) throws IOException {
    for (var copy : plan.copies().stream().filter(Copy::goesToNode).toList()) {
      var aside = copy.destination() + ".before-" + context.now().getEpochSecond();
      copiers.add(new DataCopier(context, copy, hosts.get(copy.host()), node, verb, aside));
    }
  }

  private void copy(boolean isLast) throws IOException {
    for (var copier : copiers) {
      copier.round(isLast);
    }
  }

  /// Copies what has changed during the last checks, records the plan on Docker's machine, and
  /// switches over.
  int begin(String timeout) throws IOException {
    if (plan.cluster().isEmpty()) {
      cluster.awaitNode();
    }
    copyRound();
    var _ = source.ask("store", "back", wayBack.script());
    var _ = source.ask("store", "plan", StoredPlan.write(plan));
    var _ = source.ask("store", "phase", STOPPING);
    return switchOver(STOPPING, timeout);
  }

  /// Goes on after an interruption.
  int resume(String timeout) throws IOException {
    context.announce("Going on with the interrupted import of " + names);
    var phase = source.fact("phase");
    if (phase.equals(COPIED)) {
      requireStopped();
    }
    for (var folder : folders()) {
      folder.write(context);
    }
    findCopies("locate");
    return switchOver(phase, timeout);
  }

  private void requireStopped() throws IOException {
    try {
      carryOut(
          plan.stops().stream()
              .filter(order -> order.words().getFirst().equals("stopped"))
              .toList());
    } catch (FailureException e) {
      throw new FailureException(
          "%s. The source has run since its last copy. To begin anew, run:\n  %s"
              .formatted(e.getMessage(), String.join("\n  ", wayBack.commands())));
    }
  }

  private int switchOver(String phase, String timeout) throws IOException {
    context.announce(
        "If this command is interrupted from here on, repeat it, or start the source again with:\n"
            + "  "
            + wayBack.command());
    var began = context.nanoTime();
    try {
      if (phase.equals(STOPPING)) {
        stopAndCopy();
      }
      for (var copier : copiers) {
        copier.place();
      }
      if (!deploy(timeout)) {
        context.printError("Repeat this command to complete the import.");
        return ExitCode.FAILURE;
      }
    } catch (IOException | RuntimeException e) {
      context.printError(
          "The import has failed: "
              + (e instanceof IOException io ? FailureMessages.message(io) : e.getMessage()));
      context.err().flush();
      return undo();
    }
    var seconds = Duration.ofNanos(context.nanoTime() - began).toMillis() / 1000.0;
    var _ = source.ask("finish");
    context.println("The cluster now runs %s. The switch took %.1f s.".formatted(names, seconds));
    folders()
        .forEach(it -> context.println("The project's file is in %s.".formatted(it.directory())));
    context.println(
        "Docker on %s keeps the stopped source and its data. The way back, without what is written from now on:\n  %s"
            .formatted(source.name(), String.join("\n  ", wayBack.commands())));
    return ExitCode.SUCCESS;
  }

  private void stopAndCopy() throws IOException {
    context.announce("Stopping %s on %s".formatted(names, source.name()));
    carryOut(plan.stops());
    context.announce("Copying the rest");
    copy(true);
    var _ = source.ask("store", "phase", COPIED);
  }

  private void carryOut(List<Order> orders) throws IOException {
    for (var order : orders) {
      var _ =
          hosts
              .get(order.host())
              .ask(ImportHost.STEP_LIMIT, ScriptRun.Listener.NONE, order.words());
    }
  }

  private boolean deploy(String timeout) throws IOException {
    if (plan.leavesSwarm()) {
      context.announce(
          "Leaving the swarm, whose state is kept in %s/swarm".formatted(wayBack.directory()));
      var _ = source.ask("leave");
    }
    if (!plan.cluster().isEmpty()) {
      cluster.found();
      cluster.createObjects();
    }
    if (!plan.ports().isEmpty()) {
      cluster.releasePorts();
    }
    if (plan.cluster().isEmpty() && source.isSameAs(node)) {
      context.announce(
          "Deploying. For some seconds, %s still reports the stopped source's ports as those of another program."
              .formatted(node.name()));
    }
    isDeployed = true;
    for (var folder : folders()) {
      cluster.awaitNode();
      if (!cluster.deploy(folder, timeout)) {
        return false;
      }
      if (!plan.cluster().isEmpty() && !acceptsClosedPorts) {
        cluster.keepPortsOpen(folder.stack().name());
      }
    }
    return true;
  }

  /// The source must not start while the stack may run, or each would get a part of the writes.
  private int undo() throws IOException {
    try {
      if (isDeployed || source.fact("phase").equals(COPIED) || !plan.cluster().isEmpty()) {
        cluster.undo();
      }
      context.announce("Starting %s on %s again".formatted(names, source.name()));
      context.printError(source.ask("back").getOrDefault("result", ""));
    } catch (IOException e) {
      throw new FailureException(
          "The source is still stopped: %s\nRepeat this command, or go back with:\n  %s"
              .formatted(FailureMessages.message(e), String.join("\n  ", wayBack.commands())));
    }
    context.printError(
        "The copies stay on %s, with whatever the cluster's tasks have written.%s"
            .formatted(node.name(), plan.cluster().isEmpty() ? "" : " Skein stays installed."));
    return ExitCode.FAILURE;
  }
}
