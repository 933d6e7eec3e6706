package dev.skein.manager.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.Map;
import org.junit.jupiter.api.Test;

class VolumeJobEventsTest {
  private final World world = VolumeWorld.create("z");

  @Test
  void eachPhaseIsAnEventForThoseWhoSeeAllStacks() throws Rejection {
    var events = new ArrayList<Event>();
    try (var watch = world.store().watch()) {
      VolumeWorld.begin(
          world, VolumeWorld.draft("1", VolumeJobType.VOLUME_JOB_TYPE_BACKUP, ""), "z", "data");
      var measured = VolumeWorld.job(world, "1").toBuilder().setBytes(1).build();
      world.change(ChangeSets.update(Kinds.VOLUME_JOB, measured));
      var failed = VolumeJobs.failed(VolumeWorld.job(world, "1"), "no space", world.now());
      world.change(ChangeSets.update(Kinds.VOLUME_JOB, failed));
      while (watch.poll() instanceof Commit commit) {
        events.addAll(EventMapper.of(commit, world.now()));
      }
    }

    assertThat(events)
        .map(Event::getAttributesMap)
        .containsExactly(
            Map.of("name", "data", "job", "backup", "state", "copying"),
            Map.of("name", "data", "job", "backup", "state", "failed", "err", "no space"));
    var viewer = Principal.newBuilder().setRole(UserRole.USER_ROLE_VIEWER);
    var first = events.getFirst();
    assertThat(ReadScope.of(viewer.build(), world.state()).shown(first)).isEqualTo(first);
    assertThat(ReadScope.of(viewer.addStacks("shop").build(), world.state()).shown(first)).isNull();
  }
}
