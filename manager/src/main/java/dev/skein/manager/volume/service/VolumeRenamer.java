package dev.skein.manager.volume.service;

import dev.skein.common.time.Wait;
import dev.skein.manager.access.write.VolumeRights;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.DeletedVolumes;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RenameVolumeRequest;
import dev.skein.proto.v1.RenamedVolume;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/// Renames a volume in three steps: the state keeps tasks from both names, each node renames its
/// directory, and the state's records follow. Whatever interrupts this, no task starts on an empty
/// volume, and the same request completes the rename. Calls block.
record VolumeRenamer(
    ClusterStore store, MutationExecutor mutations, VolumeQueries questions, InstantSource clock) {
  private static final Duration NODE_TIMEOUT = Duration.ofSeconds(30);

  private interface Rules {
    List<Change> changes(RenameRules rules) throws Rejection;
  }

  private record Step(RenameRules asked, Rules rules) implements Mutation.ForDeployers {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var rights = new VolumeRights(asked.rights().user(), state);
      var changes = rules.changes(new RenameRules(rights, asked.from(), asked.to()));
      return new AdmissionResult(asked.to(), changes, List.of());
    }

    @Override
    public boolean isReviewed() {
      return true;
    }
  }

  RenamedVolume rename(RenameVolumeRequest request) throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    var state = UnaryResponse.await(store.read());
    var from = request.getName();
    var to = request.getNewName();
    var rules = new RenameRules(new VolumeRights(Principals.CURRENT.get(), state), from, to);
    rules.checkNames();
    var found = questions.inventories(state.nodes().values(), List.of(), VolumeFinder.PATIENCE);
    var holders = rules.holders(found);
    var _ = mutations.commit(new Step(rules, each -> each.begin(clock.instant())));
    var answer = RenamedVolume.newBuilder();
    try {
      for (var node : holders) {
        var inventory = Objects.requireNonNull(found.byNode().get(node.getId()));
        if (VolumeFinder.stored(inventory, from) != null) {
          var question = VolumeQuestion.newBuilder();
          question.getRenameBuilder().setFrom(from).setTo(to).setStack(rules.newStack());
          var _ = questions.ask(node, question, NODE_TIMEOUT);
        }
        answer.addNodes(NodeNames.of(node));
      }
      awaitLists(holders, from, to);
    } catch (Rejection failed) {
      throw Rejection.precondition(
          "%1$s. No task starts with the volume until you repeat the command, or undo it with"
              + " \"skein volume rename %3$s %2$s\"",
          failed.getMessage(), from, to);
    }
    var _ = mutations.commit(new Step(rules, each -> each.finish(clock.instant())));
    rules
        .users(List.of(from), false)
        .forEach(it -> answer.addWaitingServices(it.getSpec().getName()));
    return answer.addAllWarnings(leftovers(rules, holders, found)).build();
  }

  /// The scheduler and the review go by the lists that the nodes report.
  private void awaitLists(List<Node> holders, String from, String to) throws Rejection {
    var isListed =
        Wait.upTo(NODE_TIMEOUT)
            .every(Duration.ofMillis(50))
            .until(() ->
                holders.stream()
                    .flatMap(node -> Stream.ofNullable(store.state().node(node.getId())))
                    .noneMatch(node -> DeletedVolumes.isListed(node, from)));
    if (!isListed) {
      throw Rejection.precondition("the nodes have not reported the volume %s in time", to);
    }
  }

  private static List<String> leftovers(
      RenameRules rules, List<Node> holders, VolumeQueries.Inventories found) {
    var state = rules.rights().state();
    var from = rules.from();
    var warnings = new ArrayList<String>();
    if (state.objects(Kinds.VOLUME_JOB).values().stream()
        .flatMap(job -> job.getSnapshotsList().stream())
        .anyMatch(snapshot -> snapshot.getVolume().equals(from))) {
      warnings.add(
          "earlier backups keep the name %1$s, and no retention deletes them. To restore one, run \"skein volume restore %1$s --as %2$s --overwrite\""
              .formatted(from, rules.to()));
    }
    if (holders.stream().anyMatch(it -> !VolumeStandbys.of(state, it.getId(), from).isEmpty())) {
      warnings.add("the standby has ended. A new one begins when the service runs again");
    }
    if (found.byNode().values().stream()
        .anyMatch(inventory ->
            inventory.getRetiredList().stream().anyMatch(it -> it.getName().equals(from))
                || inventory.getCheckpointsList().stream()
                    .anyMatch(it -> it.getVolumesList().contains(from)))) {
      warnings.add(
          "checkpoints and retained copies keep the name %s until they expire. \"skein volume recover\" makes a volume of one"
              .formatted(from));
    }
    return warnings;
  }
}
