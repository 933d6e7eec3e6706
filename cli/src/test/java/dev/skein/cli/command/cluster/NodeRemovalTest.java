package dev.skein.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.cluster.NodeEvacuation.Load;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.RetiredVolume;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// The decisions of `node rm --uninstall`.
class NodeRemovalTest {
  private static String problem(Map<String, String> more) {
    var report = new HashMap<>(more);
    report.put("architecture", "amd64");
    return new MachineFacts("a", report).removalProblem();
  }

  @Test
  void aMachineIsRefusedIfItsDataCouldBeLost() {
    assertThat(problem(Map.of("installed", "1", "state", "active"))).isEmpty();
    assertThat(problem(Map.of())).as("after an interruption").isEmpty();
    assertThat(problem(Map.of("installed", "1"))).contains("does not answer");
    assertThat(problem(Map.of("purge", "deletes"))).contains("would delete the volumes");
    assertThat(problem(Map.of("foreign", "yes"))).contains("not from the Debian package");
  }

  @Test
  void aDrainWaitsOnlyForTheVolumesThatReplicasNeed() {
    var volumes = ClusterVolumeList.newBuilder();
    volumes.addVolumesBuilder().setName("db").addReplicas("db.1").setStatus("moving to b");
    volumes.addVolumesBuilder().setName("cache").addReplicas("web.1");
    volumes.addVolumesBuilder().setName("global").addReplicas("agent");
    volumes.addVolumesBuilder().setName("unused");
    volumes.addVolumesBuilder().setName("moved").setRetired(RetiredVolume.getDefaultInstance());
    var load = Load.of(2, volumes.build(), Set.of("web"));
    assertThat(load.awaited()).isEqualTo("2 tasks, the volume db (moving to b)");
    assertThat(load.staying())
        .map(ClusterVolume::getName)
        .containsExactly("cache", "global", "unused");
    assertThat(Load.of(0, volumes.removeVolumes(0).build(), Set.of("web")).awaited()).isEmpty();
    assertThat(Load.of(0, volumes.addWarnings("a is silent").build(), Set.of("web")).awaited())
        .isEqualTo("its list of volumes");
  }
}
