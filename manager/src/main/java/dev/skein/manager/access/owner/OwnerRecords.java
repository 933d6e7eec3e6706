package dev.skein.manager.access.owner;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.ShareKind;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Computes the changes that bring the [Ownership] records up to date with a state. Pure.
///
/// The prefix rule chooses the owner. The choice is final once the owner has used the object. Until
/// then it is provisional, because a first deployment pushes images and copies data before its
/// stack exists. A provisional owner yields to a stack that fits the name at least as well, or to a
/// fitting stack in which an admin mounts the volume.
public final class OwnerRecords {
  /// The most records in a request's change set. The planner writes the others.
  private static final int PER_REQUEST_MAX = 64;

  private static final int NODES_MAX = 16;

  private final ClusterState state;
  private final Owners owners;

  /// Whether the objects are older than the records, so that earlier uses are unknown.
  private final boolean isMigration;

  private final List<Change> changes = new ArrayList<>();

  private OwnerRecords(ClusterState state, List<String> callersStacks) {
    this.state = state;
    this.owners = new Owners(state, callersStacks);
    this.isMigration = state.clusterOrEmpty().getOwnersPending();
  }

  /// Returns the first of the changes that the state needs. They remove no record of a volume.
  public static List<Change> due(ClusterState state, int limit) {
    var records = new OwnerRecords(state, List.of());
    records.recordVolumes(_ -> true);
    records.recordImages();
    records.recordServiceNames();
    return records.first(limit);
  }

  /// Adds the records of the volumes and images that an admitted request introduces.
  public static AdmissionResult added(
      ClusterState before, Principal caller, AdmissionResult admitted) {
    var volumes = new HashSet<String>();
    var images = new ArrayList<Image>();
    for (var change : admitted.changes()) {
      var object = change.hasCreate() ? change.getCreate() : change.getUpdate();
      if (object.hasImage()) {
        images.add(object.getImage());
      } else if (!object.getService().getPendingDelete()) {
        var old = before.service(object.getService().getId());
        var mounted = old == null ? List.<VolumeName>of() : VolumeName.in(old.getSpec());
        VolumeName.in(object.getService().getSpec()).stream()
            .filter(name -> !mounted.contains(name))
            .filter(name -> !name.isOpen() && name.records(before).isEmpty())
            .forEach(name -> volumes.add(name.start()));
      }
    }
    if (volumes.isEmpty() && images.isEmpty()) {
      return admitted;
    }
    var set = ChangeSets.of(Instant.EPOCH, admitted.changes());
    var after = before.apply(before.index() + 1, List.of(set)).state();
    var records = new OwnerRecords(after, caller.getStacksList());
    if (!volumes.isEmpty()) {
      records.recordVolumes(volumes::contains);
    }
    for (var image : images) {
      var old = before.objects(Kinds.IMAGE).get(image.getId());
      var pushed = new ArrayList<>(Owners.repositories(image));
      pushed.removeAll(old == null ? List.of() : Owners.repositories(old));
      // A deployer's push counts as a use by its stack.
      pushed.forEach(each -> records.recordImage(image, each, caller.getStacksList()));
    }
    var all = new ArrayList<>(admitted.changes());
    all.addAll(records.first(PER_REQUEST_MAX));
    return new AdmissionResult(admitted.id(), all, admitted.warnings(), admitted.losses());
  }

  /// At the kind's limit, new objects stay under the prefix rule, and no deployment is refused.
  private List<Change> first(int limit) {
    var isFull = state.objects(Kinds.OWNERSHIP).size() + limit > Kinds.OWNERSHIP.limit();
    return changes.stream().filter(each -> !(isFull && each.hasCreate())).limit(limit).toList();
  }

  private void recordVolumes(Predicate<String> chosen) {
    var uses = new VolumeUses(state);
    var names = new TreeSet<>(uses.names());
    VolumeName.ANY.records(state).forEach(each -> names.add(Owners.volume(each)));
    names.removeIf(chosen.negate());
    var granted = grantedVolumes();
    var rejoined = new HashSet<String>();
    state
        .nodes()
        .values()
        .forEach(it -> rejoined.addAll(it.getDescription().getFormerNodeIdsList()));
    for (var name : names) {
      var record = stored(Owners.VOLUME + name);
      if (record.getProvisional()) {
        var mounting =
            isMigration ? uses.stacksEverMounting(name, owners) : uses.stacksMounting(name);
        decideVolume(record, name, Owners.fitting(name, mounting), isAmong(name, granted));
      }
      if (record.getStacksList().stream().anyMatch(stack -> uses.isExternal(name, stack))
          && FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
        record.setExternal(true);
      }
      var holders =
          Stream.concat(
                  record.getNodeIdsList().stream().filter(id -> mayHold(id, rejoined)),
                  uses.nodesListing(name).stream().filter(id -> !isEphemeral(id)))
              .distinct()
              .limit(NODES_MAX)
              .sorted()
              .toList();
      write(record.clearNodeIds().addAllNodeIds(holders).build());
    }
  }

  /// An unused volume that fits two stacks belongs to the one that mounts it. A mount through a
  /// grant confirms the present owner instead, so that revoking the grant transfers nothing.
  private void decideVolume(
      Ownership.Builder record, String name, List<String> users, boolean isGranted) {
    var entitled = owners.ofVolume(name);
    if (!users.isEmpty() && isOneStack(entitled)) {
      var owner = isGranted ? entitled : users;
      decide(record, owner, owner);
    } else {
      var isUsersOwn = record.getStacksCount() == 0 && !users.isEmpty() && !isGranted;
      decide(record, isUsersOwn ? users : entitled, users);
    }
  }

  private List<VolumeName> grantedVolumes() {
    return state.objects(Kinds.USER).values().stream()
        .flatMap(user -> user.getSpec().getSharesList().stream())
        .filter(share -> share.getKind() == ShareKind.SHARE_KIND_VOLUME)
        .map(share -> VolumeName.of(ServiceSpec.getDefaultInstance(), share.getName()))
        .toList();
  }

  private static boolean isAmong(String name, List<VolumeName> names) {
    return names.stream().anyMatch(each -> each.covers(new VolumeName(name, false)));
  }

  /// Whether a node may still have a volume that it once listed, whatever it lists now.
  private boolean mayHold(String nodeId, Set<String> rejoined) {
    var node = state.node(nodeId);
    return node == null
        ? !rejoined.contains(nodeId)
        : !node.getDescription().hasVolumes() || node.getDescription().getVolumes().getIncomplete();
  }

  /// The disk of an ephemeral node is not expected back after the node's removal.
  private boolean isEphemeral(String nodeId) {
    var node = state.node(nodeId);
    return node != null && node.getSpec().getEphemeral();
  }

  /// An admin who reuses a service's name in another stack transfers its record.
  private void recordServiceNames() {
    if (!ServiceNames.areRecorded(state)) {
      return;
    }
    for (var service : state.services().values()) {
      var id = ServiceNames.PREFIX + service.getSpec().getName();
      if (ServiceNames.isAmbiguous(service) || state.objects(Kinds.OWNERSHIP).get(id) != null) {
        var stack = Stacks.owner(Kinds.SERVICE, service);
        var record = stored(id).clearProvisional().clearStacks();
        write(record.addAllStacks(stack.isEmpty() ? List.of() : List.of(stack)).build());
      }
    }
  }

  private void recordImages() {
    var images = state.objects(Kinds.IMAGE).values();
    var users = images.isEmpty() ? Map.<String, Set<String>>of() : stacksByImageRecord();
    var needed = new HashSet<String>();
    for (var image : images) {
      for (var repository : Owners.repositories(image)) {
        var id = Owners.id(image, repository);
        needed.add(id);
        recordImage(image, repository, users.getOrDefault(id, Set.of()));
      }
    }
    for (var record : state.objects(Kinds.OWNERSHIP).values()) {
      if (record.getId().startsWith(Owners.IMAGE) && !needed.contains(record.getId())) {
        changes.add(ChangeSets.remove(Kinds.OWNERSHIP, record.getId(), record.getVersion()));
      }
    }
  }

  /// The stacks that use each image, by the id of its record. A use counts only for the repository
  /// that it names, because two stacks from the same files push the same digest.
  private Map<String, Set<String>> stacksByImageRecord() {
    var images = new HashMap<String, Image>();
    for (var image : state.objects(Kinds.IMAGE).values()) {
      images.put(image.getId(), image);
      ImageTags.all(image).forEach(tag -> images.put(tag, image));
    }
    var users = new HashMap<String, Set<String>>();
    for (var service : state.services().values()) {
      var stack = Stacks.owner(Kinds.SERVICE, service);
      for (var text : TaskImages.of(service.getSpec().getTaskTemplate())) {
        if (stack.isEmpty() || !ImageName.isValid(text)) {
          continue;
        }
        var name = ImageName.parse(text);
        var image = images.get(name.digest().isEmpty() ? name.toString() : name.digest());
        if (image != null) {
          var id = Owners.id(image, name.fullRepository());
          users.computeIfAbsent(id, _ -> new HashSet<>()).add(stack);
        }
      }
    }
    return users;
  }

  private void recordImage(Image image, String repository, Collection<String> users) {
    var record = stored(Owners.id(image, repository));
    if (record.getProvisional()) {
      decide(record, owners.ofRepository(repository), Owners.fittingImage(repository, users));
      write(record.build());
    }
  }

  /// A missing record is a provisional one without stacks.
  private Ownership.Builder stored(String id) {
    var record = state.objects(Kinds.OWNERSHIP).get(id);
    return record != null
        ? record.toBuilder()
        : Ownership.newBuilder().setId(id).setProvisional(true);
  }

  /// @param entitled the owners by the prefix rule
  /// @param users those of the stacks that use the object which fit its name best
  private void decide(Ownership.Builder record, List<String> entitled, List<String> users) {
    var isUsed =
        isOneStack(users)
            && entitled.stream().anyMatch(each -> Owners.covers(each, users.getFirst()));
    record
        .clearStacks()
        .addAllStacks(isUsed ? users : entitled)
        .setProvisional(!isUsed && !(isMigration && isOneStack(entitled)));
  }

  private static boolean isOneStack(List<String> stacks) {
    return stacks.size() == 1 && !stacks.getFirst().endsWith("*");
  }

  private void write(Ownership record) {
    var stored = state.objects(Kinds.OWNERSHIP).get(record.getId());
    if (stored == null && (record.getStacksCount() > 0 || !record.getProvisional())) {
      changes.add(ChangeSets.create(Kinds.OWNERSHIP, record));
    } else if (stored != null && !stored.equals(record)) {
      changes.add(ChangeSets.update(Kinds.OWNERSHIP, record));
    }
  }
}
