package dev.skein.cli.command.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.ServiceSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class DigestKeepPolicyTest {
  private static final Instant NOW = Instant.parse("2026-01-10T00:00:00Z");

  private static ServiceSpec.Builder spec(String name, String image) {
    var spec = ServiceSpec.newBuilder().setName(name);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image);
    return spec;
  }

  @Test
  void aServiceKeepsItsOwnDigestAndANewOneTakesThatOfItsTag() {
    var web = spec("web", "app:1@sha256:" + "a".repeat(64)).build();
    var queue = spec("queue", "app:1@sha256:" + "b".repeat(64)).build();
    var kept = new DigestKeepPolicy(List.of(web, queue), Map.of("fresh", Duration.ZERO), null, NOW);
    assertThat(kept.source(spec("queue", "app:1").build())).isEqualTo(queue);
    assertThat(kept.source(spec("tool", "app:1").build())).isEqualTo(web);
    assertThat(kept.source(spec("web", "app:2").build())).isNull();
    assertThat(kept.source(spec("fresh", "app:1").build())).isNull();
  }

  @Test
  void aPeriodCountsFromTheLastNewDigest() {
    var wanted = spec("web", "app:1").build();
    var daily = Map.of("web", Duration.ofDays(1));
    var running = spec("web", "app:1@sha256:" + "a".repeat(64));
    new DigestKeepPolicy(List.of(), daily, null, NOW).stamp(wanted, running);
    var specs = List.of(running.build());
    assertThat(new DigestKeepPolicy(specs, daily, null, NOW.plusSeconds(86_399)).source(wanted))
        .isNotNull();
    var later = new DigestKeepPolicy(specs, daily, null, NOW.plusSeconds(86_400));
    assertThat(later.source(wanted)).isNull();
    var same = spec("web", "app:1@sha256:" + "a".repeat(64));
    later.stamp(wanted, same);
    assertThat(same.build()).isEqualTo(running.build());
  }
}
