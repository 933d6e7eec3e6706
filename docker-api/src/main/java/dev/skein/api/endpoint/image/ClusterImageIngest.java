package dev.skein.api.endpoint.image;

import static dev.skein.api.http.ApiException.badRequest;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.operation.AccessLevel;
import dev.skein.common.time.Times;
import dev.skein.host.file.BlobStore;
import dev.skein.model.image.ImageFilter;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.BlobDigests;
import dev.skein.proto.v1.CommitImageRequest;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageInfo;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.ImageRemoval;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.StateIndexRequest;
import dev.skein.proto.v1.StoredImage;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import io.grpc.Deadline;
import io.grpc.StatusException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/// The cluster's images on a manager: takes their blobs into this node's store, and has the leader
/// record them. Blocks the request's virtual thread. Thread-safe.
public final class ClusterImageIngest {

  /// How long a commit waits for the second copy.
  private static final Duration COPY_PATIENCE = Duration.ofSeconds(60);

  private static final Duration REPLICA_PATIENCE = Duration.ofSeconds(10);

  /// The removal of more images at once could exceed a change set.
  private static final int PRUNED_AT_ONCE = 2_000;

  /// The leader compares every image with every id of a filter.
  private static final int IDS_FILTERED_MAX = 100;

  private final ControlClient control;
  private final LocalNode node;
  private final InstantSource clock;
  private final ImageRights rights = new ImageRights();

  public ClusterImageIngest(ControlClient control, LocalNode node, InstantSource clock) {
    this.control = control;
    this.node = node;
    this.clock = clock;
  }

  /// Whether this node is a manager with a copy of the state.
  public boolean isAvailable() {
    return node.info().getControlAvailable() && node.replica() != null;
  }

  /// Refuses with 503 and advice unless [#isAvailable].
  public void requireManager() {
    control.requireManager();
    if (!isAvailable()) {
      throw ApiException.unavailable("this manager is still starting: try again in a moment");
    }
  }

  /// This manager's copy of the state, which needs no leader; empty on any other node.
  ClusterState replica() {
    return Objects.requireNonNullElse(node.replica(), ClusterState.empty());
  }

  /// Returns the state with all changes that were committed before this call.
  ClusterState latest() throws StatusException, InterruptedException {
    requireManager();
    return reach(control.images().getIndex(StateIndexRequest.getDefaultInstance()).getIndex());
  }

  /// Returns the chosen ones of the state's images for an admin, and for other callers of those
  /// that the leader shows them.
  List<Image> seen(ClusterState state, Predicate<Image> chosen)
      throws StatusException, InterruptedException {
    var all = state.objects(Kinds.IMAGE);
    var matches = all.values().stream().filter(chosen).toList();
    if (AccessLevel.ADMIN.isGranted() || (matches.isEmpty() && !all.isEmpty())) {
      return matches;
    }
    var ids = Filter.newBuilder().setName("id");
    matches.forEach(image -> ids.addValues(image.getId()));
    var isFew = matches.size() < Math.min(all.size(), IDS_FILTERED_MAX);
    var filters = isFew ? List.of(ids.build()) : List.<Filter>of();
    // An image may have matched by a tag that the caller may not see.
    return control.list(ObjectKind.OBJECT_KIND_IMAGE, filters, false).getObjectsList().stream()
        .map(Kinds.IMAGE::in)
        .filter(chosen)
        .toList();
  }

  /// Returns the full forms of the names that are valid.
  static List<String> fullNames(List<String> names) {
    return names.stream()
        .filter(ImageName::isValid)
        .map(name -> ImageName.parse(name).toString())
        .distinct()
        .toList();
  }

  /// Returns [#latest], or the [#replica] if there is no leader.
  public ClusterState newest() throws InterruptedException {
    try {
      return latest();
    } catch (StatusException _) {
      return replica();
    }
  }

  private ClusterState reach(long index) throws InterruptedException {
    var state = await(REPLICA_PATIENCE, seen -> seen.index() >= index);
    if (state.index() < index) {
      throw ApiException.unavailable("this manager lags behind the leader: try again");
    }
    return state;
  }

  /// Returns the replica once it passes, or at the end of the time.
  private ClusterState await(Duration patience, Predicate<ClusterState> passes)
      throws InterruptedException {
    var deadline = Deadline.after(patience.toNanos(), TimeUnit.NANOSECONDS);
    var _ = node.awaitReplica(deadline, Duration.ofMillis(100), () -> passes.test(replica()));
    return replica();
  }

  /// Returns the image with a name, a digest or a digest prefix. Returns null if the cluster has no
  /// such image, and on a node that is not a manager.
  public @Nullable Image find(String ref) throws InterruptedException {
    return isAvailable() ? StoredImages.find(newest(), ref) : null;
  }

  /// Returns those of the blobs that must be uploaded before a commit.
  public List<String> missing(Collection<String> digests)
      throws IOException, StatusException, InterruptedException {
    var state = latest();
    var kept = kept(state);
    var usable = rights.blobs(state);
    var missing = new ArrayList<String>();
    for (var digest : new LinkedHashSet<>(digests)) {
      if (!usable.test(checked(digest))
          || (!node.blobs().touch(digest, clock.instant()) && !kept.containsKey(digest))) {
        missing.add(digest);
      }
    }
    return missing;
  }

  /// Returns, by digest, the blobs that a node can serve and that will outlast a push that begins
  /// now.
  private Map<String, Blob> kept(ClusterState state) {
    var limit = clock.instant().minus(StoredImages.GRACE.dividedBy(2));
    var pinned =
        state.services().values().stream()
            .flatMap(service -> TaskImages.of(service.getSpec().getTaskTemplate()).stream())
            .map(name -> name.substring(name.indexOf('@') + 1))
            .collect(Collectors.toSet());
    return blobs(
        state,
        image ->
            (!StoredImages.isUnderRetention(state, image) || pinned.contains(image.getId()))
                && (!image.hasUnusedSince()
                    || Times.instant(image.getUnusedSince()).isAfter(limit)));
  }

  private static Map<String, Blob> blobs(ClusterState state, Predicate<Image> chosen) {
    var blobs = new HashMap<String, Blob>();
    for (var image : state.objects(Kinds.IMAGE).values()) {
      if (chosen.test(image) && !StoredImages.holders(state, image).isEmpty()) {
        image.getBlobsList().forEach(blob -> blobs.put(blob.getDigest(), blob));
      }
    }
    return blobs;
  }

  private static String checked(String digest) {
    if (!BlobStore.isDigest(digest)) {
      throw badRequest(
          "invalid digest '%.100s': use sha256: and 64 hexadecimal digits".formatted(digest));
    }
    return digest;
  }

  /// Stores a blob on this manager, for a commit within the next hour.
  public void upload(String digest, InputStream content) throws IOException {
    requireManager();
    try {
      var _ = node.blobs().write(checked(digest), -1, new Limited(content));
      rights.uploaded(digest);
    } catch (BlobStore.WrongContent e) {
      throw badRequest(String.valueOf(e.getMessage()));
    } catch (BlobStore.NoRoom e) {
      throw new ApiException(507, String.valueOf(e.getMessage()));
    }
  }

  private static final class Limited extends FilterInputStream {
    private long left = BlobStore.UPLOAD_BYTES_MAX;

    Limited(InputStream content) {
      super(content);
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      var count = in.read(bytes, offset, length);
      left -= Math.max(0, count);
      if (left < 0) {
        throw new ApiException(
            413, "a blob can have %d GiB".formatted(BlobStore.UPLOAD_BYTES_MAX >> 30));
      }
      return count;
    }
  }

  /// Opens a blob that was uploaded here or that belongs to an image. It may have to be fetched
  /// first.
  InputStream open(String digest) throws IOException {
    if (!node.blobs().touch(checked(digest), clock.instant())) {
      fetch(List.of(elsewhere(blobs(replica(), _ -> true), digest)));
    }
    return node.blobs().open(digest, 0);
  }

  private static Blob elsewhere(Map<String, Blob> served, String digest) {
    var blob = served.get(digest);
    if (blob == null) {
      throw badRequest("no node that is up has the blob %s: push its image".formatted(digest));
    }
    return blob;
  }

  private void fetch(List<Blob> blobs) {
    try {
      node.fetchBlobs(blobs);
    } catch (IOException e) {
      throw ApiException.unavailable("cannot fetch the image's blobs: " + e.getMessage());
    }
  }

  /// Creates an image from blobs that were uploaded here or that other images have, and moves the
  /// tags to it. Returns when a second node has the image, or with a warning.
  ///
  /// @param forDeployment whether retention may remove the tags. The result then lists only these.
  public StoredImage commit(CommitImageRequest request, boolean forDeployment)
      throws IOException, StatusException, InterruptedException {
    var digest = checked(request.getDigest());
    var state = latest();
    var known = state.objects(Kinds.IMAGE).get(digest);
    if (known != null) {
      rights.requireBlobs(state, known);
    }
    var image =
        known == null || StoredImages.holders(state, known).isEmpty()
            ? gather(digest, state)
            : Image.newBuilder().setId(digest);
    var inputs = request.getBuildInputs();
    if (!inputs.isEmpty() && AccessLevel.ADMIN.isGranted()) {
      image.addBuildInputs(inputs);
    } else if (!inputs.isEmpty()
        && request.getTagsCount() > 0
        && ImageName.isValid(request.getTags(0))) {
      image.addBuildInputs(ImageName.parse(request.getTags(0)).confining(inputs));
    }
    image.addAllTags(request.getTagsList());
    image.setForDeployment(forDeployment);
    var _ = reach(control.images().record(image.build()).getIndex());
    var after = await(COPY_PATIENCE, seen -> !awaitsCopy(seen, digest));
    var stored = stored(after, digest);
    var tags = forDeployment ? fullNames(request.getTagsList()) : ImageTags.all(stored);
    return view(after, stored, tags).toBuilder().addAllWarnings(warnings(after, stored)).build();
  }

  /// Checks an image, and brings all its blobs to this node.
  private Image.Builder gather(String digest, ClusterState state) throws IOException {
    var image = new ImageDocuments(digest, this).image();
    rights.requireBlobs(state, image.build());
    var served = blobs(state, _ -> true);
    for (var blob : image.getBlobsList()) {
      var name = blob.getDigest();
      var size =
          node.blobs().touch(name, clock.instant())
              ? node.blobs().size(name)
              : elsewhere(served, name).getSize();
      if (size != blob.getSize()) {
        throw ImageDocuments.wrongSize(name, size, blob.getSize());
      }
    }
    fetch(image.getBlobsList());
    return image;
  }

  private static boolean awaitsCopy(ClusterState state, String digest) {
    var image = stored(state, digest);
    return StoredImages.holders(state, image).size() == 1
        && state.nodes().values().stream()
            .filter(StoredImages::canHold)
            .map(each -> StoredImages.holder(image, each.getId()))
            .anyMatch(holder ->
                holder.getFailures() == 0 && holder.getState() != HolderState.HOLDER_STATE_COMPLETE)
        && image.getHoldersList().stream()
                .filter(holder -> holder.getState() == HolderState.HOLDER_STATE_COMPLETE)
                .count()
            < StoredImages.COPIES;
  }

  private static List<String> warnings(ClusterState state, Image image) {
    return StoredImages.holders(state, image).size() >= StoredImages.COPIES
        ? List.of()
        : List.of(StoredImages.shortage(state, image));
  }

  private static Image stored(ClusterState state, String digest) {
    var image = state.objects(Kinds.IMAGE).get(digest);
    if (image == null) {
      throw ApiException.notFound("No such image: " + digest);
    }
    return image;
  }

  /// Gives an image of the cluster another name.
  public StoredImage tag(String source, String target)
      throws StatusException, InterruptedException {
    var image = StoredImages.find(latest(), source);
    if (image == null) {
      throw ApiException.notFound("No such image in the cluster: " + source);
    }
    var asked = Image.newBuilder().setId(image.getId()).addTags(target).build();
    var after = reach(control.images().record(asked).getIndex());
    var stored = stored(after, image.getId());
    return view(after, stored, ImageTags.all(stored));
  }

  static StoredImage view(ClusterState state, Image image, List<String> tags) {
    return StoredImage.newBuilder()
        .setDigest(image.getId())
        .addAllTags(tags.stream().map(StoredImages::familiar).toList())
        .setSize(StoredImages.size(image))
        .addAllPlatforms(image.getPlatformsList())
        .addAllHolders(
            StoredImages.holders(state, image).stream().map(StoredImages::name).sorted().toList())
        .addAllBuildInputs(image.getBuildInputsList())
        .setCreatedAt(image.getCreatedAt())
        .build();
  }

  /// The image as Docker lists it. Its size is that of the packed blobs.
  static ImageInfo info(Image image) {
    var info =
        ImageInfo.newBuilder()
            .setId(image.getId())
            .setCreated(
                (image.hasBuiltAt() ? image.getBuiltAt() : image.getCreatedAt()).getSeconds())
            .setSize(StoredImages.size(image))
            .putAllLabels(image.getLabelsMap());
    var names = ImageTags.all(image).stream().map(ImageName::parse).toList();
    names.forEach(name -> info.addRepoTags(name.familiar()));
    names.stream()
        .map(name -> name.withDigest(image.getId()).canonical().familiar())
        .distinct()
        .forEach(info::addRepoDigests);
    return info.build();
  }

  /// Removes a tag, and the image with its last tag.
  ImageRemoval remove(ImageRef ref) throws StatusException, InterruptedException {
    var removal = control.images().remove(ref);
    var _ = latest();
    return removal;
  }

  /// Removes the unreferenced images that pass Docker's filters: those without a tag, or all with
  /// `dangling=false`.
  ImageRemoval prune(List<Filter> filters) throws StatusException, InterruptedException {
    var all =
        latest().objects(Kinds.IMAGE).values().stream().map(ClusterImageIngest::info).toList();
    var chosen =
        ApiException.parsed(
            () -> all.stream().filter(ImageFilter.ofPrune(filters, all, clock.instant())).toList());
    var removal = ImageRemoval.newBuilder();
    for (var batch :
        chosen.stream()
            .map(ImageInfo::getId)
            .gather(Gatherers.windowFixed(PRUNED_AT_ONCE))
            .toList()) {
      var removed = control.images().prune(BlobDigests.newBuilder().addAllDigests(batch).build());
      removal
          .addAllImagesDeleted(removed.getImagesDeletedList())
          .setSpaceReclaimed(removal.getSpaceReclaimed() + removed.getSpaceReclaimed());
    }
    var _ = latest();
    return removal.build();
  }
}
