package dev.skein.manager.image.plan;

import dev.skein.common.time.Times;
import dev.skein.manager.image.state.ImageReferences;
import dev.skein.manager.image.state.ImageRetention;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.Wakeup;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Image;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Chooses the holders of the cluster's images, applies [ImageRetention], and removes an image when
/// it has had no tag and no user for [StoredImages#GRACE].
public final class ImagePlanner implements Planner {
  /// A round reads all services and images, so their frequent changes are examined together.
  static final Duration GATHER = Duration.ofSeconds(2);

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var images = state.objects(Kinds.IMAGE).values();
    var changes = new ArrayList<Change>();
    var wakes = new TreeSet<Instant>();
    if (!images.isEmpty() && (dirty.images() || deploysAwaitedPush(state, dirty))) {
      var users = new ImageReferences(state);
      var copies = new ImagePlacement(state, images, now, wakes::add);
      var retention = new ImageRetention(state);
      var keep = ImageRetention.count(state);
      var expired = keep == 0 ? Map.<String, List<String>>of() : retention.expired(keep);
      for (var image : images) {
        var settled = retention.settled(image, now, wakes::add);
        // Settling may have made a tag permanent. Its change causes another round.
        var old = settled.equals(image) ? expired.get(image.getId()) : null;
        if (old != null && retention.goesWith(image, old)) {
          changes.add(ChangeSets.remove(Kinds.IMAGE, image.getId(), image.getVersion()));
          continue;
        }
        var planned = old == null ? settled.toBuilder() : ImageTags.without(image, old);
        if (ImageTags.count(image) > 0 || users.of(image) != null) {
          planned.clearUnusedSince();
        } else if (isExpired(planned, now, wakes)) {
          changes.add(ChangeSets.remove(Kinds.IMAGE, image.getId(), image.getVersion()));
          continue;
        }
        var after = planned.clearHolders().addAllHolders(copies.holders(image)).build();
        if (!after.equals(image)) {
          changes.add(ChangeSets.update(Kinds.IMAGE, after));
        }
      }
    } else if (!images.isEmpty() && mayConcernImages(state, dirty)) {
      wakes.add(now.plus(GATHER));
    }
    return new Plan(
        changes,
        wakes.stream().limit(1).map(at -> new Wakeup(new DirtyKey.OfImages(), at)).toList());
  }

  /// Such a change can't wait for [#GATHER]: a short job may be removed by then, and its tags would
  /// go on waiting for their deployment.
  private static boolean deploysAwaitedPush(ClusterState state, DirtyKeys dirty) {
    if (dirty.services().isEmpty()) {
      return false;
    }
    var awaited =
        state.objects(Kinds.IMAGE).values().stream()
            .filter(image -> image.getAwaitedPushesCount() > 0)
            .toList();
    if (awaited.isEmpty()) {
      return false;
    }
    var names =
        dirty.services().stream()
            .flatMap(id -> Stream.ofNullable(state.service(id)))
            .flatMap(service -> TaskImages.of(service.getSpec().getTaskTemplate()).stream())
            .filter(ImageName::isValid)
            .map(ImageName::parse)
            .map(name -> name.digest().isEmpty() ? name.toString() : name.digest())
            .collect(Collectors.toSet());
    return awaited.stream()
        .anyMatch(ImageTags.hasAnyOf(names).or(image -> names.contains(image.getId())));
  }

  private static boolean mayConcernImages(ClusterState state, DirtyKeys dirty) {
    return !dirty.services().isEmpty()
        || !dirty.nodes().isEmpty()
        || (dirty.cluster() && ImageRetention.count(state) > 0);
  }

  /// Starts the grace period if needed. A wrong clock restarts it, so nothing is removed early.
  private static boolean isExpired(Image.Builder image, Instant now, Set<Instant> wakes) {
    if (!image.hasUnusedSince()
        || RecordedWait.isImpossible(Times.instant(image.getUnusedSince()), now)) {
      image.setUnusedSince(Times.timestamp(now));
    }
    var end = Times.instant(image.getUnusedSince()).plus(StoredImages.GRACE);
    if (now.isBefore(end)) {
      wakes.add(end);
    }
    return !now.isBefore(end);
  }
}
