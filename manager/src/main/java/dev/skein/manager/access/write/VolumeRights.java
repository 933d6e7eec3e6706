package dev.skein.manager.access.write;

import dev.skein.manager.access.owner.ServiceNames;
import dev.skein.manager.access.owner.SnapshotOwners;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.util.List;
import java.util.stream.Stream;

/// Decides which volumes a user may back up, restore and rename, and which of those jobs a deployer
/// sees. An admin passes every check. Pure.
public record VolumeRights(Principal user, ClusterState state) {
  public boolean isLimited() {
    return DeployerRights.limits(user);
  }

  /// Refuses a name that belongs to none of the deployer's stacks. A grant does not suffice.
  public void requireVolume(String name) throws Rejection {
    if (!isLimited()) {
      return;
    }
    var tenant = new Tenant(user, state);
    var denials = new DeployerDenials(tenant, "volume " + name);
    var replica = AnonymousVolumes.parse(name);
    var service = replica == null ? null : state.serviceByName(replica.service());
    boolean isOwn;
    if (replica == null) {
      isOwn =
          Mounts.isName(name)
              && new SpecRights(tenant, state, ServiceSpec.getDefaultInstance(), denials)
                  .isOwnVolume(name);
    } else if (service == null) {
      isOwn =
          Stream.concat(
                  tenant.knownStacks().stream(), Stream.of(replica.service().split("_", 2)[0]))
              .filter(tenant::hasStack)
              .anyMatch(stack -> ServiceNames.isOwn(state, replica.service(), stack));
    } else {
      isOwn = tenant.hasStack(Stacks.owner(Kinds.SERVICE, service));
    }
    if (!isOwn) {
      throw denials.of("it belongs to none of your stacks: use a name that begins with STACK_");
    }
    if (service != null) {
      requireService(service, name);
    }
  }

  /// Refuses a service that uses the volume, if the deployer could not run a command in it.
  public void requireService(Service service, String volume) throws Rejection {
    if (!isLimited()) {
      return;
    }
    var tenant = new Tenant(user, state);
    if (!tenant.hasStack(Stacks.owner(Kinds.SERVICE, service))) {
      throw new DeployerDenials(tenant, "volume " + volume)
          .of("a service outside your stacks uses it, so ask an admin");
    }
    new DeployerRights(user, state, state)
        .requireUnprivileged(service, "only an admin may back up, restore or rename its volumes");
  }

  /// Refuses volumes of a node unless they, and all services that use them, are the deployer's.
  public void requireUsers(String nodeId, List<String> volumes) throws Rejection {
    if (!isLimited()) {
      return;
    }
    var group = VolumeGroup.of(state, nodeId, volumes);
    var services =
        Stream.concat(
            group.claims().stream().map(claim -> state.serviceByName(claim.getService())),
            group.tasks().stream().map(task -> state.service(task.getServiceId())));
    for (var service : services.flatMap(Stream::ofNullable).distinct().toList()) {
      requireService(service, volumes.getFirst());
    }
  }

  /// Refuses a new backup or restore that reads, writes, stops or moves what is not the deployer's.
  public void requireJob(VolumeJob job) throws Rejection {
    if (!isLimited()) {
      return;
    }
    requireUsers(job.getSourceNodeId(), job.getVolumesList());
    requireUsers(job.getTargetNodeId(), job.getVolumesList());
    for (var claim : job.getClaimsList()) {
      var service = state.serviceByName(claim.getService());
      if (service != null) {
        requireService(service, job.getVolumes(0));
      }
    }
    for (var volume : job.getVolumesList()) {
      requireVolume(volume);
    }
    for (var snapshot : job.getSnapshotsList()) {
      requireVolume(snapshot.getVolume());
    }
    if (job.getOutsideCount() > 0) {
      throw Rejection.forbidden("only an admin may back up bind mounts and network shares");
    }
    if (!job.getSourceNodeId().isEmpty()
        && !job.getTargetNodeId().isEmpty()
        && !job.getTargetNodeId().equals(job.getSourceNodeId())
        && !job.getSourceLost()) {
      throw Rejection.forbidden("only an admin may move volumes to another node: leave out --to");
    }
  }

  /// Whether the job is a backup or a restore of only the deployer's own data.
  public boolean sees(VolumeJob job) {
    var tenant = new Tenant(user, state);
    return job.getSnapshotsCount() > 0
        && job.getSnapshotsList().stream()
            .map(it -> it.hasTime() ? it : it.toBuilder().setTime(job.getCreatedAt()).build())
            .allMatch(snapshot -> SnapshotOwners.mayRead(state, user, snapshot))
        && job.getVolumesList().stream().allMatch(name -> passes(() -> requireVolume(name)))
        && job.getClaimsList().stream()
            .flatMap(claim -> Stream.ofNullable(state.serviceByName(claim.getService())))
            .allMatch(service -> tenant.hasStack(Stacks.owner(Kinds.SERVICE, service)));
  }

  /// Whether the user may restore all volumes of a group.
  public boolean mayRestore(VolumeGroup group) {
    return passes(() -> requireUsers(group.nodeId(), group.volumes()))
        && group.volumes().stream().allMatch(name -> passes(() -> requireVolume(name)));
  }

  private interface Rule {
    void check() throws Rejection;
  }

  private static boolean passes(Rule rule) {
    try {
      rule.check();
      return true;
    } catch (Rejection _) {
      return false;
    }
  }
}
