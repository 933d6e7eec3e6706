package dev.skein.manager.volume.plan;

import static dev.skein.manager.volume.plan.VolumeWorld.draft;
import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_BACKUP;
import static dev.skein.proto.v1.VolumeJobType.VOLUME_JOB_TYPE_MOVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.GlobalMode;
import dev.skein.proto.v1.Node;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;

class VolumeJobRulesTest {
  private final World world = VolumeWorld.create("z");

  private void move(String id, String volume, String to) throws Rejection {
    VolumeWorld.begin(world, draft(id, VOLUME_JOB_TYPE_MOVE, to), "z", volume);
  }

  @Test
  void aGroupFollowsChainsPlaceholdersAndReplicasThatDoNotRun() {
    world.create(stateful("a", "one", "two")).create(stateful("gone", "two", "three"));
    world.create(stateful("db", "data-{{.Task.Slot}}")).scale("db", 2).work();
    world.removeService("gone").scale("db", 1).work().create(stateful("new", "three")).settle();

    var groups = VolumeGroup.allOn(world.state(), "z");

    assertThat(groups)
        .map(group -> group.volumes() + " " + VolumeGroup.replicas(group.claims()))
        .containsExactly(
            "[data-1] [db.1]", "[data-2] [db.2]", "[one, three, two] [a.1, gone.1, new.1]");
    assertThat(VolumeGroup.of(world.state(), world.slot("a", 1))).isEqualTo(groups.getLast());
    assertThat(VolumeGroup.of(world.state(), "z", "unused").volumes()).containsExactly("unused");
  }

  @Test
  void someGroupsCanBeBackedUpButNotMoved() throws Rejection {
    var global = stateful("agent", "cache");
    global.getModeBuilder().setGlobal(GlobalMode.getDefaultInstance());
    world.create(global).create(stateful("free", "tmp").setVolumeRoaming(true));
    world.create(stateful("named", "on-{{.Node.Hostname}}")).work();
    VolumeWorld.join(world, "a");

    assertThatThrownBy(() -> move("1", "cache", "a")).hasMessageEndingWith("service is global");
    assertThatThrownBy(() -> move("1", "tmp", "a")).hasMessageContaining("--volume-roaming");
    assertThatThrownBy(() -> move("1", "on-z", "a")).hasMessageContaining("another name");
    for (var volume : List.of("cache", "tmp", "on-z")) {
      VolumeWorld.begin(world, draft(volume, VOLUME_JOB_TYPE_BACKUP, ""), "z", volume);
    }
  }

  @Test
  void aTargetMustTakeAllReplicasAndThoseOnTheirWay() throws Rejection {
    for (var spec : List.of(stateful("a", "one"), stateful("b", "one"), stateful("c", "two"))) {
      World.reservations(spec).setMemoryBytes(1L << 30);
      world.create(spec);
    }
    world.work();
    VolumeWorld.join(world, "small");
    world.node(
        "small",
        node -> {
          node.getDescriptionBuilder().getResourcesBuilder().setMemoryBytes(2L << 30);
          return node;
        });
    var two = VolumeGroup.of(world.state(), "z", "two");
    assertThat(new MoveTargets(world.state()).best(two, VOLUME_JOB_TYPE_MOVE, _ -> true))
        .extracting(Node::getId)
        .isEqualTo("small");

    assertThatThrownBy(() -> move("1", "one", "z")).hasMessageEndingWith("is there already");
    move("1", "two", "small");
    assertThatThrownBy(() -> move("2", "one", "small"))
        .hasMessageContaining("node small can't take volume one: ")
        .hasMessageContaining("insufficient resources");
  }

  @Test
  void theStateTakesOnlyOneOfTwoJobsForAVolume() throws Rejection {
    VolumeWorld.join(world, "a");
    var second =
        new VolumeJobRules(world.state(), world.now())
            .begin(draft("2", VOLUME_JOB_TYPE_BACKUP, ""), VolumeGroup.of(world.state(), "z", "v"));
    move("1", "v", "a");

    assertThatThrownBy(() -> world.change(ChangeSets.create(Kinds.VOLUME_JOB, second)))
        .hasMessageContaining("volume=z v");
    assertThatThrownBy(() -> move("3", "v", "a"))
        .hasMessageStartingWith("the move of volume v to node a (job 1) has not ended");

    var cancelled = VolumeJobRules.cancelled(VolumeWorld.job(world, "1"), world.now());
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, cancelled));
    move("3", "v", "a");
  }
}
