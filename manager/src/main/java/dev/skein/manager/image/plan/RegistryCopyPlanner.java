package dev.skein.manager.image.plan;

import dev.skein.manager.image.state.RegistryCopies;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.model.image.ImageName;
import dev.skein.model.vm.Discs;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Keeps each registry image that a service names by digest on two nodes, for each architecture on
/// which the service can run. Removes the copy when the service neither runs the image nor would
/// after a rollback.
public final class RegistryCopyPlanner implements Planner {
  /// The most changes of one round. They cause the next round, which makes the rest.
  private static final int CHANGES_MAX = 32;

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var wakes = new TreeSet<Instant>();
    var changes = new ArrayList<Change>();
    if (dirty.images()) {
      changes.addAll(changes(state, now, wakes));
    } else if (mayNeedChanges(state, dirty)) {
      wakes.add(now.plus(ImagePlanner.GATHER));
    }
    return new Plan(
        changes,
        wakes.stream().limit(1).map(at -> new Wakeup(new DirtyKey.OfImages(), at)).toList());
  }

  private static boolean mayNeedChanges(ClusterState state, DirtyKeys dirty) {
    var concernsAll = dirty.cluster() || !dirty.nodes().isEmpty();
    if (!concernsAll && dirty.services().isEmpty()) {
      return false;
    }
    var services =
        concernsAll
            ? state.services().values().stream()
            : dirty.services().stream().flatMap(id -> Stream.ofNullable(state.service(id)));
    return !RegistryCopies.all(state).isEmpty()
        || (state.nodes().size() >= StoredImages.COPIES
            && services.anyMatch(
                each -> !RegistryCopies.pinned(each.getSpec().getTaskTemplate()).isEmpty()));
  }

  private static List<Change> changes(ClusterState state, Instant now, Set<Instant> wakes) {
    var copies = RegistryCopies.all(state);
    var inUse = inUse(state);
    var images = copies.stream().map(RegistryCopy::getImage).toList();
    var placement = new ImagePlacement(state, images, now, wakes::add);
    var downloads = new DownloadPlacement(state, placement, now, wakes::add);
    var changes = new ArrayList<Change>();
    for (var copy : copies) {
      if (changes.size() == CHANGES_MAX) {
        return changes;
      }
      var isInUse = inUse.remove(copy.getId()) != null;
      var hasSource = !StoredImages.holders(state, copy.getImage()).isEmpty();
      if (!isInUse && !servesRollback(state, copy)) {
        changes.add(ChangeSets.remove(Kinds.REGISTRY_COPY, copy.getId(), copy.getVersion()));
        continue;
      }
      var planned = copy.toBuilder();
      planned.getImageBuilder().clearHolders().addAllHolders(placement.holders(copy.getImage()));
      if (hasSource) {
        planned.clearDownloader();
      } else if (isInUse) {
        downloads.assign(planned);
      }
      if (!planned.build().equals(copy)) {
        changes.add(ChangeSets.update(Kinds.REGISTRY_COPY, planned.build()));
      }
    }
    if (state.nodes().size() >= StoredImages.COPIES) {
      inUse.values().stream()
          .limit(
              Math.min(CHANGES_MAX - changes.size(), Kinds.REGISTRY_COPY.limit() - copies.size()))
          .forEach(copy -> changes.add(ChangeSets.create(Kinds.REGISTRY_COPY, copy)));
    }
    return changes;
  }

  /// Returns a new record of each copy that tasks may need, by id.
  private static Map<String, RegistryCopy> inUse(ClusterState state) {
    var nodes =
        state.nodes().values().stream()
            .collect(
                Collectors.groupingBy(
                    RegistryCopies::architecture, TreeMap::new, Collectors.toList()));
    var wanted = new LinkedHashMap<String, RegistryCopy>();
    for (var service : state.services().values()) {
      if (service.getPendingDelete() || service.hasOneOff()) {
        continue;
      }
      RegistryCopies.revisionsInUse(state, service)
          .flatMap(revision -> RegistryCopies.pinned(revision.getTask()).stream())
          .filter(name -> StoredImages.find(state, name) == null)
          .flatMap(name -> nodes.keySet().stream().map(each -> record(service, each, name)))
          .filter(copy ->
              // A copy outlasts the outage or drain of the nodes that can run the service.
              state.objects(Kinds.REGISTRY_COPY).get(copy.getId()) != null
                  || canRun(service, nodes.getOrDefault(copy.getArchitecture(), List.of())))
          .forEach(copy -> wanted.put(copy.getId(), copy));
    }
    return wanted;
  }

  private static boolean canRun(Service service, List<Node> nodes) {
    var requirements = NodeRequirements.of(service);
    return nodes.stream().anyMatch(node -> requirements.refusalOf(node) == null);
  }

  private static RegistryCopy record(Service service, String architecture, ImageName name) {
    return RegistryCopy.newBuilder()
        .setId(RegistryCopies.id(service.getId(), architecture, name))
        .setServiceId(service.getId())
        .setName(name.toString())
        .setArchitecture(architecture)
        .setImage(Image.newBuilder().setId(name.digest()))
        .build();
  }

  /// Whether a rollback would need the copy. An image is never downloaded only for that.
  private static boolean servesRollback(ClusterState state, RegistryCopy copy) {
    var service = state.service(copy.getServiceId());
    return service != null
        && !service.getPendingDelete()
        && copy.getImage().getBlobsCount() > 0
        && RegistryCopies.pinned(Discs.ejected(service.getPreviousSpec().getTaskTemplate()))
            .contains(ImageName.parse(copy.getName()));
  }
}
