package dev.skein.manager.image.state;

import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.image.ImageName;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskImages;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Discs;
import dev.skein.proto.v1.ImageNames;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.util.HashSet;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The images of services, and the logins for their registries. Pure functions.
public final class ServiceImages {
  private ServiceImages() {}

  /// Returns the service with a login for its image's registry, and without unneeded logins.
  ///
  /// @param auth empty to keep the login that it has
  public static Service withAuth(Service service, RegistryAuth auth) {
    var given = !auth.equals(RegistryAuth.getDefaultInstance());
    if (!given && service.getRegistryAuthsCount() == 0) {
      return service;
    }
    var auths = new TreeMap<>(service.getRegistryAuthsMap());
    auths.keySet().retainAll(images(service).map(ImageName::host).toList());
    if (given) {
      image(service.getSpec().getTaskTemplate()).ifPresent(image -> auths.put(image.host(), auth));
    }
    return service.toBuilder().clearRegistryAuths().putAllRegistryAuths(auths).build();
  }

  /// Returns the login for a task's image if the node has yet to prepare the task, else an empty
  /// login. A node that holds a service's standby asks with the service's id, and one that is to
  /// download a registry copy asks with the copy's id.
  public static RegistryAuth authFor(ClusterState state, String nodeId, String taskId) {
    return Optional.ofNullable(state.task(taskId))
        .filter(task -> task.getNodeId().equals(nodeId) && awaitsImage(task))
        .or(() ->
            Migrations.arrivingOn(state, nodeId)
                .filter(task -> task.getId().equals(taskId))
                .findAny())
        .flatMap(task -> auth(state.service(task.getServiceId()), task))
        .or(() -> authForSuccessor(state, nodeId, taskId))
        .or(() ->
            VolumeStandbys.servicesOn(state, nodeId)
                .filter(service -> service.getId().equals(taskId))
                .findAny()
                .flatMap(service -> auth(service, service.getSpec().getTaskTemplate())))
        .or(() -> RegistryCopies.login(state, nodeId, taskId))
        .orElse(RegistryAuth.getDefaultInstance());
  }

  /// The login for the images that the node fetches before an update stops the task.
  private static Optional<RegistryAuth> authForSuccessor(
      ClusterState state, String nodeId, String taskId) {
    var task = state.task(taskId);
    var service = task == null ? null : state.service(task.getServiceId());
    if (task == null
        || service == null
        || !task.getNodeId().equals(nodeId)
        || !TaskStates.isLive(task)) {
      return Optional.empty();
    }
    return TaskImages.awaited(task, task.getStatus()).stream()
        .findFirst()
        .filter(ImageName::isValid)
        .map(name -> service.getRegistryAuthsMap().get(ImageName.parse(name).host()));
  }

  private static boolean awaitsImage(Task task) {
    return TaskStates.wantsToRun(task)
        && task.getStatus().getStateValue() <= TaskState.TASK_STATE_PREPARING_VALUE;
  }

  private static Optional<RegistryAuth> auth(@Nullable Service service, Task task) {
    if (service == null) {
      return Optional.empty();
    }
    return Optional.ofNullable(SpecRevisions.find(service, task.getSpecVersion()))
        .flatMap(revision -> auth(service, revision.getTask()));
  }

  private static Optional<RegistryAuth> auth(Service service, TaskSpec task) {
    return image(task).map(image -> service.getRegistryAuthsMap().get(image.host()));
  }

  /// Returns those of the given images that a service runs, or would run after its own or its
  /// stack's rollback, or that back kept disks. Also returns the copies that the node may delete.
  public static ImageNames named(ClusterState state, ImageNames asked) {
    var candidates = new HashSet<>(asked.getNamesList());
    var named = ImageNames.newBuilder();
    if (!candidates.isEmpty()) {
      inUse(state)
          .map(image -> image.canonical().toString())
          .filter(candidates::remove)
          .forEach(named::addNames);
    }
    named.addAllCopies(ImageRetention.removed(state, asked.getCopiesList()));
    return named.build();
  }

  /// The images of services with their tasks and rollback targets, of stacks, and of kept disks.
  static Stream<ImageName> inUse(ClusterState state) {
    return Stream.concat(
        state.services().values().stream().flatMap(ServiceImages::images),
        Stream.concat(ofStacks(state), KeptDisks.images(state).keySet().stream()));
  }

  /// The images that the kept revisions of stacks name.
  public static Stream<ImageName> ofStacks(ClusterState state) {
    return images(
        state.objects(Kinds.STACK_DEFINITION).values().stream()
            .flatMap(definition -> definition.getServicesList().stream())
            .map(service -> service.getSpec().getTaskTemplate()));
  }

  /// An ejected disc does not count: it is large, and has done its work.
  static Stream<ImageName> images(Service service) {
    var previous = Stream.of(service.getPreviousSpec().getTaskTemplate());
    var revisions = service.getRevisionsList().stream().map(SpecRevision::getTask);
    var earlier = Stream.concat(previous, revisions).map(Discs::ejected);
    return images(Stream.concat(Stream.of(service.getSpec().getTaskTemplate()), earlier));
  }

  /// Includes the images of mounts and seeds.
  private static Stream<ImageName> images(Stream<TaskSpec> tasks) {
    return tasks
        .flatMap(task -> TaskImages.of(task).stream())
        .filter(ImageName::isValid)
        .map(ImageName::parse);
  }

  private static Optional<ImageName> image(TaskSpec task) {
    var image = task.getContainerSpec().getImage();
    return !RuntimeKind.of(task).hasImage() || !ImageName.isValid(image)
        ? Optional.empty()
        : Optional.of(ImageName.parse(image));
  }
}
