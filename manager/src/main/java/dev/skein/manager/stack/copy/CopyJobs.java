package dev.skein.manager.stack.copy;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.copy.TargetGroups.Group;
import dev.skein.manager.stack.copy.VolumeMatcher.Match;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeClaimPlanner;
import dev.skein.manager.volume.session.VolumeQueries.Inventories;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodeStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.CopiedVolume;
import dev.skein.proto.v1.DataFrom;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackCopy;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/// Drafts the volume jobs of a copy: a checkpoint on each of the source's nodes, unless the data
/// comes from backups, and restores that give the data the copy's names.
public final class CopyJobs {
  private final ClusterState state;
  private final StackKeys keys;
  private final DataFrom from;
  private final VolumeMatcher matcher;
  private final UnaryOperator<String> ids;
  private final CopyPlacement placement;
  private final Map<String, VolumeJob.Builder> checkpoints = new TreeMap<>();
  private final Map<String, VolumeJob.Builder> restores = new TreeMap<>();
  private final List<CopiedVolume> volumes = new ArrayList<>();

  /// @param deployed the state as it will be after the deployment
  /// @param ids gives the same id whenever it gets the same key
  public CopyJobs(
      ClusterState state,
      ClusterState deployed,
      StackKeys keys,
      DataFrom from,
      VolumeMatcher matcher,
      Inventories inventories,
      UnaryOperator<String> ids)
      throws Rejection {
    this.state = state;
    this.keys = keys;
    this.from = from;
    this.matcher = matcher;
    this.ids = ids;
    this.placement = new CopyPlacement(deployed, inventories);
    var byGroup = new LinkedHashMap<Group, List<Match>>();
    // Groups that have a node already go first, so that no other takes their place.
    matcher.matches().stream()
        .sorted(Comparator.comparing(each -> each.group().home().isEmpty()))
        .forEach(each -> byGroup.computeIfAbsent(each.group(), _ -> new ArrayList<>()).add(each));
    for (var group : byGroup.entrySet()) {
      var nodeId = placement.place(group.getKey(), group.getValue());
      for (var match : group.getValue()) {
        requireUnshared(match.name(), nodeId);
        add(match, nodeId);
      }
    }
  }

  private void requireUnshared(String name, String nodeId) throws Rejection {
    var group = VolumeGroup.of(state, nodeId, name);
    for (var claim : group.claims()) {
      var service = state.serviceByName(claim.getService());
      if (service != null
          && !Stacks.owner(service.getSpec()).equals(keys.target())
          && claim.getSlotsList().stream()
              .anyMatch(slot -> VolumeGroup.name(state, nodeId, claim, slot).equals(name))) {
        throw Rejection.precondition(
            "a service outside stack %s uses volume %s, so the copy can't replace it: give the"
                + " stack a volume of its own",
            keys.target(), name);
      }
    }
  }

  private void add(Match match, String nodeId) throws Rejection {
    var source = match.source();
    var volume =
        CopiedVolume.newBuilder()
            .setSource(source.name())
            .setTarget(match.name())
            .setNode(VolumeJobs.nodeName(state, nodeId))
            .setBytes(placement.bytes(source))
            .setReplaces(placement.find(nodeId, match.name()) != null);
    VolumeJob.Builder job;
    if (from.hasTime()) {
      var snapshot = SourceVolumes.choose(source, matcher.copied(), from.getTime());
      job = restore(match, nodeId, snapshot.getRepository());
      job.getBackupBuilder().setRepository(snapshot.getRepository());
      // A restore puts each snapshot into the volume that it names.
      job.addSnapshotsBuilder()
          .setId(snapshot.getId())
          .setVolume(match.name())
          .setTime(snapshot.getTime())
          .setNode(snapshot.getNode())
          .setRepository(snapshot.getRepository());
      volume.setSourceNode(snapshot.getNode()).setTime(snapshot.getTime());
    } else {
      var checkpoint = checkpoint(source);
      job = restore(match, nodeId, checkpoint.getId());
      job.setCheckpointId(checkpoint.getId())
          .setCheckpointName(checkpoint.getCheckpointName())
          .setCheckpointNodeId(source.nodeId());
      volume.setSourceNode(VolumeJobs.nodeName(state, source.nodeId()));
    }
    var claims = match.uses().stream().map(TargetGroups.Use::claim).toList();
    var merged = VolumeClaimPlanner.merged(job.getClaimsList(), claims);
    job.addVolumes(match.name()).putCopyOf(match.name(), source.name());
    job.clearClaims().addAllClaims(merged);
    volumes.add(volume.build());
  }

  private VolumeJob.Builder restore(Match match, String nodeId, String origin) {
    var disk =
        disk(match.uses().stream().map(TargetGroups.Use::spec), match.uses().getFirst().source());
    var key = String.join(" ", "restore", nodeId, match.group().volumes().getFirst(), origin, disk);
    return restores.computeIfAbsent(
        key,
        _ ->
            VolumeJob.newBuilder()
                .setId(ids.apply(key))
                .setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE)
                .setOrigin(StackCopies.ORIGIN)
                .setTargetNodeId(nodeId)
                .setDisk(disk));
  }

  private static String disk(Stream<ServiceSpec> specs, String source) {
    return specs
        .flatMap(spec -> spec.getTaskTemplate().getContainerSpec().getMountsList().stream())
        .filter(mount -> mount.getSource().equals(source))
        .map(mount -> Mounts.disk(mount.getVolumeOptions().getLabelsMap()))
        .max(Comparator.naturalOrder())
        .orElse("");
  }

  /// One checkpoint holds a node's volumes at one time, but only those of one disk. Each VM's disks
  /// need their own.
  private VolumeJob.Builder checkpoint(SourceVolume source) throws Rejection {
    var node = state.node(source.nodeId());
    var name = VolumeJobs.nodeName(state, source.nodeId());
    if (node == null || NodeStates.isDown(node)) {
      throw Rejection.precondition(
          "node %s, which has volume %s, is down: copy the last backup with --data-from %s@0s",
          name, source.name(), keys.source());
    } else if (FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      throw Rejection.precondition(
          "node %s, which has volume %s, runs an earlier release: finish the upgrade first",
          name, source.name());
    }
    var group = VolumeGroup.of(state, node.getId(), source.name());
    var hasVm =
        group.claims().stream()
            .flatMap(claim -> Stream.ofNullable(state.serviceByName(claim.getService())))
            .anyMatch(service -> Vms.isVm(service.getSpec().getTaskTemplate()));
    var key =
        String.join(
            " ",
            "checkpoint",
            node.getId(),
            group.disk(state),
            hasVm ? group.volumes().getFirst() : "");
    var job =
        checkpoints.computeIfAbsent(
            key,
            _ ->
                VolumeJob.newBuilder()
                    .setId(ids.apply(key))
                    .setType(VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT)
                    .setOrigin(StackCopies.ORIGIN)
                    .setCheckpointName(StackCopies.CHECKPOINT_PREFIX + keys.target())
                    .setSourceNodeId(node.getId()));
    var names = new TreeSet<>(job.getVolumesList());
    if (names.add(source.name())) {
      var claims = VolumeClaimPlanner.merged(job.getClaimsList(), source.claims());
      job.clearVolumes().addAllVolumes(names).clearClaims().addAllClaims(claims);
    }
    return job;
  }

  /// Adds the drafts to a revision's copy.
  public void addTo(StackCopy.Builder copy) {
    checkpoints.values().forEach(copy::addCheckpoints);
    for (var job : restores.values()) {
      var sorted = job.getVolumesList().stream().sorted().toList();
      copy.addRestores(job.clone().clearVolumes().addAllVolumes(sorted));
    }
  }

  /// Returns what is copied, for the user.
  public List<CopiedVolume> volumes() {
    return volumes;
  }

  /// Returns the volumes of a stored copy, with the times that are known so far.
  public static List<CopiedVolume> describe(ClusterState state, StackCopy copy) {
    var described = new ArrayList<CopiedVolume>();
    for (var job : copy.getRestoresList()) {
      for (var name : job.getVolumesList()) {
        var volume =
            CopiedVolume.newBuilder()
                .setSource(job.getCopyOfOrDefault(name, ""))
                .setTarget(name)
                .setNode(VolumeJobs.nodeName(state, job.getTargetNodeId()));
        if (job.hasDataTime()) {
          volume.setTime(job.getDataTime());
        }
        if (!job.getCheckpointNodeId().isEmpty()) {
          volume.setSourceNode(VolumeJobs.nodeName(state, job.getCheckpointNodeId()));
        }
        job.getSnapshotsList().stream()
            .filter(snapshot -> snapshot.getVolume().equals(name))
            .forEach(
                snapshot -> volume.setTime(snapshot.getTime()).setSourceNode(snapshot.getNode()));
        described.add(volume.build());
      }
    }
    described.sort(Comparator.comparing(CopiedVolume::getTarget));
    return described;
  }
}
