package dev.skein.cli.command.cluster;

import static dev.skein.cli.command.cluster.NodeEvacuation.indented;

import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.ContextStore;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.cluster.ScriptRun.Listener;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.Poller;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SystemInfo;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/// `skein node rm --uninstall`, the inverse of `node add`. Like that command, it finds out after an
/// interruption what is left to do.
public final class NodeRemoval {
  private static final Duration LOOK_PAUSE = Duration.ofMillis(250);
  private static final Duration DEMOTION_LIMIT = Duration.ofMinutes(3);
  private static final Duration UNINSTALL_LIMIT = Duration.ofMinutes(60);
  private static final String UNCHANGED = "\nNothing was changed.";

  private final CommandContext context;
  private final Arguments arguments;
  private final Machine machine;
  private final MachineFacts facts;
  private final MachineProgress progress;
  private final List<String> plan = new ArrayList<>();

  private NodeRemoval(CommandContext context, Arguments arguments) throws IOException {
    this.context = context;
    this.arguments = arguments;
    machine = Machine.parse(arguments.argument(0));
    var survey = MachineSurvey.take(context, List.of(machine), Map.of());
    facts = Objects.requireNonNull(survey.facts().get(machine));
    progress = survey.progress();
  }

  public static int run(CommandContext context, Arguments arguments) throws IOException {
    if (arguments.positional().size() != 1) {
      throw new UsageException("--uninstall takes one machine, as [USER@]HOST");
    }
    context.requireOwnProcess();
    new NodeRemoval(context, arguments).remove();
    return ExitCode.SUCCESS;
  }

  private void remove() throws IOException {
    var problem = facts.removalProblem();
    if (!problem.isEmpty()) {
      throw new FailureException(machine.name() + ": " + problem + UNCHANGED);
    }
    boolean removesContext;
    if (facts.isNode()) {
      removesContext = leaveCluster();
    } else {
      removesContext = isContextsHost() && !Objects.requireNonNull(context.managers()).hasOthers();
      confirm(removesContext);
    }
    var notes = new ArrayList<String>();
    try (var run = machine.start(UNINSTALL_LIMIT, "uninstall")) {
      var _ = run.finish(Listener.of("step", this::show).and(Listener.of("note", notes::add)));
      show("uninstalled");
    } finally {
      notes.forEach(note -> context.printOneLine(machine.name() + ": " + note));
    }
    context.out().flush();
    var _ = machine.run("tidy");
    if (removesContext) {
      context.contexts().remove(context.contextName());
    }
    context.println("Skein is removed from " + machine.name() + ".");
  }

  private boolean isContextsHost() {
    return context.managers() != null && context.endpoint().equals(machine.address());
  }

  /// Returns whether the cluster ends with this node, and the context with it.
  private boolean leaveCluster() throws IOException {
    try (var client = context.client()) {
      var cluster = ClusterFacts.read(client);
      var node = cluster.node(facts.text("node")).orElse(null);
      if (node == null && !facts.text("leaving").equals(facts.text("node"))) {
        throw new FailureException(
            "%s is no node of the cluster at %s. Choose its cluster with --context or --host. If it was removed from there, run \"skein swarm leave --force\" on it first.%s"
                .formatted(machine.name(), client.endpoint(), UNCHANGED));
      } else if (node == null) {
        confirm(false);
      } else if (cluster.nodes().size() == 1) {
        return dissolve(client);
      } else {
        handOver(client, cluster, node);
      }
      return false;
    }
  }

  /// The last node has nowhere to move anything.
  private boolean dissolve(EngineClient client) throws IOException {
    var services = client.list("/services", Service.getDefaultInstance());
    plan.add(
        "End the cluster, because this is its last node. That stops %s, and deletes their definitions and all secrets and configs. To keep those, first run \"skein swarm backup\"."
            .formatted(HumanUnits.count(services.size(), "service")));
    var removesContext = context.managers() != null;
    confirm(removesContext);
    var _ = machine.run("hold");
    return removesContext;
  }

  private void handOver(EngineClient client, ClusterFacts cluster, Node node) throws IOException {
    if (ClusterFacts.isManager(node) && cluster.managers().size() == 1) {
      throw new FailureException(
          "%s is the only manager. First promote another node with \"skein node promote\", or remove the workers.%s"
              .formatted(machine.name(), UNCHANGED));
    }
    planDrain(new NodeEvacuation(context, client, node));
    planDemotion(client, cluster, node);
    plan.add("Remove the node " + ClusterFacts.hostname(node) + " from the cluster.");
    var successor = successor(client, node);
    var contextName = context.contextName();
    successor.ifPresent(
        to -> plan.add("Let the context %s lead to %s.".formatted(contextName, to)));
    confirm(false);
    if (successor.isPresent()) {
      var old = context.contexts().get(contextName);
      context
          .contexts()
          .put(new ContextStore.Context(contextName, old.description(), successor.get(), null));
      context.useContext(contextName);
    }
    var _ = machine.run("hold");
    try (var manager = context.client()) {
      new NodeEvacuation(context, manager, node).run(this::show);
      demote(manager, node);
      var _ = machine.run("leaving", node.getId());
      show("removing the node");
      manager.delete(RequestTarget.of("/nodes", node.getId()).withSwitch("force", true).toString());
      var managers = context.managers();
      if (managers != null) {
        managers.learn(manager, Map.of());
      }
    }
  }

  private void planDrain(NodeEvacuation evacuation) throws IOException {
    var load = evacuation.load();
    var obstacles = evacuation.obstacles(load);
    if (!obstacles.isEmpty()) {
      throw new FailureException(
          "%s can't be emptied:%s%s".formatted(machine.name(), indented(obstacles), UNCHANGED));
    }
    for (var step : evacuation.steps()) {
      var remark = step.getRemark().isEmpty() ? "" : ": " + step.getRemark();
      plan.add(
          step.getTo().isEmpty()
              ? step.getTask() + " " + step.getRemark() + "."
              : "Move %s to %s%s.".formatted(step.getTask(), step.getTo(), remark));
    }
    if (!load.tied().isEmpty()) {
      plan.add("Move these volumes to other nodes: " + names(load.tied()) + ".");
    }
    if (!load.staying().isEmpty()) {
      plan.add("Leave these volumes, to which no replica is tied: " + names(load.staying()) + ".");
    }
  }

  private static String names(List<ClusterVolume> volumes) {
    return String.join(", ", volumes.stream().map(ClusterVolume::getName).toList());
  }

  /// The leader refuses the trial if the demotion would cost the quorum.
  private void planDemotion(EngineClient client, ClusterFacts cluster, Node node)
      throws IOException {
    if (ClusterFacts.isManager(node)) {
      var spec = node.getSpec().toBuilder().setRole(NodeRole.NODE_ROLE_WORKER).build();
      var trial = RequestTarget.of("/skein/v1/nodes", node.getId()).path("/preview");
      try {
        client.post(trial.toString(), ProtoJson.toJson(spec));
      } catch (ApiException refusal) {
        throw new FailureException(
            "%s can't be demoted: %s%s".formatted(machine.name(), refusal.getMessage(), UNCHANGED));
      }
      var left = cluster.managers().size() - 1;
      plan.add(
          "Demote it, which leaves %s.%s"
              .formatted(
                  HumanUnits.count(left, "manager"),
                  left < 3 ? " The cluster then can't lose another one." : ""));
    }
  }

  /// Returns the manager to which the context must turn; empty if its host stays a manager.
  private Optional<DaemonAddress.Ssh> successor(EngineClient client, Node node) throws IOException {
    if (!client
        .get("/info", SystemInfo.getDefaultInstance())
        .getSwarm()
        .getNodeId()
        .equals(node.getId())) {
      return Optional.empty();
    }
    var managers = context.managers();
    if (managers != null) {
      managers.learn(client, Map.of());
      var other = managers.answering(client.endpoint());
      if (other.isPresent()) {
        return other;
      }
    }
    throw new FailureException(
        "%s is the manager that this command talks to. Name another one: skein -H ssh://USER@HOST node rm --uninstall %1$s%2$s"
            .formatted(machine.name(), UNCHANGED));
  }

  private void confirm(boolean removesContext) throws IOException {
    plan.add(
        "Uninstall Skein, with its containers, images and logs. The data of the volumes that are"
            + " still there is set aside on the machine. Other packages stay.");
    if (removesContext) {
      plan.add("Remove the context " + context.contextName() + ".");
    }
    context.announce("The plan for " + machine.name() + ":" + indented(plan));
    if (!Confirmation.ask(context, arguments, "This takes Skein off that machine.")) {
      throw new FailureException(
          "Nothing was changed. To go on without the question, give --force.");
    }
    progress.startBelow();
  }

  private void demote(EngineClient client, Node node) throws IOException {
    if (!ClusterFacts.isManager(node) && !node.hasManagerStatus()) {
      return;
    }
    show("demoting");
    NodeSpecs.update(client, node.getId(), spec -> spec.setRole(NodeRole.NODE_ROLE_WORKER));
    var target = RequestTarget.of("/nodes", node.getId());
    var isWorker =
        new Poller<>(
                context, LOOK_PAUSE.toNanos(), () -> client.get(target, Node.getDefaultInstance()))
            .within(DEMOTION_LIMIT.toNanos())
            .toleratingSilence(DEMOTION_LIMIT.toNanos(), client)
            .until(now -> !now.hasManagerStatus());
    if (!isWorker) {
      throw new FailureException(
          "After %d min, %s is still among the managers. See \"skein doctor\", and repeat this command."
              .formatted(DEMOTION_LIMIT.toMinutes(), machine.name()));
    }
  }

  private void show(String state) {
    progress.show(machine.name(), state);
  }
}
