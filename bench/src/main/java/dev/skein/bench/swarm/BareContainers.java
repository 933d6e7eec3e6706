package dev.skein.bench.swarm;

import com.google.protobuf.ByteString;
import dev.skein.common.time.RealTime;
import dev.skein.containerd.Container;
import dev.skein.containerd.ContainerMessage;
import dev.skein.containerd.CreateTaskRequest;
import dev.skein.containerd.KillRequest;
import dev.skein.containerd.ListSnapshotsRequest;
import dev.skein.containerd.ListSnapshotsResponse;
import dev.skein.containerd.Mount;
import dev.skein.containerd.ProcessRequest;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Signal;
import dev.skein.worker.containerd.Containerd;
import dev.skein.worker.sandbox.PrivateContainerd;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;

/// Copies of one of a daemon's containers, started through its containerd alone.
@RealTime
final class BareContainers implements AutoCloseable {
  /// As many as a daemon prepares at once, and as many as it starts.
  private static final int AT_ONCE = Math.max(2, Runtime.getRuntime().availableProcessors());

  private final Containerd containerd;
  private final Container model;
  private final String image;
  private final List<String> ids = new ArrayList<>();

  BareContainers(PrivateContainerd server) throws IOException {
    var namespaces = server.server().directory().resolve("state/io.containerd.runtime.v2.task");
    var namespace = FileTree.list(namespaces).getFirst().getFileName().toString();
    containerd = Containerd.at(server.socket(), namespace);
    model = containerd.containers().getFirst();
    var request =
        ListSnapshotsRequest.newBuilder()
            .setSnapshotter(Containerd.SNAPSHOTTER)
            .addFilters("name==" + model.getId())
            .build();
    var answers =
        containerd.stream(
            "snapshots.v1.Snapshots/List", request, ListSnapshotsResponse.getDefaultInstance());
    image = answers.next().getInfo(0).getParent();
  }

  /// Returns when the new containers run.
  void start(int count) throws ExecutionException, InterruptedException {
    try (var preparations = Executors.newFixedThreadPool(AT_ONCE);
        var starts = Executors.newFixedThreadPool(AT_ONCE)) {
      var all = new ArrayList<Callable<String>>();
      for (var i = 0; i < count; i++) {
        var id = "bare-" + System.nanoTime();
        ids.add(id);
        var labels = Map.of("containerd.io/gc.root", "true");
        var files =
            preparations.submit(
                () -> containerd.prepareSnapshot(id, image, labels, Containerd.SOON));
        all.add(() -> start(id, files.get()));
      }
      for (var started : starts.invokeAll(all)) {
        started.get();
      }
    }
  }

  /// The copy has its own cgroup, and an empty network namespace that runc makes.
  private String start(String id, List<Mount> files) throws IOException {
    var spec =
        model
            .getSpec()
            .getValue()
            .toStringUtf8()
            .replaceFirst("(\"cgroupsPath\":\"[^\"]*/)\\w+", "$1" + id)
            .replaceFirst("(\"type\":\"network\"),\"path\":\"[^\"]*\"", "$1");
    var copy = model.toBuilder().setId(id).setSnapshotKey(id);
    copy.getSpecBuilder().setValue(ByteString.copyFromUtf8(spec));
    containerd.run(
        "containers.v1.Containers/Create",
        ContainerMessage.newBuilder().setContainer(copy).build());
    containerd.run(
        "tasks.v1.Tasks/Create",
        CreateTaskRequest.newBuilder().setContainerId(id).addAllRootfs(files).build());
    containerd.run("tasks.v1.Tasks/Start", ProcessRequest.newBuilder().setContainerId(id).build());
    return id;
  }

  /// Removes the copies.
  @Override
  public void close() throws IOException {
    try (containerd) {
      for (var id : ids) {
        var process = ProcessRequest.newBuilder().setContainerId(id).build();
        var kill = KillRequest.newBuilder().setContainerId(id).setSignal(Signal.KILL.number());
        containerd.runUnlessGone("tasks.v1.Tasks/Kill", kill.build());
        containerd.runUnlessGone("tasks.v1.Tasks/Wait", process);
        containerd.runUnlessGone("tasks.v1.Tasks/Delete", process);
        // The request has the id in the same field.
        containerd.runUnlessGone("containers.v1.Containers/Delete", process);
        containerd.runUnlessGone("snapshots.v1.Snapshots/Remove", Containerd.snapshot(id));
      }
    }
  }
}
