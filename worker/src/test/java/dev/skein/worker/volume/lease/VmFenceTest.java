package dev.skein.worker.volume.lease;

import static dev.skein.worker.runtime.container.ContainerLab.await;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.ProcFs;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.vm.VmLab;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Tag("root")
@Timeout(300)
@ReleaseOnly(cheaper = "TaskFencesTest")
class VmFenceTest {
  @Test
  void aMachineIsFrozenThawedAndStoppedWithoutRunning() throws Exception {
    var lab = new VmLab();
    var supervisors = NodeLeases.supervisors(lab.containers.runtime(), lab.runtime());
    var fences = new TaskFences(lab.containers.daemonId, supervisors, (_, _) -> {});
    try {
      lab.run(VmLab.task("vm", lab.image(VmLab.HALT), "", VmLab.volume("root", "/", 0)));
      lab.awaitLine("vm", "1");
      var freezer = lab.runtime().processes().freezer("vm");
      assertThat(lab.containers.runtime().volumes().holders(List.of("root"))).containsExactly("vm");

      fences.apply(Map.of("vm", 0L));
      await(() -> Files.readAllLines(freezer.state()).contains(freezer.settled()));

      await(() -> {
        fences.apply(Map.of("vm", ProcFs.uptimeMillis() + 2000));
        return !freezer.isFenced();
      });
      assertThat(lab.runtime().vm("vm").state()).isEqualTo("running");

      await(freezer::isFenced);
      assertThat(lab.runtime().stop("vm", null, Duration.ZERO).get().code()).isEqualTo(137);
    } finally {
      fences.close();
      fences.abandon();
      lab.close();
    }
  }
}
