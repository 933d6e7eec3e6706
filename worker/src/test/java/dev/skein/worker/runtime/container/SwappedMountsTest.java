package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.file.FileTree;
import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PrivateMount;
import dev.skein.host.process.Programs;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.volume.LinkSwapper;
import dev.skein.worker.volume.store.StagedMounts;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Starts containers while the sources of their mounts turn into links and back.
@Tag("root")
class SwappedMountsTest {
  /// An unprotected start reaches the marker about every second time.
  private static final int STARTS = 6;

  // Null without root.
  private static ContainerLab lab;
  private static Path outside;

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
    outside = withFile(lab.directory.resolve("outside"), "marker");
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  @AfterEach
  void nothingStaysStaged() throws IOException {
    lab.runtime().remove("writer");
    assertThat(Path.of("/run")).isDirectoryNotContaining("glob:**" + lab.daemonId + "*");
  }

  private static Path withFile(Path directory, String text) throws IOException {
    Files.writeString(Files.createDirectories(directory).resolve("file"), text + "\n");
    return directory;
  }

  private static String volume(String name, String target, String options) {
    return "mounts {type: MOUNT_TYPE_VOLUME source: '%s' target: '%s' volume_options {%s}}"
        .formatted(name, target, options);
  }

  private static String bind(Path source, String options) {
    return "mounts {source: '%s' target: '/m' bind_options {%s}}".formatted(source, options);
  }

  private static Path volumeData(String name) throws Exception {
    lab.output(lab.image, volume(name, "/m", ""), "true");
    return Path.of(lab.runtime().volumes().get(name).getMountpoint());
  }

  /// A directory that a running task has mounted for writing.
  private static Path writable(String name) throws Exception {
    var directory = Files.createDirectory(lab.directory.resolve(name));
    lab.run(ContainerLab.script("writer", lab.image, bind(directory, ""), "sleep 1000"));
    return directory;
  }

  /// Repeats a step until enough of its containers have started. The others may be refused.
  private static void whileSwapped(Path path, Path target, ContainerLab.Step step)
      throws Exception {
    var started = new AtomicInteger();
    try (var _ = new LinkSwapper(path, target)) {
      // The control: a plain path does lead outside.
      ContainerLab.await(() -> Files.isSameFile(path, target));
      ContainerLab.await(() -> {
        try {
          step.run();
          return started.incrementAndGet() == STARTS;
        } catch (IOException | RuntimeRejection e) {
          assertThat(e).hasMessageFindingMatch("has no subpath|leads out of|replaced|no such file");
          return false;
        }
      });
    }
  }

  private static void assertInside(String mounts, String file) throws Exception {
    assertThat(lab.output(lab.image, mounts, "cat " + file))
        .map(String::strip)
        .containsExactly("inside");
  }

  @Test
  void aSubpathStaysInItsVolume() throws Exception {
    var sub = withFile(volumeData("plain").resolve("sub"), "inside");
    whileSwapped(
        sub, outside, () -> assertInside(volume("plain", "/m", "subpath: 'sub'"), "/m/file"));
  }

  @Test
  void aSubpathThatIsMountedWithinItsOwnVolumeStaysInIt() throws Exception {
    var data = volumeData("nested");
    withFile(data.resolve("a/outside"), "inside");
    var mounts = volume("nested", "/m", "") + volume("nested", "/m/x/y", "subpath: 'a/outside'");
    whileSwapped(data.resolve("a"), lab.directory, () -> assertInside(mounts, "/m/x/y/file"));
  }

  @Test
  void aBindStaysInTheWritableBindAroundIt() throws Exception {
    var inner = withFile(writable("binds").resolve("b"), "inside");
    whileSwapped(inner, outside, () -> assertInside(bind(inner, ""), "/m/file"));
  }

  @Test
  void aMissingSourceIsNeverCreatedOutside() throws Exception {
    var inner = Files.createDirectory(writable("created").resolve("b"));
    var empty = Files.createDirectory(lab.directory.resolve("not-created"));
    var count = new AtomicInteger();
    whileSwapped(
        inner,
        empty,
        () -> {
          var source = inner.resolve("new" + count.incrementAndGet());
          lab.output(lab.image, bind(source, "create_mountpoint: true"), "true");
        });
    assertThat(empty).isEmptyDirectory();
    assertThat(inner).isNotEmptyDirectory();
  }

  @Test
  void anImagesFilesAreNeverCopiedOutside() throws Exception {
    var inner = Files.createDirectory(writable("copied").resolve("b"));
    var empty = Files.createDirectory(lab.directory.resolve("not-filled"));
    var driver =
        "driver_config {options [{key: 'type' value: 'none'}, {key: 'o' value: 'bind'}, {key: 'device' value: '%s'}]}"
            .formatted(inner);
    try (var pinned = PathHandle.open(inner)) {
      whileSwapped(
          inner,
          empty,
          () -> {
            for (var file : FileTree.list(pinned.path())) {
              FileTree.delete(file);
            }
            lab.prepare(
                ContainerLab.script("filled", lab.image, volume("filled", "/etc", driver), "true"),
                _ -> {});
            lab.runtime().remove("filled");
            assertThat(empty).isEmptyDirectory();
            assertThat(pinned.path().resolve("passwd")).exists();
          });
    }
  }

  @Test
  void theLinkOfATaskThatAnEarlierReleaseStartedIsRefused() throws Exception {
    var bound = writable("adopted");
    Files.createSymbolicLink(lab.root("writer").resolve("m/b"), outside);
    lab.withoutRuntime(() -> Files.deleteIfExists(lab.directory.resolve("volumes/.binds")));
    lab.runtime().adopt();

    assertThatThrownBy(() -> lab.output(lab.image, bind(bound.resolve("b"), ""), "true"))
        .hasMessageContaining("leads out of " + bound);
  }

  @Test
  void anAdminsLinkWorksOnceTheWriterHasEnded() throws Exception {
    var bound = Files.createDirectory(lab.directory.resolve("ended"));
    ContainerLab.exitOf(lab.run(ContainerLab.script("writer", lab.image, bind(bound, ""), "true")));
    var data = volumeData("relocated");
    var disk = withFile(lab.directory.resolve("other-disk"), "inside");
    Files.delete(data);
    Files.createSymbolicLink(data, disk);

    assertInside(volume("relocated", "/m", ""), "/m/file");
    assertInside(bind(Files.createSymbolicLink(bound.resolve("b"), disk), ""), "/m/file");
  }

  @Test
  void submountsAndPropagationSurviveStagingAndItsSweep() throws Exception {
    var shared = lab.directory.resolve("shared");
    mountWithFile(shared, "top");
    try (var pinned = PathHandle.open(shared)) {
      Programs.output("mount", "--make-shared", shared.toString());
      mountWithFile(shared.resolve("early"), "early");
      lab.run(
          ContainerLab.script(
              "writer", lab.image, bind(shared, "propagation: 'rslave'"), "sleep 1000"));
      // As a killed daemon leaves it.
      new StagedMounts(lab.daemonId).stage(pinned, "shared");
      new StagedMounts(lab.daemonId).sweep();
      mountWithFile(shared.resolve("late"), "late");

      assertThat(shared.resolve("early/file")).hasContent("early");
      assertThat(lab.root("writer").resolve("m/early/file")).hasContent("early");
      assertThat(lab.root("writer").resolve("m/late/file")).hasContent("late");
    } finally {
      PrivateMount.remove(shared);
    }
  }

  @Test
  void aSharedBindStaysAPeerOfItsSource() throws Exception {
    var shared = lab.directory.resolve("peer");
    mountWithFile(shared, "top");
    try {
      Programs.output("mount", "--make-shared", shared.toString());
      // runc makes the second mount in the container's namespace.
      var mounts =
          bind(shared, "propagation: 'rshared'")
              + "mounts {source: '%s' target: '/m/inner'}".formatted(outside);
      lab.run(ContainerLab.script("writer", lab.image, mounts, "sleep 1000"));
      mountWithFile(shared.resolve("late"), "late");

      assertThat(shared.resolve("inner/file")).exists();
      assertThat(lab.root("writer").resolve("m/inner/file")).exists();
      assertThat(lab.root("writer").resolve("m/late/file")).hasContent("late");
    } finally {
      PrivateMount.remove(shared);
    }
  }

  @Test
  void socketsAndFifosCanBeBound() throws Exception {
    var socket = lab.directory.resolve("socket");
    var fifo = lab.directory.resolve("fifo");
    Programs.output("mkfifo", fifo.toString());
    try (var listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      listener.bind(UnixDomainSocketAddress.of(socket));
      var mounts = bind(socket, "") + "mounts {source: '%s' target: '/f'}".formatted(fifo);
      lab.run(ContainerLab.script("writer", lab.image, mounts, "sleep 1000"));
      assertThat(Files.isSameFile(lab.root("writer").resolve("m"), socket)).isTrue();
      assertThat(Files.isSameFile(lab.root("writer").resolve("f"), fifo)).isTrue();
    }
  }

  private static void mountWithFile(Path point, String text) throws IOException {
    Programs.output("mount", "-t", "tmpfs", "none", Files.createDirectory(point).toString());
    withFile(point, text);
  }

  @Test
  void aKeptRootWorksOnASecondDisk() throws Exception {
    var disk = lab.directory.resolve("disk");
    Files.createDirectories(disk.resolve("skein-volumes"));
    var label = "labels {key: 'skein.disk' value: '%s'}".formatted(disk);
    var kept = "system: true " + volume("kept", "/", label);
    lab.output(lab.image, kept, "echo inside >/file; ln -s file /link");
    assertInside(kept, "/link");
  }

  @Test
  void runcsErrorsNameTheSource() {
    var mount = "mounts {source: '%s' target: '/etc/passwd'}".formatted(outside);
    assertThatThrownBy(() -> lab.output(lab.image, mount, "true"))
        .hasMessageContaining(outside.toString())
        .hasMessageNotContaining("skein-mount");
  }

  @Test
  void aProgramThatCannotSeeTheDaemonsMountsFindsNoEmptySource() throws Exception {
    try (var staged = new StagedMounts(lab.daemonId);
        var source = PathHandle.open(outside);
        var run = PathHandle.open(Path.of("/run"));
        var withoutMounts = PrivateMount.of(run)) {
      var point = staged.stage(source, "outside");
      assertThat(point.resolve("file")).exists();
      var unseen = withoutMounts.path().resolve(Path.of("/run").relativize(point));
      assertThat(unseen.getParent()).isEmptyDirectory();
    }
  }

  @Test
  void filesDevicesAndKernelFileSystemsCanBeBound() throws Exception {
    var mounts =
        """
        mounts {source: '%s/file' target: '/a' read_only: true}
        mounts {source: '/dev/null' target: '/b'}
        mounts {source: '/sys/fs/cgroup' target: '/c' read_only: true}
        mounts {source: '/proc/self/mounts' target: '/d' read_only: true}
        """
            .formatted(withFile(lab.directory.resolve("single"), "inside"));
    assertInside(mounts, "/a /b");
  }
}
