package dev.skein.system.sim;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.mutation.Mutation.RemoveService;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.StackAdmission;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import io.grpc.Status;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// A user who deploys, changes, breaks, rolls back and removes one stack.
final class SimulatedStacks {
  static final String NAME = "shop";

  /// Each may depend on those before it.
  private static final List<String> SERVICES = List.of("db", "cache", "migrate", "api", "web");

  /// They share a volume, and are in every file.
  private static final List<String> SHARERS = List.of("db", "cache");

  private final SimulatedCluster cluster;
  private final Chance chance;
  private final IdSource ids;
  private final Map<String, Integer> versions = new HashMap<>();
  private int secret;
  private @Nullable DeployStackRequest lastFile;

  SimulatedStacks(SimulatedCluster cluster, Chance chance, IdSource ids) {
    this.cluster = cluster;
    this.chance = chance;
    this.ids = ids;
  }

  /// Whether a seed's cluster has the stack: every sixth from 200 to 699 in each thousand.
  static boolean areIn(long seed) {
    return seed % 1_000 >= 200 && !SmallCluster.areIn(seed) && seed % 6 == 2;
  }

  static boolean owns(Service service) {
    return Stacks.owner(Kinds.SERVICE, service).equals(NAME);
  }

  /// Now and then performs a random action; deployments need time between them.
  void act() {
    var stack = cluster.state().byName(Kinds.STACK, NAME);
    if (stack != null && Stacks.isDeploying(stack) && !chance.in(10)) {
      return;
    }
    switch (chance.below(12)) {
      case 0, 1 -> {
        var rollback = RollbackStackRequest.newBuilder().setName(NAME).build();
        ask((admission, state) -> admission.rollback(state, rollback));
      }
      case 2 -> ask((admission, state) -> admission.remove(state, NAME, false));
      case 3 ->
          cluster.propose(
              new RemoveService(
                  RemoveServiceRequest.newBuilder().setRef(chance.of(SERVICES)).build()));
      default -> deploy(file(chance.in(3) ? chance.of(SERVICES) : ""));
    }
  }

  /// Deploys one good file until the stack runs it.
  void repair() {
    var file = lastFile;
    if (file == null) {
      file = file("").toBuilder().setPrune(true).clearTimeout().clearRollbackOnFailure().build();
      lastFile = file;
    }
    deploy(file);
  }

  /// Why the stack is not as the last file says; null if it is.
  @Nullable String whyNot() {
    var stack = cluster.state().byName(Kinds.STACK, NAME);
    if (stack == null || lastFile == null) {
      return "the stack is not deployed";
    }
    var latest = Stacks.latest(stack);
    if (latest.getState() != DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
      return "the stack is %s: %s".formatted(latest.getState(), latest.getMessage());
    }
    var nodes =
        cluster.state().services().values().stream()
            .filter(service -> SHARERS.contains(service.getSpec().getName()))
            .flatMap(service -> cluster.state().tasksOfService(service.getId()).stream())
            .filter(TaskStates::isLive)
            .map(Task::getNodeId)
            .collect(Collectors.toSet());
    if (nodes.size() > 1) {
      return "the services that share a volume are on " + nodes;
    }
    var running =
        Stacks.members(cluster.state(), Kinds.SERVICE, NAME).values().stream()
            .map(Service::getSpec);
    var wanted = lastFile.getContent().getServicesList().stream().map(StackService::getSpec);
    return running
            .map(SimulatedStacks::args)
            .collect(Collectors.toSet())
            .equals(wanted.map(SimulatedStacks::args).collect(Collectors.toSet()))
        ? null
        : "the stack does not run its file";
  }

  static List<String> args(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getArgsList();
  }

  private DeployStackRequest file(String broken) {
    var file =
        DeployStackRequest.newBuilder()
            .setName(NAME)
            .setPrune(chance.in(2))
            .setRollbackOnFailure(chance.in(2))
            .setTimeout(Times.proto(chance.millis(10_000, 60_000)));
    secret += chance.in(3) ? 1 : 0;
    var content = file.getContentBuilder();
    content.addSecretsBuilder().setName("key").setData(ByteString.copyFromUtf8("key " + secret));
    var routed = chance.of(SHARERS);
    for (var name : SERVICES) {
      if (SHARERS.contains(name) || !chance.in(6)) {
        var service = StackService.newBuilder().setSpec(spec(name, name.equals(broken)));
        if (name.equals(routed)) {
          service.getSpecBuilder().putLabels("skein.route", "shop.test:80");
        }
        for (var other : content.getServicesList()) {
          if (chance.in(2)) {
            service.addDependsOn(dependency(other.getSpec()));
          }
        }
        content.addServices(service);
      }
    }
    return file.build();
  }

  private Dependency.Builder dependency(ServiceSpec on) {
    return Dependency.newBuilder()
        .setService(on.getName())
        .setRestart(chance.in(4))
        .setCondition(
            on.getMode().hasReplicatedJob()
                ? DependencyCondition.DEPENDENCY_CONDITION_COMPLETED
                : chance.in(3)
                    ? DependencyCondition.DEPENDENCY_CONDITION_STARTED
                    : DependencyCondition.DEPENDENCY_CONDITION_HEALTHY);
  }

  private ServiceSpec.Builder spec(String name, boolean broken) {
    var spec = ServiceSpec.newBuilder().setName(name);
    var task = spec.getTaskTemplateBuilder().setRuntime("process");
    task.getRestartPolicyBuilder().setDelay(Times.proto(Duration.ofSeconds(1)));
    var container = task.getContainerSpecBuilder().setImage("skein/process").addArgs(name);
    container.addArgs("version-" + versions.merge(name, chance.in(3) ? 1 : 0, Integer::sum));
    if (SHARERS.contains(name)) {
      task.setRuntime("container");
      container
          .setImage("app")
          .addMountsBuilder()
          .setType(MountType.MOUNT_TYPE_VOLUME)
          .setSource("shared")
          .setTarget("/shared");
    }
    if (broken) {
      container.addArgs(SimulatedWorker.FAILING);
    }
    if (name.equals("migrate")) {
      container.addArgs(SimulatedWorker.COMPLETING);
      spec.getModeBuilder().getReplicatedJobBuilder();
      return spec;
    }
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(name.equals("web") ? 2 : 1);
    if (name.equals("db") || name.equals("web")) {
      container.addSecretsBuilder().setSecretName("key").getFileBuilder().setName("key");
      container
          .getHealthcheckBuilder()
          .addAllTest(List.of("CMD", "check"))
          .setInterval(Times.proto(Duration.ofSeconds(1)))
          .setStartInterval(Times.proto(Duration.ofSeconds(1)))
          .setStartPeriod(Times.proto(SimulatedProcess.WARM_UP_MAX.multipliedBy(2)));
    }
    return spec;
  }

  private void deploy(DeployStackRequest file) {
    ask((admission, state) -> admission.deploy(state, file));
  }

  @FunctionalInterface
  private interface Request {
    StackAdmission.Decision decide(StackAdmission admission, ClusterState state) throws Rejection;
  }

  private void ask(Request request) {
    var leader = cluster.leader();
    if (leader == null || cluster.state().cluster() == null) {
      return;
    }
    try {
      var admission =
          new StackAdmission(
              ids,
              Principal.newBuilder().setUser("user").setRole(UserRole.USER_ROLE_ADMIN).build(),
              leader.clock());
      var changes = request.decide(admission, cluster.state()).changes();
      if (!changes.isEmpty()) {
        leader.propose(ChangeSets.of(leader.clock(), changes), _ -> {});
      }
    } catch (Rejection refused) {
      // There is nothing to roll back to, or to remove.
      if (refused.code() == Status.Code.INVALID_ARGUMENT) {
        throw new Violation("a valid stack is refused: " + refused.getMessage());
      }
    }
  }
}
