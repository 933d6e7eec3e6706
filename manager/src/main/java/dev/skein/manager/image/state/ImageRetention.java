package dev.skein.manager.image.state;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Image;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/// Decides which of the tags that deployments created may go. Made for one state.
public final class ImageRetention {
  /// How long pushed tags wait for their deployment, whose other builds may take hours. A
  /// deployment of an unchanged image leaves its service as it is, so its tags wait this long.
  public static final Duration AWAITED_MAX = Duration.ofHours(24);

  /// The count that alerts and errors advise.
  public static final int ADVISED = 10;

  private final ClusterState state;

  /// The full names, and the digests, of all images in use.
  private final Set<String> used = new HashSet<>();

  private final Set<String> usedRepositories = new HashSet<>();
  private final Set<String> diskBases;

  /// Without the bases of discarded disks, which no backup holds.
  private final Set<String> currentBases;

  private final boolean canRecordBases;

  /// The ids of the images that backups in a directory need. Such backups contain no images.
  private final Set<String> backedUp;

  private record Unused(String imageId, ImageTags.Deployed tag) {}

  public ImageRetention(ClusterState state) {
    this.state = state;
    for (var name : ServiceImages.inUse(state).toList()) {
      used.addAll(List.of(name.toString(), name.canonical().toString(), name.digest()));
      usedRepositories.add(name.fullRepository());
    }
    diskBases =
        KeptDisks.images(state).keySet().stream()
            .map(ImageName::digest)
            .collect(Collectors.toSet());
    currentBases =
        state.nodes().values().stream()
            .flatMap(node -> node.getDescription().getKeptDisksList().stream())
            .filter(disk -> !disk.getOldCopy())
            .map(disk -> ImageName.parse(disk.getImage()).digest())
            .collect(Collectors.toSet());
    canRecordBases = FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
    backedUp = state.clusterOrEmpty().getBackupStatus().getImageAgesMap().keySet();
  }

  /// Returns the `image_ages` of the cluster's backup status after a backup of this state in a
  /// directory.
  ///
  /// @param keep how many backups the directory keeps
  public Map<String, Integer> agesAfterBackup(long keep) {
    var ages = new TreeMap<String, Integer>();
    var before = state.clusterOrEmpty().getBackupStatus().getImageAgesMap();
    for (var image : state.objects(Kinds.IMAGE).values()) {
      var age = before.get(image.getId());
      if (isInUse(image)) {
        ages.put(image.getId(), 0);
      } else if (age != null && age + 1 < keep) {
        ages.put(image.getId(), age + 1);
      }
    }
    return ages;
  }

  private boolean isInUse(Image image) {
    return used.contains(image.getId()) || ImageTags.all(image).stream().anyMatch(used::contains);
  }

  /// Returns the cluster's setting; 0 if retention is off.
  public static long count(ClusterState state) {
    return Integer.toUnsignedLong(state.clusterOrEmpty().getSpec().getImageRetention());
  }

  /// Returns the unused tags beyond the newest `keep` of each repository, by the id of their image.
  /// The repositories that nothing uses count as one, or each removed preview would leave images.
  public Map<String, List<String>> expired(long keep) {
    var active = new HashSet<>(usedRepositories);
    var candidates = new ArrayList<Unused>();
    for (var image : state.objects(Kinds.IMAGE).values()) {
      if (backedUp.contains(image.getId()) && !isInUse(image)) {
        continue;
      }
      var kept = pushesInUse(image);
      image.getAwaitedPushesList().forEach(awaited -> kept.add(awaited.getPush()));
      // A deployment that changes only the tag leaves the older one in the service and its stack.
      for (var group : image.getDeploymentTagsList()) {
        if (used.contains(group.getRepository() + "@" + image.getId())) {
          kept.add(Collections.max(group.getPushesList()));
        }
      }
      for (var tag : ImageTags.deployed(image).toList()) {
        if (kept.contains(tag.push())) {
          active.add(tag.repository());
        } else {
          candidates.add(new Unused(image.getId(), tag));
        }
      }
    }
    var byRepository =
        candidates.stream()
            .collect(
                Collectors.groupingBy(
                    each -> active.contains(each.tag.repository()) ? each.tag.repository() : ""));
    var newestFirst = Comparator.comparingLong((Unused each) -> each.tag.push()).reversed();
    return byRepository.values().stream()
        .flatMap(unused -> unused.stream().sorted(newestFirst).skip(keep))
        .collect(
            Collectors.groupingBy(
                Unused::imageId, Collectors.mapping(each -> each.tag.name(), Collectors.toList())));
  }

  /// Whether the image goes with these of its tags.
  public boolean goesWith(Image image, List<String> expired) {
    return !expired.isEmpty()
        && expired.size() == ImageTags.count(image)
        && !used.contains(image.getId());
  }

  /// Returns those of a node's names for its copies of cluster images that the cluster no longer
  /// has, and that nothing uses. Returns none if retention is off.
  ///
  /// @param names full names, each with either a tag or a digest
  public static List<String> removed(ClusterState state, List<String> names) {
    if (names.isEmpty() || count(state) == 0) {
      return List.of();
    }
    var images = state.objects(Kinds.IMAGE);
    var removed = new LinkedHashSet<>(names);
    removed.removeIf(name -> images.get(name.substring(name.indexOf('@') + 1)) != null);
    images.values().forEach(image -> ImageTags.all(image).forEach(removed::remove));
    ServiceImages.inUse(state).forEach(name -> removed.remove(name.canonical().toString()));
    return List.copyOf(removed);
  }

  /// A service names only the first tag of a build. The build's other tags stay with that one.
  private Set<Long> pushesInUse(Image image) {
    var isPinned = used.contains(image.getId());
    return ImageTags.deployed(image)
        .filter(tag ->
            used.contains(tag.name())
                || (isPinned && used.contains(tag.name() + "@" + image.getId())))
        .map(ImageTags.Deployed::push)
        .collect(Collectors.toCollection(HashSet::new));
  }

  /// Returns the image without the awaited pushes that were deployed or have waited in vain. The
  /// base of a kept disk also gets a permanent tag, because a backup of the disk holds only the
  /// changes to that image, and can outlive the disk.
  ///
  /// @param wake gets the times at which the result changes
  public Image settled(Image image, Instant now, Consumer<Instant> wake) {
    if (diskBases.contains(image.getId())
        && image.getTagsCount() == 0
        && image.getDeploymentTagsCount() > 0) {
      var tag = ImageTags.all(image).getFirst();
      return ImageTags.without(image, List.of(tag)).addTags(tag).build();
    }
    if (!image.getDiskBase() && canRecordBases && currentBases.contains(image.getId())) {
      return image.toBuilder().setDiskBase(true).build();
    }
    if (image.getAwaitedPushesCount() == 0) {
      return image;
    }
    var undeployed =
        ImageTags.deployed(image)
            .map(ImageTags.Deployed::push)
            .collect(Collectors.toCollection(HashSet::new));
    undeployed.removeAll(pushesInUse(image));
    var settled = image.toBuilder().clearAwaitedPushes();
    for (var awaited : image.getAwaitedPushesList()) {
      var end = new RecordedWait(Times.instant(awaited.getSince()), AWAITED_MAX).end(now);
      if (undeployed.contains(awaited.getPush()) && now.isBefore(end)) {
        settled.addAwaitedPushes(awaited);
        wake.accept(end);
      }
    }
    return settled.build();
  }
}
