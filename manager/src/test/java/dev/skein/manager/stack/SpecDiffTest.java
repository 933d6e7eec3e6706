package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Specs;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.UpdateOrder;
import java.util.List;
import org.junit.jupiter.api.Test;

class SpecDiffTest {
  private final ServiceSpec.Builder before = Specs.web().toBuilder();
  private final ServiceSpec.Builder after = Specs.web().toBuilder();

  private List<String> lines() {
    return SpecDiff.between(before.build(), after.build()).stream()
        .map(each -> "%s: %s -> %s".formatted(each.getPath(), each.getBefore(), each.getAfter()))
        .toList();
  }

  private static ContainerSpec.Builder container(ServiceSpec.Builder spec) {
    return spec.getTaskTemplateBuilder().getContainerSpecBuilder();
  }

  @Test
  void neitherOrderNorWrittenDefaultsMakeADifference() {
    container(before).addEnv("A=1").addEnv("B=2");
    container(after).addEnv("B=2").addEnv("A=1").setStopGracePeriod(Times.proto(ofSeconds(10)));
    before.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80);
    after
        .getEndpointSpecBuilder()
        .addPortsBuilder()
        .setTargetPort(80)
        .setProtocol(Protocol.PROTOCOL_TCP);
    after.getUpdateConfigBuilder().setParallelism(1);
    after.getTaskTemplateBuilder().getResourcesBuilder();
    assertThat(lines()).isEmpty();
  }

  @Test
  void valuesAreReadable() {
    after.getModeBuilder().getGlobalBuilder();
    after.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    after
        .getTaskTemplateBuilder()
        .getResourcesBuilder()
        .getLimitsBuilder()
        .setMemoryBytes(64 << 20)
        .setNanoCpus(500_000_000);
    container(after).setArgs(1, "1 0").setStopGracePeriod(Times.proto(ofSeconds(90)));
    assertThat(lines())
        .containsExactly(
            "Mode.Global:  -> {}",
            "Mode.Replicated.Replicas: 3 -> ",
            "TaskTemplate.ContainerSpec.Args: [\"sleep\", \"100\"] -> [\"sleep\", \"1 0\"]",
            "TaskTemplate.ContainerSpec.StopGracePeriod: 10s -> 1m30s",
            "TaskTemplate.Resources.Limits.MemoryBytes:  -> 64MiB",
            "TaskTemplate.Resources.Limits.NanoCPUs:  -> 0.5 CPUs",
            "UpdateConfig.Order: stop-first -> start-first");
  }

  @Test
  void neitherASharedKeyNorALongValueHidesADifference() {
    var length = 0;
    for (var spec : List.of(before, after)) {
      spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(80);
      container(spec).addEnv("A=" + "a".repeat(600) + "b".repeat(++length));
    }
    after.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(81);
    assertThat(lines()).hasSize(3).allMatch(line -> line.length() < 1_100);
  }

  @Test
  void whatLooksLikeAPasswordIsHidden() {
    container(before).setImage("auth:1");
    container(after).setImage("auth:2");
    container(before).addEnv("DB_PASSWORD=hunter1").addEnv("URL=redis://:hunter1@db");
    container(after)
        .addEnv("DB_PASSWORD=hunter2")
        .addEnv("URL=redis://db")
        .addEnv("api_key=hunter2");
    container(after)
        .addEnv("SITE=https://a.example:8443/x")
        .addArgs("--requirepass")
        .addArgs("hunter2");

    assertThat(lines())
        .containsExactly(
            "TaskTemplate.ContainerSpec.Args: (hidden) -> (hidden, changed)",
            "TaskTemplate.ContainerSpec.Env[DB_PASSWORD]: (hidden) -> (hidden, changed)",
            "TaskTemplate.ContainerSpec.Env[SITE]:  -> https://a.example:8443/x",
            "TaskTemplate.ContainerSpec.Env[URL]: (hidden) -> (hidden, changed)",
            "TaskTemplate.ContainerSpec.Env[api_key]:  -> (hidden)",
            "TaskTemplate.ContainerSpec.Image: auth:1 -> auth:2");
  }

  @Test
  void aStandbyWithOnlyDefaultsIsADifferenceAndAWrittenDefaultIsNone() {
    var plain = ServiceSpec.newBuilder().setStandby(StandbyConfig.getDefaultInstance()).build();
    var written = plain.toBuilder();
    written.getStandbyBuilder().getEveryBuilder().setSeconds(60);
    assertThat(SpecDiff.between(ServiceSpec.getDefaultInstance(), plain))
        .anyMatch(change -> change.getPath().equals("Standby.Every"));
    assertThat(SpecDiff.between(plain, written.build())).isEmpty();
  }
}
