package dev.skein.manager.volume.admission;

import static dev.skein.manager.volume.plan.VolumeWorld.completeRounds;
import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static dev.skein.manager.volume.plan.VolumeWorld.withStandby;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.state.ChangeSets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StandbyRulesTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          standby { every { nanos: 999999999 } }                  | interval must be from 1s to 24h
          standby { every { seconds: 9223372036854775807 } }      | interval must be
          standby { failover_after { seconds: -1 } }              | delay of the failover must be
          standby { freeze_limit { } }                            | freeze limit must be from 1ms
          standby { every { seconds: 30 } max_age { seconds: 5 } } | maximum age must be from 30s
          mode { global { } }                                     | it is global
          mode { replicated_job { } }                             | it is a job
          task_template { networks { target: "host" } }           | the network host
          volume_roaming: true                                    | a roaming replica
          task_template { container_spec { mounts { type: MOUNT_TYPE_VOLUME source: "{{.Node.ID}}" } } } | another name
          task_template { container_spec { mounts { type: MOUNT_TYPE_VOLUME source: "d" volume_options { driver_config { options { key: "device" value: "/dev/sdb" } } } } } } | driver options
          """)
  void whatCanNeverWorkIsRefused(String change, String reason) throws Exception {
    var spec = withStandby("db", "data", true);
    StandbyRules.check(spec.build());
    spec.mergeFrom(TextFormat.parse(change, ServiceSpec.class));
    assertThatThrownBy(() -> StandbyRules.check(spec.build())).hasMessageContaining(reason);
  }

  @Test
  void aServiceWithoutAVolumeIsRefused() {
    var spec = stateful("web").setStandby(StandbyConfig.getDefaultInstance()).build();
    assertThatThrownBy(() -> StandbyRules.check(spec)).hasMessageContaining("no named volume");
  }

  @Test
  void aClusterThatCouldNotFailOverIsWarnedOf() {
    var world = VolumeWorld.create("z");
    var spec = withStandby("db", "data", true).build();
    assertThat(StandbyRules.warnings(world.state(), spec))
        .containsExactly("db gets no standby until another node joins");
    world.nodes("a", "b");
    assertThat(StandbyRules.warnings(world.state(), spec))
        .singleElement()
        .asString()
        .contains("fewer than three managers");
    for (var name : List.of("z", "a", "b")) {
      world.node(name, node -> node.setManagerStatus(ManagerStatus.newBuilder().setRaftId(name)));
    }
    assertThat(StandbyRules.warnings(world.state(), spec)).isEmpty();
    var cluster = world.state().cluster().toBuilder();
    cluster.getSpecBuilder().getEncryptionConfigBuilder().setAutoLockManagers(true);
    world.change(ChangeSets.update(cluster.build()));
    assertThat(StandbyRules.warnings(world.state(), spec))
        .singleElement()
        .asString()
        .contains("a locked manager");
  }

  @Test
  void theRemovalOfTheOnlyLivingCopyIsWarnedOf() {
    var world = VolumeWorld.create("z").create(withStandby("db", "data", false)).work();
    VolumeWorld.join(world, "a");
    completeRounds(world);
    assertThat(StandbyRules.ofRemoval(world.state(), "a")).isEmpty();
    world.nodeState("z", NodeState.NODE_STATE_DOWN);
    assertThat(StandbyRules.ofRemoval(world.state(), "a"))
        .singleElement()
        .asString()
        .contains("standby of volume data");
  }
}
