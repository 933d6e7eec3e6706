package dev.skein.worker.route;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PasswordFile;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Joins the leader's routing updates and passes them to the mesh. Keeps their sum on the disk
/// while the mesh's table has a route.
///
/// Thread-safe. Only [#restore] and [#close] block.
public final class NodeRouting implements AutoCloseable {
  private final Function<RoutingUpdate, CompletableFuture<Void>> mesh;
  private final RoutingCache copy;
  private final RoutingUpdate.Builder parts = RoutingUpdate.newBuilder();
  private final Map<String, ServedCertificate> certificates = new LinkedHashMap<>();
  private final Map<String, PasswordFile> passwordFiles = new LinkedHashMap<>();
  // The sum without its lists. It is complete once the disk or a session has given it.
  private final RoutingUpdate.Builder head = RoutingUpdate.newBuilder();
  // Whether the mesh's table has a route; null before the first table.
  private @Nullable Boolean hasRoutes;

  /// @param mesh see [dev.skein.ingress.IngressMesh#route]
  public NodeRouting(Function<RoutingUpdate, CompletableFuture<Void>> mesh, EncryptedRecord store) {
    this.mesh = mesh;
    copy = new RoutingCache(store, this::toKeep);
  }

  /// Gives the mesh what an earlier daemon has kept. Call it before the agent starts.
  public void restore() {
    copy.read().ifPresent(this::apply);
  }

  /// Takes each message of a session.
  public synchronized void received(DispatcherMessage message) {
    if (!message.hasRouting()) {
      return;
    }
    var part = message.getRouting();
    if (part.getComplete()) {
      // Unfinished parts of an earlier session are void.
      parts.clear();
    }
    parts.mergeFrom(part);
    if (part.getMore()) {
      return;
    }
    var update = parts.clearMore().build();
    var changesNothing = parts.clearIndex().build().equals(RoutingUpdate.getDefaultInstance());
    parts.clear();
    if (!changesNothing) {
      apply(update);
      if (Boolean.TRUE.equals(hasRoutes)) {
        copy.changed();
      }
    }
  }

  /// Takes each table of the mesh.
  public synchronized void tableChanged(List<MeshService> table) {
    var any = table.stream().anyMatch(service -> service.getRoutesCount() > 0);
    if (hasRoutes == null || hasRoutes != any) {
      hasRoutes = any;
      copy.changed();
    }
  }

  /// Completes when the proxy serves all updates so far, and the table that the mesh has.
  public CompletableFuture<Void> served() {
    return mesh.apply(RoutingUpdate.getDefaultInstance());
  }

  private synchronized void apply(RoutingUpdate update) {
    var _ = mesh.apply(update);
    if (update.getComplete()) {
      head.clear().setComplete(true);
      certificates.clear();
      passwordFiles.clear();
    }
    if (update.hasConfig()) {
      head.setConfig(update.getConfig());
    }
    update.getRemovedCertificatesList().forEach(certificates::remove);
    update.getRemovedPasswordFilesList().forEach(passwordFiles::remove);
    update.getCertificatesList().forEach(each -> certificates.put(each.getName(), each));
    update.getPasswordFilesList().forEach(each -> passwordFiles.put(each.getName(), each));
  }

  private synchronized Optional<RoutingUpdate> toKeep() {
    if (!head.getComplete() || !Boolean.TRUE.equals(hasRoutes)) {
      return Optional.empty();
    }
    return Optional.of(
        head.clone()
            .addAllCertificates(certificates.values())
            .addAllPasswordFiles(passwordFiles.values())
            .build());
  }

  /// Finishes writing the copy on the disk.
  @Override
  public void close() {
    copy.close();
  }
}
