package dev.skein.worker.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.file.ChecksummedFile;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.HostConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class RestartPoliciesTest {
  private static HostConfig.Builder host(String policy, int limit) {
    return HostConfig.newBuilder()
        .setRestartPolicy(
            HostConfig.Restart.newBuilder().setName(policy).setMaximumRetryCount(limit));
  }

  @ParameterizedTest
  @CsvSource({
    "no, 0, 0, 1, false",
    "always, 0, 9, 0, true",
    "unless-stopped, 0, 9, 0, true",
    "on-failure, 0, 9, 0, false",
    "on-failure, 0, 9, 1, true",
    "on-failure, 2, 1, 1, true",
    "on-failure, 2, 2, 1, false"
  })
  void thePolicyDecidesByExitCodeAndCount(
      String policy, int limit, int count, int code, boolean restarts) {
    var container =
        ContainerInfo.newBuilder().setHostConfig(host(policy, limit)).setRestartCount(count);
    assertThat(RestartPolicies.restarts(container.build(), code)).isEqualTo(restarts);
  }

  @Test
  void theDelayDoublesUpToAMinuteAndASteadyRunResetsIt() {
    var delays =
        Stream.iterate(Duration.ZERO, last -> RestartPolicies.delay(last, Duration.ofSeconds(9)));
    assertThat(delays.limit(13).map(Duration::toMillis))
        .startsWith(0L, 100L, 200L, 400L)
        .endsWith(51_200L, 60_000L, 60_000L);
    assertThat(RestartPolicies.delay(Duration.ofMinutes(1), Duration.ofSeconds(10))).hasMillis(100);
  }

  @ParameterizedTest
  @CsvSource({"on-failure, true, true", "no, true, false", "unless-stopped, false, false"})
  void aShutdownWithoutAnEngineMarksOnlyStartedContainersWithAPolicy(
      String policy, boolean started, boolean returns, @TempDir Path directory) throws IOException {
    var id = "a".repeat(64);
    var record = ContainerInfo.newBuilder().setHostConfig(host(policy, 0));
    record.getStateBuilder().setRunning(started);
    ChecksummedFile.write(directory.resolve(id), record.build().toByteArray(), false);
    DockerEngineServices.noteShutdown(directory, Set.of(id));
    var after = ContainerInfo.parseFrom(ChecksummedFile.read(directory.resolve(id)));
    assertThat(after.getState().getRestarting()).isEqualTo(returns);
  }

  @Test
  void invalidPoliciesAreRefused() {
    assertThatThrownBy(() -> RestartPolicies.check(host("often", 0).build()))
        .hasMessageContaining("often");
    assertThatThrownBy(() -> RestartPolicies.check(host("always", 3).build()))
        .hasMessageContaining("retry count");
    assertThatThrownBy(() -> RestartPolicies.check(host("always", 0).setAutoRemove(true).build()))
        .hasMessageContaining("--rm");
  }
}
