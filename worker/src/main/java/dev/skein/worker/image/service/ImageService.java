package dev.skein.worker.image.service;

import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.ImageInfo;
import dev.skein.proto.v1.ImageList;
import dev.skein.proto.v1.ImageQuery;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.ImageRemoval;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.PullProgress;
import dev.skein.proto.v1.RegistryLoginResponse;
import dev.skein.proto.v1.RegistryRequest;
import dev.skein.proto.v1.ResolvedImage;
import dev.skein.worker.image.registry.RegistryException;
import dev.skein.worker.image.store.ClusterCopies;
import dev.skein.worker.image.store.ImageInventory;
import dev.skein.worker.image.store.ImageStore;
import dev.skein.worker.image.store.RemoteImage;
import dev.skein.worker.image.store.WantedImages;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.transfer.LayerCache;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The node's images for its API, and their removal when the disk fills up. Thread-safe.
public final class ImageService extends ImagesGrpc.ImagesImplBase {
  /// The variable with the disk usage, in percent, above which unused images are removed.
  public static final String PRESSURE_VARIABLE = "SKEIN_IMAGE_GC_PERCENT";

  private static final Logger LOG = LoggerFactory.getLogger(ImageService.class);

  /// The default threshold is kubelet's.
  private static final int PRESSURE_PERCENT = 85;

  /// A user waits for the lookup of a digest, and can do without it.
  private static final Duration RESOLVE_LIMIT = Duration.ofSeconds(15);

  /// The part of that time that a request may pause for a registry that is overloaded.
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private static final int LINES_MAX = 16;

  /// Other nodes are likely to ask for a layer for this long after its download.
  private static final Duration PULL_UNDER_WAY = Duration.ofMinutes(2);

  /// The time between two removals of failed pulls' layers from the cache.
  private static final Duration LAYERS_PERIOD = Duration.ofHours(1);

  private final ContainerRuntime runtime;
  private final WantedImages demand;
  private final InstantSource clock;
  private final int pressurePercent = pressurePercent(System.getenv(PRESSURE_VARIABLE));

  private volatile Instant layersDue = Instant.MIN;

  /// From now on the runtime gets its tasks' logins from `demand` too.
  public ImageService(ContainerRuntime runtime, WantedImages demand, InstantSource clock) {
    this.runtime = runtime;
    this.demand = demand;
    this.clock = clock;
    runtime.useLogins(demand::login);
  }

  private static int pressurePercent(@Nullable String text) {
    if (text == null) {
      return PRESSURE_PERCENT;
    }
    if (text.matches("100|[0-9]{1,2}")) {
      return Integer.parseInt(text);
    }
    LOG.error(
        "{}={} is no number from 0 to 100: images stay, however full the disk is",
        PRESSURE_VARIABLE,
        text);
    return 100;
  }

  /// Removes unused images if their disk is too full. Call it now and then; it blocks.
  public void relieveDisk() {
    try {
      var full = diskPercent().orElse(0) > pressurePercent;
      var transfers = runtime.transfers();
      // The cache goes first, because other nodes can do without it. It may be on another disk.
      if (full || (transfers != null && transfers.cache().diskPercent() > pressurePercent)) {
        dropLayers();
      }
      if (full) {
        inventory().relieve(pressurePercent, clock.instant());
      }
      if (clock.instant().isAfter(layersDue)) {
        layersDue = clock.instant().plus(LAYERS_PERIOD);
        collectLayers(this::layersOfImages, LAYERS_PERIOD);
      }
    } catch (IOException e) {
      LOG.warn("cannot look after the disk of images: {}", e.getMessage());
    }
  }

  /// Whether the admin allows the automatic removal of images.
  boolean isCollecting() {
    return pressurePercent < 100;
  }

  /// Removes the layers that this node has kept only to speed up other nodes' pulls.
  void dropLayers() throws IOException {
    collectLayers(Set::of, PULL_UNDER_WAY);
  }

  /// Deletes the copies of images that retention has removed. Call it now and then; it blocks.
  public void followRetention() {
    try {
      var transfers = runtime.transfers();
      if (transfers != null && runtime.hasImages()) {
        new ClusterCopies(runtime.images().records(), transfers, demand).deleteRemoved();
      }
    } catch (IOException e) {
      LOG.debug("the copies of removed images stay for now: {}", e.getMessage());
    }
  }

  private interface Needed {
    Set<String> keys() throws IOException;
  }

  /// Removes the layers that this node has kept for others, unless they are needed or young.
  private void collectLayers(Needed needed, Duration age) throws IOException {
    var transfers = runtime.transfers();
    if (transfers != null && transfers.cache().exists()) {
      transfers.cache().retain(needed.keys(), transfers.wallTime().minus(age));
    }
  }

  private Set<String> layersOfImages() throws IOException {
    var records = runtime.images().records();
    var keys = new HashSet<String>();
    for (var image : records.all()) {
      try {
        for (var blob : records.blobs(image.names().getFirst(), image.id())) {
          image.names().forEach(name -> keys.add(LayerCache.key(name.fullRepository(), blob)));
        }
      } catch (IOException e) {
        LOG.debug("the layers of {} are not known: {}", image.id(), e.getMessage());
      }
    }
    return keys;
  }

  private ImageRemoval withLayers(ImageRemoval removal) throws IOException {
    if (removal.getImagesDeletedCount() > 0) {
      collectLayers(this::layersOfImages, Duration.ZERO);
    }
    return removal;
  }

  /// Returns the usage of the images' disk in percent, or empty on a node without images.
  public OptionalDouble diskPercent() throws IOException {
    return runtime.hasImages()
        ? OptionalDouble.of(runtime.images().records().diskPercent())
        : OptionalDouble.empty();
  }

  ImageInventory inventory() throws IOException {
    return new ImageInventory(runtime.images().records(), demand);
  }

  private ImageInventory inventoryWith(ImageRef image) throws IOException {
    if (!runtime.hasImages()) {
      throw BlockingCalls.notFound("No such image: " + image.getRef());
    }
    return inventory();
  }

  @Override
  public void list(ImageQuery query, StreamObserver<ImageList> caller) {
    BlockingCalls.answer(
        caller,
        () ->
            ImageList.newBuilder()
                .addAllImages(
                    runtime.hasImages()
                        ? inventory().list(query.getFiltersList(), clock.instant())
                        : List.of())
                .build());
  }

  @Override
  public void get(ImageRef image, StreamObserver<ImageInfo> caller) {
    BlockingCalls.answer(caller, () -> inventoryWith(image).get(image.getRef()));
  }

  @Override
  public void remove(ImageRef image, StreamObserver<ImageRemoval> caller) {
    BlockingCalls.answer(
        caller, () -> withLayers(inventoryWith(image).remove(image.getRef(), image.getForce())));
  }

  @Override
  public void prune(ImageQuery query, StreamObserver<ImageRemoval> caller) {
    BlockingCalls.answer(
        caller,
        () ->
            runtime.hasImages()
                ? withLayers(inventory().prune(query.getFiltersList(), clock.instant()))
                : ImageRemoval.getDefaultInstance());
  }

  @Override
  public void pull(RegistryRequest request, StreamObserver<PullProgress> caller) {
    BlockingCalls.stream(caller, sink -> pull(request, sink));
  }

  private void pull(RegistryRequest request, BlockingCalls.Sink<PullProgress> sink)
      throws Exception {
    var name = ImageName.parse(request.getName());
    var store = runtime.images();
    var before = store.records().stored(name);
    // Tasks may wait for the same pull, so a slow reader loses lines rather than holding it up.
    var lines = new ArrayBlockingQueue<String>(LINES_MAX);
    var waiter = new ImageStore.Waiter(request::getAuth, line -> lines.offer(line));
    var pull =
        begin(() -> {
          try {
            return store.current(name, waiter);
          } finally {
            lines.put("");
          }
        });
    try {
      for (var line = lines.take(); !line.isEmpty(); line = lines.take()) {
        sink.send(progress(line));
      }
      var id = result(pull).id();
      var known = before != null && before.getDigest().equals(id);
      sink.send(progress("Digest: " + id));
      sink.send(
          progress(
              "Status: %s for %s"
                  .formatted(
                      known ? "Image is up to date" : "Downloaded newer image", name.familiar())));
    } finally {
      pull.cancel(true);
    }
  }

  private static PullProgress progress(String line) {
    return PullProgress.newBuilder().setStatus(line).build();
  }

  @Override
  public void resolve(RegistryRequest request, StreamObserver<ResolvedImage> caller) {
    askRegistry(
        caller,
        () -> {
          var name = ImageName.parse(request.getName());
          try (var registry =
              runtime.registries().open(name, () -> List.of(request.getAuth()), PATIENCE)) {
            return new RemoteImage(name, registry).resolve();
          }
        });
  }

  @Override
  public void login(RegistryRequest request, StreamObserver<RegistryLoginResponse> caller) {
    askRegistry(
        caller,
        () -> {
          runtime.registries().login(request.getName(), request.getAuth(), PATIENCE);
          return RegistryLoginResponse.getDefaultInstance();
        });
  }

  private static <T> void askRegistry(StreamObserver<T> caller, Callable<T> question) {
    BlockingCalls.answer(caller, () -> result(begin(question)));
  }

  private static <T> Future<T> begin(Callable<T> work) {
    var task = new FutureTask<>(work);
    Thread.ofVirtual().name("registry-call").start(task);
    return task;
  }

  private static <T> T result(Future<T> work) throws Exception {
    try {
      return work.get(RESOLVE_LIMIT.toSeconds(), TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      throw new IOException(
          "the registry did not answer within %d s".formatted(RESOLVE_LIMIT.toSeconds()), e);
    } catch (ExecutionException e) {
      throw switch (e.getCause()) {
        case RegistryException refusal when refusal.isDenied() ->
            Status.UNAUTHENTICATED.withDescription(refusal.getMessage()).asException();
        case RegistryException refusal when refusal.isNotFound() ->
            Status.NOT_FOUND.withDescription(refusal.getMessage()).asException();
        case Exception cause -> cause;
        case null, default -> e;
      };
    } finally {
      work.cancel(true);
    }
  }
}
