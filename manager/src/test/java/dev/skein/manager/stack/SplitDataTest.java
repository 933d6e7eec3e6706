package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.UpdateServiceRequest;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Services whose replicas have had separate data since an earlier release.
class SplitDataTest extends WriterWorld {
  @Test
  void aServiceFromAnEarlierReleaseKeepsRunningButDoesNotGrow() throws Rejection {
    world.create(writer("web", 4, "data")).passWorking(ofSeconds(10));
    restart("web");
    update("web", WriterWorld::spread);
    restart("web");
    assertThat(nodes("web")).containsExactlyInAnyOrder("a", "a", "b", "b");

    world.update("web", _ -> writer("web", 4, "data")).passWorking(ofSeconds(60));
    update("web", replicas(3));
    assertThatThrownBy(() -> update("web", replicas(4))).hasMessageContaining("--volume-together");
    var rollback = UpdateServiceRequest.newBuilder().setRef("web").setRollback(true).build();
    submit(new Mutation.UpdateService(rollback, world.now()));
    world.passWorking(ofSeconds(60));
    assertThat(nodes("web")).hasSize(4);
  }

  @Test
  void splitDataIsAProblemUntilTheServiceChooses() throws Rejection {
    world.create(writer("web", 2, "data")).passWorking(ofSeconds(10));
    assertThat(splitVolumes())
        .singleElement()
        .asString()
        .contains("on the nodes a, b", "--replicas-max-per-node 1 web", "--volume-together web");

    update("web", spec -> spec.setVolumeTogether(true));
    assertThat(splitVolumes()).singleElement().asString().contains("skein volume abandon web.2");

    update("web", spec -> spread(spec).setVolumeTogether(false));
    assertThat(splitVolumes()).isEmpty();
  }

  private List<String> splitVolumes() {
    return ProblemFinder.ofState(world.state(), world.now()).stream()
        .filter(problem -> problem.getId().equals("volume-split/web"))
        .map(Problem::getText)
        .toList();
  }

  @Test
  void thePrintedRepairJoinsTheReplicas() throws Rejection {
    world.create(writer("web", 2, "data")).passWorking(ofSeconds(10));
    update("web", spec -> spec.setVolumeTogether(true));
    var abandon = UpdateServiceRequest.newBuilder().setRef("web").addAbandonSlots(2).build();
    submit(new Mutation.UpdateService(abandon, world.now()));

    assertThat(splitVolumes()).singleElement().asString().contains("service update --force web");
    restart("web");
    assertThat(nodes("web")).containsExactly("a", "a");
    assertThat(splitVolumes()).isEmpty();
  }

  @Test
  void duringAnUpgradeAReplicaStaysWithItsBindMount() throws Rejection {
    world.featureLevel(Feature.FEATURE_SAFE_DEFAULTS_VALUE - 1);
    world.create(spread(writer("web", 2, "bind"))).passWorking(ofSeconds(10));
    world.update("web", _ -> writer("web", 2, "bind")).passWorking(ofSeconds(10));

    world.fail(world.slot("web", 2)).passWorking(ofSeconds(10));
    assertThat(nodes("web")).containsExactlyInAnyOrder("a", "b");
    restart("web");
    assertThat(nodes("web")).containsExactlyInAnyOrder("a", "b");
  }
}
