package dev.skein.worker.vm;

import static dev.skein.worker.vm.VmLab.task;
import static dev.skein.worker.vm.VmLab.volume;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.sandbox.Guest;
import dev.skein.worker.sandbox.Layers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Debian's firmware with Microsoft's keys, and real boot loaders.
@Tag("root")
@ReleaseOnly(cheaper = {"UefiFirmwareTest", "UefiVariablesTest", "VmHardwareTest"})
class SecureBootTest {
  private static final String MEMORY = "memory_bytes: 402653184 ";

  private static VmLab lab;

  @BeforeAll
  static void open() throws Exception {
    lab = new VmLab();
  }

  @AfterAll
  static void close() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  private static String image(Guest guest, String name) throws IOException {
    var files = Files.createTempDirectory(lab.containers.directory, name);
    Files.copy(guest.disk(), Files.createDirectory(files.resolve("disk")).resolve("disk"));
    return lab.containers.registry.push(name, "1", Map.of(), List.of(Layers.pack(files)));
  }

  private static String output(String id) throws Exception {
    return String.join("\n", lab.lines(id));
  }

  private static String boot(String image, String hardware) throws Exception {
    var running = lab.run(task("signed", image, MEMORY + hardware, volume("signed", "/", 0)));
    try {
      var _ = running.exit().completeOnTimeout(null, 3, TimeUnit.MINUTES).join();
      return output("signed");
    } finally {
      lab.runtime().remove("signed");
    }
  }

  @Test
  void anUnsignedLoaderIsRefused() throws Exception {
    lab.run(task("unsigned", image(Guest.SMALL, "unsigned"), MEMORY + "secure_boot: true", ""));

    ContainerLab.await(() -> output("unsigned").contains("No bootable option"));

    assertThat(output("unsigned")).contains("Access Denied").doesNotContain("guest: ready");
    lab.runtime().remove("unsigned");
  }

  @Test
  void anInstalledDebianKeepsItsBootEntryAndItsFormerVariablesWhenSecureBootIsTurnedOn()
      throws Exception {
    var image = image(Guest.SIGNED, "signed");
    assertThat(boot(image, "firmware: FIRMWARE_UEFI"))
        .contains("UEFI Misc Device", "guest: SecureBoot=0");
    var data = Path.of(lab.containers.runtime().volumes().get("signed").getMountpoint());
    var former = Files.readAllBytes(data.resolve(UefiVariables.file(false)));

    // Without the entry, the firmware would start the disk's default loader.
    assertThat(boot(image, "secure_boot: true tpm: true"))
        .contains("\"debian\"", "guest: SecureBoot=1")
        .doesNotContain("UEFI Misc Device");
    assertThat(data.resolve(UefiVariables.file(false))).hasBinaryContent(former);
  }
}
