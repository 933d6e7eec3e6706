package dev.skein.system.sim;

import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.BackupVolumeRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.ExplainServiceRequest;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SlotExplanation;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.Workload;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/// Parses the command lines of `skein` and `docker` that a [CarelessRun] needs, and sends their
/// requests to the leader.
final class SimulatedClient {
  private static final Set<String> SWITCHES =
      Set.of("--force", "--move-volumes", "--overwrite", "--rollback");

  private static final Pattern QUOTED_COMMAND = Pattern.compile("\"(skein [^\"]+)\"");

  private final SimulatedCluster cluster;
  private final SimulatedApi api;
  private final DataOracle oracle;

  private record Flag(String name, String value) {}

  private record CommandLine(String text, List<Flag> flags, List<String> words) {
    static CommandLine parse(String text) {
      var line = new CommandLine(text, new ArrayList<>(), new ArrayList<>());
      var words = new ArrayDeque<>(List.of(text.replace("'", "").split(" ")));
      while (!words.isEmpty()) {
        var word = words.remove();
        if (word.startsWith("--")) {
          line.flags.add(new Flag(word, SWITCHES.contains(word) ? "" : words.remove()));
        } else {
          line.words.add(word);
        }
      }
      return line;
    }

    boolean isDocker() {
      return words.getFirst().equals("docker");
    }

    String operand() {
      return words.size() > 3 ? words.get(3) : "";
    }

    boolean has(String name) {
      return flags.stream().anyMatch(flag -> flag.name.equals(name));
    }

    String value(String name) {
      return flags.stream()
          .filter(flag -> flag.name.equals(name))
          .map(Flag::value)
          .findFirst()
          .orElse("");
    }

    Violation unknown() {
      return new Violation("unknown command: " + text);
    }
  }

  SimulatedClient(SimulatedCluster cluster, SimulatedApi api, DataOracle oracle) {
    this.cluster = cluster;
    this.api = api;
    this.oracle = oracle;
  }

  /// Returns the commands that a message names.
  static List<String> commandsIn(String message) {
    return QUOTED_COMMAND.matcher(message).results().map(it -> it.group(1)).distinct().toList();
  }

  void run(String text) throws SimulatedApi.Refusal {
    for (var command : text.split(" && ", -1)) {
      runOne(command);
    }
  }

  private void runOne(String text) throws SimulatedApi.Refusal {
    cluster.trace("$ %s", text);
    var line = CommandLine.parse(text);
    var name = line.operand();
    switch (line.words.get(1) + " " + line.words.get(2)) {
      case "service update" -> updateService(line);
      case "service scale" ->
          run(text.replaceFirst("scale (.*)=(\\d+)", "update --replicas $2 $1"));
      case "service rollback" -> run(text.replace("rollback", "update --rollback"));
      case "service rm" ->
          api.call(
              api.control::removeService, RemoveServiceRequest.newBuilder().setRef(name).build());
      case "service stop", "service start" ->
          stopOrStart(line, StopStartRequest.newBuilder().addServices(name));
      case "stack stop", "stack start" ->
          stopOrStart(line, StopStartRequest.newBuilder().setStack(name));
      case "stack rm" ->
          api.call(api.control::removeStack, StackRequest.newBuilder().setName(name).build());
      case "stack rollback" ->
          api.call(
              api.control::rollbackStack, RollbackStackRequest.newBuilder().setName(name).build());
      case "node update" -> updateNode(line);
      case "node rm" -> {
        var request = RemoveNodeRequest.newBuilder().setRef(name).setForce(line.has("--force"));
        api.call(api.control::removeNode, request.build());
      }
      case "volume abandon" -> abandon(line);
      case "volume move" -> {
        var request = MoveVolumeRequest.newBuilder().setName(name).setTo(line.value("--to"));
        api.call(api.volumes::move, request.setFrom(line.value("--from")).build());
      }
      case "volume backup" -> {
        var request = BackupVolumeRequest.newBuilder().setName(name);
        request.getConfigBuilder().setConsistency(BackupConsistency.BACKUP_CONSISTENCY_STOP);
        api.call(api.backups::backup, request.build());
      }
      case "volume restore" -> {
        var request = RestoreVolumeRequest.newBuilder().setName(name).setAs(line.value("--as"));
        api.call(api.backups::restore, request.setOverwrite(line.has("--overwrite")).build());
      }
      default -> throw line.unknown();
    }
  }

  private void abandon(CommandLine line) throws SimulatedApi.Refusal {
    if (line.operand().isEmpty()) {
      throw line.unknown();
    }
    for (var replica : line.words.subList(3, line.words.size())) {
      var dot = replica.lastIndexOf('.');
      var request = UpdateServiceRequest.newBuilder().setRef(replica.substring(0, dot));
      request.addAbandonSlots(Integer.parseInt(replica.substring(dot + 1)));
      oracle.abandon(findService(request.getRef()).getSpec(), request.getAbandonSlots(0));
      api.call(api.control::updateService, request.build());
    }
  }

  private void stopOrStart(CommandLine line, StopStartRequest.Builder request)
      throws SimulatedApi.Refusal {
    api.call(api.control::stopStart, request.setStart(line.words.contains("start")).build());
  }

  private Service findService(String name) throws SimulatedApi.Refusal {
    var service = cluster.state().serviceByName(name);
    if (service == null) {
      throw new SimulatedApi.Refusal("service " + name + " not found");
    }
    return service;
  }

  private void updateService(CommandLine line) throws SimulatedApi.Refusal {
    var name = line.operand();
    var service = findService(name);
    var request = UpdateServiceRequest.newBuilder().setRef(name).setSpec(service.getSpec());
    var spec = request.setKeepBeyondDocker(line.isDocker()).getSpecBuilder();
    var task = spec.getTaskTemplateBuilder();
    for (var flag : line.flags) {
      switch (flag.name) {
        case "--force" -> task.setForceUpdate(task.getForceUpdate() + 1);
        case "--rollback" -> request.setRollback(true);
        case "--replicas" ->
            spec.getModeBuilder().getReplicatedBuilder().setReplicas(Long.parseLong(flag.value));
        case "--constraint-add" -> task.getPlacementBuilder().addConstraints(flag.value);
        case "--constraint-rm" -> {
          var constraints = new ArrayList<>(task.getPlacement().getConstraintsList());
          constraints.removeIf(flag.value::equals);
          task.getPlacementBuilder().clearConstraints().addAllConstraints(constraints);
        }
        case "--move-volumes" -> request.setMoveVolumes(true);
        case "--workload" ->
            spec.setWorkload(Workload.valueOf("WORKLOAD_" + flag.value.toUpperCase(Locale.ROOT)));
        default -> throw line.unknown();
      }
    }
    api.call(api.control::updateService, request.build());
  }

  private void updateNode(CommandLine line) throws SimulatedApi.Refusal {
    var node = cluster.state().node(line.operand());
    if (node == null) {
      throw new SimulatedApi.Refusal("node " + line.operand() + " not found");
    }
    var request = UpdateNodeRequest.newBuilder().setRef(node.getId()).setSpec(node.getSpec());
    var spec = request.setKeepBeyondDocker(line.isDocker()).getSpecBuilder();
    for (var flag : line.flags) {
      switch (flag.name) {
        case "--label-add" -> {
          var label = flag.value.split("=", 2);
          spec.putLabels(label[0], label[1]);
        }
        case "--label-rm" -> spec.removeLabels(flag.value);
        case "--availability" ->
            spec.setAvailability(
                NodeAvailability.valueOf(
                    "NODE_AVAILABILITY_" + flag.value.toUpperCase(Locale.ROOT)));
        case "--move-volumes" -> spec.setMoveVolumes(true);
        default -> throw line.unknown();
      }
    }
    api.call(api.control::updateNode, request.build());
  }

  /// Runs `skein stack deploy`.
  void deploy(List<ServiceSpec> file, boolean prune) throws SimulatedApi.Refusal {
    cluster.trace("$ skein stack deploy%s", prune ? " --prune" : "");
    var request = DeployStackRequest.newBuilder().setName(CarelessStack.NAME).setPrune(prune);
    file.forEach(spec -> request.getContentBuilder().addServicesBuilder().setSpec(spec));
    var before = cluster.state();
    api.call(api.control::deployStack, request.build());
    for (var spec : file) {
      var old = before.serviceByName(spec.getName());
      if (old != null) {
        oracle.checkMountsKept(old.getSpec(), spec);
      }
    }
  }

  /// Creates or replaces one service, as `service create` and `docker stack deploy` do.
  void apply(ServiceSpec spec, boolean isDocker) throws SimulatedApi.Refusal {
    var old = cluster.state().serviceByName(spec.getName());
    cluster.trace(
        "$ %s service %s %s",
        isDocker ? "docker" : "skein", old == null ? "create" : "update", spec.getName());
    if (old == null) {
      api.call(api.control::createService, CreateServiceRequest.newBuilder().setSpec(spec).build());
    } else {
      var request = UpdateServiceRequest.newBuilder().setRef(old.getId()).setSpec(spec);
      api.call(api.control::updateService, request.setKeepBeyondDocker(isDocker).build());
      oracle.checkMountsKept(old.getSpec(), spec);
    }
  }

  /// Returns what `service explain` says about each replica that is not as desired.
  List<SlotExplanation> explain(String service) throws SimulatedApi.Refusal {
    var request = ExplainServiceRequest.newBuilder().setRef(service).build();
    return api.<ExplainServiceRequest, ExplainServiceResponse>call(
            api.control::explainService, request)
        .getSlotsList();
  }
}
