package dev.skein.worker.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The firmware and the machine types of Debian, and of systems that are laid out like Fedora and
/// RHEL.
@Tag("root")
class UefiFirmwareTest {
  private static final Path DEBIAN = Path.of("/usr/share/qemu/firmware");
  private static final Path VARIABLES = Path.of("/usr/share/OVMF/OVMF_VARS_4M.fd");

  @TempDir Path directory;

  private void describe(String name, Path template, String format) throws IOException {
    Files.writeString(
        directory.resolve(name),
        """
        {"interface-types": ["uefi"], "features": ["acpi-s3"],
         "mapping": {"device": "flash", "mode": "split",
           "executable": {"filename": "%1$s", "format": "%2$s"},
           "nvram-template": {"filename": "%1$s", "format": "%2$s"}},
         "targets": [{"architecture": "x86_64", "machines": ["pc-q35-*"]}]}
        """
            .formatted(template, format));
  }

  @Test
  void debiansDescriptorsNameTheFirmwareThatItsMachinesHaveAlwaysHad() throws Exception {
    var described = UefiFirmware.choose(UefiFirmware.described(false, DEBIAN), "pc-i440fx-7.2", 0);

    assertThat(described.code().filename()).isEqualTo("/usr/share/OVMF/OVMF_CODE_4M.fd");
    assertThat(described.template().file()).isEqualTo(VARIABLES);
    assertThat(UefiFirmware.installed(false).getFirst().code()).isEqualTo(described.code());
  }

  @Test
  void secureBootGetsOnlyTheBuildWithKeysAndOnlyOnQ35() throws Exception {
    var builds = UefiFirmware.described(true, DEBIAN);

    assertThat(builds)
        .extracting(build -> build.template().filename())
        .containsExactly("/usr/share/OVMF/OVMF_VARS_4M.ms.fd");
    assertThatThrownBy(() -> UefiFirmware.choose(builds, "pc-i440fx-7.2", 0))
        .hasMessageContaining("no UEFI firmware for the machine type");
  }

  @Test
  void damagedDescriptorsArePassedOverAndEmptyOnesHideOthers() throws IOException {
    Files.writeString(directory.resolve("60-edk2-x86_64.json"), "");
    Files.writeString(directory.resolve("10-torn.json"), "{\"mapping\": [");
    Files.writeString(directory.resolve("11-bare.json"), "{\"interface-types\": [\"uefi\"]}");
    describe("12-missing.json", directory.resolve("nowhere"), "raw");
    describe("13-foreign.json", VARIABLES, "vmdk");
    describe("14-old.json.bak", VARIABLES, "raw");

    assertThat(UefiFirmware.described(false, DEBIAN, directory, directory.resolve("none")))
        .isEmpty();
  }

  @Test
  void aMachineGetsTheBuildThatFitsItsVariables() throws Exception {
    var large = directory.resolve("large.qcow2");
    Programs.output("qemu-img", "convert", "-Oqcow2", VARIABLES.toString(), large.toString());
    var small = Files.write(directory.resolve("small.fd"), new byte[128 << 10]);
    describe("50-large.json", large, "qcow2");
    describe("51-small.json", small, "raw");
    var builds = UefiFirmware.described(false, directory);
    var type = "pc-q35-rhel9.6.0";

    var first = UefiFirmware.choose(builds, type, 0);
    first.writeVariables(directory.resolve("own"));

    assertThat(directory.resolve("own")).hasSameBinaryContentAs(VARIABLES);
    assertThat(UefiFirmware.choose(builds, type, Files.size(VARIABLES))).isEqualTo(first);
    assertThat(UefiFirmware.choose(builds, type, 128 << 10).template().file()).isEqualTo(small);
    assertThatThrownBy(() -> UefiFirmware.choose(builds, type, 4096))
        .hasMessageContaining("and its 4096 bytes of variables");
    assertThatThrownBy(() -> UefiFirmware.choose(builds, "pc-i440fx-rhel7.6.0", 0))
        .hasMessageContaining("no UEFI firmware for the machine type pc-i440fx-rhel7.6.0");
  }

  @Test
  void machineTypesWithAVersionAreOfferedNewestFirst() {
    assertThat(Qemu.machineTypes(Stream.of("pc", "pc-q35-9.2", "pc-q35-10.0", "pc-q35-4.0.1")))
        .containsExactly("pc-q35-10.0", "pc-q35-9.2");
    assertThat(
            Qemu.machineTypes(
                Stream.of("pc-i440fx-rhel7.6.0", "pc-q35-rhel10.0.0", "pc-q35-rhel9.6.0", "q35")))
        .containsExactly("pc-q35-rhel10.0.0", "pc-q35-rhel9.6.0", "pc-i440fx-rhel7.6.0");
  }
}
