package dev.skein.api.route.system;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.protobuf.Empty;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.route.container.ContainerViews;
import dev.skein.api.route.image.ImageRoutes;
import dev.skein.proto.v1.ContainersGrpc;
import dev.skein.proto.v1.ImageQuery;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.VolumeQuery;
import dev.skein.proto.v1.VolumesGrpc;
import io.grpc.Channel;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// What a node holds: `/system/df`, and the counts of `/info`.
public final class Inventory {
  /// `/info` must answer even while containerd hangs.
  private static final int COUNT_SECONDS = 3;

  private final LocalContainers containers;
  private final LocalNode node;
  private final InstantSource clock;

  public Inventory(LocalContainers containers, LocalNode node, InstantSource clock) {
    this.containers = containers;
    this.node = node;
    this.clock = clock;
  }

  public List<Route> routes() {
    return List.of(
        Route.of("GET", "/system/df", _ -> diskUsage(node.requireLocal())),
        // `docker system prune` ends with the build cache, and Skein has none.
        Route.of("POST", "/build/prune", _ -> Response.json(new JsonObject())));
  }

  private Response diskUsage(Channel local) throws StatusException {
    var images =
        ImagesGrpc.newBlockingV2Stub(local).list(ImageQuery.getDefaultInstance()).getImagesList();
    var summaries = new JsonArray();
    containers
        .all()
        .forEach(container -> summaries.add(ContainerViews.summary(container, clock.instant())));
    var volumes = new JsonArray();
    VolumesGrpc.newBlockingV2Stub(local)
        .list(VolumeQuery.newBuilder().setUsage(true).build())
        .getVolumesList()
        .forEach(volume -> volumes.add(ProtoJson.toJson(volume)));
    var json = new JsonObject();
    // An estimate: images that share equally much are taken to share the same layers.
    json.addProperty(
        "LayersSize",
        images.stream().mapToLong(image -> image.getSize() - image.getSharedSize()).sum()
            + images.stream().mapToLong(image -> image.getSharedSize()).distinct().sum());
    json.add("Images", ImageRoutes.summaries(local));
    json.add("Containers", summaries);
    json.add("Volumes", volumes);
    json.add("BuildCache", new JsonArray());
    return Response.json(json);
  }

  /// Sets the counts of `/info`, or adds to its warnings why they are unknown.
  void count(JsonObject info) {
    var local = node.local();
    if (local == null) {
      return;
    }
    try {
      var all =
          ContainersGrpc.newBlockingV2Stub(local)
              .withDeadlineAfter(COUNT_SECONDS, TimeUnit.SECONDS)
              .list(Empty.getDefaultInstance())
              .getContainersList();
      var running = all.stream().filter(container -> container.getState().getRunning()).count();
      info.addProperty("Containers", all.size());
      info.addProperty("ContainersRunning", running);
      info.addProperty("ContainersStopped", all.size() - running);
      info.addProperty(
          "Images",
          ImagesGrpc.newBlockingV2Stub(local)
              .withDeadlineAfter(COUNT_SECONDS, TimeUnit.SECONDS)
              .list(ImageQuery.getDefaultInstance())
              .getImagesCount());
    } catch (StatusException e) {
      info.getAsJsonArray("Warnings")
          .add(
              "WARNING: containers and images were not counted: " + e.getStatus().getDescription());
    }
  }
}
