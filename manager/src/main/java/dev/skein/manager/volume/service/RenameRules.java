package dev.skein.manager.volume.service;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.text.UserText;
import dev.skein.manager.access.owner.RenamedSecrets;
import dev.skein.manager.access.owner.VolumeName;
import dev.skein.manager.access.write.VolumeRights;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VolumeClaimPlanner;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.DeletedVolumes;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.manager.volume.state.VolumeRenames;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeRename;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;

/// Decides whether a volume can be renamed, and computes the records of both steps. Pure.
record RenameRules(VolumeRights rights, String from, String to) {
  static final int RECORDS_MAX = 256;

  private ClusterState state() {
    return rights.state();
  }

  /// Checks what needs no answer from a node.
  void checkNames() throws Rejection {
    for (var name : List.of(from, to)) {
      if (!Mounts.isName(name)) {
        throw invalid(
            "invalid volume name '%s': use 1 to 255 of a-z, A-Z, 0-9, '-', '_' and '.', with a"
                + " letter or digit first",
            UserText.oneLine(name));
      }
      rights.requireVolume(name);
    }
    if (from.equals(to)) {
      throw invalid("the new name of volume %s is the same: choose another", from);
    }
    var replica = AnonymousVolumes.parse(from);
    if (replica == null
        ? AnonymousVolumes.isName(to)
        : state().serviceByName(replica.service()) != null
            || !to.endsWith(from.substring(replica.service().length()))) {
      throw invalid(
          "an anonymous volume can only pass from a removed service to another service: change"
              + " only the service in its name");
    }
    if (FeatureLevels.level(state().cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      throw precondition("volumes can be renamed once all managers run this release");
    }
  }

  /// Returns the nodes that have the volume under either name.
  List<Node> holders(VolumeQueries.Inventories found) throws Rejection {
    var holders = new ArrayList<Node>();
    for (var node : VolumeClaimHolders.of(state())) {
      var inventory = found.byNode().get(node.getId());
      if (inventory == null) {
        requireUninvolved(node);
        continue;
      }
      var old = VolumeFinder.stored(inventory, from);
      var taken = VolumeFinder.stored(inventory, to);
      if (taken != null && (old != null || !isResumed())) {
        throw Rejection.alreadyExists(
            "node %s already has a volume %s: choose another name, or remove that volume if you"
                + " don't need its data",
            NodeNames.of(node), to);
      }
      if (old != null) {
        checkVolume(node, old);
      }
      if (old != null || taken != null) {
        holders.add(node);
      }
    }
    if (holders.isEmpty()) {
      throw Rejection.notFound("volume %s not found on any node", from);
    }
    return holders;
  }

  private void requireUninvolved(Node silent) throws Rejection {
    for (var name : List.of(from, to)) {
      if (DeletedVolumes.isListed(silent, name)
          || VolumeGroup.of(state(), silent.getId(), name).claims().stream()
              .anyMatch(claim ->
                  state().node(silent.getId()) != null
                      || VolumeClaimHolders.isInUse(state(), claim))) {
        throw precondition(
            "node %s has a volume %s, and does not respond: try again when it is back",
            NodeNames.of(silent), name);
      }
    }
  }

  private void checkVolume(Node node, StoredVolume volume) throws Rejection {
    if (FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      throw precondition(
          "node %s has the volume %s, and is too old to rename it: upgrade it first",
          NodeNames.of(node), from);
    }
    if (volume.getExternal()) {
      throw precondition(
          "volume %s has driver options, which lead to its data under any name: just mount it"
              + " under the new name with the same options",
          from);
    }
    if (volume.getContainersCount() > 0) {
      throw precondition(
          "a container on node %s uses volume %s: remove it first", NodeNames.of(node), from);
    }
  }

  /// A rename in the opposite direction undoes an unfinished one.
  private boolean isResumed() {
    return VolumeRenames.all(state()).stream().anyMatch(this::isUnfinished);
  }

  private boolean isUnfinished(VolumeRename rename) {
    return !rename.getDone() && Set.of(rename.getFrom(), rename.getTo()).equals(Set.of(from, to));
  }

  /// Returns the records that keep tasks from both names, and generated secrets with the data.
  List<Change> begin(Instant now) throws Rejection {
    var names = List.of(from, to);
    var users = users(names, true);
    for (var service : users(names, false)) {
      rights.requireService(service, from);
    }
    for (var node : state().nodes().values()) {
      requireIdle(node, names);
    }
    var records = new ArrayList<VolumeRename>();
    var record = VolumeRename.newBuilder().setFrom(from).setTo(to);
    for (var other : VolumeRenames.all(state())) {
      if (!other.getDone()) {
        if (isUnfinished(other)) {
          continue;
        } else if (names.contains(other.getFrom()) || names.contains(other.getTo())) {
          throw precondition(
              "an earlier rename is unfinished: first repeat \"skein volume rename %s %s\"",
              other.getFrom(), other.getTo());
        }
      }
      if (!other.getDone()
          || other.getServiceIdsList().stream().anyMatch(id -> state().service(id) != null)) {
        records.add(other);
      }
    }
    // At the limit, the oldest finished rename is forgotten.
    if (records.size() >= RECORDS_MAX) {
      records.remove(
          records.stream()
              .filter(VolumeRename::getDone)
              .findFirst()
              .orElseThrow(() ->
                  Rejection.exhausted("%d renames are unfinished: repeat them", RECORDS_MAX)));
    }
    users.forEach(service -> record.addServiceIds(service.getId()));
    records.add(record.build());
    var cluster = state().clusterOrEmpty().toBuilder();
    var changes = new ArrayList<>(RenamedSecrets.follow(state(), from, to, now));
    changes.add(
        ChangeSets.update(cluster.clearVolumeRenames().addAllVolumeRenames(records).build()));
    return changes;
  }

  private void requireIdle(Node node, List<String> names) throws Rejection {
    var job = VolumeJobs.of(state(), node.getId(), names);
    if (job != null) {
      throw precondition("%s has not ended: wait for it", VolumeJobs.describe(state(), job));
    }
    for (var task : state().tasksOfNode(node.getId())) {
      if (!TaskStates.isTerminal(task.getStatus().getState())
          && !Collections.disjoint(VolumeGroup.volumesOf(state(), task, node.getId()), names)) {
        var running = users(names, false).stream().map(it -> it.getSpec().getName()).toList();
        throw precondition(
            "a task on node %s uses the volume: %s",
            NodeNames.of(node),
            running.isEmpty()
                ? "try again when it has stopped"
                : "first run \"skein service stop %s\"".formatted(String.join(" ", running)));
      }
    }
  }

  /// Returns the services that mount one of the names.
  ///
  /// @param afterRollback whether the previous specs count too
  List<Service> users(List<String> names, boolean afterRollback) {
    return state().services().values().stream()
        .filter(service ->
            mounts(service, service.getSpec(), names)
                || (afterRollback && mounts(service, service.getPreviousSpec(), names)))
        .toList();
  }

  private boolean mounts(Service service, ServiceSpec spec, List<String> names) {
    var mayMatch =
        VolumeName.in(spec).stream()
            .anyMatch(
                it -> names.stream().anyMatch(name -> it.covers(new VolumeName(name, false))));
    return mayMatch
        && state().nodes().values().stream()
            .map(node -> VolumeReferences.mounted(service, spec, node).keySet())
            .anyMatch(mounted -> !Collections.disjoint(mounted, names));
  }

  /// Returns the stack that the new name belongs to, or "". A removed or future stack is not known,
  /// so the old name tells which part of the new one is the stack.
  String newStack() {
    var owners = new Owners(state(), List.of());
    var stacks = owners.ofVolume(to);
    if (stacks.isEmpty()) {
      var old = owners.ofVolume(from).stream().filter(it -> from.startsWith(it + "_")).findFirst();
      var key = from.substring(old.map(String::length).orElse(Math.max(0, from.indexOf('_'))));
      if (key.startsWith("_") && to.endsWith(key)) {
        return to.substring(0, to.length() - key.length());
      }
      stacks = old.filter(it -> to.startsWith(it + "_")).stream().toList();
    }
    return stacks.size() == 1 && !stacks.getFirst().endsWith("*") ? stacks.getFirst() : "";
  }

  /// Returns the changes that follow once all nodes have renamed the volume.
  List<Change> finish(Instant now) {
    var changes = new ArrayList<Change>();
    for (var node : state().nodes().values()) {
      var claims = renamedClaims(node);
      if (!claims.equals(node.getVolumeClaimsList())) {
        changes.add(
            ChangeSets.update(
                node.toBuilder().clearVolumeClaims().addAllVolumeClaims(claims).build()));
      }
      for (var standby : VolumeStandbys.of(state(), node.getId(), from)) {
        var ended = VolumeStandbys.ended(state(), standby, "the volume was renamed to " + to, now);
        changes.add(ChangeSets.update(Kinds.VOLUME_JOB, ended));
      }
    }
    var cluster = state().clusterOrEmpty().toBuilder().clearVolumeRenames();
    for (var rename : VolumeRenames.all(state())) {
      if (isUnfinished(rename)) {
        if (rename.getServiceIdsCount() > 0) {
          cluster.addVolumeRenames(rename.toBuilder().setDone(true));
        }
      } else if (!rename.getFrom().equals(to) && !rename.getFrom().equals(from)) {
        cluster.addVolumeRenames(
            rename.toBuilder().setTo(rename.getTo().equals(from) ? to : rename.getTo()));
      }
    }
    changes.add(ChangeSets.update(cluster.build()));
    changes.addAll(keepOwner());
    return changes;
  }

  /// A claim with placeholders, or for an anonymous volume, ends. The scheduler then finds the data
  /// in the node's list of volumes.
  private List<VolumeClaim> renamedClaims(Node node) {
    var claims = new ArrayList<VolumeClaim>();
    for (var claim : node.getVolumeClaimsList()) {
      if (claim.getVolume().equals(from)) {
        claims.add(claim.toBuilder().setVolume(to).build());
      } else {
        var slots =
            claim.getSlotsList().stream()
                .filter(slot -> !VolumeGroup.name(state(), node.getId(), claim, slot).equals(from));
        claims.add(claim.toBuilder().clearSlots().addAllSlots(slots.toList()).build());
      }
    }
    return VolumeClaimPlanner.merged(claims, List.of());
  }

  /// Within a stack, the owner stays final, so that no later stack with a longer name takes over.
  private List<Change> keepOwner() {
    var records = state().objects(Kinds.OWNERSHIP);
    var old = records.get(Owners.VOLUME + from);
    var present = records.get(Owners.VOLUME + to);
    if (old == null
        || old.getProvisional()
        || !old.getStacksList().equals(List.of(newStack()))
        || (present != null && !present.getProvisional())) {
      return List.of();
    }
    var record =
        (present == null ? Ownership.newBuilder().setId(Owners.VOLUME + to) : present.toBuilder())
            .clearProvisional()
            .clearStacks()
            .addAllStacks(old.getStacksList())
            .setExternal(old.getExternal())
            .build();
    return List.of(
        present == null
            ? ChangeSets.create(Kinds.OWNERSHIP, record)
            : ChangeSets.update(Kinds.OWNERSHIP, record));
  }
}
