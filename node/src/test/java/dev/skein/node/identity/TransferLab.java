package dev.skein.node.identity;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Wait;
import dev.skein.host.file.BlobStore;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.image.service.ImageRecordsService;
import dev.skein.manager.image.transfer.TransferService;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.state.ChangeSets;
import dev.skein.state.Fixtures;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import dev.skein.worker.agent.session.LeaderCalls;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.TransferConfig;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/// Nodes that exchange blobs over loopback with real TLS, and the leader's real services on a store
/// without Raft.
final class TransferLab implements AutoCloseable {
  final TestAuthority authority = new TestAuthority("c1", Instant.now());
  final InMemoryStore store = new InMemoryStore();

  private final Path directory;
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final TransferService transfers =
      new TransferService(store::state, () -> true, _ -> List.of());
  private final ImageRecordsService records =
      new ImageRecordsService(
          store,
          new MutationExecutor(
              store, new Admission(List::of, new SecureRandom()), Instant::now, threads),
          Instant::now);
  private final List<Runnable> cleanups = new ArrayList<>();

  /// How far the nodes' wall clocks are ahead.
  volatile Duration ahead = Duration.ZERO;

  /// Whether all calls to the leader fail.
  volatile boolean leaderFails;

  TransferLab(Path directory) {
    this.directory = directory;
    commit(
        ChangeSets.create(
            Cluster.newBuilder().setId("c1").setFeatureLevel(FeatureLevels.PROGRAM).build()));
  }

  record Member(String id, NodeTransfers transfers, NodeTls tls, Path directory) {
    BlobStore blobs() {
      return BlobStore.ofWorker(directory);
    }

    Path file(Blob blob) {
      return directory.resolve("blobs").resolve(blob.getDigest().substring("sha256:".length()));
    }

    long sent() {
      var sent = new AtomicLong();
      transfers.report(
          new Metrics() {
            @Override
            public void counter(String name, String help, double value, String... labels) {
              sent.addAndGet(name.contains("sent") ? (long) value : 0);
            }

            @Override
            public void gauge(String name, String help, double value, String... labels) {}

            @Override
            public void histogram(
                String name, String help, LatencyHistogram value, String... labels) {}
          });
      return sent.get();
    }
  }

  void commit(Change... changes) {
    var _ = store.commit(Fixtures.set(changes));
  }

  Member worker(String id) throws IOException {
    return worker(id, 0, 0);
  }

  Member worker(String id, int port, long bytesPerSecond) throws IOException {
    var status = NodeStatus.newBuilder().setAddr("127.0.0.1").setState(NodeState.NODE_STATE_READY);
    commit(ChangeSets.create(Fixtures.node(id).toBuilder().setStatus(status).build()));
    var name = InProcessServerBuilder.generateName();
    var leader =
        InProcessServerBuilder.forName(name)
            .addService(transfers)
            .addService(records.forNodes())
            .intercept(CallerInterceptor.forLocalCalls(id))
            .build()
            .start();
    var channel = InProcessChannelBuilder.forName(name).build();
    var tls = new NodeTls(authority.worker(id), Instant::now);
    var config =
        new TransferConfig(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
            bytesPerSecond,
            tls.peers(),
            () -> Instant.now().plus(ahead),
            System::nanoTime);
    var own = directory.resolve(id);
    var node = new NodeTransfers(config, own, new LeaderCalls(() -> reach(channel)));
    cleanups.addAll(List.of(node::close, channel::shutdownNow, leader::shutdownNow));
    return new Member(id, node, tls, own);
  }

  private Optional<Channel> reach(Channel leader) {
    if (leaderFails) {
      throw Status.DEADLINE_EXCEEDED.asRuntimeException();
    }
    return Optional.of(leader);
  }

  static Blob blob(byte[] content) {
    return Blob.newBuilder()
        .setDigest("sha256:" + Sha256.hex(content))
        .setSize(content.length)
        .build();
  }

  /// Makes an image of one blob, which these nodes hold.
  Blob push(String tag, byte[] content, Member... holders) throws IOException {
    var blob = blob(content);
    var image =
        Image.newBuilder()
            .setId(blob.getDigest())
            .addTags(ImageName.parse(tag).toString())
            .addBlobs(blob);
    for (var holder : holders) {
      holder.blobs().write(blob.getDigest(), content.length, new ByteArrayInputStream(content));
      holder.transfers.holdings().fetch(List.of(blob));
      image.addHoldersBuilder().setNodeId(holder.id).setState(HolderState.HOLDER_STATE_COMPLETE);
    }
    commit(ChangeSets.create(Kinds.IMAGE, image.build()));
    return blob;
  }

  Image image(Blob blob) {
    return Objects.requireNonNull(store.state().objects(Kinds.IMAGE).get(blob.getDigest()));
  }

  HolderState holderState(Blob blob, Member node) {
    return StoredImages.holder(image(blob), node.id).getState();
  }

  /// Assigns each node a task with this image.
  void run(String image, Member... nodes) {
    var id = "s" + store.state().index();
    var service = Fixtures.service(id, id).toBuilder();
    service.getSpecBuilder().getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image);
    commit(ChangeSets.create(service.build()));
    for (var node : nodes) {
      var task =
          Fixtures.task(id + node.id, id, 0).toBuilder().setNodeId(node.id).setSpecVersion(1);
      commit(ChangeSets.create(task.build()));
    }
  }

  static void await(String what, BooleanSupplier condition) {
    Wait.upTo(Duration.ofMinutes(1))
        .every(Duration.ofMillis(10))
        .require(what, AssertionError::new, condition::getAsBoolean);
  }

  @Override
  public void close() {
    cleanups.forEach(Runnable::run);
    threads.shutdownNow();
  }
}
