package dev.skein.api.endpoint.system;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Empty;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.endpoint.container.ContainerViews;
import dev.skein.api.endpoint.image.ImageEndpoints;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.ContainersGrpc;
import dev.skein.proto.v1.DiskUsage;
import dev.skein.proto.v1.ImageQuery;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.SystemInfo;
import dev.skein.proto.v1.VolumeQuery;
import dev.skein.proto.v1.VolumesGrpc;
import io.grpc.Channel;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// A node's inventory: `/system/df`, and the counts of `/info`.
public record NodeInventory(LocalContainers containers, LocalNode node, InstantSource clock) {
  /// The timeout for counting, since `/info` must answer even while containerd hangs.
  private static final int COUNT_SECONDS = 3;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /system/df", "system.df", ADMIN)
            .answers(DiskUsage.class, _ -> diskUsage(node.requireLocal())),
        // `docker system prune` ends with the build cache, and Skein has none.
        operation("POST /build/prune", "build.prune", ADMIN)
            .answers(Empty.class, _ -> Empty.getDefaultInstance()));
  }

  private DiskUsage diskUsage(Channel local) throws StatusException {
    var images = ImageEndpoints.summaries(local, ImageQuery.getDefaultInstance());
    var usage = DiskUsage.newBuilder().addAllImages(images);
    for (var container : containers.all()) {
      usage.addContainers(ContainerViews.summary(container, clock.instant()));
    }
    var volumes = VolumeQuery.newBuilder().setUsage(true).build();
    usage.addAllVolumes(VolumesGrpc.newBlockingV2Stub(local).list(volumes).getVolumesList());
    // This is an estimate: images with equal shared sizes are assumed to share the same layers.
    usage.setLayersSize(
        images.stream().mapToLong(image -> image.getSize() - image.getSharedSize()).sum()
            + images.stream().mapToLong(image -> image.getSharedSize()).distinct().sum());
    return usage.build();
  }

  /// Sets the counts of `/info`, or adds to its warnings why they are unknown.
  void count(SystemInfo.Builder info) {
    var local = node.local();
    if (local == null || !ADMIN.isGranted()) {
      return;
    }
    try {
      var all =
          ContainersGrpc.newBlockingV2Stub(local)
              .withDeadlineAfter(COUNT_SECONDS, TimeUnit.SECONDS)
              .list(Empty.getDefaultInstance())
              .getContainersList();
      var running = all.stream().filter(container -> container.getState().getRunning()).count();
      info.setContainers(all.size());
      info.setContainersRunning(running);
      info.setContainersStopped(all.size() - running);
      info.setImages(
          ImagesGrpc.newBlockingV2Stub(local)
              .withDeadlineAfter(COUNT_SECONDS, TimeUnit.SECONDS)
              .list(ImageQuery.getDefaultInstance())
              .getImagesCount());
    } catch (StatusException e) {
      info.addWarnings(
          "WARNING: containers and images were not counted: " + e.getStatus().getDescription());
    }
  }
}
