package dev.skein.manager.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.backup.query.ClusterBackupProblems;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.stack.CopiedServices;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RestoredCopyTest {
  private final World world = new World().cluster(5).featureLevel(FeatureLevels.PROGRAM).nodes("a");

  private ClusterState copy() throws Exception {
    var backup = ClusterBackup.of(world.state(), world.now());
    var request = RestoreRequest.newBuilder().setCopy(true).setDropNodes(true).build();
    var cluster = RestoredState.cluster(backup, request, world.now(), new SecureRandom());
    var self = World.aNode("spare").toBuilder();
    self.getManagerStatusBuilder().setAddr("10.0.0.9:2377");
    return RestoredState.of(backup, request, cluster, self.build());
  }

  private void plan(InMemoryStore store) {
    var dirty = DirtyKeys.everythingIn(store.state());
    var changes = new CopiedServices().plan(store.state(), dirty, world.now()).changes();
    if (!changes.isEmpty()) {
      store.commit(ChangeSets.of(world.now(), changes));
    }
  }

  private static List<String> unstopped(ClusterState state) {
    return state.services().values().stream()
        .filter(service -> !service.getStopped())
        .map(service -> service.getSpec().getName())
        .toList();
  }

  private List<Problem> problems(ClusterState state) {
    return ClusterBackupProblems.of(new Observation(state, Map.of(), List.of(), world.now()));
  }

  @Test
  void aCopyStartsStoppedAndLaterStartsWhatRanInTheOriginal() throws Exception {
    world.create(World.replicated("web", 2)).create(World.replicated("retired", 1)).work();
    world.change(ChangeSets.update(world.service("retired").toBuilder().setStopped(true).build()));
    var store = new InMemoryStore(copy());

    plan(store);
    assertThat(unstopped(store.state())).isEmpty();
    assertThat(problems(store.state())).singleElement().asString().contains("--end-copy");

    var end = UpdateClusterRequest.newBuilder().setEndCopy(true);
    end.setVersion(store.state().clusterOrEmpty().getVersion());
    var admitted =
        new Admission(List::of, new SecureRandom())
            .admit(store.state(), new Mutation.UpdateCluster(end.build(), world.now()));
    store.commit(ChangeSets.of(world.now(), admitted.changes()));
    plan(store);

    assertThat(unstopped(store.state())).containsExactly("web");
    assertThat(problems(store.state())).isEmpty();
    assertThat(store.state().clusterOrEmpty().getRestoration().getStoppedServiceIdsList())
        .isEmpty();
  }

  @Test
  void aCopyContinuesNoDeployment() throws Exception {
    var stack = Stack.newBuilder().setId("s");
    stack.getSpecBuilder().setName("shop");
    stack.getExpiryBuilder().getAtBuilder().setSeconds(1);
    stack.addRevisionsBuilder().setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYING);
    world.change(ChangeSets.create(Kinds.STACK, stack.build()));

    assertThat(copy().objects(Kinds.STACK).values()).hasSize(1).noneMatch(Stacks::isDeploying);
  }
}
