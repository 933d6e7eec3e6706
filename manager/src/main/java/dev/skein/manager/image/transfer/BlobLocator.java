package dev.skein.manager.image.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.crypto.Sha256;
import dev.skein.model.image.ImageName;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.AllowRequest;
import dev.skein.proto.v1.Announcement;
import dev.skein.proto.v1.BlobDigests;
import dev.skein.proto.v1.ClaimRequest;
import dev.skein.proto.v1.ClaimResponse;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageHolder;
import dev.skein.proto.v1.LocateRequest;
import dev.skein.proto.v1.Location;
import dev.skein.proto.v1.Peer;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Answers the nodes' queries about blobs, as `transfer.proto` describes them. Remembers the nodes'
/// ports and the blobs that they have downloaded from registries; the nodes repeat both to a new
/// leader. Thread-safe.
public final class BlobLocator {
  /// The number of most recently downloaded blobs that are remembered for each node.
  private static final int CACHED_MAX = 2048;

  private static final Pattern CACHED = Pattern.compile("[0-9a-f]{64}/sha256:[0-9a-f]{64}");
  private static final int PORT_MAX = 65_535;

  /// The maximum number of sources that a node tries for one downloaded blob.
  private static final int SOURCES_MAX = 3;

  private static final int SAMPLE_MAX = 8;

  private final Map<String, Integer> ports = new ConcurrentHashMap<>();
  private final Map<String, LinkedHashSet<String>> cached = new HashMap<>();

  private final Function<String, List<String>> debugImages;

  /// @param debugImages the images of a node's `exec --image` sessions, by the node's id
  public BlobLocator(Function<String, List<String>> debugImages) {
    this.debugImages = debugImages;
  }

  private ImageAccess access(ClusterState state, String nodeId) {
    return new ImageAccess(state, nodeId, debugImages.apply(nodeId));
  }

  /// Records a node's port and adds to its downloaded blobs.
  public synchronized void announce(ClusterState state, String nodeId, Announcement told) {
    ports.keySet().removeIf(id -> state.node(id) == null);
    cached.keySet().removeIf(id -> state.node(id) == null);
    if (told.getPort() > 0 && told.getPort() <= PORT_MAX) {
      ports.put(nodeId, told.getPort());
      var blobs = cached.computeIfAbsent(nodeId, _ -> new LinkedHashSet<>());
      told.getCachedList().stream().filter(CACHED.asMatchPredicate()).forEach(blobs::addLast);
      while (blobs.size() > CACHED_MAX) {
        blobs.removeFirst();
      }
    }
  }

  /// The holders of a pushed image, of a registry copy, or of blobs.
  public Location locate(ClusterState state, String nodeId, LocateRequest request) {
    var location = Location.newBuilder();
    if (request.getSample()) {
      holders(state, state.objects(Kinds.IMAGE).values().stream(), nodeId)
          .filter(peer -> !peer.getDown())
          .limit(SAMPLE_MAX)
          .forEach(location::addHolders);
      return location.build();
    }
    var grants = access(state, nodeId);
    var images = Stream.<Image>empty();
    if (ImageName.isValid(request.getImage())) {
      var name = ImageName.parse(request.getImage());
      var image = StoredImages.find(state, name);
      if (image != null && grants.covers(image)) {
        location.addAllBlobs(image.getBlobsList());
        images = Stream.of(image);
      } else if (image != null && name.digest().isEmpty()) {
        location.setWithheld(true);
      } else {
        location.setShared(state.nodes().size() > 1 && grants.covers(name.fullRepository()));
        var copy = grants.copyFor(name, request.getUsersList());
        copy.ifPresent(it -> location.addAllCopy(it.getBlobsList()));
        images = copy.stream();
      }
    } else {
      images = grants.imagesWith(Set.copyOf(request.getBlobsList()), _ -> true);
    }
    return location.addAllHolders(holders(state, images, nodeId).toList()).build();
  }

  private Stream<Peer> holders(ClusterState state, Stream<Image> images, String caller) {
    var ids =
        images
            .flatMap(image -> image.getHoldersList().stream())
            .filter(holder -> holder.getState() == HolderState.HOLDER_STATE_COMPLETE)
            .map(ImageHolder::getNodeId);
    return peers(state, ids, caller);
  }

  /// Returns the nodes that have a registry's blob. The first node that offers to download the blob
  /// counts as having it.
  public synchronized ClaimResponse claim(ClusterState state, String nodeId, ClaimRequest request) {
    if (!access(state, nodeId).covers(request.getRepository())) {
      return ClaimResponse.getDefaultInstance();
    }
    var key = Sha256.hex(request.getRepository().getBytes(UTF_8)) + "/" + request.getDigest();
    var holders = new ArrayList<String>();
    cached.forEach((holder, blobs) -> {
      if (request.getFailedList().contains(holder)) {
        blobs.remove(key);
      } else if (blobs.contains(key)) {
        holders.add(holder);
      }
    });
    var up =
        peers(state, holders.stream(), nodeId)
            .filter(peer -> !peer.getDown())
            .limit(SOURCES_MAX)
            .toList();
    if (up.isEmpty()) {
      var offer = Announcement.newBuilder().setPort(request.getPort()).addCached(key);
      announce(state, nodeId, offer.build());
    }
    return ClaimResponse.newBuilder().addAllHolders(up).build();
  }

  /// Returns the blobs that a node may get from the asking node. A worker has listed the blobs of a
  /// registry copy, so only the copy's holders, which have checked that list, may send them.
  public BlobDigests allow(ClusterState state, String senderId, AllowRequest asked) {
    var grants = access(state, asked.getNodeId());
    var request = asked.getRequest();
    var allowed = BlobDigests.newBuilder();
    if (request.getRepository().isEmpty()) {
      // One image is enough, and keeps the response small when many images share a layer.
      grants
          .imagesWith(
              Set.of(request.getDigest()),
              copy ->
                  StoredImages.holder(copy, senderId).getState()
                      == HolderState.HOLDER_STATE_COMPLETE)
          .limit(1)
          .flatMap(image -> image.getBlobsList().stream())
          .forEach(blob -> allowed.addDigests(blob.getDigest()));
    } else if (grants.covers(request.getRepository())) {
      allowed.addDigests(request.getDigest());
    }
    return allowed.build();
  }

  /// Returns the peers in an order that differs from caller to caller, which spreads the load.
  private Stream<Peer> peers(ClusterState state, Stream<String> ids, String caller) {
    return ids.distinct()
        .filter(id -> !id.equals(caller))
        .sorted(Comparator.comparing(id -> Sha256.hex((caller + id).getBytes(UTF_8))))
        .flatMap(id -> Stream.ofNullable(state.node(id)))
        .map(node ->
            Peer.newBuilder()
                .setNodeId(node.getId())
                .setName(node.getDescription().getHostname())
                .setAddr(node.getStatus().getAddr())
                .setPort(ports.getOrDefault(node.getId(), 0))
                .setDown(NodeStates.isDown(node))
                .build());
  }
}
