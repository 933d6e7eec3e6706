package dev.skein.model.task;

import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.ImageFetch;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskStatus;
import java.util.List;
import java.util.stream.Stream;

/// The images that a task needs on its node.
public final class TaskImages {
  private TaskImages() {}

  /// The task's own image, and then those of its mounts, each once. None for a process.
  public static List<String> of(TaskSpec task) {
    return RuntimeKind.of(task).hasImage() ? of(task.getContainerSpec()) : List.of();
  }

  /// The container's own image, and then those of its mounts, each once.
  public static List<String> of(ContainerSpec container) {
    return Stream.concat(
            Stream.of(container.getImage()), container.getMountsList().stream().map(TaskImages::of))
        .filter(image -> !image.isEmpty())
        .distinct()
        .toList();
  }

  /// The images that a task's node has yet to fetch for its successor.
  ///
  /// @param status the task's latest status
  public static List<String> awaited(Task task, TaskStatus status) {
    return answers(status, task.getNextImages()) ? List.of() : task.getNextImages().getNamesList();
  }

  /// Whether a status has the result of this request.
  public static boolean answers(TaskStatus status, ImageFetch request) {
    return status.hasNextImages()
        && status.getNextImages().getUpdateStartedAt().equals(request.getUpdateStartedAt());
  }

  /// The image that a mount shows, or that seeds its volume; "" if it has none.
  public static String of(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_IMAGE
        ? mount.getSource()
        : mount.getVolumeOptions().getSeedImage();
  }
}
