package dev.skein.worker.agent;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.SessionAccepted;
import dev.skein.proto.v1.TableVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class LeaderReleaseCheckTest {
  private static final DispatcherMessage TASKS =
      DispatcherMessage.newBuilder().setAssignments(Assignments.getDefaultInstance()).build();
  private static final DispatcherMessage MESH_PART =
      DispatcherMessage.newBuilder().setMesh(MeshUpdate.newBuilder().setMore(true)).build();
  private static final DispatcherMessage OLD_MESH =
      DispatcherMessage.newBuilder().setMesh(MeshUpdate.getDefaultInstance()).build();
  private static final DispatcherMessage MESH =
      OLD_MESH.toBuilder().setTableVersion(TableVersion.getDefaultInstance()).build();

  private final AtomicInteger refusals = new AtomicInteger();
  private final List<DispatcherMessage> followed = new ArrayList<>();
  private final LeaderReleaseCheck check = new LeaderReleaseCheck(refusals::incrementAndGet);

  @Test
  void aLeaderThatStatesItsLevelIsFollowedAtOnce() {
    receive(accepted(FeatureLevels.PROGRAM), TASKS);

    assertThat(followed).containsExactly(accepted(FeatureLevels.PROGRAM), TASKS);
  }

  @Test
  void thePreviousReleaseIsFollowedOnceATableHasAVersion() {
    receive(accepted(0), TASKS, MESH_PART);
    assertThat(followed).isEmpty();

    receive(MESH, OLD_MESH);

    assertThat(followed).containsExactly(accepted(0), TASKS, MESH_PART, MESH, OLD_MESH);
    assertThat(refusals).hasValue(0);
  }

  @Test
  void noOrderOfAnOlderLeaderIsFollowed() {
    receive(accepted(0), MESH);
    followed.clear();

    receive(accepted(0), TASKS, OLD_MESH, TASKS, accepted(0), OLD_MESH);

    assertThat(followed).isEmpty();
    assertThat(refusals).hasValue(1);
  }

  private static DispatcherMessage accepted(int level) {
    var accepted = SessionAccepted.newBuilder().setFeatureLevel(level);
    return DispatcherMessage.newBuilder().setAccepted(accepted).build();
  }

  private void receive(DispatcherMessage... messages) {
    List.of(messages).forEach(message -> check.pass(message, followed::add));
  }
}
