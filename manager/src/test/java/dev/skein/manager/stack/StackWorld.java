package dev.skein.manager.stack;

import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Random;

/// A [World] with the stack `shop`, and its file for tests to edit.
abstract class StackWorld {
  final World world = new World();
  final DeployStackRequest.Builder file = DeployStackRequest.newBuilder().setName("shop");
  final IdSource ids = new IdSource(new Random(3));

  StackWorld() {
    var cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.create(cluster.build()));
    for (var name : List.of("a", "b")) {
      world.node(
          name,
          node -> {
            for (var capability : List.of("container", Networks.OVERLAY_CAPABILITY)) {
              node.getDescriptionBuilder()
                  .addCapabilitiesBuilder()
                  .setName(capability)
                  .setAvailable(true);
            }
            return node;
          });
    }
  }

  // ---- The file

  /// The file's service of this name, which is added at first.
  StackService.Builder entry(String name) {
    return file.getContentBuilder().getServicesBuilderList().stream()
        .filter(each -> each.getSpec().getName().equals(name))
        .findFirst()
        .orElseGet(() ->
            file.getContentBuilder()
                .addServicesBuilder()
                .setSpec(Specs.named(name).toBuilder().clearMode()));
  }

  ServiceSpec.Builder spec(String name) {
    return entry(name).getSpecBuilder();
  }

  ContainerSpec.Builder container(String name) {
    return spec(name).getTaskTemplateBuilder().getContainerSpecBuilder();
  }

  void job(String name) {
    spec(name).getModeBuilder().getReplicatedJobBuilder();
  }

  void publish(String name, int port) {
    spec(name)
        .getEndpointSpecBuilder()
        .clearPorts()
        .addPortsBuilder()
        .setPublishedPort(port)
        .setTargetPort(80);
  }

  Dependency.Builder depend(String name, String on, DependencyCondition condition) {
    entry(on);
    return entry(name).addDependsOnBuilder().setService(on).setCondition(condition);
  }

  /// Sets the data of the file's only secret.
  void secret(String data) {
    file.getContentBuilder()
        .clearSecrets()
        .addSecretsBuilder()
        .setName("key")
        .setData(ByteString.copyFromUtf8(data));
  }

  void useSecret(String name) {
    container(name).addSecretsBuilder().setSecretName("key").getFileBuilder().setName("key");
  }

  void drop(String name) {
    var content = file.getContentBuilder();
    var kept =
        content.getServicesList().stream()
            .filter(each -> !each.getSpec().getName().equals(name))
            .toList();
    content.clearServices().addAllServices(kept);
  }

  // ---- Requests

  StackAdmission admission() {
    return new StackAdmission(
        ids,
        Principal.newBuilder().setUser("ada").setRole(UserRole.USER_ROLE_ADMIN).build(),
        world.now());
  }

  StackAdmission.Decision dryRun() throws Rejection {
    return admission().deploy(world.state(), file.build());
  }

  DeployStackResponse deploy() throws Rejection {
    return commit(dryRun());
  }

  /// Deploys the file to its end.
  DeployStackResponse deployed() throws Rejection {
    var answer = deploy();
    finish();
    return answer;
  }

  /// Lets all tasks run and all jobs complete.
  void finish() throws Rejection {
    for (var second = 0;
        second < 120 && status().getState() == DEPLOYMENT_STATE_DEPLOYING;
        second++) {
      world.passWorking(ofSeconds(1));
      for (var task : world.state().tasks().values()) {
        if (task.hasJobIteration() && task.getStatus().getState() == TASK_STATE_RUNNING) {
          world.complete(task);
        }
      }
    }
    assertThat(status().getState()).as(status().toString()).isEqualTo(DEPLOYMENT_STATE_DEPLOYED);
    world.passWorking(ofSeconds(10));
  }

  DeployStackResponse rollBack(long revision) throws Rejection {
    var request = RollbackStackRequest.newBuilder().setName("shop").setRevision(revision);
    return commit(admission().rollback(world.state(), request.build()));
  }

  DeployStackResponse commit(StackAdmission.Decision decision) {
    decision.changes().forEach(world::change);
    return decision.answer();
  }

  void admit(Mutation mutation) throws Rejection {
    new TrialState(world.state(), world.now()).check(mutation).changes().forEach(world::change);
  }

  void createByHand(ServiceSpec.Builder spec) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    admit(new Mutation.CreateService(request, ids.next(), world.now()));
  }

  void removeByHand(String name) throws Rejection {
    admit(new Mutation.RemoveService(RemoveServiceRequest.newBuilder().setRef(name).build()));
  }

  // ---- What is

  StackStatus status() throws Rejection {
    return status(0);
  }

  StackStatus status(long revision) throws Rejection {
    var request = StackRequest.newBuilder().setName("shop").setRevision(revision);
    return StackViews.status(ReadScope.all(world.state()), request.build(), world.now());
  }

  List<String> names() {
    return List.copyOf(Stacks.members(world.state(), Kinds.SERVICE, "shop").keySet());
  }

  Service service(String name) {
    return requireNonNull(world.state().serviceByName(name), name);
  }

  Task task(String name) {
    return world.slot(service(name).getId(), 1);
  }

  String secretOf(String name) {
    var id =
        service(name).getSpec().getTaskTemplate().getContainerSpec().getSecrets(0).getSecretId();
    return requireNonNull(world.state().objects(Kinds.SECRET).get(id))
        .getSpec()
        .getData()
        .toStringUtf8();
  }

  /// Everything works but this service's tasks.
  void workExcept(String name) {
    world.workExcept(
        task -> task.getServiceId().equals(service(name).getId()) && TaskStates.wantsToRun(task));
  }

  /// The service's task fails, and its restart's delay passes.
  void crash(String name) {
    world.fail(task(name)).passWorking(ofSeconds(5));
  }

  static List<String> lines(DeployStackResponse answer) {
    return answer.getChangesList().stream()
        .map(each -> each.getAction().name().substring(13) + " " + each.getName())
        .toList();
  }
}
