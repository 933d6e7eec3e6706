package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.volume.store.VolumeInventory;
import dev.skein.worker.volume.store.VolumeStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// What becomes of a replica's volume for an image's `VOLUME /app`, on a real containerd.
@Tag("root")
@SuppressWarnings("NullAway.Init")
class AnonymousVolumeRefillTest {
  private static ContainerLab lab;
  private static String one;
  private static String oneRebuilt;
  private static String two;

  private final String replica = UUID.randomUUID() + ".1";
  private final String volume = AnonymousVolumes.name(replica, "/app");
  private final VolumeStore store = lab.runtime().volumes();

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
    one = image("1", "one");
    oneRebuilt = image("1b", "one");
    two = image("2", "two");
  }

  private static String image(String tag, String version) throws Exception {
    var files = lab.directory.resolve("app-" + tag);
    Files.createDirectories(files.resolve("app/lib"));
    Files.writeString(files.resolve("app/lib/version"), version + "\n");
    Files.writeString(files.resolve("app/lib/extra"), "extra\n");
    Files.writeString(files.resolve("tag"), tag);
    var config = Map.<String, Object>of("Volumes", Map.of("/app", Map.of()));
    return lab.registry.push("app", tag, config, List.of(lab.layer, Layers.pack(files)));
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  @BeforeEach
  void nameTheReplica() {
    store.setReplicas(_ -> replica);
  }

  /// Runs a task that stays in the history afterwards, and returns its output.
  private List<String> run(String image, String script) throws Exception {
    var id = UUID.randomUUID().toString();
    ContainerLab.exitOf(lab.run(ContainerLab.script(id, image, "", script)));
    return lab.lines(id);
  }

  private void removeTasks() throws Exception {
    for (var id : store.users(volume)) {
      lab.runtime().remove(id);
    }
  }

  @Test
  void anUnwrittenVolumeGetsTheFilesOfANewImageAndGoesWithItsLastTask() throws Exception {
    assertThat(run(one, "cat /app/lib/version")).containsExactly("one");
    assertThat(run(two, "cat /app/lib/version")).containsExactly("two");
    assertThat(VolumeInventory.of(store).getWithoutDataList()).contains(volume);

    removeTasks();
    assertThat(store.names()).doesNotContain(volume);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "touch empty",
        "ln -s x lib/link",
        "rm lib/extra",
        "chmod 600 lib/extra",
        "chmod 700 .",
        "cp -p lib/extra /old; echo EXTRA >lib/extra; touch -r /old lib/extra"
      })
  void anyChangeKeepsTheVolume(String change) throws Exception {
    run(one, "cd /app; " + change);
    assertThat(run(two, "cat /app/lib/version")).contains("one");

    removeTasks();
    assertThat(store.names()).contains(volume);
  }

  @Test
  void aWrittenVolumeIsReportedOnlyWhileTheImageHasOtherFiles() throws Exception {
    run(one, "echo mine >/app/lib/extra");
    assertThat(run(oneRebuilt, "true")).isEmpty();

    assertThat(run(two, "true")).singleElement().asString().contains(volume, "hides", "/app");
    assertThat(VolumeInventory.outdated(store)).contains(volume);

    assertThat(run(one, "true")).isEmpty();
    assertThat(VolumeInventory.outdated(store)).doesNotContain(volume);
  }

  @Test
  void aWriteAfterTheSuccessorWasPreparedIsKept() throws Exception {
    run(one, "true");
    var prepared = lab.prepare(ContainerLab.script("late", two, "", "cat /app/rows"), _ -> {});
    Files.writeString(Path.of(store.get(volume).getMountpoint(), "rows"), "saved\n");
    ContainerLab.exitOf(prepared.start(StartResources.of(null)));
    assertThat(lab.lines("late")).contains("saved");
  }

  @Test
  void tasksThatOverlapEachSeeTheFilesOfTheirImage() throws Exception {
    lab.run(ContainerLab.script("first", one, "", "sleep 1000"));
    assertThat(run(two, "cat /app/lib/version")).containsExactly("two");
    assertThat(lab.root("first").resolve("app/lib/version")).hasContent("one");
    lab.runtime().remove("first");
  }

  @ParameterizedTest
  @ValueSource(strings = {"true", "chmod 600 /app/lib/extra"})
  void anAdoptedVolumeIsRefilledOnlyIfNothingWroteToIt(String script) throws Exception {
    store.setReplicas(_ -> "");
    var id = UUID.randomUUID().toString();
    ContainerLab.exitOf(lab.run(ContainerLab.script(id, one, "", script)));
    store.handOn(id, "/app", replica);

    store.setReplicas(_ -> replica);
    var isWritten = !script.equals("true");
    assertThat(run(two, "cat /app/lib/version")).contains(isWritten ? "one" : "two");
    assertThat(VolumeInventory.outdated(store).contains(volume)).isEqualTo(isWritten);
  }

  @Test
  void aBoundDirectoryOfAUserKeepsItsOwner() throws Exception {
    var path = Files.createDirectory(lab.directory.resolve("of-user"));
    Files.setAttribute(path, "unix:uid", 1000);
    Files.setAttribute(path, "unix:mode", 0750);
    var mount =
        """
        mounts {type: MOUNT_TYPE_VOLUME source: 'bound' target: '/app' volume_options {
          driver_config {options [{key: 'type' value: 'none'}, {key: 'o' value: 'bind'},
            {key: 'device' value: '%s'}]}}}
        """
            .formatted(path);
    assertThat(lab.output(one, mount, "stat -c '%u %a' /app; ls /app"))
        .containsExactly("1000 750", "lib");
  }
}
