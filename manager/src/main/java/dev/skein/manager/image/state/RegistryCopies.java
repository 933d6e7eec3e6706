package dev.skein.manager.image.state;

import static dev.skein.proto.v1.HolderState.HOLDER_STATE_COMPLETE;
import static dev.skein.proto.v1.HolderState.HOLDER_STATE_COPYING;

import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.task.TaskImages;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Holding;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import dev.skein.state.StoredImages;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Queries on the copies that the cluster keeps of its services' registry images. Pure functions.
public final class RegistryCopies {
  /// The most blobs of earlier images that a downloading node is told about.
  private static final int KNOWN_BLOBS_MAX = 2048;

  private RegistryCopies() {}

  public static Collection<RegistryCopy> all(ClusterState state) {
    return state.objects(Kinds.REGISTRY_COPY).values();
  }

  public static String id(String serviceId, String architecture, ImageName name) {
    return serviceId + "/" + architecture + "/" + name.canonical();
  }

  public static String architecture(Node node) {
    return node.getDescription().getPlatform().getArchitecture();
  }

  public static String repository(RegistryCopy copy) {
    return ImageName.parse(copy.getName()).fullRepository();
  }

  /// The images that a task names by digest, without their tags. Only these are copied, because
  /// only the registry can say what a tag means now. Nor is an image that must never be pulled.
  public static List<ImageName> pinned(TaskSpec task) {
    return TaskImages.of(task).stream()
        .skip(PullPolicy.isNever(task) ? 1 : 0)
        .filter(image -> image.contains("@sha256:") && ImageName.isValid(image))
        .map(image -> ImageName.parse(image).canonical())
        .toList();
  }

  /// The service's current revision, and the earlier ones that still have a task to run.
  public static Stream<SpecRevision> revisionsInUse(ClusterState state, Service service) {
    var earlier =
        service.getRevisionsList().stream()
            .filter(revision ->
                state.tasksOfService(service.getId()).stream()
                    .filter(TaskStates::wantsToRun)
                    .map(Task::getSpecVersion)
                    .anyMatch(version -> version == revision.getVersion()));
    return Stream.concat(Stream.of(SpecRevisions.current(service)), earlier);
  }

  /// Whether the node is to download the image from its registry now.
  public static boolean isDownloading(RegistryCopy copy, String nodeId) {
    return copy.getDownloader().equals(nodeId)
        && StoredImages.holder(copy.getImage(), nodeId).getState() == HOLDER_STATE_COPYING;
  }

  /// Returns the login that the service's tasks use for the image, if the node is to download it.
  /// Tasks use a login only for the registry of their own image, not for those of their mounts.
  static Optional<RegistryAuth> login(ClusterState state, String nodeId, String copyId) {
    var copy = state.objects(Kinds.REGISTRY_COPY).get(copyId);
    var service = copy == null ? null : state.service(copy.getServiceId());
    if (copy == null || service == null || !isDownloading(copy, nodeId)) {
      return Optional.empty();
    }
    var name = ImageName.parse(copy.getName());
    return revisionsInUse(state, service)
        .map(SpecRevision::getTask)
        .filter(task -> pinned(task).contains(name))
        .map(task -> task.getContainerSpec().getImage())
        .filter(own -> ImageName.isValid(own) && ImageName.parse(own).host().equals(name.host()))
        .findAny()
        .map(_ -> service.getRegistryAuthsMap().get(name.host()));
  }

  /// The copies that a node is to keep or to make.
  public static Stream<Holding> holdings(ClusterState state, String nodeId) {
    return all(state).stream().flatMap(copy -> holding(state, copy, nodeId).stream());
  }

  private static Optional<Holding> holding(ClusterState state, RegistryCopy copy, String nodeId) {
    var own = StoredImages.holder(copy.getImage(), nodeId).getState();
    if (own != HOLDER_STATE_COPYING && own != HOLDER_STATE_COMPLETE) {
      return Optional.empty();
    }
    var download = isDownloading(copy, nodeId);
    return Optional.of(
        Holding.newBuilder()
            .setDigest(copy.getId())
            .setRegistryImage(copy.getName())
            .setCopy(own == HOLDER_STATE_COPYING)
            .setDownload(download)
            .addAllBlobs(
                download ? blobsOf(state, repository(copy)) : copy.getImage().getBlobsList())
            .build());
  }

  private static List<Blob> blobsOf(ClusterState state, String repository) {
    var prefix = repository + "@";
    return all(state).stream()
        .filter(copy -> copy.getName().startsWith(prefix))
        .flatMap(copy -> copy.getImage().getBlobsList().stream())
        .distinct()
        .limit(KNOWN_BLOBS_MAX)
        .toList();
  }
}
