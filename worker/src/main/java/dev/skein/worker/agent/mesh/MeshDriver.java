package dev.skein.worker.agent.mesh;

import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.MeshStatus;
import dev.skein.proto.v1.MeshService;
import java.net.InetAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies the managers' latest table to the routing mesh. Binding ports may block, so another
/// thread applies the tables in order and skips outdated ones. Thread-safe.
public final class MeshDriver implements Consumer<List<MeshService>> {

  private static final Logger LOG = LoggerFactory.getLogger(MeshDriver.class);

  private final InetAddress advertised;
  private final Function<EndpointTable, MeshStatus> apply;
  private final Executor blocking;
  private final Consumer<String> letGo;
  private final AtomicReference<@Nullable Pending> latest = new AtomicReference<>();
  private final AtomicBoolean applying = new AtomicBoolean();
  private volatile Set<Integer> published = Set.of();
  private volatile @Nullable List<MeshService> applied;
  private volatile CompletableFuture<Void> settled = CompletableFuture.completedFuture(null);
  private Map<?, String> failed = Map.of();
  private Map<MeshService, MeshTableConverter> converted = Map.of();

  /// @param done is shared with the tables that this one has replaced
  private record Pending(List<MeshService> table, CompletableFuture<Void> done) {}

  /// @param advertised this node's address
  /// @param apply applies a table to the mesh
  /// @param letGo gets the draining endpoints to which this mesh can't have a connection
  public MeshDriver(
      InetAddress advertised,
      Function<EndpointTable, MeshStatus> apply,
      Executor blocking,
      Consumer<String> letGo) {
    this.advertised = advertised;
    this.apply = apply;
    this.blocking = blocking;
    this.letGo = letGo;
  }

  /// Whether the mesh listens on this port or is about to; tasks must not get it.
  public boolean isPublished(int port) {
    return published.contains(port);
  }

  /// The table that the mesh serves; null before the first.
  public @Nullable List<MeshService> applied() {
    return applied;
  }

  /// Completes when the mesh has the last table that was accepted, or a later one.
  public CompletableFuture<Void> settled() {
    return settled;
  }

  @Override
  public void accept(List<MeshService> services) {
    published =
        services.stream()
            .flatMap(service -> service.getPortsList().stream())
            .map(port -> port.getPublishedPort())
            .collect(Collectors.toUnmodifiableSet());
    var pending =
        latest.updateAndGet(skipped ->
            new Pending(services, skipped == null ? new CompletableFuture<>() : skipped.done));
    settled = Objects.requireNonNull(pending).done;
    schedule();
  }

  private void schedule() {
    if (applying.compareAndSet(false, true)) {
      blocking.execute(this::applyAll);
    }
  }

  private void applyAll() {
    for (var next = latest.getAndSet(null); next != null; next = latest.getAndSet(null)) {
      var tables = convert(next.table);
      warn(apply.apply(tables.table()));
      applied = next.table;
      next.done.complete(null);
      tables.unreachable().forEach(letGo);
    }
    applying.set(false);
    if (latest.get() != null) {
      // This table came after the last check, but before `applying` was cleared.
      schedule();
    }
  }

  /// Converts only the services that differ from the last table's.
  private MeshTableConverter convert(List<MeshService> services) {
    var next = new LinkedHashMap<MeshService, MeshTableConverter>();
    for (var service : services) {
      var known = converted.get(service);
      next.put(service, known == null ? MeshTableConverter.of(service, advertised) : known);
    }
    converted = next;
    return MeshTableConverter.join(next.values());
  }

  private void warn(MeshStatus status) {
    if (!status.failed().equals(failed)) {
      failed = status.failed();
      failed.forEach(
          (port, reason) -> LOG.warn("published port {} is not served here: {}", port, reason));
    }
  }
}
