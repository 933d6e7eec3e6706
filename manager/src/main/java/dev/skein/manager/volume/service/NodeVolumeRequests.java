package dev.skein.manager.volume.service;

import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeVolumeRef;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.VolumeUser;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.List;

/// Inspects and removes a volume of any node, with the checks of that node's own API. Calls block.
record NodeVolumeRequests(ClusterState state, VolumeQueries questions) {
  Volume inspect(NodeVolumeRef ref) throws Rejection, InterruptedException {
    var node = findNode(ref);
    requireVolume(node, ref.getName());
    var question = VolumeQuestion.newBuilder().setInspect(ref.getName());
    return questions.ask(node, question, VolumeFinder.PATIENCE).getVolume();
  }

  void remove(NodeVolumeRef ref, Duration timeout) throws Rejection, InterruptedException {
    var node = findNode(ref);
    if (ref.getForce() && !hasVolume(node, ref.getName())) {
      return;
    }
    requireVolume(node, ref.getName());
    var users =
        VolumeReferences.of(state, node, List.of(ref.getName())).getUsersList().stream()
            .filter(user -> !user.getStale())
            .map(VolumeUser::getUser)
            .toList();
    if (!users.isEmpty() && !ref.getIgnoreServices()) {
      throw Rejection.precondition(
          "remove %1$s: volume is in use by %2$s; to delete its data, remove the service, or scale"
              + " it to 0 and run \"skein volume rm --ignore-services --node %3$s %1$s\"",
          ref.getName(), String.join(", ", users), NodeNames.of(node));
    }
    var _ = questions.ask(node, VolumeQuestion.newBuilder().setRemove(ref.getName()), timeout);
  }

  private Node findNode(NodeVolumeRef ref) throws Rejection {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    return ObjectLookup.node(state, ref.getNode());
  }

  private void requireVolume(Node node, String name) throws Rejection, InterruptedException {
    if (!hasVolume(node, name)) {
      throw Rejection.notFound("no such volume on node %s: %s", NodeNames.of(node), name);
    }
  }

  private boolean hasVolume(Node node, String name) throws Rejection, InterruptedException {
    var question = VolumeQuestion.newBuilder();
    question.getInventoryBuilder().setNamesOnly(true);
    var inventory = questions.ask(node, question, VolumeFinder.PATIENCE).getInventory();
    return VolumeFinder.stored(inventory, name) != null;
  }
}
