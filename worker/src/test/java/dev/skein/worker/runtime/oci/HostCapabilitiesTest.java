package dev.skein.worker.runtime.oci;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostCapabilitiesTest {

  @Test
  void onlyProcessorsWithThermalCountersHaveThemMasked(@TempDir Path processors)
      throws IOException {
    Files.createDirectory(processors.resolve("cpu0"));
    var counters = Files.createDirectories(processors.resolve("cpu12/thermal_throttle"));
    assertThat(HostCapabilities.thermalCounters(processors)).containsExactly(counters.toString());
    assertThat(HostCapabilities.thermalCounters(processors.resolve("missing"))).isEmpty();
  }
}
