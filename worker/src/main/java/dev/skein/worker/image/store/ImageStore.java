package dev.skein.worker.image.store;

import dev.skein.containerd.CreateLeaseRequest;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Location;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.containerd.Containerd;
import dev.skein.worker.containerd.ContainerdException;
import dev.skein.worker.image.registry.ImageSource;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.transfer.ClusterImageSource;
import dev.skein.worker.transfer.NodeTransfers;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The images of this node. Callers wait until their image is here; callers of the same image share
/// one pull. Thread-safe.
public final class ImageStore {

  private static final Logger LOG = LoggerFactory.getLogger(ImageStore.class);

  /// After this time, containerd removes the content of a pull that a killed daemon left.
  private static final Duration LEASE = Duration.ofHours(24);

  /// The total pause of one request. Registries limit rates by the second or the minute.
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  /// How long a task that has its image from other nodes waits for the registry to confirm the tag.
  private static final Duration TAG_PATIENCE = Duration.ofSeconds(1);

  private final Containerd containerd;
  private final ImageRecords records;
  private final RegistryConfig registries;
  private final @Nullable NodeTransfers transfers;
  private final InstantSource clock;
  private final Map<PullKey, Pull> pulls = new ConcurrentHashMap<>();
  private final AtomicLong leases = new AtomicLong();

  /// @param transfers null outside a swarm
  public ImageStore(
      Containerd containerd,
      RegistryConfig registries,
      @Nullable NodeTransfers transfers,
      InstantSource clock) {
    this.transfers = transfers;
    this.containerd = containerd;
    this.records = new ImageRecords(containerd);
    this.registries = registries;
    this.clock = clock;
  }

  public ImageRecords records() {
    return records;
  }

  /// A caller that waits for an image.
  ///
  /// @param user the id of the task, or of the service with a standby; "" for other callers
  /// @param login asked only when the registry wants one; may block
  /// @param progress told now and then how far the pull is, on any thread
  public record Waiter(String user, Supplier<RegistryAuth> login, Consumer<String> progress) {
    /// A caller that gets no registry copy from other nodes.
    public Waiter(Supplier<RegistryAuth> login, Consumer<String> progress) {
      this("", login, progress);
    }
  }

  /// Only callers with the same sources share a pull.
  private record PullKey(ImageName name, boolean mayPull) {}

  /// A pull has a thread of its own, so that each waiter can leave.
  private record Pull(FutureTask<UnpackedImage> image, List<Waiter> waiters) {}

  /// The image with this name or id, if it is here. Asks no registry.
  public @Nullable UnpackedImage local(String ref) throws IOException {
    var found = records.find(ref).orElse(null);
    return found == null ? null : records.unpacked(found.names().getFirst(), found.id());
  }

  /// Returns [#current], or the local image with this name if that call fails.
  public UnpackedImage get(String text, Waiter waiter) throws IOException {
    return get(text, true, waiter);
  }

  /// As [#get(String, Waiter)], for an image that may have to do without a registry.
  ///
  /// @param mayPull if false, the image must be the cluster's or be here
  public UnpackedImage get(String text, boolean mayPull, Waiter waiter) throws IOException {
    var name = ImageName.parse(text);
    try {
      return current(name, mayPull, waiter);
    } catch (IOException e) {
      var older = Thread.currentThread().isInterrupted() ? null : here(name);
      if (older == null) {
        throw e;
      }
      LOG.warn("{} is taken as it is on this node: {}", name, e.getMessage());
      return older;
    }
  }

  /// The image, unpacked. A tag is looked up each time, in the cluster and then at the registry; a
  /// digest that is here costs no call.
  ///
  /// An interrupted caller stops waiting; the last one cancels the pull.
  ///
  /// @throws IOException with the reason for the user
  public UnpackedImage current(ImageName name, Waiter waiter) throws IOException {
    return current(name, true, waiter);
  }

  private UnpackedImage current(ImageName name, boolean mayPull, Waiter waiter) throws IOException {
    var key = new PullKey(name, mayPull);
    var pull =
        pulls.compute(
            key,
            (_, running) -> {
              var joined = running == null ? newPull(name, mayPull) : running;
              joined.waiters.add(waiter);
              return joined;
            });
    try {
      // The first waiter to get here begins the pull.
      Thread.ofVirtual().name("pull-" + name).start(pull.image);
      return await(pull.image, name);
    } finally {
      pulls.computeIfPresent(
          key,
          (_, left) -> {
            left.waiters.remove(waiter);
            if (!left.waiters.isEmpty()) {
              return left;
            }
            left.image.cancel(true);
            return null;
          });
    }
  }

  private Pull newPull(ImageName name, boolean mayPull) {
    var waiters = new CopyOnWriteArrayList<Waiter>();
    return new Pull(new FutureTask<>(() -> find(name, mayPull, waiters)), waiters);
  }

  private static UnpackedImage await(Future<UnpackedImage> image, ImageName name)
      throws IOException {
    try {
      return image.get();
    } catch (ExecutionException e) {
      var cause = e.getCause();
      throw cause instanceof IOException known
          ? known
          : new IOException(cause == null ? e.getMessage() : cause.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while waiting for " + name, e);
    }
  }

  private @Nullable UnpackedImage here(ImageName name) throws IOException {
    var target = records.stored(name);
    return target == null ? null : records.unpacked(name, target.getDigest());
  }

  private UnpackedImage find(ImageName name, boolean mayPull, List<Waiter> waiters)
      throws IOException {
    var here = here(name);
    if (here != null && !name.digest().isEmpty()) {
      return here;
    }
    Supplier<List<RegistryAuth>> logins =
        () -> waiters.stream().map(each -> each.login.get()).toList();
    Consumer<String> progress = line -> waiters.forEach(each -> each.progress.accept(line));
    var location = locate(name, waiters.stream().map(Waiter::user).toList());
    if (!mayPull && location.getBlobsCount() == 0) {
      if (here == null) {
        throw new IOException(
            ("neither this node nor the cluster has the image %s, and its pull policy is never:"
                    + " store it in the cluster with \"skein image push\", or load it on this node")
                .formatted(name.familiar()));
      }
      return here;
    }
    var copied = pullCopy(name, location, progress);
    if (copied != null) {
      tagWithoutDelay(name, logins);
      return copied;
    }
    return read(
        name,
        location,
        logins,
        source -> {
          if (here == null || !source.currentDigest().equals(here.id())) {
            var image = pull(name, source, progress);
            if (isPinnedToItsTag(name, source instanceof ClusterImageSource, logins)) {
              records.tag(name);
            }
            if (transfers != null && source instanceof ClusterImageSource) {
              ClusterCopies.note(transfers, name, image.id());
            }
            return image;
          }
          if (source instanceof ClusterImageSource) {
            progress.accept("found " + name + " in the cluster");
          }
          return here;
        });
  }

  /// Pulls a registry's image from the nodes that keep a copy. Returns null if there is no copy, or
  /// if they fail. They are asked before the registry, which may take minutes to fail.
  private @Nullable UnpackedImage pullCopy(
      ImageName name, Location location, Consumer<String> progress) throws IOException {
    if (transfers == null || location.getCopyCount() == 0) {
      return null;
    }
    try (var copy = transfers.copied(name, location)) {
      return pull(name, copy, progress);
    } catch (IOException e) {
      if (Thread.currentThread().isInterrupted()) {
        throw e;
      }
      LOG.warn("{} is pulled from its registry, as its copies failed: {}", name, e.getMessage());
      return null;
    }
  }

  /// Sets the tag if the registry confirms it. A registry that is silent does not hold up the task.
  private void tagWithoutDelay(ImageName name, Supplier<List<RegistryAuth>> logins) {
    var lookup =
        Thread.startVirtualThread(() -> {
          try {
            if (isPinnedToItsTag(name, false, logins)) {
              records.tag(name);
            }
          } catch (ContainerdException e) {
            LOG.info("{} is stored without its tag: {}", name, e.getMessage());
          }
        });
    try {
      var _ = lookup.join(TAG_PATIENCE);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// Whether the name is `NAME:TAG@DIGEST`, and a pull of `NAME:TAG` would give the same image.
  private boolean isPinnedToItsTag(
      ImageName name, boolean isPushed, Supplier<List<RegistryAuth>> logins) {
    if (name.tag().isEmpty() || name.digest().isEmpty()) {
      return false;
    }
    var tag = name.withDigest("");
    try {
      var location = locate(tag, List.of());
      if (location.getBlobsCount() > 0) {
        return location.getBlobs(0).getDigest().equals(name.digest());
      }
      if (location.getWithheld() || isPushed) {
        return false;
      }
      try (var registry = registries.open(tag, logins, Duration.ZERO)) {
        var digest = registry.currentDigest();
        if (digest.isEmpty()) {
          digest = registry.manifest(tag.tag(), (bytes, _) -> ContentStore.digest(bytes));
        }
        return digest.equals(name.digest());
      }
    } catch (IOException e) {
      LOG.info("{} is stored without its tag, which can't be looked up: {}", name, e.getMessage());
      return false;
    }
  }

  /// Work that reads an image's source while the source is open.
  @FunctionalInterface
  public interface Reading<T> {
    T read(ImageSource source) throws IOException;
  }

  /// Reads the cluster's image of this name, or else the registry's with this node's own login.
  public <T> T read(ImageName name, Reading<T> work) throws IOException {
    return read(name, List::of, work);
  }

  <T> T read(ImageName name, Supplier<List<RegistryAuth>> logins, Reading<T> work)
      throws IOException {
    return read(name, locate(name, List.of()), logins, work);
  }

  private Location locate(ImageName name, List<String> users) throws IOException {
    return transfers == null ? Location.getDefaultInstance() : transfers.locate(name, users);
  }

  private <T> T read(
      ImageName name, Location location, Supplier<List<RegistryAuth>> logins, Reading<T> work)
      throws IOException {
    if (transfers != null && location.getBlobsCount() > 0) {
      try (var pushed = transfers.pushed(name, location)) {
        return work.read(pushed);
      }
    }
    if (location.getWithheld()) {
      throw new IOException(
          name.familiar()
              + " is an image of the cluster, and a worker gets those only for its tasks: use a"
              + " manager");
    }
    try (var registry = registries.open(name, logins, PATIENCE);
        var shared =
            transfers != null && location.getShared() ? transfers.pulled(name, registry) : null) {
      return work.read(shared == null ? registry : shared);
    }
  }

  /// Unpacks and records the image that a source has under the name.
  public UnpackedImage pull(ImageName name, ImageSource source, Consumer<String> progress)
      throws IOException {
    var lease = "pull-%d-%d".formatted(clock.instant().toEpochMilli(), leases.incrementAndGet());
    containerd.createNamespace();
    containerd.run(
        "leases.v1.Leases/Create",
        CreateLeaseRequest.newBuilder()
            .setId(lease)
            .putLabels("containerd.io/gc.expire", clock.instant().plus(LEASE).toString())
            .build());
    try {
      var pull = new ImagePull(containerd.under(lease), lease, name, source, clock, progress);
      var target = pull.run();
      var image = records.unpacked(name, target.getDigest());
      if (image == null) {
        throw new IOException(name + " vanished from containerd while it was pulled");
      }
      records.store(name, target);
      LOG.info("pulled {} ({})", name, target.getDigest());
      return image;
    } finally {
      release(lease);
    }
  }

  private void release(String lease) {
    // Calls of an interrupted thread fail, but a stopped pull's content must be removed too.
    var stopped = Thread.interrupted();
    try {
      containerd.delete("leases.v1.Leases/Delete", lease);
    } catch (ContainerdException e) {
      LOG.warn("what a pull needed stays on the disk for a day: {}", e.getMessage());
    } finally {
      if (stopped) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
