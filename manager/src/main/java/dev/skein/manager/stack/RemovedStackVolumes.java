package dev.skein.manager.stack;

import dev.skein.common.time.Wait;
import dev.skein.manager.access.owner.ServiceNames;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.VolumeReferences;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Removes the volumes of a stack that is gone already, and has no revisions that would name them.
/// A volume goes only if both its label and its owner are the stack, and no service refers to it.
/// Made for one request; blocks.
final class RemovedStackVolumes {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration INTERVAL = Duration.ofMillis(250);

  private final Supplier<ClusterState> states;
  private final VolumeQueries questions;
  private final String stack;
  private final Set<String> warnings = new TreeSet<>();

  /// Why volumes are left after the latest pass.
  private final List<String> problems = new ArrayList<>();

  private boolean hasFound;

  RemovedStackVolumes(Supplier<ClusterState> states, VolumeQueries questions, String stack) {
    this.states = states;
    this.questions = questions;
    this.stack = stack;
  }

  /// @param patience how long the containers of the stack's last tasks may still hold volumes
  DeployStackResponse remove(Duration patience) throws Rejection, InterruptedException {
    // A node doesn't say whether it has removed a volume, so only a pass that finds none is final.
    if (!setAside()) {
      var _ = Wait.upTo(patience).every(INTERVAL).until(this::setAside);
    }
    if (!problems.isEmpty()) {
      throw Rejection.precondition(
          "volumes of stack %s may be left (%s): repeat the command later",
          stack, String.join("; ", problems));
    } else if (!hasFound && warnings.isEmpty()) {
      throw Rejection.notFound("stack %s not found, and no node has a volume of it", stack);
    }
    return DeployStackResponse.newBuilder().addAllWarnings(warnings).build();
  }

  /// Asks the nodes to turn the stack's volumes into retained copies. Returns whether none had any.
  private boolean setAside() throws InterruptedException {
    problems.clear();
    var nodes = states.get().nodes().values();
    var found = questions.inventories(nodes, List.of(), TIMEOUT);
    var isDone = true;
    for (var node : nodes) {
      var inventory = found.byNode().get(node.getId());
      if (inventory == null) {
        if (hasListedAny(node)) {
          problems.add(found.problems().getOrDefault(node.getId(), NodeNames.of(node)));
        }
        continue;
      }
      for (var volume : inventory.getVolumesList()) {
        if (hasPrefix(volume.getName()) && isRemovable(node, volume)) {
          hasFound = true;
          isDone = false;
          problems.add(setAside(node, volume.getName()));
        }
      }
    }
    return isDone;
  }

  /// Returns the reason in case the volume stays.
  private String setAside(Node node, String name) throws InterruptedException {
    try {
      var _ = questions.ask(node, VolumeQuestion.newBuilder().setSetAside(name), TIMEOUT);
      return "volume %s on node %s is in use".formatted(name, NodeNames.of(node));
    } catch (Rejection failed) {
      return failed.getMessage();
    }
  }

  private boolean hasPrefix(String name) {
    return name.startsWith(stack + "_");
  }

  private boolean hasListedAny(Node node) {
    var listed = node.getDescription().getVolumes();
    return Stream.concat(listed.getWithDataList().stream(), listed.getWithoutDataList().stream())
        .anyMatch(this::hasPrefix);
  }

  private boolean isRemovable(Node node, StoredVolume volume) {
    var state = states.get();
    var name = volume.getName();
    if (!new Owners(state, List.of(stack)).ofVolume(name).equals(List.of(stack))) {
      return false;
    }
    var isUnused = VolumeReferences.of(state, node, List.of(name)).getUsersCount() == 0;
    var record = state.objects(Kinds.OWNERSHIP).get(Owners.VOLUME + name);
    if (record != null && record.getExternal()) {
      warnings.add("volume %s stays, because the stack has declared it external".formatted(name));
      return false;
    }
    if (volume.getStack().equals(stack) || isOwnAnonymous(volume)) {
      if (!isUnused) {
        warnings.add("volume %s stays, because a service or a job refers to it".formatted(name));
      }
      return isUnused;
    }
    if (isUnused && volume.getStack().isEmpty()) {
      warnings.add(
          "volume %1$s stays, because it lacks the stack's label: to delete it, run \"skein volume rm --node %2$s %1$s\""
              .formatted(name, NodeNames.of(node)));
    }
    return false;
  }

  /// The volumes that an image declares have no label.
  private boolean isOwnAnonymous(StoredVolume volume) {
    var replica = AnonymousVolumes.parse(volume.getName());
    return volume.getStack().isEmpty()
        && replica != null
        && ServiceNames.isOwn(states.get(), replica.service(), stack);
  }
}
