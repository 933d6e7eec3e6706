package dev.skein.worker.transfer;

import dev.skein.host.file.BlobStore;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.ClaimRequest;
import dev.skein.proto.v1.Peer;
import dev.skein.worker.image.registry.ImageSource;
import dev.skein.worker.image.registry.RegistryClient;
import dev.skein.worker.image.registry.RegistryException;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An image from a registry, for one pull, whose blobs only one node of the cluster downloads.
///
/// The manifests always come from the registry, which thereby accepts this node's login. Whatever
/// goes wrong with the leader, the other nodes or the cache, the registry is asked instead.
public final class RegistryImageSource implements ImageSource, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RegistryImageSource.class);

  /// After so many nodes that are unreachable or send wrong bytes, the pull asks no further one.
  private static final int FAILED_NODES_MAX = 2;

  private final NodeTransfers node;
  private final LayerCache cache;
  private final String repository;
  private final RegistryClient registry;
  private final PeerConnections peers;
  private final Set<String> failedNodes = ConcurrentHashMap.newKeySet();
  private final Set<String> wrongBlobs = ConcurrentHashMap.newKeySet();
  private volatile boolean alone;

  RegistryImageSource(NodeTransfers node, String repository, RegistryClient registry) {
    this.node = node;
    this.cache = node.cache();
    this.repository = repository;
    this.registry = registry;
    peers = node.peers();
  }

  @Override
  public String currentDigest() throws IOException {
    return registry.currentDigest();
  }

  @Override
  public <T> T manifest(String reference, RegistryClient.Reader<T> reader) throws IOException {
    return registry.manifest(reference, reader);
  }

  @Override
  public <T> T config(Blob config, RegistryClient.Reader<T> reader) throws IOException {
    try (var document = layer(config, 0)) {
      return reader.read(document.readNBytes(RegistryClient.DOCUMENT_BYTES_MAX), "");
    } catch (RegistryException e) {
      throw e;
    } catch (IOException _) {
      var _ = wasWrong(config);
      return registry.config(config, reader);
    }
  }

  @Override
  public InputStream layer(Blob layer, long offset) throws IOException {
    var digest = layer.getDigest();
    if (!BlobStore.isDigest(digest) || wrongBlobs.contains(digest)) {
      return registry.layer(layer, offset);
    }
    try {
      return cache.store(repository).open(digest, offset);
    } catch (IOException _) {
      var failed = new HashSet<String>();
      return PeerConnections.resuming(offset, (at, failure) -> next(layer, at, failure, failed));
    }
  }

  /// @param failed the nodes that have not sent this blob
  private InputStream next(
      Blob blob, long offset, PeerConnections.@Nullable Failure failure, Set<String> failed)
      throws IOException {
    if (failure != null) {
      LOG.info("a layer of {} does not come from {}", repository, failure.getMessage());
      failed.add(failure.peer.getNodeId());
      if (!failure.refused) {
        shun(failure.peer);
      }
    }
    failed.addAll(node.shunned());
    // This precedes the claim, because other nodes may ask as soon as the leader grants it.
    var download = offset == 0 ? cache.expect(repository, blob) : null;
    try {
      var holders = alone ? List.<Peer>of() : claim(blob, failed, download != null);
      if (!holders.isEmpty()) {
        var request = PeerConnections.request(blob, repository).setOffset(offset);
        return peers.open(holders.getFirst(), request.build());
      }
      var content = registry.layer(blob, offset);
      if (download == null || alone) {
        return content;
      }
      var kept = download.keeping(content);
      download = null;
      return kept;
    } finally {
      if (download != null) {
        download.close();
      }
    }
  }

  /// Returns the blob's holders. If there are none and this node offers, it must download it.
  private List<Peer> claim(Blob blob, Set<String> failed, boolean offer) {
    var request =
        ClaimRequest.newBuilder()
            .setRepository(repository)
            .setDigest(blob.getDigest())
            .addAllFailed(failed)
            .setPort(offer ? node.port() : 0);
    try {
      var holders = node.claim(request.build());
      // The port stays closed on a node that only receives.
      return holders.isEmpty() && offer && request.getPort() == 0
          ? node.claim(request.setPort(node.listen()).build())
          : holders;
    } catch (IOException e) {
      LOG.info("{} is pulled without other nodes: {}", repository, e.getMessage());
      alone = true;
      return List.of();
    }
  }

  private void shun(Peer peer) {
    node.shun(peer.getNodeId());
    failedNodes.add(peer.getNodeId());
    if (failedNodes.size() >= FAILED_NODES_MAX) {
      alone = true;
    }
  }

  @Override
  public boolean wasWrong(Blob layer) throws IOException {
    var digest = layer.getDigest();
    var suspects = peers.blame(layer, repository);
    suspects.forEach(this::shun);
    var own = cache.store(repository);
    var damaged = BlobStore.isDigest(digest) && own.has(digest) && !own.verify(digest);
    return wrongBlobs.add(digest) && (damaged || !suspects.isEmpty());
  }

  @Override
  public void close() {
    peers.close();
  }
}
