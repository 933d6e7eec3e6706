package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateServiceRequest;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/// Creates and updates services with a writable mount, as the control API does.
abstract class WriterWorld extends StackWorld {
  Consent consent = Consent.DEFAULT;

  static MountSpec mount(String kind) {
    var mount = MountSpec.newBuilder().setTarget("/data").setType(MountType.MOUNT_TYPE_VOLUME);
    switch (kind) {
      case "bind" -> mount.setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/data");
      case "nfs" ->
          mount
              .setSource("data")
              .getVolumeOptionsBuilder()
              .getDriverConfigBuilder()
              .putOptions("type", "nfs")
              .putOptions("device", "nas:/data");
      default -> mount.setSource(kind);
    }
    return mount.build();
  }

  static ServiceSpec.Builder writer(String name, int replicas, String kind) {
    var spec = World.replicated(name, replicas);
    var task = spec.getTaskTemplateBuilder().setRuntime("container");
    task.getContainerSpecBuilder().setImage("app").addMounts(mount(kind));
    return spec;
  }

  static ServiceSpec.Builder spread(ServiceSpec.Builder spec) {
    var placement = spec.getTaskTemplateBuilder().getPlacementBuilder();
    placement.addPreferencesBuilder().getSpreadBuilder().setSpreadDescriptor("node.labels.zone");
    return spec;
  }

  static ServiceSpec.Builder onA(ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==a");
    return spec;
  }

  static Consumer<ServiceSpec.Builder> replicas(int count) {
    return spec -> spec.getModeBuilder().getReplicatedBuilder().setReplicas(count);
  }

  void submit(Mutation mutation) throws Rejection {
    var admitted = TrialState.ADMISSION.admit(world.state(), mutation);
    Losses.requireAccepted(consent, admitted.losses());
    admitted.changes().forEach(world::change);
  }

  void submit(ServiceSpec.Builder spec) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    submit(new Mutation.CreateService(request, ids.next(), world.now()));
  }

  void create(ServiceSpec.Builder spec) throws Rejection {
    submit(spec);
    world.passWorking(ofSeconds(10));
  }

  void update(String name, Consumer<ServiceSpec.Builder> edit) throws Rejection {
    var spec = service(name).getSpec().toBuilder();
    edit.accept(spec);
    var request = UpdateServiceRequest.newBuilder().setRef(name).setSpec(spec).build();
    submit(new Mutation.UpdateService(request, world.now()));
    world.passWorking(ofSeconds(60));
  }

  void restart(String name) throws Rejection {
    var task = service(name).getSpec().getTaskTemplate();
    update(name, spec -> spec.getTaskTemplateBuilder().setForceUpdate(task.getForceUpdate() + 1));
  }

  List<String> nodes(String... services) {
    return Stream.of(services)
        .flatMap(name -> world.running(service(name).getId()).stream())
        .map(Task::getNodeId)
        .toList();
  }

  String reason(String name, int slot) {
    var task = world.slot(service(name).getId(), slot);
    return new WaitReasons(world.state()).explained(task).getStatus().getErr();
  }
}
