package dev.skein.manager.volume.service;

import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.query.ExecTarget;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.state.KeptDisks;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ClusterVolumeQuery;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RevertVolumeRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VmExportRequest;
import dev.skein.proto.v1.VmExportSource;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Finds the node and the disks of a machine that is to be exported, and checks the caller's
/// rights.
record VmExportLocator(ClusterState state, Principal principal, VolumeQueries questions) {
  CopyRequest locate(VmExportRequest request) throws Rejection, InterruptedException {
    var scope = ReadScope.of(principal, state);
    var ref = request.getReplica();
    var task = running(scope, ref);
    var words = ref.split("\\.(?=[0-9]{1,9}$)", 2);
    var service = ObjectLookup.service(scope, task != null ? task.getServiceId() : words[0]);
    var slot = task != null ? task.getSlot() : words.length > 1 ? Integer.parseInt(words[1]) : 1;
    var name = service.getSpec().getName() + "." + slot;
    var live = request.getCheckpoint().isEmpty() ? task : null;
    var spec =
        live != null
            ? SpecRevisions.template(service, live.getSpecVersion())
            : service.getSpec().getTaskTemplate();
    if (live != null ? live.getKeepsDisk() : KeptDisks.keepsByDefault(service)) {
      spec = KeptDisks.withDefaultDisk(service, spec);
    }
    var root = Vms.keptVolume(spec.getContainerSpec());
    if (!Vms.isVm(spec)) {
      throw precondition("%s is no virtual machine: copy its files with \"skein cp\"", ref);
    } else if (live == null && root.isEmpty()) {
      throw precondition("%s keeps no disk, so it can be exported only while it runs", ref);
    }

    var source = VmExportSource.newBuilder().setName(name);
    source.setImage(spec.getContainerSpec().getImage());
    source.setHardware(spec.getVm().toBuilder().clearSshKeys().clearUserData().clearArguments());
    String node;
    if (live != null) {
      source.setTaskId(live.getId());
      node = live.getNodeId();
    } else if (!request.getCheckpoint().isEmpty()) {
      var checkpoint = checkpoint(name, request.getCheckpoint());
      source.setCheckpointId(checkpoint.getId());
      node = checkpoint.getNodeId();
    } else {
      node = holder(service, slot, name);
    }
    var rights = new DeployerRights(principal, state, state);
    for (var mount : Discs.others(spec.getContainerSpec())) {
      var claim = VolumeClaim.newBuilder().setService(service.getSpec().getName());
      var volume = VolumeGroup.name(state, node, claim.setVolume(mount.getSource()).build(), slot);
      source.addMounts(mount.toBuilder().setSource(volume));
      if (DeployerRights.limits(principal)) {
        rights.requireOwnVolume(volume);
      }
    }
    if (DeployerRights.limits(principal)) {
      rights.requireUnprivileged(service, "you can't export it");
    }
    var located = CopyRequest.newBuilder().setNode(node).setVolume(name);
    return located.setExport(request.toBuilder().setSource(source)).build();
  }

  private static @Nullable Task running(ReadScope scope, String ref) {
    try {
      return ExecTarget.find(scope, ref);
    } catch (Rejection _) {
      // The lookup of the service tells a stopped machine from an unknown one.
      return null;
    }
  }

  private String holder(Service service, int slot, String name) throws Rejection {
    // Replicas may share a volume's name. Only the first gets a volume that no replica has had.
    var named = KeptDisks.holders(state, service, slot);
    var own = named.stream().filter(node -> KeptDisks.claims(node, service, slot)).toList();
    var holders = own.isEmpty() && slot == 1 ? named : own;
    if (holders.size() != 1) {
      throw precondition(
          "%s does not run, and %s its disk: see \"skein volume ls --cluster\"",
          name, holders.isEmpty() ? "no node has" : "several nodes have");
    }
    return holders.getFirst().getId();
  }

  private VolumeCheckpoint checkpoint(String replica, String ref)
      throws Rejection, InterruptedException {
    var nodes = List.copyOf(state.nodes().values());
    var found = questions.inventories(nodes, List.of(), VolumeFinder.PATIENCE);
    var query = ClusterVolumeQuery.newBuilder().setName(replica).build();
    var wanted = RevertVolumeRequest.newBuilder().setName(replica).addCheckpoints(ref).build();
    return CheckpointRequests.choose(CheckpointRequests.list(state, found, query), wanted)
        .getFirst();
  }
}
