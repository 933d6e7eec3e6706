package dev.skein.worker.runtime.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// A directory stands for the kernel, which may lack AppArmor. `dist/machine` tests a real one.
final class AppArmorTest {
  private static final String PROFILES = "sys/kernel/security/apparmor/profiles";
  private static final String PARSER = "sbin/apparmor_parser";

  @TempDir Path root;

  @BeforeEach
  void enforce() throws IOException {
    write("sys/module/apparmor/parameters/enabled", "Y\n");
    write("sys/kernel/security/apparmor/.replace", "");
    write("proc/self/status", "Uid:\t0\t0\t0\t0\n");
    write("proc/self/uid_map", "         0          0 4294967295\n");
  }

  private void write(String file, String text) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), text);
  }

  private void installParser(String script) throws IOException {
    write(PARSER, "#!/bin/sh\ncd %s; cat >given; %s\n".formatted(root, script));
    Files.setPosixFilePermissions(
        root.resolve(PARSER), PosixFilePermissions.fromString("rwx------"));
  }

  private void installWorkingParser() throws IOException {
    installParser("echo 'skein-default (enforce)' >" + PROFILES);
  }

  private AppArmor startDaemon() {
    return new AppArmor(root, root.resolve("required"));
  }

  private static boolean isConfined(AppArmor appArmor, ContainerSpec container) throws Exception {
    var spec = new JsonObject();
    spec.add("process", new JsonObject());
    appArmor.confine(container, spec);
    return spec.getAsJsonObject("process").has("apparmorProfile");
  }

  private static boolean isConfined(AppArmor appArmor) throws Exception {
    return isConfined(appArmor, ContainerSpec.getDefaultInstance());
  }

  @Test
  void aNewNodeRefusesContainersUntilTheProfileLoads() throws Exception {
    startDaemon().require();
    var appArmor = startDaemon();
    assertThatThrownBy(() -> isConfined(appArmor))
        .isInstanceOf(RuntimeRejection.class)
        .hasMessageContaining("install the package apparmor");
    var optedOut = ContainerSpec.newBuilder();
    optedOut.getPrivilegesBuilder().getAppArmorBuilder().setMode("disabled");
    assertThat(isConfined(appArmor, optedOut.build())).isFalse();

    installParser("echo syntax error; exit 1");
    assertThatThrownBy(() -> isConfined(appArmor)).hasMessageContaining("syntax error");

    installWorkingParser();
    assertThat(isConfined(appArmor)).isTrue();
    assertThat(appArmor.warning()).isEmpty();
  }

  @Test
  void aNodeKnowsBeforeItsFirstContainerThatItLacksTheParser() throws Exception {
    var appArmor = startDaemon();
    assertThat(appArmor.lacksParser(true)).isTrue();
    assertThat(appArmor.lacksParser(false)).as("it has always run without").isFalse();

    appArmor.require();
    assertThat(appArmor.lacksParser(false)).isTrue();
    write(PROFILES, "skein-default (enforce)\n");
    assertThat(appArmor.lacksParser(false)).as("the kernel still has the profile").isFalse();

    write(PROFILES, "");
    installWorkingParser();
    assertThat(appArmor.lacksParser(true)).isFalse();
  }

  @Test
  void anUpgradedNodeRunsWithoutTheProfileOnlyUntilItFirstLoads() throws Exception {
    var appArmor = startDaemon();
    assertThat(isConfined(appArmor)).isFalse();
    assertThat(appArmor.warning().orElseThrow()).contains("install the package apparmor");

    installWorkingParser();
    assertThat(isConfined(appArmor)).isTrue();

    Files.delete(root.resolve(PARSER));
    write(PROFILES, "");
    assertThatThrownBy(() -> isConfined(startDaemon())).isInstanceOf(RuntimeRejection.class);
  }

  @Test
  void aDaemonReplacesAnEarlierProfileAndLoadsAnUnloadedOneAgain() throws Exception {
    write(PROFILES, "skein-default (enforce)\n");
    write("proc/self/attr/current", "supervisor (enforce)\n");
    installWorkingParser();
    var appArmor = startDaemon();
    assertThat(appArmor.load()).isTrue();
    assertThat(root.resolve("given")).content().contains("deny network vsock", "peer=supervisor,");

    write(PROFILES, "");
    assertThat(isConfined(appArmor)).isTrue();
    assertThat(root.resolve(PROFILES)).isNotEmptyFile();
  }

  @Test
  void theEarlierProfileServesIfTheNewOneFailsAndItsLossStopsNothing() throws Exception {
    write(PROFILES, "skein-default (enforce)\n");
    installParser("exit 1");
    assertThat(isConfined(startDaemon())).isTrue();

    write(PROFILES, "");
    assertThat(isConfined(startDaemon())).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "sys/module/apparmor/parameters/enabled, N",
    "run/systemd/container, lxc",
    "proc/self/uid_map, 0 100000 65536",
    "proc/self/status, Uid: 1000"
  })
  void aNodeThatCannotUseAppArmorRefusesNothing(String file, String text) throws Exception {
    var appArmor = startDaemon();
    appArmor.require();
    write(file, text);

    assertThat(appArmor.lacksParser(true)).isFalse();
    assertThat(isConfined(appArmor)).isFalse();
    assertThat(appArmor.warning()).isEmpty();
  }
}
