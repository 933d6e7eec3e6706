package dev.skein.bench.write;

import dev.skein.bench.cluster.ControlConnection;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.framework.RealTime;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.GetRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.ReplicatedMode;
import dev.skein.proto.v1.ServiceMode;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.Version;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/// Three unmodified daemons. Each writer updates its own service through the leader's gRPC control
/// API; all share one connection with mutual TLS. A write includes admission, version checks, the
/// store with encryption at rest, the watchers and the control loop.
@RealTime
final class ApiPeer implements Peer {
  static final int WRITERS_MAX = 64;

  private final LocalCluster cluster;
  private final List<String> ids = new ArrayList<>();
  // One per writer.
  private final List<Version> versions = new ArrayList<>();
  // Null before the first run and after a failed one: the leader may have changed.
  private @Nullable ControlConnection connection;
  private final Random random = new Random(1);

  ApiPeer() throws IOException, InterruptedException {
    cluster = LocalCluster.start(3, 0);
    try (var setUp = ControlConnection.to(cluster.leader())) {
      for (var i = 0; i < WRITERS_MAX; i++) {
        var request = CreateServiceRequest.newBuilder().setSpec(spec(i, random)).build();
        ids.add(setUp.control().createService(request).getId());
      }
    }
  }

  private static Version version(ControlGrpc.ControlBlockingStub control, String id) {
    var request =
        GetRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_SERVICE).setRef(id).build();
    return control.get(request).getObject().getService().getVersion();
  }

  static String value(Random random) {
    var value = new byte[WriteBench.VALUE_BYTES / 2];
    random.nextBytes(value);
    return HexFormat.of().formatHex(value);
  }

  static ServiceSpec spec(int writer, Random random) {
    return ServiceSpec.newBuilder()
        .setName("writer-" + writer)
        .putLabels("value", value(random))
        .setTaskTemplate(
            TaskSpec.newBuilder()
                .setRuntime("process")
                .setContainerSpec(
                    ContainerSpec.newBuilder().setImage("skein/process").addCommand("sleep")))
        .setMode(ServiceMode.newBuilder().setReplicated(ReplicatedMode.newBuilder().setReplicas(0)))
        .build();
  }

  @Override
  public String label() {
    return "skein API";
  }

  @Override
  public ClosedLoop.Result run(int writers, double seconds) throws Exception {
    try {
      var control = control();
      return ClosedLoop.run(writers, seconds, writer -> write(control, writer));
    } catch (ExecutionException | StatusRuntimeException e) {
      disconnect();
      throw e;
    }
  }

  /// Keeps one connection for all runs, as [EtcdPeer] does.
  private ControlGrpc.ControlBlockingStub control() throws IOException, InterruptedException {
    if (connection != null) {
      return connection.control();
    }
    connection = ControlConnection.to(cluster.leader());
    var control = connection.control();
    versions.clear();
    ids.forEach(id -> versions.add(version(control, id)));
    return control;
  }

  private void disconnect() {
    if (connection != null) {
      connection.close();
      connection = null;
    }
  }

  private void write(ControlGrpc.ControlBlockingStub control, int writer) {
    var answer =
        control.updateService(
            UpdateServiceRequest.newBuilder()
                .setRef(ids.get(writer))
                .setVersion(versions.get(writer))
                .setSpec(spec(writer, random))
                .build());
    versions.set(writer, answer.getVersion());
  }

  @Override
  public List<Long> processes() throws IOException {
    return cluster.processes();
  }

  @Override
  public void close() throws IOException {
    disconnect();
    cluster.close();
  }
}
