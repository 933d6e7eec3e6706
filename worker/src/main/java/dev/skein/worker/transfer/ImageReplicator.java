package dev.skein.worker.transfer;

import dev.skein.host.file.BlobStore;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.HoldersGrpc;
import dev.skein.proto.v1.Holding;
import dev.skein.proto.v1.HoldingReport;
import dev.skein.proto.v1.HoldingsRequest;
import dev.skein.worker.agent.session.LeaderCalls;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps this node's store in line with the pushed images and registry copies that the leader wants
/// it to hold. Thread-safe.
public final class ImageReplicator {
  private static final Logger LOG = LoggerFactory.getLogger(ImageReplicator.class);

  /// A blob that belongs to no image stays for this long, because an upload may take that long.
  private static final Duration UNREFERENCED = Duration.ofHours(1);

  private static final Duration PERIOD = Duration.ofMinutes(5);

  private final NodeTransfers node;
  private final BlobStore store;
  private final LeaderCalls leader;
  private final InstantSource wallClock;

  /// The checks that were asked for and have not ended. A thread runs while there are some.
  private final AtomicInteger wanted = new AtomicInteger();

  /// The images that were found complete in this session, by digest.
  private final Set<String> complete = ConcurrentHashMap.newKeySet();

  /// The time at which each blob's latest image was found complete.
  private final Map<String, Instant> heldSince = new ConcurrentHashMap<>();

  private volatile Instant sessionBeganAt;
  private volatile boolean failed;
  private volatile long checkedAt;

  ImageReplicator(
      NodeTransfers node, BlobStore store, LeaderCalls leader, InstantSource wallClock) {
    this.node = node;
    this.store = store;
    this.leader = leader;
    this.wallClock = wallClock;
    sessionBeganAt = wallClock.instant();
  }

  /// Keeps all blobs for a while. After a restore the leader names the holders of the backup's
  /// time, and it may take minutes to learn that they are gone and that this node has the last
  /// copy.
  void sessionBegan() {
    sessionBeganAt = wallClock.instant();
    heldSince.clear();
    complete.clear();
  }

  /// Returns when this node has these blobs of pushed images, and offers them to other nodes.
  ///
  /// @throws IOException with the reason for the user
  public void fetch(List<Blob> blobs) throws IOException {
    // Decrypting and hashing would occupy the carrier of a virtual thread for seconds.
    var work =
        new FutureTask<>(() -> {
          copy("the image", blobs);
          return blobs;
        });
    Thread.ofPlatform().daemon().name("transfer-receiver").start(work);
    try {
      work.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    } catch (InterruptedException e) {
      work.cancel(true);
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while fetching blobs", e);
    }
  }

  void copy(String name, List<Blob> blobs) throws IOException {
    var missing = new ArrayList<Blob>();
    for (var blob : blobs) {
      if (!store.touch(blob.getDigest(), wallClock.instant()) || !has(blob)) {
        missing.add(blob);
      }
    }
    if (!missing.isEmpty()) {
      try (var source = node.pushed(name, missing)) {
        for (var blob : missing) {
          // A node that leaves the swarm deletes the directory, which a write would make again.
          if (node.isClosed()) {
            throw new IOException("the worker has stopped");
          }
          source.copy(blob);
        }
      }
    }
    node.offer();
  }

  /// Whether a blob is here. One of another size is verified first.
  boolean has(Blob blob) throws IOException {
    try {
      return store.size(blob.getDigest()) == blob.getSize() || verify(blob.getDigest());
    } catch (NoSuchFileException _) {
      return false;
    }
  }

  /// Whether a blob is here and sound. If it is not, the leader learns what this node has lost.
  boolean verify(String digest) throws IOException {
    var here = store.has(digest);
    if (here && store.verify(digest)) {
      return true;
    }
    if (here) {
      LOG.warn("this node's copy of {} was damaged and is removed", digest);
    }
    check();
    return false;
  }

  /// Asks the leader what to hold, copies and reports what is missing, and removes what is not
  /// needed. Returns at once.
  public void check() {
    if (wanted.getAndIncrement() == 0) {
      Thread.ofPlatform().daemon().name("transfer-holdings").start(this::checkAll);
    }
  }

  /// Starts a [#check] if the last one has failed, or was long ago and the store is in use.
  void checkIfDue() {
    if (failed
        || (node.now() - checkedAt > PERIOD.toNanos() && (store.exists() || node.port() != 0))) {
      check();
    }
  }

  private void checkAll() {
    for (var left = wanted.get(); left > 0 && !node.isClosed(); left = wanted.addAndGet(-left)) {
      checkedAt = node.now();
      try {
        reconcile();
        failed = false;
      } catch (IOException e) {
        LOG.debug("the images that this node holds are not checked: {}", e.getMessage());
        failed = true;
      }
    }
  }

  private void reconcile() throws IOException {
    var holdings = leader.ask(HoldersGrpc::newBlockingStub, ImageReplicator::list);
    collect(holdings);
    // A push waits for its second copy, so it must not queue behind a slow registry.
    var copies =
        holdings.stream().filter(it -> it.getCopy() && !it.getRegistryImage().isEmpty()).toList();
    node.copier().follow(copies);
    holdings.removeAll(copies);
    // Copies take long, and other nodes may be waiting for the port.
    holdings.sort(Comparator.comparing(Holding::getCopy));
    for (var holding : holdings) {
      if (holding.getLost()
          && !holding.getBlobsList().stream().map(Blob::getDigest).allMatch(store::has)) {
        continue;
      }
      var error = problem(holding);
      if (node.isClosed()) {
        return;
      }
      if (holding.getCopy() || holding.getLost() || !error.isEmpty()) {
        var report = HoldingReport.newBuilder().setDigest(holding.getDigest()).setError(error);
        leader.ask(HoldersGrpc::newBlockingStub, stub -> stub.reportHolding(report.build()));
      }
    }
  }

  private static List<Holding> list(HoldersGrpc.HoldersBlockingStub leader) {
    var holdings = new ArrayList<Holding>();
    leader.listHoldings(HoldingsRequest.getDefaultInstance()).forEachRemaining(holdings::add);
    return holdings;
  }

  /// Copies an image if the leader asks for that. Returns why the image is incomplete, or "".
  private String problem(Holding holding) throws IOException {
    try {
      if (holding.getCopy()) {
        copy(holding.getDigest(), holding.getBlobsList());
      }
      for (var blob : holding.getBlobsList()) {
        if (!has(blob)) {
          throw new IOException("the blob " + blob.getDigest() + " is missing or damaged");
        }
      }
      if (complete.add(holding.getDigest())) {
        var now = wallClock.instant();
        holding.getBlobsList().forEach(blob -> heldSince.put(blob.getDigest(), now));
      }
      node.offer();
      return "";
    } catch (IOException e) {
      LOG.warn("this node does not hold {}: {}", holding.getDigest(), e.getMessage());
      // The remaining blobs wait until the leader asks for another attempt.
      for (var blob : holding.getBlobsList()) {
        var _ = store.touch(blob.getDigest(), wallClock.instant());
      }
      return e.getMessage() == null ? e.toString() : e.getMessage();
    }
  }

  /// The blobs of a dropped image go at once, unless an upload has counted on them since.
  private void collect(List<Holding> holdings) throws IOException {
    var held =
        Stream.concat(
                holdings.stream().flatMap(holding -> holding.getBlobsList().stream()),
                node.copier().downloading().stream())
            .map(Blob::getDigest)
            .collect(Collectors.toSet());
    var abandoned = wallClock.instant().minus(UNREFERENCED);
    var others = sessionBeganAt.isBefore(abandoned) ? abandoned : Instant.MIN;
    for (var digest : store.list()) {
      if (!held.contains(digest)) {
        store.removeUnused(digest, heldSince.getOrDefault(digest, others));
      }
    }
    heldSince.keySet().retainAll(held);
    complete.retainAll(holdings.stream().map(Holding::getDigest).collect(Collectors.toSet()));
    store.removePartial(abandoned);
  }
}
