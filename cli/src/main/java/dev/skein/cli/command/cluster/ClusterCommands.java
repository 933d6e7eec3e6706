package dev.skein.cli.command.cluster;

import dev.skein.cli.client.ContextStore;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.swarm.SwarmCommands;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.KeyValue;
import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.model.service.Defaults;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;

/// `skein cluster create` and `skein node add`, which make nodes of machines that ssh reaches.
public final class ClusterCommands {
  private static final int MACHINES_MAX = 32;
  private static final int CREATED_MANAGERS_MAX = 5;
  private static final int ADDED_MANAGERS_MAX = 3;

  private static final List<Flag> FLAGS =
      List.of(
          Flag.string(
              "package",
              "path",
              "Debian package to install, or a directory with one per architecture"),
          Flag.pairs(
              "advertise-addr", "Address that a machine advertises to other nodes (HOST=IP)"),
          Flag.choice("managers", "Maximum number of managers", "1", "3", "5", "7"));

  private ClusterCommands() {}

  public static Group group() {
    return new Group(
        "Set up a cluster over SSH",
        new Entry(
            "create", "Install Skein on machines and create a cluster", ClusterCommands::create));
  }

  private static Leaf create() {
    return Leaf.of(
            "[OPTIONS] NAME [USER@]HOST [[USER@]HOST...]",
            "Create an encrypted cluster with up to five managers. The command checks"
                + " Debian or Ubuntu machines over SSH, installs Skein, and makes NAME the"
                + " current context. If interrupted, run it again to resume.")
        .arguments(2, MACHINES_MAX + 1)
        .flags(FLAGS)
        .flags(
            Flag.string(
                "witness",
                "[user@]host",
                "Additional manager that counts toward quorum but runs no tasks"),
            SwarmCommands.POOL,
            SwarmCommands.AUTOPILOT)
        .examples(
            "skein cluster create prod root@203.0.113.1 root@203.0.113.2 root@203.0.113.3",
            "skein cluster create --witness root@203.0.113.9 prod root@web1 root@web2",
            "skein cluster create --advertise-addr web1=10.0.0.1 prod admin@web1:2222")
        .does(ClusterCommands::runCreate);
  }

  /// `skein node add`
  public static Leaf addNode() {
    return Leaf.of(
            "[OPTIONS] [USER@]HOST [[USER@]HOST...]",
            "Add Debian or Ubuntu machines to the cluster. The command checks them over"
                + " SSH and installs the Skein version that the cluster runs. Once three nodes"
                + " qualify as managers, they are promoted automatically.")
        .arguments(1, MACHINES_MAX)
        .flags(FLAGS)
        .examples("skein node add root@203.0.113.4")
        .calls(ClusterCommands::runAdd);
  }

  private static int runCreate(CommandContext context, Arguments arguments) throws IOException {
    var name = arguments.argument(0);
    ContextStore.requireValid(name);
    var store = context.contexts();
    var words = arguments.positional();
    var machines = new ArrayList<Machine>();
    words.subList(1, words.size()).forEach(word -> machines.add(Machine.parse(word)));
    var witness = arguments.has("witness") ? Machine.parse(arguments.text("witness", "")) : null;
    if (witness != null) {
      machines.remove(witness);
      if (machines.size() < 2 || managersMax(arguments, CREATED_MANAGERS_MAX) < 3) {
        throw new UsageException("--witness needs two other machines, and at least three managers");
      }
      // The first machine founds the cluster, and the next ones become its managers.
      machines.add(1, witness);
    }
    var pools = pools(arguments);
    ClusterSetup setup;
    try (var packages = new Packages(arguments.text("package"))) {
      var survey = survey(context, arguments, machines);
      // An earlier attempt may have founded the cluster.
      var founded = new LinkedHashMap<>(survey.facts());
      founded.values().removeIf(facts -> !facts.text("cluster").equals(name));
      var managers = List.copyOf(founded.keySet());
      if (store.exists(name)
          && managers.stream()
              .map(Machine::address)
              .noneMatch(store.get(name).endpoint()::equals)) {
        throw new FailureException(
            "The context %s leads to another cluster. Choose another name, or run: skein context rm --force %s"
                .formatted(name, name));
      }
      var before = ClusterFacts.NONE;
      if (!managers.isEmpty()) {
        try (var client = managers.getFirst().client()) {
          before = ClusterFacts.read(client);
        }
      }
      var present = before.cluster().getDefaultAddrPoolList();
      if (before.exists() && !pools.isEmpty() && !pools.equals(present)) {
        throw new FailureException(
            "The cluster is founded already, and keeps its --default-addr-pool %s. Nothing was changed."
                .formatted(String.join(",", present)));
      }
      var version = before.exists() ? before.version() : packages.version();
      var plan = survey.plan(before, managers, managersMax(arguments, CREATED_MANAGERS_MAX));
      setup = new ClusterSetup(context, survey, plan);
      if (witness != null) {
        setup.useWitness(witness, before);
      }
      setup.install(packages, version, managers);
      var first = before.exists() ? managers.getFirst() : setup.found(name, pools);
      var description =
          "Cluster of " + String.join(" ", machines.stream().map(Machine::name).toList());
      store.put(new ContextStore.Context(name, description, first.address(), null));
      context.connectTo(null, null, null, null);
      context.useContext(name);
      try (var client = first.client()) {
        setup.complete(client);
      }
    }
    store.choose(name);
    context.println("The context " + name + " leads to it, and is now the current one.");
    if (!store.current().equals(name)) {
      context.warn("SKEIN_HOST or SKEIN_CONTEXT is set, and takes precedence");
    }
    boolean works;
    try (var client = context.client()) {
      works = setup.examine(client);
    }
    if (arguments.has("autopilot")) {
      ProductionOffers.offerWithAutopilot(context, arguments.is("autopilot"));
    } else {
      ProductionOffers.offer(context);
    }
    return outcome(works);
  }

  /// The daemon would refuse a wrong one only after the installation.
  private static List<String> pools(Arguments arguments) {
    var pools = new ArrayList<Cidr>();
    for (var text : arguments.texts(SwarmCommands.POOL.name())) {
      var pool = UsageException.unless(() -> Cidr.parse(text.strip()));
      if (!pool.isIpv4()
          || pool.prefixLength() > Defaults.SUBNET_SIZE
          || pools.stream().anyMatch(pool::overlaps)) {
        throw new UsageException(
            "invalid --default-addr-pool %s: give separate IPv4 ranges that each hold a /%d"
                .formatted(pool, Defaults.SUBNET_SIZE));
      }
      pools.add(pool);
    }
    return pools.stream().map(Cidr::toString).toList();
  }

  private static int outcome(boolean works) throws FailureException {
    if (!works) {
      throw new FailureException(
          "The machines are nodes now, but the packets of their tasks don't get through: see the"
              + " failed checks above.");
    }
    return ExitCode.SUCCESS;
  }

  private static int runAdd(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var machines = arguments.positional().stream().map(Machine::parse).toList();
    var before = ClusterFacts.read(client);
    if (before.cluster().getJoinTokens().getWorker().isEmpty()) {
      throw new FailureException("Only an admin may add nodes.");
    }
    var managers = new ArrayList<Machine>();
    var nodes = new ArrayList<Machine>();
    if (client.endpoint() instanceof DaemonAddress.Ssh ssh) {
      managers.add(new Machine(ssh));
      nodes.addAll(managers);
      // For another architecture than the manager's; the same login may work there.
      for (var host : before.addressOfEachArchitecture()) {
        nodes.add(
            new Machine(new DaemonAddress.Ssh(ssh.user(), host, ssh.port(), "", "skein", true)));
      }
    }
    try (var packages = new Packages(arguments.text("package"))) {
      var survey = survey(context, arguments, machines);
      // An interrupted promotion may have left an even number.
      var most = managersMax(arguments, Math.max(ADDED_MANAGERS_MAX, before.managers().size() | 1));
      var setup = new ClusterSetup(context, survey, survey.plan(before, managers, most));
      setup.install(packages, before.version(), nodes);
      setup.complete(client);
      return outcome(setup.examine(client));
    }
  }

  private static MachineSurvey survey(
      CommandContext context, Arguments arguments, List<Machine> machines) throws IOException {
    var chosen = new HashMap<Machine, String>();
    for (var pair : arguments.all("advertise-addr", KeyValue.class)) {
      var named =
          machines.stream()
              .filter(each -> List.of(each.name(), each.address().host()).contains(pair.key()))
              .toList();
      if (named.size() != 1 || NumericAddress.parse(pair.value()).isEmpty()) {
        throw new UsageException(
            "invalid --advertise-addr for \"%s\": give one of the machines, \"=\" and an IP address"
                .formatted(pair.key()));
      }
      chosen.put(named.getFirst(), pair.value());
    }
    return MachineSurvey.take(context, machines, chosen);
  }

  private static int managersMax(Arguments arguments, int fallback) {
    return Integer.parseInt(arguments.text("managers", Integer.toString(fallback)));
  }
}
