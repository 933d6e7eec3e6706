package dev.skein.manager.volume.backup;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.time.Times;
import dev.skein.manager.access.write.VolumeRights;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.GeneratedSecrets;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.service.VolumeFinder;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.manager.volume.state.OutsideMount;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeRenames;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The jobs for one request to restore. Made for one state; does no I/O.
final class RestorePlan {
  private static final VolumeJobType RESTORE = VolumeJobType.VOLUME_JOB_TYPE_RESTORE;
  private static final int REASONS_MAX = 5;

  final List<VolumeJob> jobs = new ArrayList<>();

  /// The backups that were under way on a lost node, as failed. If it returned and completed one,
  /// the abandoned data would become the latest snapshot.
  final List<VolumeJob> abandoned = new ArrayList<>();

  final List<String> warnings = new ArrayList<>();

  /// What needs the user's consent.
  final List<Loss> losses = new ArrayList<>();

  /// A sentence for each group of a lost node that can't be restored.
  final List<String> problems = new ArrayList<>();

  private final ClusterState state;
  private final VolumeRights rights;
  private final RestoreVolumeRequest request;
  private final SnapshotSelector snapshots;
  private final Inventories inventories;
  private final Supplier<String> ids;
  private final VolumeJobRules rules;
  private final Instant now;
  private final boolean mayOmitData;

  /// @param found the newest first
  /// @param acceptsDataLoss whether a replica may start without a volume that its backup lacks
  RestorePlan(
      VolumeRights rights,
      RestoreVolumeRequest request,
      List<VolumeSnapshot> found,
      Inventories inventories,
      boolean acceptsDataLoss,
      Supplier<String> ids,
      Instant now)
      throws Rejection {
    this.state = rights.state();
    this.rights = rights;
    this.request = request;
    this.snapshots =
        new SnapshotSelector(
            state,
            request.getName().isEmpty() ? VolumeRenames.withPresentNames(state, found) : found);
    this.inventories = inventories;
    this.ids = ids;
    this.now = now;
    this.mayOmitData = acceptsDataLoss || !ChangeReview.canRefuse(state);
    this.rules = new VolumeJobRules(state, now);
    var to = request.getTo().isEmpty() ? null : ObjectLookup.node(state, request.getTo());
    if (request.getName().isEmpty()) {
      restoreLost(to);
    } else {
      restoreNamed(to);
    }
  }

  /// The names of the volumes whose snapshots may be needed. Refuses a wrong request before any
  /// repository is opened.
  static List<String> check(ClusterState state, RestoreVolumeRequest request) throws Rejection {
    var isLost = request.getAllLost() || !request.getLostNode().isEmpty();
    if (isLost != request.getName().isEmpty()
        || (request.getAllLost() && !request.getLostNode().isEmpty())) {
      throw invalid("name one of: a volume, a node with --lost, or --all-lost");
    }
    if (isLost && !(request.getSnapshot() + request.getAs()).isEmpty()) {
      throw invalid("--snapshot and --as are for one volume: give its name");
    }
    var _ = RestorePathRules.of(request);
    if (!request.getAs().isEmpty() && !Mounts.isName(request.getAs())) {
      throw invalid(
          "invalid volume name '%s': use 1 to 255 of a-z, A-Z, 0-9, '-', '_' and '.', with a letter"
              + " or digit first",
          request.getAs());
    }
    var groups =
        isLost
            ? lostGroups(state, request).stream()
            : VolumeClaimHolders.of(state).stream()
                .map(node -> VolumeGroup.of(state, node.getId(), request.getName()));
    return groups
        .flatMap(group -> group.volumes().stream())
        .flatMap(name -> Stream.concat(Stream.of(name), VolumeRenames.formerNames(state, name)))
        .distinct()
        .toList();
  }

  /// The groups whose replicas wait for the lost node of the request, or else for any.
  private static List<VolumeGroup> lostGroups(ClusterState state, RestoreVolumeRequest request)
      throws Rejection {
    return lostNodes(state, request).stream()
        .flatMap(node -> VolumeGroup.allOn(state, node.getId()).stream())
        .filter(group -> !VolumeBackupStates.users(state, group).isEmpty())
        .toList();
  }

  private static List<Node> lostNodes(ClusterState state, RestoreVolumeRequest request)
      throws Rejection {
    var ref = request.getLostNode();
    var lost = VolumeClaimHolders.of(state).stream().filter(NodeStates::isDown).toList();
    if (!ref.isEmpty()) {
      // A new machine may have the name of the one that it replaces.
      lost =
          lost.stream()
              .filter(it -> it.getId().equals(ref) || NodeNames.of(it).equalsIgnoreCase(ref))
              .toList();
      lost = lost.isEmpty() ? List.of(ObjectLookup.node(state, ref)) : lost;
      if (!NodeStates.isDown(lost.getFirst())) {
        throw precondition(
            "node %s is not down: use \"skein volume move\" while it works, or \"skein node rm"
                + " --force\" first if it is gone",
            ref);
      }
    }
    return lost;
  }

  private void restoreLost(@Nullable Node to) throws Rejection {
    for (var group : lostGroups(state, request)) {
      if (!rights.mayRestore(group)) {
        continue;
      }
      try {
        warnings.addAll(standby(group));
        var chosen = snapshots.ofGroup(group, null);
        begin(group, to, chosen, group.volumes());
        warnings.addAll(snapshots.warnings(chosen.getFirst()));
      } catch (Rejection refused) {
        problems.add(
            "%s must keep waiting for node %s: %s"
                .formatted(replicas(group), name(group.nodeId()), refused.getMessage()));
      }
    }
    // Only an admin can restore a path.
    for (var node : rights.isLimited() ? List.<Node>of() : lostNodes(state, request)) {
      node.getVolumeClaimsList().forEach(claim -> notePath(node, claim));
    }
  }

  /// A restore writes to no path, so the user must hear of each that a lost replica wrote to.
  private void notePath(Node lost, VolumeClaim claim) {
    var service = state.serviceByName(claim.getService());
    if (service == null) {
      return;
    }
    for (var mount : OutsideMount.of(service.getSpec())) {
      if (!mount.path().equals(claim.getVolume())) {
        continue;
      }
      for (var slot : claim.getSlotsList()) {
        var start =
            "%s.%d had data in %s of node %s"
                .formatted(claim.getService(), slot, mount.describe(), NodeNames.of(lost));
        if (OutsideMount.isIncluded(service.getSpec(), mount.target())) {
          var named = claim.toBuilder().setVolume(mount.source()).build();
          problems.add(
              "%s, and a restore writes to no path: run \"skein volume restore %s --to NODE\", and mount that volume in its place"
                  .formatted(start, VolumeGroup.name(state, lost.getId(), named, slot)));
        } else {
          warnings.add(start + ", which its backups do not include");
        }
      }
    }
  }

  /// Names the complete standby of a lost group, whose data is usually newer than any backup.
  private List<String> standby(VolumeGroup group) {
    var volume = group.volumes().getFirst();
    var standby = VolumeStandbys.best(state, group.nodeId(), volume);
    return standby == null || !standby.hasRound()
        ? List.of()
        : List.of(
            "node %s has a standby of volume %s from %s: \"skein volume failover %s\" uses it in place of a backup"
                .formatted(
                    name(standby.getTargetNodeId()),
                    volume,
                    Times.instant(standby.getRound().getInstant()).truncatedTo(ChronoUnit.SECONDS),
                    volume));
  }

  private void restoreNamed(@Nullable Node given) throws Rejection {
    var id = request.getSnapshot().equals("latest") ? "" : request.getSnapshot();
    var snapshot =
        id.isEmpty()
            ? snapshots.latest(request.getName(), this::isInUse)
            : snapshots.named(request.getName(), id);
    if (id.isEmpty()) {
      warnings.addAll(snapshots.warnings(snapshot));
    }
    var isCopy = !request.getAs().isEmpty();
    var name = isCopy ? request.getAs() : request.getName();
    var claims = isCopy ? List.<VolumeClaim>of() : snapshot.getClaimsList();
    var homes = isCopy ? List.<VolumeGroup>of() : homes(snapshot);
    if (homes.isEmpty() && claims.isEmpty()) {
      homes = VolumeFinder.findInUse(state, name);
    }
    if (homes.isEmpty()) {
      restoreUnclaimed(snapshot, name, claims, given != null ? given : holder(name, claims));
      return;
    }
    var home = chooseHome(homes, name, given);
    var names = List.of(name);
    rights.requireUsers(home.nodeId(), names);
    var source = state.node(home.nodeId());
    if (source == null || NodeStates.isDown(source)) {
      if (source != null && !request.getOverwrite()) {
        throw precondition(
            "node %s has volume %s, and is down. If it is lost, run \"skein volume restore --lost"
                + " %s\", or add --overwrite for this volume alone",
            NodeNames.of(source), name, NodeNames.of(source));
      }
      if (isCopy && home.volumes().size() > 1) {
        throw precondition(
            "%s uses the volumes %s together, and their node is down: first run \"skein volume"
                + " restore --lost %s\"",
            replicas(home), String.join(", ", home.volumes()), name(home.nodeId()));
      }
      warnings.addAll(standby(home));
      var chosen = isCopy ? List.of(snapshot) : snapshots.ofGroup(home, snapshot);
      begin(home, given, chosen, home.volumes());
    } else if (given == null || given.equals(source)) {
      var own = claims.isEmpty() ? claims : VolumeBackupStates.claimsOf(state, home, name);
      restoreOn(source, snapshot, name, own);
    } else if (home.volumes().size() > 1) {
      throw precondition(
          "%s uses the volumes %s together: restore %s where it is, and move them afterwards",
          replicas(home), String.join(", ", home.volumes()), name);
    } else {
      requireOverwrite(source, name);
      begin(home, given, List.of(snapshot), names);
    }
  }

  private VolumeGroup chooseHome(List<VolumeGroup> homes, String name, @Nullable Node given)
      throws Rejection {
    return homes.stream()
        .filter(each -> homes.size() == 1 || (given != null && given.getId().equals(each.nodeId())))
        .findFirst()
        .orElseThrow(() -> ambiguous(name, homes.stream().map(VolumeGroup::nodeId).toList()));
  }

  private Rejection ambiguous(String volume, List<String> nodeIds) {
    return invalid(
        "the nodes %s each have a volume %s: choose one with --to",
        nodeIds.stream().map(this::name).sorted().collect(Collectors.joining(", ")), volume);
  }

  /// Returns the node of the volume that the name means, or null if the snapshot decides.
  private @Nullable Node holder(String name, List<VolumeClaim> claims) throws Rejection {
    List<String> nodeIds;
    if (!request.getAs().isEmpty()) {
      nodeIds =
          inventories.byNode().entrySet().stream()
              .filter(each -> VolumeFinder.stored(each.getValue(), name) != null)
              .map(Map.Entry::getKey)
              .toList();
    } else if (claims.stream().allMatch(it -> state.serviceByName(it.getService()) == null)) {
      nodeIds = VolumeFinder.findInUse(state, name).stream().map(VolumeGroup::nodeId).toList();
    } else {
      return null;
    }
    if (nodeIds.size() > 1) {
      throw ambiguous(name, nodeIds);
    }
    return nodeIds.isEmpty() ? null : state.node(nodeIds.getFirst());
  }

  /// The groups that have the snapshot's volume for one of its replicas.
  private List<VolumeGroup> homes(VolumeSnapshot snapshot) {
    return VolumeClaimHolders.of(state).stream()
        .map(node -> VolumeGroup.of(state, node.getId(), snapshot.getVolume()))
        .filter(group ->
            shares(VolumeBackupStates.claimsOf(state, group, snapshot.getVolume()), snapshot))
        .toList();
  }

  private boolean isInUse(VolumeSnapshot snapshot) {
    return homes(snapshot).stream()
        .anyMatch(home -> !VolumeBackupStates.users(state, home).isEmpty());
  }

  private static boolean shares(List<VolumeClaim> claims, VolumeSnapshot snapshot) {
    return !Collections.disjoint(VolumeGroup.replicas(claims), snapshot.getReplicasList());
  }

  /// Restores a volume that no node has for the snapshot's replicas.
  ///
  /// @param claims make the replicas start where the volume is, once they exist
  private void restoreUnclaimed(
      VolumeSnapshot snapshot, String name, List<VolumeClaim> claims, @Nullable Node given)
      throws Rejection {
    // All volumes of a replica must be on one node.
    var others =
        Stream.concat(
                VolumeClaimHolders.of(state).stream()
                    .filter(node -> shares(node.getVolumeClaimsList(), snapshot))
                    .map(Node::getId),
                VolumeJobs.unfinished(state).stream()
                    .filter(
                        job -> job.getType() == RESTORE && shares(job.getClaimsList(), snapshot))
                    .map(VolumeJob::getTargetNodeId))
            .findFirst()
            .orElse("");
    var target = given != null ? given : ready(others, snapshot.getNode());
    if (!claims.isEmpty()
        && !others.isEmpty()
        && (target == null || !target.getId().equals(others))) {
      throw precondition(
          "%s has other volumes on node %s: restore this one there, or under another name with"
              + " --as",
          String.join(", ", snapshot.getReplicasList()), name(others));
    }
    if (target == null) {
      begin(nowhere(name, claims), null, List.of(snapshot), List.of(name));
    } else {
      restoreOn(target, snapshot, name, claims);
    }
  }

  /// The ready node with this id, or else that with this name.
  private @Nullable Node ready(String id, String name) {
    return state.nodes().values().stream()
        .filter(node -> inventories.byNode().containsKey(node.getId()))
        .filter(node -> id.isEmpty() ? NodeNames.of(node).equals(name) : node.getId().equals(id))
        .findFirst()
        .orElse(null);
  }

  /// Restores a volume on a node, in the place of the one that it may have.
  private void restoreOn(Node node, VolumeSnapshot snapshot, String name, List<VolumeClaim> claims)
      throws Rejection {
    rights.requireUsers(node.getId(), List.of(name));
    var group = VolumeGroup.of(state, node.getId(), name);
    if (!claims.isEmpty() && !group.claims().isEmpty() && !shares(group.claims(), snapshot)) {
      throw precondition(
          "the snapshot is of %s, but volume %s on node %s is that of %s: choose another node, or"
              + " give it to that replica with --as %s",
          VolumeGroup.replicas(claims).getFirst(), name, NodeNames.of(node), replicas(group), name);
    }
    var rest = group.volumes().stream().filter(each -> !each.equals(name)).toList();
    if (has(node, List.of(name)) || !group.tasks().isEmpty()) {
      requireOverwrite(node, name);
      if (!rest.isEmpty() && request.getPathsCount() == 0) {
        var loss =
            Losses.of(
                LossType.LOSS_TYPE_DATA,
                name,
                "%s also uses %s, which is not restored and may not match the snapshot",
                replicas(group),
                String.join(", ", rest));
        losses.addAll(ChangeReview.requireConsent(state, List.of(loss)));
      }
      var used = group.claims().isEmpty() ? claims : group.claims();
      group =
          new VolumeGroup(node.getId(), group.volumes(), used, group.tasks(), group.obstacles());
    } else {
      // Without a source, the node refuses a volume that appears meanwhile.
      group = nowhere(name, claims);
    }
    begin(group, node, List.of(snapshot), List.of(name));
  }

  private static VolumeGroup nowhere(String name, List<VolumeClaim> claims) {
    return new VolumeGroup("", List.of(name), claims, List.of(), Map.of());
  }

  private void requireOverwrite(Node node, String name) throws Rejection {
    if (!request.getOverwrite()) {
      throw precondition(
          "node %s has the volume %s: replace %s with --overwrite, which keeps the old data for %d"
              + " days, or restore a copy with --as",
          NodeNames.of(node),
          name,
          request.getPathsCount() == 0 ? "it" : "these paths and restart its tasks",
          VolumeJobs.KEEP_REPLACED.toDays());
    }
  }

  /// A database has its password in its data, and nobody else knows a generated one.
  private void warnOfNewerSecrets(VolumeGroup group, VolumeSnapshot snapshot) {
    for (var service : VolumeBackupStates.users(state, group)) {
      var spec = service.getSpec();
      GeneratedSecrets.neededByCopy(state, Stacks.owner(spec), List.of(spec)).values().stream()
          .filter(secret -> Times.compare(secret.getCreatedAt(), snapshot.getTime()) > 0)
          .map(secret ->
              "generated secret %s is newer than the snapshot: if it is a database's password, set it in the restored database"
                  .formatted(secret.getSpec().getName()))
          .filter(text -> !warnings.contains(text))
          .forEach(warnings::add);
    }
  }

  /// Refuses if the node has not told its volumes.
  private boolean has(Node node, List<String> names) throws Rejection {
    var inventory = inventories.byNode().get(node.getId());
    if (inventory == null) {
      throw precondition(
          "%s",
          inventories
              .problems()
              .getOrDefault(node.getId(), "node %s is not ready".formatted(NodeNames.of(node))));
    }
    return inventory.getVolumesList().stream().anyMatch(each -> names.contains(each.getName()));
  }

  private void begin(
      VolumeGroup group, @Nullable Node given, List<VolumeSnapshot> chosen, List<String> asked)
      throws Rejection {
    var names = new ArrayList<>(asked);
    for (var name : asked) {
      if (asked.size() > chosen.size()
          && chosen.stream().noneMatch(it -> it.getVolume().equals(name))) {
        // Not a loss of the whole request, which would hold up a lost node's other replicas.
        if (!mayOmitData) {
          throw precondition(
              "the backup lacks the anonymous volume %s: to start with an empty one, run \"skein"
                  + " volume restore --lost %s --accept-losses data\"",
              name, name(group.nodeId()));
        }
        names.remove(name);
        warnings.add("the backup lacks the anonymous volume %s, which starts anew".formatted(name));
      }
    }
    var other = VolumeJobs.of(state, group.nodeId(), names);
    if (other != null && other.getType() == RESTORE) {
      throw precondition("%s is under way", VolumeJobs.describe(state, other));
    }
    var source = VolumeClaimHolders.find(state, group.nodeId());
    var heir = source == null ? null : VolumeClaimHolders.heir(state, source);
    if (heir != null) {
      throw precondition("its machine has joined again with the data, as node %s", heir.getId());
    }
    var target = given != null ? given : choose(group);
    if (!target.getId().equals(group.nodeId()) && has(target, names)) {
      throw precondition(
          "node %s has another volume named %s: remove it there, or choose another node",
          NodeNames.of(target), String.join(" or ", names));
    }
    var draft = VolumeJob.newBuilder().setId(ids.get()).setType(RESTORE);
    draft.setTargetNodeId(target.getId()).addAllVolumes(names).addAllSnapshots(chosen);
    if (request.getPathsCount() > 0) {
      RestorePathRules.checkTarget(request, target, has(target, names));
      draft.addAllPaths(RestorePathRules.of(request));
    }
    draft.getBackupBuilder().setRepository(chosen.getFirst().getRepository());
    if (!VolumeJobs.isLost(state, group.nodeId())) {
      draft.setKeepOld(Times.proto(VolumeJobs.KEEP_REPLACED));
    }
    var job = rules.begin(draft, group);
    rights.requireJob(job);
    jobs.add(job);
    if (request.getPathsCount() == 0) {
      warnOfNewerSecrets(group, chosen.getFirst());
    }
    if (other != null && other.getType() == VolumeJobType.VOLUME_JOB_TYPE_BACKUP) {
      abandoned.add(VolumeJobs.failed(other, "node " + name(group.nodeId()) + " was lost", now));
    }
  }

  private Node choose(VolumeGroup group) throws Rejection {
    var best = rules.targets().best(group, RESTORE, node -> unfit(node, group) == null);
    if (best != null) {
      return best;
    }
    throw precondition(
        "no node can take volume %s (%s)",
        String.join(", ", group.volumes()),
        state.nodes().values().stream()
            .filter(node -> !NodeStates.isDown(node))
            .limit(REASONS_MAX)
            .map(node ->
                Stream.of(unfit(node, group), rules.targets().refusal(group, node, RESTORE))
                    .filter(Objects::nonNull)
                    .findFirst()
                    .orElse("it is paused or drained")
                    .transform(reason -> NodeNames.of(node) + ": " + reason))
            .collect(Collectors.joining("; ")));
  }

  private @Nullable String unfit(Node node, VolumeGroup group) {
    try {
      return has(node, group.volumes()) ? "it has a volume of that name" : null;
    } catch (Rejection silent) {
      return "it has not told its volumes";
    }
  }

  private String name(String nodeId) {
    return VolumeJobs.nodeName(state, nodeId);
  }

  private static String replicas(VolumeGroup group) {
    return String.join(", ", VolumeGroup.replicas(group.claims()));
  }
}
