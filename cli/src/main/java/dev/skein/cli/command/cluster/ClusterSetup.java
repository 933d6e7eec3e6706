package dev.skein.cli.command.cluster;

import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.cluster.NodePlanner.Place;
import dev.skein.cli.command.cluster.NodePlanner.Plan;
import dev.skein.cli.command.cluster.NodePlanner.Reach;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.progress.Poller;
import dev.skein.model.node.NodeLabels;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import java.io.IOException;
import java.net.Inet6Address;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Carries out a plan: installs, founds, joins, promotes, and waits until the nodes work. It keeps
/// no state of its own. After an interruption, a new survey finds what is left to do.
final class ClusterSetup {
  private static final Duration READY_LIMIT = Duration.ofMinutes(5);
  private static final Duration LOOK_PAUSE = Duration.ofMillis(250);

  private final CommandContext context;
  private final Map<Machine, MachineFacts> facts;
  private final MachineProgress progress;
  private final Plan plan;

  /// The machines that are no nodes yet.
  private final Map<Machine, Place> places = new HashMap<>();

  private @Nullable Machine witness;

  ClusterSetup(CommandContext context, MachineSurvey survey, Plan plan) {
    this.context = context;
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
    new PackageSetup(context, facts, progress).install(packages, version, places.keySet(), nodes);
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
  Machine found(String name) throws IOException {
    var first = plan.managers().getFirst();
    var machine = machine(first);
    progress.show(machine.name(), "founding the cluster");
    var request = InitRequest.newBuilder().setAdvertiseAddr(first.address().getHostAddress());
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
    var names = new HashMap<String, String>();
    facts.values().forEach(each -> names.put(each.text("hostname"), each.name()));
    for (var node : plan.promoted()) {
      names.putIfAbsent(ClusterFacts.hostname(node), ClusterFacts.hostname(node));
      update(client, node.getId(), spec -> spec.setRole(NodeRole.NODE_ROLE_MANAGER));
    }
    if (witness != null) {
      update(
          client,
          Objects.requireNonNull(facts.get(witness)).text("hostname"),
          spec ->
              spec.putLabels(NodeLabels.WITNESS, "true")
                  .setAvailability(NodeAvailability.NODE_AVAILABILITY_DRAIN));
    }
    var looks =
        new Poller<>(context, LOOK_PAUSE.toNanos(), () -> ClusterFacts.read(client))
            .within(READY_LIMIT.toNanos())
            .toleratingSilence(READY_LIMIT.toNanos(), client);
    if (!looks.until(now -> show(names, now))) {
      throw new FailureException(
          "After %d min, nodes still wait for what their lines say. Mend that, with the help of \"skein doctor\", and repeat this command."
              .formatted(READY_LIMIT.toMinutes()));
    }
    conclude(looks.answer());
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
      update(
          manager,
          place.machine().text("hostname"),
          spec -> spec.putLabels(NodeLabels.PROMOTABLE, "true"));
    }
  }

  private synchronized void update(EngineClient client, String id, Consumer<NodeSpec.Builder> edit)
      throws IOException {
    client.change(
        () -> {
          var node = client.get(RequestTarget.of("/nodes", id), Node.getDefaultInstance());
          var spec = node.getSpec().toBuilder();
          edit.accept(spec);
          var target =
              RequestTarget.of("/nodes", id)
                  .path("/update")
                  .with("version", node.getVersion().getIndex());
          return client.post(target.toString(), ProtoJson.toJson(spec.build()));
        });
  }

  /// Shows each node's state, and returns whether all of them work.
  ///
  /// @param names for each node's host name, what its line begins with
  private boolean show(Map<String, String> names, ClusterFacts cluster) {
    var allWork = true;
    for (var each : names.entrySet()) {
      var node = cluster.named(each.getKey()).orElse(Node.getDefaultInstance());
      var awaited = cluster.awaited(node);
      var role = ClusterFacts.isManager(node) ? "manager" : "worker";
      var ready = "ready: %s %s at %s".formatted(role, each.getKey(), node.getStatus().getAddr());
      progress.show(each.getValue(), awaited.isEmpty() ? ready : "waiting for " + awaited);
      allWork &= awaited.isEmpty();
    }
    return allWork;
  }

  private void conclude(ClusterFacts cluster) {
    if (!cluster.encrypts()) {
      context.warn(
          "without \"skein swarm update --encrypt\", nodes need more ports than were tested");
    }
    for (var place : plan.places()) {
      var machine = place.machine();
      if (place.reach() == Reach.NAT) {
        context.warn(
            "%s: no other node reaches it, so it is a worker behind NAT. If that is wrong: %s"
                .formatted(machine.name(), machine.openingAdvice(cluster.udpPort() + "/udp")));
      }
      if (place.address() instanceof Inet6Address) {
        context.warn(
            machine.name()
                + ": its address is IPv6, so its containers get no published ports and no routes");
      }
      if (!machine.text("warning").isEmpty()) {
        context.warn(machine.name() + ": " + machine.text("warning"));
      }
    }
    var nodes = HumanUnits.count(cluster.nodes().size(), "node");
    var managers = HumanUnits.count(cluster.managers().size(), "manager");
    context.println("The cluster has " + nodes + ", with " + managers + ".");
  }
}
