package dev.skein.api;

import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.NodeDiagnostics;
import dev.skein.api.http.ApiException;
import dev.skein.host.file.BlobStore;
import dev.skein.host.oci.NodeImages;
import dev.skein.proto.v1.BackupProgress;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.LocalNodeInfo;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.RemoteManager;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Watch;
import io.grpc.Channel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A daemon that is told what it is.
final class FakeNode implements LocalNode {
  static final String ID = "node1xxxxxxxxxxxxxxxxxxxx";

  volatile LocalNodeInfo info = LocalNodeInfo.getDefaultInstance();
  volatile InitRequest lastInit = InitRequest.getDefaultInstance();
  volatile JoinRequest lastJoin = JoinRequest.getDefaultInstance();
  volatile @Nullable ClusterState replica;

  /// If set, the replica follows it.
  volatile @Nullable ClusterStore store;

  volatile UserRole role = UserRole.USER_ROLE_ADMIN;

  volatile BlobStore blobs = new BlobStore(Path.of("/proc/no-blobs"));

  /// Stands for the other nodes.
  volatile BlobStore peer = blobs;

  volatile @Nullable Channel local;

  @Override
  public @Nullable Channel local() {
    return local;
  }

  @Override
  public NodeImages images() {
    throw ApiException.unavailable("this node has no containerd");
  }

  @Override
  public Path scratchDirectory() {
    return Path.of(System.getProperty("java.io.tmpdir"));
  }

  @Override
  public BlobStore blobs() {
    return blobs;
  }

  @Override
  public void fetchBlobs(List<Blob> wanted) throws IOException {
    for (var blob : wanted) {
      if (!blobs.has(blob.getDigest())) {
        try (var content = peer.open(blob.getDigest(), 0)) {
          blobs.write(blob.getDigest(), blob.getSize(), content);
        }
      }
    }
  }

  void becomeManager() {
    info =
        LocalNodeInfo.newBuilder()
            .setNodeId(ID)
            .setNodeAddr("127.0.0.1")
            .setLocalNodeState(LocalNodeState.LOCAL_NODE_STATE_ACTIVE)
            .setControlAvailable(true)
            .addRemoteManagers(RemoteManager.newBuilder().setNodeId(ID).setAddr("127.0.0.1:2377"))
            .build();
  }

  void becomeWorker() {
    info =
        LocalNodeInfo.newBuilder()
            .setNodeId(ID)
            .setLocalNodeState(LocalNodeState.LOCAL_NODE_STATE_ACTIVE)
            .build();
  }

  @Override
  public NodeDiagnostics support() {
    return new NodeDiagnostics() {
      @Override
      public Diagnosis diagnose() {
        var all = Diagnosis.newBuilder();
        all.addFindingsBuilder().setCheck("clock").setPassed(true);
        all.addFindingsBuilder().setCheck("disk");
        all.addFindingsBuilder()
            .setCheck("backup")
            .setSeverity(Diagnosis.Severity.SEVERITY_WARNING);
        all.addFindingsBuilder()
            .setCheck("overlay")
            .setSeverity(Diagnosis.Severity.SEVERITY_SKIPPED);
        return all.build();
      }

      @Override
      public void bundle(Sink sink) throws IOException, InterruptedException {
        sink.add(BundleFile.newBuilder().setName("empty").build());
      }
    };
  }

  @Override
  public UserRole roleOf(String user) {
    return role;
  }

  @Override
  public LocalNodeInfo info() {
    return info;
  }

  @Override
  public NodeDescription description() {
    return NodeDescription.newBuilder()
        .setHostname("m1")
        .setPlatform(Platform.newBuilder().setOs("linux").setArchitecture("x86_64"))
        .setResources(Resources.newBuilder().setNanoCpus(2_000_000_000).setMemoryBytes(1L << 33))
        .addCapabilities(Capability.newBuilder().setName("process").setAvailable(true))
        .addCapabilities(
            Capability.newBuilder().setName("memory limits").setReason("needs root for cgroups"))
        .build();
  }

  @Override
  public @Nullable ClusterState replica() {
    var live = store;
    return live == null ? replica : live.state();
  }

  @Override
  public @Nullable Watch watchReplica(Runnable changed) {
    var live = store;
    return live == null ? null : live.watch(changed);
  }

  @Override
  public String init(InitRequest request) {
    if (info.getLocalNodeState() != LocalNodeState.LOCAL_NODE_STATE_INACTIVE) {
      throw ApiException.unavailable("This node is already part of a swarm.");
    }
    lastInit = request;
    becomeManager();
    return ID;
  }

  @Override
  public void join(JoinRequest request) {
    if (request.getJoinToken().equals("wrong")) {
      throw ApiException.badRequest("invalid join token");
    }
    lastJoin = request;
    becomeWorker();
  }

  @Override
  public void leave(boolean force) {
    if (info.getControlAvailable() && !force) {
      throw ApiException.unavailable("You are attempting to leave on a node that is a manager.");
    }
    info = LocalNodeInfo.getDefaultInstance();
  }

  @Override
  public void unlock(String key) {
    becomeManager();
  }

  @Override
  public void awaitUnlockKey(String key) {}

  @Override
  public String restore(RestoreRequest request, ClusterBackup backup) {
    throw new UnsupportedOperationException();
  }

  @Override
  public String backUp(ClusterBackup backup, String repository, Consumer<String> progress)
      throws IOException {
    throw new IOException("this node has no repository");
  }

  @Override
  public String recover(RestoreRequest request, Consumer<BackupProgress> progress)
      throws IOException {
    throw new IOException("this node has no repository");
  }

  @Override
  public void rejoin(String manager) {
    throw new UnsupportedOperationException();
  }
}
