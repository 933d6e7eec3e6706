package dev.skein.system.sim;

import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;
import java.util.List;

/// An operator who issues plausible commands without thinking about data, and ignores warnings. The
/// operator never consents to a loss, but may follow a refusal's advice if that keeps the data.
final class CarelessOperator {
  private final SimulatedCluster cluster;
  private final SimulatedClient client;
  private final SimulatedStorage storage;
  private final Chance chance;
  private final CarelessStack stack;

  /// Each seed uses only some kinds of command, so that these meet each other more often.
  private final List<Action> actions = new ArrayList<>();

  private CarelessStack.Client tool;

  @FunctionalInterface
  private interface Action {
    void run() throws SimulatedApi.Refusal;
  }

  CarelessOperator(SimulatedCluster cluster, SimulatedClient client, SimulatedStorage storage) {
    this.cluster = cluster;
    this.client = client;
    this.storage = storage;
    chance = cluster.chance();
    stack = new CarelessStack(chance);
    tool = chance.of(List.of(CarelessStack.Client.values()));
    actions.add(this::upgrade);
    List<Action> optional =
        List.of(
            this::scale,
            this::scale,
            this::constrain,
            this::label,
            this::rename,
            () -> deploy(false, chance.in(2)),
            this::recreate,
            this::stopAndStart,
            this::drain,
            this::rollBack,
            this::moveVolume,
            this::backUpOrRestore,
            this::removeLostNode,
            this::switchClient);
    var oneIn = chance.between(2, 5);
    optional.stream().filter(_ -> chance.in(oneIn)).forEach(actions::add);
  }

  /// Deploys for the first time.
  void begin() {
    attempt(() -> deploy(!chance.in(10), false));
  }

  void act() {
    attempt(chance.of(actions));
  }

  private void attempt(Action action) {
    try {
      action.run();
    } catch (SimulatedApi.Refusal refusal) {
      var message = String.valueOf(refusal.getMessage());
      cluster.trace("refused: %s", message);
      SimulatedClient.commandsIn(message).stream()
          .filter(command -> command.contains("--move-volumes") && !chance.in(4))
          .findFirst()
          .ifPresent(this::followAdvice);
    }
  }

  private void followAdvice(String command) {
    try {
      client.run(command);
      cluster.reach("the operator follows a refusal's advice");
    } catch (SimulatedApi.Refusal refusal) {
      cluster.trace("refused: %s", refusal.getMessage());
    }
  }

  private void run(String command) throws SimulatedApi.Refusal {
    var isDocker = tool == CarelessStack.Client.DOCKER_STACK || chance.in(5);
    client.run((isDocker ? "docker " : "skein ") + command);
  }

  private void deploy(boolean withOverride, boolean prune) throws SimulatedApi.Refusal {
    var file = stack.apps().stream().map(app -> app.toSpec(tool, withOverride)).toList();
    if (!withOverride) {
      cluster.trace("the operator forgets the override file");
    }
    if (tool == CarelessStack.Client.SKEIN_STACK) {
      client.deploy(file, prune);
      return;
    }
    // Without a stack, a second service on the same volume looks like a wish to share it.
    var names = file.stream().map(ServiceSpec::getName).toList();
    for (var orphan : serviceNames()) {
      if (!names.contains(orphan)) {
        run("service rm " + orphan);
      }
    }
    for (var spec : file) {
      attempt(() -> client.apply(spec, tool == CarelessStack.Client.DOCKER_STACK));
    }
  }

  private List<String> serviceNames() {
    return cluster.state().services().values().stream()
        .filter(service -> !service.getPendingDelete())
        .map(service -> service.getSpec().getName())
        .sorted()
        .toList();
  }

  private void upgrade() throws SimulatedApi.Refusal {
    var app = stack.pickApp();
    if (chance.in(3)) {
      run("service update --force " + app.name);
    } else {
      app.upgrade();
      deploy(true, chance.in(2));
    }
  }

  private void scale() throws SimulatedApi.Refusal {
    var app = stack.pickApp();
    var service = cluster.state().serviceByName(app.name);
    var present = service == null ? 0 : service.getSpec().getMode().getReplicated().getReplicas();
    var replicas = present > 1 && chance.in(2) ? (int) present - 1 : chance.between(0, 3);
    if (chance.in(3)) {
      var before = app.replicas;
      app.replicas = replicas;
      try {
        deploy(true, false);
      } finally {
        app.replicas = chance.in(2) ? before : replicas;
      }
    } else {
      run("service scale %s=%d".formatted(app.name, replicas));
    }
  }

  private void constrain() throws SimulatedApi.Refusal {
    var app = stack.pickApp();
    var constraint =
        chance.of(
            List.of(
                "node.labels.disk==ssd", "node.labels.zone==east", "node.hostname!=" + pickNode()));
    if (chance.in(2)) {
      var before = app.constraint;
      app.constraint = constraint;
      try {
        deploy(true, false);
      } finally {
        app.constraint = chance.in(2) ? before : constraint;
      }
    } else {
      var flag = chance.in(4) ? "--constraint-rm" : "--constraint-add";
      run("service update %s %s %s".formatted(flag, constraint, app.name));
    }
  }

  private void label() throws SimulatedApi.Refusal {
    var flags =
        List.of(
            "--label-rm disk",
            "--label-rm disk",
            "--label-add disk=ssd",
            "--label-add zone=east",
            "--label-add zone=west");
    run("node update %s %s".formatted(chance.of(flags), pickNode()));
  }

  private void rename() throws SimulatedApi.Refusal {
    var app = stack.pickApp();
    if (chance.in(3)) {
      run("service rm " + app.name);
    }
    app.rename();
    try {
      deploy(true, chance.in(2));
    } catch (SimulatedApi.Refusal refusal) {
      app.rename();
      throw refusal;
    }
  }

  private void recreate() throws SimulatedApi.Refusal {
    if (tool == CarelessStack.Client.SKEIN_STACK && chance.in(2)) {
      client.run("skein stack rm " + CarelessStack.NAME);
    } else {
      run("service rm " + stack.pickApp().name);
    }
    pause();
    deploy(!chance.in(10), false);
  }

  private void stopAndStart() throws SimulatedApi.Refusal {
    var command =
        tool != CarelessStack.Client.SKEIN_SERVICE && chance.in(2)
            ? "skein stack stop " + CarelessStack.NAME
            : "skein service stop " + stack.pickApp().name;
    client.run(command);
    pause();
    if (chance.in(2)) {
      act();
    }
    client.run(command.replace("stop", "start"));
  }

  private void drain() throws SimulatedApi.Refusal {
    var node = pickNode();
    if (chance.in(3)) {
      client.run("skein node update --availability drain --move-volumes " + node);
    } else {
      var availability = chance.of(List.of("drain", "drain", "pause", "active", "active"));
      run("node update --availability %s %s".formatted(availability, node));
    }
  }

  private void rollBack() throws SimulatedApi.Refusal {
    if (tool == CarelessStack.Client.SKEIN_STACK && !chance.in(3)) {
      client.run("skein stack rollback " + CarelessStack.NAME);
    } else {
      run("service rollback " + stack.pickApp().name);
    }
  }

  private void moveVolume() throws SimulatedApi.Refusal {
    client.run("skein volume move %s --to %s".formatted(stack.pickApp().volume(), pickNode()));
  }

  private void backUpOrRestore() throws SimulatedApi.Refusal {
    var volumes =
        stack.apps().stream()
            .filter(CarelessStack.App::hasOneVolume)
            .map(CarelessStack.App::volume)
            .toList();
    if (volumes.isEmpty()) {
      return;
    }
    var volume = chance.of(volumes);
    if (storage.snapshots().isEmpty()) {
      client.run("skein volume backup " + volume);
    } else {
      var from = storage.snapshots().getFirst().getVolume();
      var as = from.equals(volume) && chance.in(2) ? "" : " --as " + volume;
      client.run("skein volume restore " + from + as + " --overwrite");
    }
  }

  private void removeLostNode() throws SimulatedApi.Refusal {
    for (var id : List.copyOf(cluster.state().nodes().keys())) {
      if (cluster.worker(id).hasLeft()) {
        run("node rm " + id);
      }
    }
  }

  private void switchClient() throws SimulatedApi.Refusal {
    if (tool != CarelessStack.Client.SKEIN_SERVICE) {
      var isDocker = tool == CarelessStack.Client.DOCKER_STACK;
      tool = isDocker ? CarelessStack.Client.SKEIN_STACK : CarelessStack.Client.DOCKER_STACK;
      deploy(true, false);
    }
  }

  private String pickNode() {
    return chance.of(List.copyOf(cluster.state().nodes().keys()));
  }

  private void pause() {
    cluster.passUntil(cluster.now().plus(chance.millis(20, chance.in(2) ? 500 : 8_000)));
  }
}
