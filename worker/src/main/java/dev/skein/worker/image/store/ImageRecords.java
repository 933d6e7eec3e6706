package dev.skein.worker.image.store;

import com.google.gson.JsonObject;
import com.google.protobuf.Message;
import dev.skein.common.time.Times;
import dev.skein.containerd.Container;
import dev.skein.containerd.ContentInfoMessage;
import dev.skein.containerd.Descriptor;
import dev.skein.containerd.GetImageResponse;
import dev.skein.containerd.IdRequest;
import dev.skein.containerd.ImageRequest;
import dev.skein.containerd.ListRequest;
import dev.skein.containerd.PluginsResponse;
import dev.skein.containerd.SnapshotUsage;
import dev.skein.host.file.DiskCaches.Amount;
import dev.skein.host.file.DiskSpace;
import dev.skein.model.image.ImageName;
import dev.skein.worker.containerd.Containerd;
import dev.skein.worker.containerd.ContainerdException;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Reads and writes containerd's records of images. An image has a record `REPOSITORY@DIGEST`, and
/// one for each tag. Thread-safe; calls block.
public final class ImageRecords {
  private static final int CACHED_MAX = 64;

  private final Containerd containerd;

  /// This cache is keyed by digest, so it is never stale. It saves each task three calls.
  private final Map<String, JsonObject> documents = new ConcurrentHashMap<>();

  ImageRecords(Containerd containerd) {
    this.containerd = containerd;
  }

  /// Returns the descriptor that the image's name resolves to on this node, or null.
  public @Nullable Descriptor stored(ImageName name) throws ContainerdException {
    try {
      var request = IdRequest.newBuilder().setId(name.canonical().toString()).build();
      var answer =
          containerd.call("images.v1.Images/Get", request, GetImageResponse.getDefaultInstance());
      return answer.getImage().getTarget();
    } catch (ContainerdException e) {
      if (e.isNotFound()) {
        return null;
      }
      throw e;
    }
  }

  /// Records a pulled image. Its tag moves to it, unless the name has a digest: anybody can write
  /// any tag beside a digest.
  void store(ImageName name, Descriptor target) throws ContainerdException {
    put(name.withDigest(target.getDigest()).canonical(), target);
    if (name.digest().isEmpty()) {
      put(name, target);
    }
  }

  /// Moves the tag of `NAME:TAG@DIGEST` to the stored image with that digest.
  public void tag(ImageName pinned) throws ContainerdException {
    var target = stored(pinned);
    if (target != null) {
      put(pinned.withDigest(""), target);
    }
  }

  /// Moves a tag to an image. Returns false if the image has gone.
  public boolean tag(Stored image, ImageName tag) throws ContainerdException {
    var target = stored(image.names.getFirst());
    if (target != null) {
      put(tag, target);
    }
    return target != null;
  }

  public ContentStore content() {
    return new ContentStore(containerd);
  }

  private void put(ImageName name, Descriptor target) throws ContainerdException {
    var image = dev.skein.containerd.Image.newBuilder().setName(name.toString()).setTarget(target);
    Message request = ImageRequest.newBuilder().setImage(image).build();
    if (!containerd.runUnless(
        Status.Code.ALREADY_EXISTS, "images.v1.Images/Create", request, Containerd.SOON)) {
      containerd.run("images.v1.Images/Update", request);
    }
  }

  /// An image's configuration; do not change it.
  JsonObject document(ImageName name, String digest) throws IOException {
    var document = documents.get(digest);
    if (document == null) {
      document = content().read(Manifests.config(manifest(name, digest), name).getDigest());
      if (documents.size() >= CACHED_MAX) {
        documents.clear();
      }
      documents.put(digest, document);
    }
    return document;
  }

  /// The digests of an image's configuration and packed layers.
  public List<String> blobs(ImageName name, String digest) throws IOException {
    var manifest = manifest(name, digest);
    return Stream.concat(
            Stream.of(Manifests.config(manifest, name)), Manifests.layers(manifest, name).stream())
        .map(Descriptor::getDigest)
        .toList();
  }

  private JsonObject manifest(ImageName name, String digest) throws IOException {
    return content().read(manifestDigest(name, digest));
  }

  /// Returns the digest of this host's manifest. A pull keeps only the indexes above it.
  public String manifestDigest(ImageName name, String digest) throws IOException {
    var content = content();
    var top = content.read(digest);
    var missing = new ArrayList<ContainerdException>();
    var search =
        new PlatformSelector(
            name,
            inner -> {
              try {
                return content.read(inner);
              } catch (ContainerdException e) {
                if (!e.isNotFound()) {
                  throw e;
                }
                missing.add(e);
                return null;
              }
            });
    var path = search.path(top);
    if (path == null) {
      throw missing.isEmpty() ? search.mismatch() : missing.getFirst();
    }
    return path.isEmpty() ? digest : path.getLast();
  }

  /// Reads an image from its files in containerd. Returns null if a part of it is missing.
  @Nullable UnpackedImage unpacked(ImageName name, String digest) throws IOException {
    try {
      var document = document(name, digest);
      var snapshot = Manifests.chain(document, name).getLast();
      containerd.run("snapshots.v1.Snapshots/Stat", Containerd.snapshot(snapshot));
      return new UnpackedImage(
          name.withDigest(digest).toString(),
          snapshot,
          document.get("config") instanceof JsonObject own ? own.deepCopy() : new JsonObject());
    } catch (ContainerdException e) {
      if (e.isNotFound()) {
        return null;
      }
      throw e;
    }
  }

  /// An image with all its names.
  ///
  /// @param pulledAt when it was pulled last
  public record Stored(String id, List<ImageName> names, Instant pulledAt) {
    public List<ImageName> tags() {
      return names.stream().filter(name -> name.digest().isEmpty()).toList();
    }
  }

  /// All images, in the order in which they were pulled.
  public List<Stored> all() throws ContainerdException {
    var names = new HashMap<String, List<ImageName>>();
    var times = new HashMap<String, Instant>();
    for (var record : containerd.images()) {
      // Other programs may put anything into the namespace.
      if (ImageName.isValid(record.getName())) {
        var id = record.getTarget().getDigest();
        names.computeIfAbsent(id, _ -> new ArrayList<>()).add(ImageName.parse(record.getName()));
        times.merge(id, Times.instant(record.getUpdatedAt()), (a, b) -> a.isAfter(b) ? a : b);
      }
    }
    return times.entrySet().stream()
        .sorted(Map.Entry.comparingByValue())
        .map(each ->
            new Stored(
                each.getKey(), names.getOrDefault(each.getKey(), List.of()), each.getValue()))
        .toList();
  }

  /// Finds the image with this name, or else with an id that has this prefix.
  public Optional<Stored> find(String ref) throws ContainerdException {
    var all = all();
    var name = ImageName.parse(ref).canonical();
    var named = all.stream().filter(image -> image.names.contains(name)).findFirst();
    if (named.isPresent()) {
      return named;
    }
    var prefix = ref.startsWith("sha256:") ? ref : "sha256:" + ref;
    var found = all.stream().filter(image -> image.id.startsWith(prefix)).toList();
    if (found.size() > 1) {
      throw new IllegalArgumentException(
          "the ids of %d images begin with %s".formatted(found.size(), ref));
    }
    return found.stream().findFirst();
  }

  /// The disk space of an unpacked layer.
  Amount size(String layer) throws ContainerdException {
    var usage =
        containerd.call(
            "snapshots.v1.Snapshots/Usage",
            Containerd.snapshot(layer),
            SnapshotUsage.getDefaultInstance());
    return new Amount(usage.getSize(), usage.getInodes());
  }

  /// Whether the image was loaded from an archive, so that it may exist nowhere else.
  boolean isOnlyCopy(Stored image) throws IOException {
    var manifest = manifestDigest(image.names.getFirst(), image.id);
    return containerd
        .call(
            "content.v1.Content/Info",
            IdRequest.newBuilder().setId(manifest).build(),
            ContentInfoMessage.getDefaultInstance())
        .getInfo()
        .containsLabels(ImagePull.LAYER + 0);
  }

  /// The image's name of each container.
  List<String> ofContainers() throws ContainerdException {
    return containerd.containers().stream().map(Container::getImage).toList();
  }

  /// Removes a record, and the layers that nothing else needs.
  void delete(ImageName name) throws ContainerdException {
    containerd.delete("images.v1.Images/Delete", name.toString());
  }

  /// Returns the usage of the layers' disk in percent, of its bytes or its inodes if that is
  /// higher.
  public double diskPercent() throws IOException {
    var space = DiskSpace.of(layersDirectory());
    return Math.max(space.bytes().percent(), space.inodes().percent());
  }

  /// Asks containerd where it keeps layers.
  public Path layersDirectory() throws IOException {
    var root =
        containerd
            .call(
                "introspection.v1.Introspection/Plugins",
                ListRequest.newBuilder().addFilters("id==" + Containerd.SNAPSHOTTER).build(),
                PluginsResponse.getDefaultInstance())
            .getPluginsList()
            .stream()
            .flatMap(plugin -> Stream.ofNullable(plugin.getExportsMap().get("root")))
            .findFirst()
            .orElseThrow(() -> new IOException("containerd does not tell where it keeps layers"));
    return Path.of(root);
  }
}
