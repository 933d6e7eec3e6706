package dev.skein.cli.command.cluster;

import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.cluster.NodePlanner.Place;
import dev.skein.cli.command.cluster.NodePlanner.Plan;
import dev.skein.cli.command.cluster.NodePlanner.Reach;
import dev.skein.cli.command.doctor.DoctorCommand;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.model.node.NodeLabels;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Carries out a plan: installs, founds, joins, promotes, and waits until the nodes work. It keeps
/// no state of its own. After an interruption, a new survey finds what is left to do.
final class ClusterSetup {
  /// The doctor's check that sends packets from a task's namespace.
  private static final String TASK_CHECK = "task traffic";

  private final CommandContext context;
  private final Map<Machine, MachineFacts> facts;
  private final MachineProgress progress;
  private final MachineSurvey survey;
  private final Plan plan;
  private final List<String> warnings = new ArrayList<>();

  /// The machines that are no nodes yet.
  private final Map<Machine, Place> places = new HashMap<>();

  private @Nullable Machine witness;

  ClusterSetup(CommandContext context, MachineSurvey survey, Plan plan) {
    this.context = context;
    this.survey = survey;
    this.plan = plan;
    facts = survey.facts();
    progress = survey.progress();
    plan.places().forEach(place -> places.put(machine(place), place));
  }

  private Machine machine(Place place) {
    var all = facts.keySet().stream();
    return all.filter(each -> each.name().equals(place.machine().name())).findAny().orElseThrow();
  }

  /// Installs on all machines at once. Those that are nodes already keep their version.
  ///
  /// @param nodes machines of the cluster that may have the package
  void install(Packages packages, String version, List<Machine> nodes) throws IOException {
    var setup = new PackageSetup(context, survey);
    setup.install(packages, version, places.keySet(), nodes);
    plan.places().forEach(place -> warnings.addAll(place.machine().routePortWarnings()));
    warnings.addAll(setup.warnings());
  }

  /// Makes a machine the witness. Call it before anything is changed.
  ///
  /// @throws FailureException if the plan does not make it a manager beside the founder
  void useWitness(Machine machine, ClusterFacts cluster) throws FailureException {
    var place = places.get(machine);
    if (place != null && plan.managers().indexOf(place) < (cluster.exists() ? 0 : 1)) {
      throw new FailureException(
          "%s can't be the witness: it and two other machines must reach each other on 2377/tcp."
              .formatted(machine.name()));
    }
    witness = machine;
  }

  /// Founds the cluster, and returns its first manager.
  ///
  /// @param pools the ranges for subnets; empty for the default
  Machine found(String name, List<String> pools) throws IOException {
    var first = plan.managers().getFirst();
    var machine = machine(first);
    progress.show(machine.name(), "founding the cluster");
    var request = InitRequest.newBuilder().setAdvertiseAddr(first.address().getHostAddress());
    request.addAllDefaultAddrPool(pools);
    request.getSpecBuilder().setName(name).getTunnelBuilder().setEnabled(true);
    try (var client = machine.client()) {
      client.post("/swarm/init", ProtoJson.toJson(request.build()));
    }
    places.remove(machine);
    return machine;
  }

  /// Joins the other machines, promotes workers, and waits until all of them work.
  ///
  /// @param client of a manager
  void complete(EngineClient client) throws IOException {
    var cluster = ClusterFacts.read(client);
    progress.inParallel(
        places.values(), place -> place.machine().name(), place -> join(place, cluster, client));
    var readiness = new NodeReadiness(context, survey);
    for (var node : plan.promoted()) {
      readiness.add(node);
      NodeSpecs.update(client, node.getId(), spec -> spec.setRole(NodeRole.NODE_ROLE_MANAGER));
    }
    if (witness != null) {
      NodeSpecs.update(
          client,
          Objects.requireNonNull(facts.get(witness)).text("hostname"),
          spec ->
              spec.putLabels(NodeLabels.WITNESS, "true")
                  .setAvailability(NodeAvailability.NODE_AVAILABILITY_DRAIN));
    }
    ClusterFacts working;
    try {
      working = readiness.await(client);
      teachContext(client, working);
    } finally {
      // A repeated command would find these machines joined, and have no warnings for them.
      warn(cluster);
    }
    var nodes = HumanUnits.count(working.nodes().size(), "node");
    var managers = HumanUnits.count(working.managers().size(), "manager");
    context.announce("The cluster has " + nodes + ", with " + managers + ".");
  }

  /// The token travels only in the bodies of requests.
  private void join(Place place, ClusterFacts cluster, EngineClient manager) throws IOException {
    var isManager = plan.managers().contains(place);
    var isOpen = place.reach() == Reach.FULL;
    progress.show(place.machine().name(), "joining as a " + (isManager ? "manager" : "worker"));
    var tokens = cluster.cluster().getJoinTokens();
    var request =
        JoinRequest.newBuilder()
            .setAdvertiseAddr(place.address().getHostAddress())
            .setBehindNat(!isOpen && cluster.encrypts() && !place.machine().owns(place.address()))
            .addAllRemoteAddrs(cluster.managerAddresses())
            .setJoinToken(isManager ? tokens.getManager() : tokens.getWorker());
    try (var client = machine(place).client()) {
      client.post("/swarm/join", ProtoJson.toJson(request.build()));
    } catch (ApiException e) {
      // A slow machine goes on joining, and is awaited with the others.
      if (!String.valueOf(e.getMessage()).startsWith("Timeout was reached")) {
        throw e;
      }
    }
    if (isOpen && !isManager) {
      NodeSpecs.update(
          manager,
          place.machine().text("hostname"),
          spec -> spec.putLabels(NodeLabels.PROMOTABLE, "true"));
    }
  }

  private void warn(ClusterFacts cluster) {
    if (!cluster.encrypts()) {
      context.warn(
          "without \"skein swarm update --encrypt\", nodes need more ports than were tested");
    }
    for (var place : plan.places()) {
      place.warnings(cluster).forEach(text -> context.warn(place.machine().name() + ": " + text));
    }
    for (var machine : facts.values()) {
      machine.text("warning").lines().forEach(text -> context.warn(machine.name() + ": " + text));
    }
    warnings.forEach(context::warn);
    context.err().flush();
  }

  /// Lets the context try the managers at the addresses that the user has given.
  private void teachContext(EngineClient client, ClusterFacts cluster) {
    var managers = context.managers();
    if (managers != null) {
      var reached = new HashMap<String, DaemonAddress.Ssh>();
      facts.forEach((machine, known) ->
          cluster
              .named(known.text("hostname"))
              .ifPresent(node -> reached.put(node.getId(), machine.address())));
      try {
        managers.learn(client, reached);
      } catch (IOException e) {
        warnings.add("the context could not store the managers: " + FailureMessages.message(e));
      }
    }
  }

  /// Runs the doctor's checks, and shows those that fail.
  ///
  /// @return false if the tasks of one of the machines reach nothing
  boolean examine(EngineClient client) {
    var hostnames = facts.values().stream().map(each -> each.text("hostname")).toList();
    return DoctorCommand.showFailures(context, client).stream()
        .noneMatch(
            each -> each.getCheck().equals(TASK_CHECK) && hostnames.contains(each.getNode()));
  }
}
