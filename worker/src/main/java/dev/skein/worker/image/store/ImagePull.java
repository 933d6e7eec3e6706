package dev.skein.worker.image.store;

import dev.skein.common.time.Wait;
import dev.skein.containerd.AddResourceRequest;
import dev.skein.containerd.ApplyRequest;
import dev.skein.containerd.ApplyResponse;
import dev.skein.containerd.CommitSnapshotRequest;
import dev.skein.containerd.Descriptor;
import dev.skein.containerd.LeaseResource;
import dev.skein.model.image.ImageName;
import dev.skein.worker.containerd.Containerd;
import dev.skein.worker.containerd.ContainerdException;
import dev.skein.worker.image.registry.ImageSource;
import dev.skein.worker.image.registry.RegistryException;
import dev.skein.worker.transfer.ClusterImageSource;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One pull of an image: layers come in side by side and are unpacked one on the other. Layers that
/// other images have brought are not loaded again, and packed ones are kept only if the source has
/// the only copy.
///
/// @param containerd under a lease of the pull's own
/// @param id of that lease
record ImagePull(
    Containerd containerd,
    String id,
    ImageName name,
    ImageSource source,
    InstantSource clock,
    Consumer<String> progress) {

  private static final Logger LOG = LoggerFactory.getLogger(ImagePull.class);

  /// The number of parallel downloads, as in Docker.
  private static final int DOWNLOADS_MAX = 3;

  /// The most attempts in a row that may bring no new byte.
  private static final int ATTEMPTS = 5;

  private static final Duration RETRY = Duration.ofSeconds(1);

  private static final String REFERENCE = "containerd.io/gc.ref.content.0";
  static final String LAYER = "containerd.io/gc.ref.content.l.";
  private static final String SNAPSHOT = "containerd.io/gc.ref.snapshot." + Containerd.SNAPSHOTTER;

  /// Pulls and unpacks the image, and returns the descriptor that its name resolves to.
  Descriptor run() throws IOException {

    var remote = new RemoteImage(name, source);
    var top = remote.top();
    progress.accept(
        "pulling " + name + (source instanceof ClusterImageSource ? " from the cluster" : ""));
    var path = remote.path(top);
    var manifest = path.getLast();
    var config = remote.config(manifest);
    var chain = Manifests.chain(config.json(), name);
    var layers = Manifests.layers(manifest.json(), name);
    unpack(layers, Manifests.unpacked(config.json(), name), chain);
    store(config, Map.of(SNAPSHOT, chain.getLast()));
    var labels = new HashMap<String, String>();
    if (source.isOnlyCopy()) {
      for (var layer : layers) {
        // The layer may have been unpacked for another image.
        store(layer, Map.of(), offset -> source.layer(RemoteImage.blob(layer), offset));
        labels.put(LAYER + labels.size(), layer.getDigest());
      }
    }
    var referent = config;
    for (var document : path.reversed()) {
      labels.put(REFERENCE, referent.descriptor().getDigest());
      store(document, labels);
      labels.clear();
      referent = document;
    }
    return top.descriptor();
  }

  private void store(RemoteImage.Document document, Map<String, String> labels) throws IOException {
    store(
        document.descriptor(),
        labels,
        offset -> document.bytes().substring((int) offset).newInput());
  }

  private void store(Descriptor file, Map<String, String> labels, ContentStore.Source bytes)
      throws IOException {
    var content = new ContentStore(containerd);
    while (true) {
      try {
        content.write(file, labels, false, bytes, _ -> {});
        return;
      } catch (ContainerdException e) {
        awaitOtherPull(e);
      }
    }
  }

  /// Waits a moment if another image's pull writes the same content now; else throws the failure.
  private static void awaitOtherPull(ContainerdException failure) throws ContainerdException {
    if (!failure.isLocked() || !Wait.pause(RETRY)) {
      throw failure;
    }
  }

  private void unpack(List<Descriptor> packed, List<String> unpacked, List<String> chain)
      throws IOException {
    if (packed.size() != unpacked.size()) {
      throw new IOException(
          "%s has %d layers and %d digests for them"
              .formatted(name, packed.size(), unpacked.size()));
    }
    var first = chain.size();
    while (first > 0 && !keep(chain.get(first - 1))) {
      first--;
    }
    var meter = new PullProgress(packed, first, clock, progress);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var downloads = new Semaphore(DOWNLOADS_MAX, true);
      var loading = new ArrayList<Future<?>>();
      for (var i = first; i < packed.size(); i++) {
        var layer = i;
        loading.add(
            threads.submit(() -> {
              download(packed.get(layer), downloads, count -> meter.loaded(layer, count));
              return layer;
            }));
      }
      try {
        for (var i = first; i < packed.size(); i++) {
          await(loading.get(i - first));
          apply(packed.get(i), unpacked.get(i), chain, i);
          meter.unpacked();
        }
      } finally {
        threads.shutdownNow();
      }
    }
  }

  /// Adds a snapshot to the pull's lease, and returns whether it exists. The lease also keeps the
  /// snapshots below it, and one that another pull makes later.
  private boolean keep(String snapshot) throws ContainerdException {
    var resource =
        LeaseResource.newBuilder().setId(snapshot).setType("snapshots/" + Containerd.SNAPSHOTTER);
    containerd.run(
        "leases.v1.Leases/AddResource",
        AddResourceRequest.newBuilder().setId(id).setResource(resource).build());
    return containerd.hasSnapshot(snapshot);
  }

  private static void await(Future<?> download) throws IOException {
    try {
      download.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while pulling", e);
    }
  }

  /// Loads a layer; a download that breaks off goes on where it was.
  private void download(Descriptor layer, Semaphore downloads, LongConsumer loaded)
      throws IOException, InterruptedException {
    downloads.acquire();
    try {
      var content = new ContentStore(containerd);
      var furthest = 0L;
      var failures = 0;
      var anew = false;
      var blob = RemoteImage.blob(layer);
      while (true) {
        var here = new AtomicLong();
        try {
          content.write(
              layer,
              Map.of(),
              anew,
              offset -> source.layer(blob, offset),
              count -> loaded.accept(here.addAndGet(count)));
          loaded.accept(layer.getSize());
          return;
        } catch (ContainerdException e) {
          if (e.isWrongContent() && source.wasWrong(blob)) {
            anew = true;
          } else {
            awaitOtherPull(e);
          }
        } catch (IOException e) {
          anew &= here.get() == 0;
          failures = here.get() > furthest ? 0 : failures + 1;
          furthest = Math.max(furthest, here.get());
          if (e instanceof RegistryException
              || e instanceof ImageSource.Exhausted
              || failures == ATTEMPTS
              || Thread.currentThread().isInterrupted()) {
            throw e;
          }
          LOG.info("{}: {}; going on at byte {}", name, e.getMessage(), here);
          Wait.pause(RETRY.multipliedBy(failures), "the registry");
        }
      }
    } finally {
      downloads.release();
    }
  }

  private void apply(Descriptor packed, String unpacked, List<String> chain, int index)
      throws IOException {
    var snapshot = chain.get(index);
    // Another image's pull may unpack the same layer now.
    var key = id + "-" + snapshot;
    var mounts =
        containerd.prepareSnapshot(
            key, index == 0 ? "" : chain.get(index - 1), Map.of(), Containerd.SOON);
    var applied =
        containerd.call(
            "diff.v1.Diff/Apply",
            ApplyRequest.newBuilder().setDiff(packed).addAllMounts(mounts).build(),
            ApplyResponse.getDefaultInstance(),
            // The limit grows by a second for each 8 MiB, because a layer may be a VM's disk.
            Containerd.LATER.plusSeconds(Math.min(packed.getSize(), 1L << 40) >> 23));
    if (!applied.getApplied().getDigest().equals(unpacked)) {
      throw new IOException(
          "%s: the layer %s is not what the image says".formatted(name, packed.getDigest()));
    }
    var commit =
        CommitSnapshotRequest.newBuilder()
            .setSnapshotter(Containerd.SNAPSHOTTER)
            .setName(snapshot)
            .setKey(key);
    containerd.runUnless(
        Status.Code.ALREADY_EXISTS,
        "snapshots.v1.Snapshots/Commit",
        commit.build(),
        Containerd.LATER);
  }
}
