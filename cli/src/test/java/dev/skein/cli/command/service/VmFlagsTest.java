package dev.skein.cli.command.service;

import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.CommandLineFixture;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VmFlagsTest {
  private static final String KEY = "ssh-ed25519 AAAA" + "C3Nz".repeat(16);

  @AutoClose private final CommandLineFixture skein = new CommandLineFixture();
  @TempDir Path directory;

  VmFlagsTest() throws IOException {}

  private CommandLineFixture.Result create(String... words) {
    skein.on("POST /services/create", "{}");
    var start = Stream.of("service", "create", "-d", "--no-resolve-image");
    return skein.run(Stream.concat(start, Stream.of(words)).toArray(String[]::new));
  }

  private String file(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text, UTF_16).toString();
  }

  @Test
  void filesAreReadAsWindowsSavesThem() throws IOException {
    var keys = file("keys", "# team\r\n" + KEY + " ann \r\n\r\n" + KEY + "\r\n");
    var data = file("data", "#cloud-config\r\na: 1\r\n");
    var result = create("--vm", "--ssh-key", keys, "--user-data", data, "legacy");
    assertThat(result.err()).isEmpty();
    assertThat(skein.body("POST"))
        .contains("\"SSHKeys\":[\"%s ann\",\"%s\"]".formatted(KEY, KEY))
        .contains("\"UserData\":\"#cloud-config\\na: 1\\n\"");
  }

  @Test
  void theWordAutoResetsASettingButStaysInUserData() throws IOException {
    create("--vm", "--firmware", "auto", "--user-data", file("data", "auto"), "legacy");
    assertThat(skein.body("POST")).contains("\"UserData\":\"auto\"").doesNotContain("Firmware");
  }

  @Test
  void aSwitchOverridesTheImageEitherWay() {
    create("--vm", "--tpm=false", "--secure-boot", "legacy");
    assertThat(skein.body("POST")).contains("\"TPM\":false", "\"SecureBoot\":true");
  }

  @Test
  void aPrivateKeyIsRefusedWithoutBeingPrinted() throws IOException {
    var text = "-----BEGIN OPENSSH PRIVATE KEY-----\nhush\n";
    for (var value : new String[] {file("id", text), text}) {
      assertThat(create("--vm", "--ssh-key=" + value, "legacy").err())
          .contains("holds a private key")
          .doesNotContain("hush");
    }
  }

  @Test
  void aContainerIsToldItsOwnOption() {
    assertThat(create("--memory", "1g", "nginx").err()).contains("--vm", "--limit-memory");
  }

  @Test
  void anUpdateEditsDisksKeysAndHardware() {
    skein
        .on(
            "GET /services/erp",
            """
            {"ID": "s1", "Version": {"Index": 7}, "Spec": {"Name": "erp", "TaskTemplate": {
             "VM": {"Firmware": "uefi", "SSHKeys": ["%1$s ann", "%1$s bob"], "Arguments": ["-S"]},
             "ContainerSpec": {"Mounts": [{"Source": "erp", "Target": "/"},
              {"Source": "old", "Target": "/dev/a"}]}}}}
            """
                .formatted(KEY))
        .on("POST /services/s1/update", "{}");
    var words =
        "service update -d --firmware auto --ssh-key-rm ann --qemu-arg= --keep-disk erp,size=2m"
            + " --disk-rm old --disk-add source=log-{{.Task.Slot}},size=1m erp";
    assertThat(skein.run(words.split(" ")).err()).isEmpty();
    assertThat(skein.body("POST"))
        .contains(" bob", "\"DiskBytes\":2097152", "\"/dev/log\"", "\"Arguments\":[]")
        .doesNotContain("Firmware", " ann", "/dev/a")
        .containsOnlyOnce("\"Target\":\"/\"");
  }

  @Test
  void discsAreInsertedInTheirOrderAndEjectedTogether() {
    create("--vm", "--cdrom", "setup:1", "--cdrom", "drivers:1", "--boot-cdrom", "empty");
    var spec = skein.body("POST");
    assertThat(spec).containsSubsequence("setup:1", "/cdrom/0", "drivers:1", "/cdrom/1");
    assertThat(spec).contains("\"BootCDROM\":true");

    skein
        .on("GET /services/erp", "{\"ID\": \"s1\", \"Spec\": %s}".formatted(spec))
        .on("POST /services/s1/update", "{}");
    assertThat(skein.run("service", "update", "-d", "--eject", "erp").err()).isEmpty();
    assertThat(skein.body("POST /services/s1/update")).doesNotContain("cdrom", "BootCDROM");
  }

  @Test
  void aFileIsNoDiscUntilItIsImported() throws IOException {
    var iso = file("setup.iso", "");
    assertThat(create("--vm", "--cdrom", iso, "empty").err()).contains("skein image import " + iso);
  }

  @Test
  void onlyAListingWithMachinesHasTheAccelerator() {
    skein
        .on("GET /services/erp", "{\"ID\": \"s1\"}")
        .on("GET /services", "[{\"ID\": \"s1\", \"Spec\": {\"Name\": \"erp\"}}]")
        .on("GET /nodes", "[]");
    skein.on("GET /tasks", "[{\"Status\": {}}]");
    assertThat(skein.run("service", "ps", "erp").out()).endsWith("\n").contains("PORTS\n");
    skein.on("GET /tasks", "[{\"Status\": {\"VM\": {\"Accelerator\": \"kvm\"}}}]");
    assertThat(skein.run("service", "ps", "erp").out()).contains("ACCELERATOR\n", "kvm\n");
  }
}
