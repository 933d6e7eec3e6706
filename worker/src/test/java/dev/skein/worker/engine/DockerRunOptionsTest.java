package dev.skein.worker.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.MountSpec;
import org.junit.jupiter.api.Test;

final class DockerRunOptionsTest {
  private final ContainerInfo.Builder container = ContainerInfo.newBuilder().setId("c");

  @Test
  void logOptionsReachTheTaskAndAreChecked() {
    var log = container.getHostConfigBuilder().getLogConfigBuilder().putConfig("max-size", "1m");
    assertThat(DockerRunOptions.task(container.build()).container().logDriver().getOptionsMap())
        .containsEntry("max-size", "1m");
    log.putConfig("max-size", "much");
    assertThatThrownBy(() -> DockerRunOptions.task(container.build()))
        .hasMessageContaining("max-size 'much'");
  }

  @Test
  void aRequestToRelabelAVolumeChangesNothing() {
    container.getHostConfigBuilder().addBinds("/a:/a:ro,z").addBinds("b:/b:Z");
    assertThat(DockerRunMounts.of(container.build()))
        .map(MountSpec::getReadOnly)
        .containsExactly(true, false);
  }
}
