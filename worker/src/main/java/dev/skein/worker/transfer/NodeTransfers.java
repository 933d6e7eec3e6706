package dev.skein.worker.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.crypto.Sha256;
import dev.skein.host.file.BlobStore;
import dev.skein.metrics.Metrics;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.AllowRequest;
import dev.skein.proto.v1.Announcement;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.BlobRequest;
import dev.skein.proto.v1.ClaimRequest;
import dev.skein.proto.v1.LocateRequest;
import dev.skein.proto.v1.Location;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.TransfersGrpc;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.agent.session.LeaderCalls;
import dev.skein.worker.image.registry.RegistryClient;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A member's exchange of blobs with the other nodes. It has no port and no thread until it has
/// blobs. Thread-safe; calls block unless they say otherwise.
public final class NodeTransfers implements AutoCloseable {
  /// The directory of the [LayerCache], within the worker's.
  public static final String CACHE = "layers";

  /// Within the worker's directory: has an empty file for each tag that was last known to be the
  /// cluster's, named by the tag's SHA-256.
  public static final String TAGS = "cluster-tags";

  /// The file of the [UnpackedNames], within the worker's directory.
  public static final String UNPACKED = "unpacked-images";

  private static final Logger LOG = LoggerFactory.getLogger(NodeTransfers.class);

  /// How long the leader's permission counts on one connection.
  private static final Duration GRANT = Duration.ofSeconds(10);

  /// How long pulls from registries avoid a node that has failed them.
  private static final Duration SHUNNED = Duration.ofMinutes(1);

  private static final VolumeSource NO_ORDER =
      (_, _, link) -> link.end("it has no order to send volumes");

  private final TransferConfig config;
  private final LeaderCalls leader;
  private final BlobStore store;
  private final Path tags;
  private final UnpackedNames unpacked;
  private final LayerCache cache;
  private final ImageReplicator holdings;
  private final RegistryCopier copier;
  private final LongAdder sent = new LongAdder();
  private final LongAdder received = new LongAdder();
  private final Map<String, Long> shunnedAt = new ConcurrentHashMap<>();

  /// Whether the leader has yet to hear of this node's port.
  private final AtomicBoolean unannounced = new AtomicBoolean(true);

  private volatile @Nullable BlobServer server;
  private volatile VolumeSource machines = NO_ORDER;
  private volatile VolumeSource rounds = NO_ORDER;
  private volatile VolumeSource leases = NO_ORDER;
  private volatile PortUse listening = _ -> {};
  private volatile PortUse dialling = _ -> {};
  private volatile boolean closed;

  /// Prepares the network for transfers on a port. May block.
  public interface PortUse {
    void begin(int port) throws IOException;
  }

  /// Touches neither the disk nor the network.
  ///
  /// @param directory the worker's
  public NodeTransfers(TransferConfig config, Path directory, LeaderCalls leader) {
    this.config = config;
    this.leader = leader;
    store = BlobStore.ofWorker(directory);
    tags = directory.resolve(TAGS);
    unpacked = new UnpackedNames(directory.resolve(UNPACKED));
    cache = new LayerCache(directory.resolve(CACHE), config.nanoTime());
    holdings = new ImageReplicator(this, store, leader, config.wallClock());
    copier = new RegistryCopier(this, directory, leader);
  }

  /// Sets what happens when this node has opened its port, and before it calls another node's.
  public void onPorts(PortUse own, PortUse other) {
    listening = own;
    dialling = other;
  }

  public ImageReplicator holdings() {
    return holdings;
  }

  public RegistryCopier copier() {
    return copier;
  }

  public LayerCache cache() {
    return cache;
  }

  public UnpackedNames unpacked() {
    return unpacked;
  }

  /// Forgets that a tag was the cluster's.
  public void forget(ImageName tag) throws IOException {
    Files.deleteIfExists(marker(tag));
  }

  private Path marker(ImageName name) {
    return tags.resolve(Sha256.hex(name.withDigest("").toString().getBytes(UTF_8)));
  }

  /// The time by which files are dated.
  public Instant wallTime() {
    return config.wallClock().instant();
  }

  /// What the leader says of an image. Without an answer, the image is one for the registry alone.
  ///
  /// @throws IOException if there is no answer for a tag that was the cluster's: a registry may
  ///   have a stranger's image under that name
  public Location locate(ImageName name) throws IOException {
    return locate(name, List.of());
  }

  /// As [#locate(ImageName)], and with the copy of a registry's image that one of the users may
  /// get.
  ///
  /// @param users the ids of tasks, or of services with a standby here
  public Location locate(ImageName name, List<String> users) throws IOException {
    var known = marker(name);
    var isPinned = !name.digest().isEmpty();
    Location location;
    try {
      location =
          locate(LocateRequest.newBuilder().setImage(name.toString()).addAllUsers(users).build());
    } catch (IOException e) {
      if (!isPinned && Files.exists(known)) {
        throw new IOException(
            name.familiar() + " is an image of the cluster, but " + e.getMessage(), e);
      }
      LOG.info("only the registry is asked for {}: {}", name, e.getMessage());
      return Location.getDefaultInstance();
    }
    if (location.getBlobsCount() > 0 || location.getWithheld()) {
      Files.createDirectories(tags);
      Files.write(known, new byte[0]);
    } else if (!isPinned) {
      Files.deleteIfExists(known);
    }
    return location;
  }

  private Location locate(LocateRequest request) throws IOException {
    return leader.ask(TransfersGrpc::newBlockingStub, stub -> stub.locate(request));
  }

  /// Connects to a few holders of pushed images. Returns for each why that failed, or "".
  public List<String> probe() {
    try (var peers = peers()) {
      var holders = locate(LocateRequest.newBuilder().setSample(true).build()).getHoldersList();
      return holders.stream()
          .gather(Gatherers.mapConcurrent(Math.max(1, holders.size()), peers::probe))
          .toList();
    } catch (IOException e) {
      LOG.debug("the leader names no holders of images: {}", e.getMessage());
      return List.of();
    }
  }

  /// The source of an image whose location has blobs.
  public ClusterImageSource pushed(ImageName name, Location location) {
    return new ClusterImageSource(
        this,
        (name.tag().isEmpty() ? name : name.withDigest("")).familiar(),
        location.getBlobsList(),
        location.getHoldersList());
  }

  /// The source of a registry's image whose location has a copy.
  public ClusterImageSource copied(ImageName name, Location location) {
    return new ClusterImageSource(
        this, name.familiar(), location.getCopyList(), location.getHoldersList());
  }

  /// The source of these blobs of pushed images.
  public ClusterImageSource pushed(String name, List<Blob> blobs) throws IOException {
    return new ClusterImageSource(this, name, blobs, holdersOf(blobs));
  }

  /// The source of an image whose location says that it is shared.
  public RegistryImageSource pulled(ImageName name, RegistryClient registry) {
    return new RegistryImageSource(this, name.fullRepository(), registry);
  }

  List<Peer> holdersOf(List<Blob> blobs) throws IOException {
    var digests = blobs.stream().map(Blob::getDigest).toList();
    return locate(LocateRequest.newBuilder().addAllBlobs(digests).build()).getHoldersList();
  }

  List<Peer> claim(ClaimRequest request) throws IOException {
    return leader.ask(TransfersGrpc::newBlockingStub, stub -> stub.claim(request)).getHoldersList();
  }

  BlobStore store() {
    return store;
  }

  PeerConnections peers() {
    return new PeerConnections(config.tls(), received, dialling);
  }

  /// A monotonic clock in nanoseconds.
  public long now() {
    return config.nanoTime().getAsLong();
  }

  void shun(String nodeId) {
    shunnedAt.put(nodeId, now());
  }

  Set<String> shunned() {
    shunnedAt.values().removeIf(time -> now() - time > SHUNNED.toNanos());
    return shunnedAt.keySet();
  }

  /// The port on which this node sends blobs; 0 while it is closed. Doesn't block.
  public int port() {
    var open = server;
    return open == null ? 0 : open.port();
  }

  /// Answers requests about volumes, each on its connection's thread.
  @FunctionalInterface
  public interface VolumeSource {
    /// Answers the node whose id is in the caller's certificate.
    void serve(String nodeId, VolumeRequest request, TransferStream link) throws IOException;
  }

  /// Opens the port for the streams of migrations too, and returns it.
  public int serveMachines(VolumeSource source) throws IOException {
    machines = source;
    return listen();
  }

  /// Opens the port for the rounds of standbys too, and returns it.
  public int serveRounds(VolumeSource source) throws IOException {
    rounds = source;
    return listen();
  }

  /// Opens the port for the leases of standbys too, and returns it.
  public int serveLeases(VolumeSource source) throws IOException {
    leases = source;
    return listen();
  }

  /// Calls the source of a move.
  public TransferStream link(Peer source, VolumeRequest request) throws IOException {
    return peers().link(source, request, new BandwidthLimiter(0, config.nanoTime()));
  }

  /// Opens the port unless it is open, and returns it.
  synchronized int listen() throws IOException {
    if (closed) {
      throw new IOException("the worker has stopped");
    }
    if (server == null) {
      server = new BlobServer(config, Receiver::new, sent);
      LOG.info("other nodes get images from port {}", port());
    }
    listening.begin(port());
    return port();
  }

  /// Opens the port and tells the leader, unless it knows. [#tend] repeats what fails.
  void offer() {
    if (unannounced.getAndSet(false)) {
      try {
        var told = Announcement.newBuilder().setPort(listen()).addAllCached(cache.keys()).build();
        leader.ask(TransfersGrpc::newBlockingStub, stub -> stub.announce(told));
      } catch (IOException e) {
        LOG.debug("this node's blobs are not offered to other nodes: {}", e.getMessage());
        unannounced.set(true);
      }
    }
  }

  /// Tells a leader, which may be a new one, what this node has. Doesn't block.
  public void sessionBegan() {
    holdings.sessionBegan();
    unannounced.set(true);
    Thread.ofVirtual().name("transfer-offer").start(this::tend);
  }

  /// Repeats what has failed, and checks the holdings now and then. Call it regularly.
  public void tend() {
    try {
      if (unannounced.get() && (port() != 0 || !cache.keys().isEmpty())) {
        offer();
      }
    } catch (IOException e) {
      LOG.warn("cannot read the cache of layers: {}", e.toString());
    }
    holdings.checkIfDue();
  }

  /// What the node at the other end of one connection may read.
  private final class Receiver implements BlobServer.ReadableBlobs {
    private final String nodeId;
    private List<String> granted = List.of();
    private String grantedRepository = "";
    private long grantedAt;

    Receiver(String nodeId) {
      this.nodeId = nodeId;
    }

    @Override
    public InputStream open(BlobRequest request) throws IOException {
      var digest = request.getDigest();
      if (!BlobStore.isDigest(digest) || request.getOffset() < 0 || !isGranted(request)) {
        throw new IOException("the leader does not allow this transfer");
      }
      var pushed = request.getRepository().isEmpty();
      if (request.getVerify()) {
        var sound =
            pushed ? holdings.verify(digest) : cache.store(request.getRepository()).verify(digest);
        throw new IOException(sound ? "its copy is sound" : "its copy was damaged");
      }
      if (!pushed) {
        return cache.open(request);
      }
      if (!holdings.has(Blob.newBuilder().setDigest(digest).setSize(request.getSize()).build())) {
        holdings.check();
        throw new IOException("it lacks the blob");
      }
      return store.open(digest, request.getOffset());
    }

    @Override
    public void serve(VolumeRequest request, TransferStream link) throws IOException {
      if (request.getRound()) {
        rounds.serve(nodeId, request, link);
      } else if (request.getLease()) {
        leases.serve(nodeId, request, link);
      } else {
        (request.getStreamValue() == 0 ? NO_ORDER : machines).serve(nodeId, request, link);
      }
    }

    private boolean isGranted(BlobRequest request) throws IOException {
      if (!granted.contains(request.getDigest())
          || !grantedRepository.equals(request.getRepository())
          || now() - grantedAt > GRANT.toNanos()) {
        var asked = AllowRequest.newBuilder().setNodeId(nodeId).setRequest(request).build();
        granted =
            leader.ask(TransfersGrpc::newBlockingStub, stub -> stub.allow(asked)).getDigestsList();
        grantedRepository = request.getRepository();
        grantedAt = now();
      }
      return granted.contains(request.getDigest());
    }
  }

  /// Reports the bytes that went to other nodes and came from them.
  public void report(Metrics metrics) {
    metrics.counter(
        "skein_transfer_sent_bytes_total", "Image bytes sent to other nodes.", sent.sum());
    metrics.counter(
        "skein_transfer_received_bytes_total",
        "Image bytes received from other nodes.",
        received.sum());
  }

  boolean isClosed() {
    return closed;
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (server != null) {
      server.close();
    }
  }
}
