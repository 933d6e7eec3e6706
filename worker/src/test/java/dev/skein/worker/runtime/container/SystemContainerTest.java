package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.TextFormat;
import dev.skein.host.process.Signal;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.MountSpec;
import dev.skein.worker.image.store.UnpackedImage;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.SystemContainer.Layout;
import dev.skein.worker.runtime.oci.RuntimeSpecJson;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SystemContainerTest {
  @TempDir Path root;

  private TaskSpec task(String config, String settings, String... command) throws Exception {
    var image =
        new UnpackedImage("old@sha256:0", "", JsonParser.parseString(config).getAsJsonObject());
    var spec = TextFormat.parse("system: true " + settings, ContainerSpec.class);
    var task = TaskSpec.of("old", List.of(command)).withContainer(ContainerOptions.of(spec));
    return SystemContainer.complete(OciSpec.merge(task, image), image, List.of(root));
  }

  private void install(String init) throws Exception {
    var sbin = Files.createDirectories(root.resolve("sbin"));
    Files.createFile(sbin.resolve(init));
    if (!init.equals("init")) {
      Files.createSymbolicLink(sbin.resolve("init"), Path.of("/sbin", init));
    }
  }

  private JsonObject oci(Layout layout) throws Exception {
    var user = new ContainerUser(0, 0, Set.of());
    var spec = OciSpec.of(task("{}", ""), null, user, "/skein/d/old", false);
    SystemContainer.delegate(spec, layout);
    return spec;
  }

  @Test
  void theInitReplacesTheImagesProgramAndGetsItsDirectoriesInMemory() throws Exception {
    var config =
        """
        {"Entrypoint": ["app"], "Cmd": ["serve"], "User": "app",
         "Volumes": {"/sys/fs/cgroup": {}, "/run/": {}, "/data": {}}}
        """;
    var task = task(config, "mounts {type: MOUNT_TYPE_VOLUME source: 'kept' target: '/tmp'}");

    assertThat(task.command()).containsExactly("/sbin/init");
    assertThat(task.user()).isEmpty();
    assertThat(task.env()).containsEntry("container", "lxc");
    assertThat(OciSpec.container(task).getMountsList())
        .extracting(MountSpec::getTarget)
        .containsExactly("/tmp", "/data", "/run", "/run/lock");
    assertThat(task(config, "", "/boot.sh").command()).containsExactly("/boot.sh");
  }

  @ParameterizedTest
  @CsvSource({
    "systemd,RTMIN+3,1",
    "busybox,USR2,1",
    "openrc-init,TERM,1",
    "init,INT,1",
    "x,TERM,0"
  })
  void eachInitGetsItsSignalAndOnlyTheRightsThatItNeeds(String init, String signal, int added)
      throws Exception {
    install(init);
    assertThat(task("{}", "").stopSignal()).isEqualTo(Signal.parse(signal));
    assertThat(task("{}", "", "/boot.sh").stopSignal()).isEqualTo(Signal.parse(signal));
    assertThat(task("{'StopSignal': 'PWR'}", "").stopSignal()).isEqualTo(Signal.parse("PWR"));
    assertThat(OciSpec.container(task("{}", "")).getCapabilityAddList()).hasSize(added);
    var unconfined = task("{}", "privileges {seccomp {mode: 'unconfined'}}");
    assertThat(OciSpec.container(unconfined).getCapabilityAddList()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"130,0,finished", "129,129,has rebooted", "0,0,finished", "137,137,non-zero exit"})
  void onlyAPowerOffOrAnExitWithZeroIsASuccess(int ofInit, int code, String message) {
    var exit = SystemContainer.explain(TaskExit.of(ofInit, false, Instant.EPOCH));
    assertThat(exit.code()).isEqualTo(code);
    assertThat(exit.message()).contains(message);
  }

  @Test
  void nothingElseMayBeProcessOne() {
    assertThatThrownBy(() -> task("{}", "init: true")).hasMessageContaining("neither init nor");
    assertThatThrownBy(() -> task("{}", "host_pid: true")).hasMessageContaining("pid=host");
  }

  @Test
  void onVersion2TheWritableTreeLiesBelowTheTasksCgroup() throws Exception {
    var spec = oci(Layout.UNIFIED);
    assertThat(spec.getAsJsonObject("linux").get("cgroupsPath").getAsString())
        .isEqualTo("/skein/d/old/system");
    assertThat(RuntimeSpecJson.mountOptions(spec, "/sys/fs/cgroup").toString())
        .doesNotContain("\"ro\"");
  }

  @Test
  void onVersion1OnlyTheHierarchyWithoutControllersIsWritable() throws Exception {
    var spec = oci(Layout.NAMED);
    assertThat(RuntimeSpecJson.mountOptions(spec, "/sys/fs/cgroup").toString()).contains("\"ro\"");
    assertThat(spec.getAsJsonArray("mounts").asList().getLast().toString())
        .contains("\"source\":\"/sys/fs/cgroup/systemd/skein/d/old\"")
        .doesNotContain("\"ro\"");
  }
}
