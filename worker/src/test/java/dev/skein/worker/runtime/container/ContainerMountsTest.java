package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.file.FileTree;
import dev.skein.host.net.Namespace;
import dev.skein.overlay.wiring.Uplinks;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.volume.store.FileSystemSource;
import dev.skein.worker.volume.store.StagedMounts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Mounts and volumes on a real containerd, and what crashes leave of them.
@Tag("root")
class ContainerMountsTest {
  // Null without root.
  private static ContainerLab lab;

  /// Has `/data/seed`, a deleted `/data/old`, a link `/escape` to `/etc`, and `VOLUME /cache`.
  private static String image;

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
    var lower = lab.directory.resolve("lower");
    Files.writeString(Files.createDirectories(lower.resolve("data")).resolve("seed"), "seed\n");
    Files.createFile(lower.resolve("data/old"));
    Files.createSymbolicLink(lower.resolve("escape"), Path.of("../../../../../../../../etc"));
    var upper = lab.directory.resolve("upper");
    Files.createFile(Files.createDirectories(upper.resolve("data")).resolve(".wh.old"));
    Files.setAttribute(upper.resolve("data"), "unix:mode", 01770);
    image =
        lab.registry.push(
            "stateful",
            "1",
            Map.of("Volumes", Map.of("/cache", Map.of())),
            List.of(lab.layer, Layers.pack(lower), Layers.pack(upper)));
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  private static String volume(String name, String target, String options) {
    return "mounts {type: MOUNT_TYPE_VOLUME source: '%s' target: '%s' volume_options {%s}}"
        .formatted(name, target, options);
  }

  private static String driver(String type, Object device, String flags) {
    return "driver_config {options [{key: 'type' value: '%s'}, {key: 'device' value: '%s'}, {key: 'o' value: '%s'}]}"
        .formatted(type, device, flags);
  }

  private static List<String> anonymous() throws Exception {
    return lab.runtime().volumes().names().stream().filter(name -> name.length() == 64).toList();
  }

  @Test
  void anEmptyVolumeGetsTheImagesFilesOnceAndKeepsItsData() throws Exception {
    assertThat(lab.output(image, volume("kept", "/data", "no_copy: true"), "ls -A /data"))
        .isEmpty();
    var mount = volume("kept", "/data", "");
    assertThat(lab.output(image, mount, "ls -A /data; stat -c %a /data; echo mine >/data/seed"))
        .containsExactly("seed", "1770");
    assertThat(lab.output(image, mount, "cat /data/seed")).containsExactly("mine");
  }

  @Test
  void containersThatShareAVolumeAllSeeItFilled() throws Exception {
    lab.run(
        ContainerLab.script(
            "first",
            image,
            volume("shared", "/other", ""),
            "until cat /other/seed 2>/dev/null; do sleep 0.05; done"));
    Callable<List<String>> reader =
        () -> lab.output(image, volume("shared", "/data", ""), "cat /data/seed");
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var read : threads.invokeAll(List.of(reader, reader, reader))) {
        assertThat(read.get()).containsExactly("seed");
      }
    }
    lab.awaitLine("first", "seed");
    lab.runtime().remove("first");
  }

  @Test
  void linksLeadNeitherOutOfTheImageNorOutOfAVolume() throws Exception {
    assertThat(lab.output(image, volume("copied", "/escape", ""), "cut -d: -f1 /etc/passwd"))
        .containsExactly("root", "web");

    lab.output(
        image, volume("parts", "/v", ""), "mkdir -p /v/a/b; touch /v/a/b/c; ln -s /etc /v/out");
    assertThat(lab.output(image, volume("parts", "/v", "subpath: 'a/b'"), "ls /v"))
        .containsExactly("c");
    assertThatThrownBy(() -> lab.output(image, volume("parts", "/v", "subpath: 'out'"), "true"))
        .hasMessage("volume parts has no subpath out");
    assertThatThrownBy(() -> lab.output(image, volume("../x", "/v", ""), "true"))
        .hasMessageContaining("invalid volume name");
  }

  /// An image of files with these names and contents.
  private static String shipment(String tag, String... files) throws Exception {
    var directory = Files.createDirectory(lab.directory.resolve("shipment-" + tag));
    for (var i = 0; i < files.length; i += 2) {
      var file = directory.resolve(files[i]);
      Files.createDirectories(file.getParent());
      Files.writeString(file, files[i + 1] + "\n");
    }
    return lab.registry.push("shipment", tag, Map.of(), List.of(Layers.pack(directory)));
  }

  private static String imageMount(String source, String target, String subpath, boolean readOnly) {
    return "mounts {type: MOUNT_TYPE_IMAGE source: '%s' target: '%s' image_options {subpath: '%s'} read_only: %s}"
        .formatted(source, target, subpath, readOnly);
  }

  @Test
  void anImageMountHasALayerOfItsOwnThatOutlivesTheDaemonAndGoesWithItsTask() throws Exception {
    var site = shipment("site", "file", "shipped");
    var mounts =
        imageMount(site, "/site", "", true)
            + imageMount(site, "/etc/app.conf", "file", false)
            + imageMount(image, "/linked", "escape", true);
    lab.run(
        ContainerLab.script(
            "mounted",
            lab.image,
            mounts,
            "echo edited-by-task >/etc/app.conf; touch /site/x 2>&1; ls /linked; cat /site/file;"
                + " sleep 1000"));
    lab.awaitLine("mounted", "shipped");
    assertThat(lab.lines("mounted"))
        .containsExactly("touch: /site/x: Read-only file system", "group", "passwd", "shipped");

    assertThat(lab.output(lab.image, mounts, "cat /etc/app.conf")).containsExactly("shipped");
    lab.collectGarbage();
    lab.withoutRuntime(() -> {});
    assertThat(lab.runtime().adopt()).containsKey("mounted");
    assertThat(lab.root("mounted").resolve("etc/app.conf")).hasContent("edited-by-task");
    var options =
        Files.readString(lab.root("mounted").resolveSibling("mounts"))
            .split(" /etc/app.conf ", 2)[1];
    var layer = Path.of(options.split("upperdir=", 2)[1].split(",", 2)[0]);
    assertThat(layer.resolve("file")).exists();
    lab.runtime().remove("mounted");
    ContainerLab.await(() -> {
      lab.collectGarbage();
      return !Files.exists(layer);
    });
    assertThatThrownBy(() -> lab.output(lab.image, imageMount(site, "/x", "none", true), "true"))
        .hasMessage("image " + site + " has no subpath none");
  }

  @Test
  void aWritableFileOfAnImageBelongsToTheContainersUser() throws Exception {
    var site = shipment("owned", "file", "shipped");
    var mounts = imageMount(site, "/own", "file", false) + imageMount(site, "/other", "file", true);
    assertThat(
            lab.output(
                image,
                mounts + " user: 'web'",
                "echo edited >>/own; cat /own; stat -c %u /other; stat -c %U /own"))
        .containsExactly("shipped", "edited", "0", "web");
  }

  @Test
  void aSeededVolumeFollowsItsSeedUntilTheServiceChangesAShippedFile() throws Exception {
    var first =
        volume("seeded", "/data", "seed_image: '%s'".formatted(shipment("1", "a/b", "one")));
    var second =
        volume("seeded", "/data", "seed_image: '%s'".formatted(shipment("2", "a/b", "two")));
    assertThat(
            lab.output(
                image, first + " user: 'web'", "ls /data; echo own >/data/a/c; cat /data/a/*"))
        .containsExactly("a", "one", "own");
    assertThat(
            lab.output(image, second, "cat /data/a/*; stat -c %U /data/a/b; echo mine >/data/a/b"))
        .containsExactly("two", "own", "web");
    assertThat(lab.output(image, first, "cat /data/a/b"))
        .hasSize(2)
        .contains("mine")
        .anyMatch(line -> line.matches("skein: volume seeded keeps what .* the shipped a/b"));
  }

  @Test
  void theImagesVolumeIsAnonymousAndGoesWithItsTask() throws Exception {
    ContainerLab.exitOf(lab.run(ContainerLab.script("cached", image, "", "touch /cache/x")));
    assertThat(anonymous()).hasSize(1);
    assertThat(Path.of(lab.runtime().volumes().get(anonymous().getFirst()).getMountpoint(), "x"))
        .exists();

    lab.runtime().remove("cached");

    assertThat(anonymous()).isEmpty();
  }

  @Test
  void driverOptionsBindAPathOrMountAFileSystem() throws Exception {
    var path = Files.createDirectory(lab.directory.resolve("bound"));
    lab.output(
        image, volume("bound", "/data", driver("none", path, "bind")), "mv /data/seed /data/moved");
    assertThat(path.resolve("moved")).hasContent("seed");

    // Takes the same way as NFS, and needs no server.
    assertThat(
            lab.output(
                image,
                volume("ram", "/data", driver("ramfs", "none", "noexec")),
                "grep /data /proc/mounts"))
        .singleElement()
        .asString()
        .contains("ramfs", "noexec");
    assertThatThrownBy(() ->
            lab.output(
                image, volume("far", "/data", driver("nonsense", ":/x", "addr=localhost")), "true"))
        .hasMessageContaining("cannot mount :/x (nonsense)");
  }

  @Test
  void aServersVolumeUsesTheNodesNetworkAndStaysMountedOnlyInItsContainer() throws Exception {
    // Like NFS, sysfs belongs to the network of whoever mounts it.
    var task =
        ContainerLab.script(
            "apart",
            lab.image,
            volume("net", "/v", "subpath: 'class' " + driver("sysfs", "none", "ro"))
                + " hosts: 'host-gateway node'",
            "stat -c %d /v /sys; grep node /etc/hosts");
    var namespace = Namespace.create(lab.directory.resolve("apart"));
    try {
      var network = new StartResources.Network(namespace.file(), List.of(), List.of());
      ContainerLab.exitOf(lab.run(task, StartResources.of(network)));
      assertThat(lab.lines("apart"))
          .hasSize(3)
          .doesNotHaveDuplicates()
          .endsWith(Uplinks.GATEWAY + " node");
      assertThat(Path.of("/run")).isDirectoryNotContaining("glob:**" + lab.daemonId + "*");
    } finally {
      lab.runtime().remove("apart");
      namespace.delete();
    }
  }

  @Test
  void aTaskNeverWritesElsewhereThanItsDriverAndOptionsSay() throws Exception {
    for (var name : List.of("before", "after")) {
      var path = Files.createDirectory(lab.directory.resolve(name));
      lab.output(lab.image, volume("moved", "/v", driver("none", path, "bind")), "touch /v/x");
      assertThat(path.resolve("x")).exists();
    }
    lab.output(lab.image, volume("plain", "/v", ""), "true");
    assertThatThrownBy(
            () -> lab.output(image, volume("plain", "/v", driver("nfs", ":/x", "")), "true"))
        .hasMessageContaining("exists on this node without driver options");
    assertThatThrownBy(
            () -> lab.output(image, volume("ebs", "/v", "driver_config {name: 'rexray'}"), "true"))
        .hasMessageContaining("'rexray' is not supported");
  }

  @Test
  void aVolumeGoesEvenIfItsPathsAreTooLongForTheKernel() throws Exception {
    var script = "cd /cache; p=$(seq -s/ 1000 1500); mkdir -p a/$p b/$p && mv a b/$p && echo deep";
    assertThat(lab.output(image, "", script)).containsExactly("deep");
    assertThat(anonymous()).isEmpty();
  }

  @Test
  void anExitIsToldEvenIfTheDiskIsFull() throws Exception {
    var task = ContainerLab.script("full", lab.image, "", "exit 3");
    var prepared = lab.prepare(task, _ -> {});
    Files.createSymbolicLink(
        lab.directoryOf("full").path().resolve("exit.next"), Path.of("/dev/full"));
    assertThat(ContainerLab.exitOf(prepared.start(StartResources.of(null))).code()).isEqualTo(3);
    lab.runtime().remove("full");
  }

  @Test
  void bindsAndTmpfsAreMountedOuterOnesFirst() throws Exception {
    var source = lab.directory.resolve("source");
    Files.createDirectories(source.resolve("inner"));
    var mounts =
        """
        mounts {type: MOUNT_TYPE_TMPFS target: '/b/inner' tmpfs_options {size_bytes: 8192}}
        mounts {source: '%s' target: '/b' read_only: true bind_options {propagation: 'rslave'}}
        mounts {type: MOUNT_TYPE_TMPFS target: '/t' tmpfs_options {mode: 0710}}
        mounts {type: MOUNT_TYPE_TMPFS target: '/x' tmpfs_options {
          options {elements: 'exec'} options {elements: ['uid', '5']} options {elements: ['gid', '6']}}}
        """
            .formatted(source);
    assertThat(
            lab.output(
                image,
                mounts,
                "touch /b/x /b/inner/x 2>&1; grep -o size=8k /proc/mounts; stat -c %a /t;"
                    + " stat -c %u:%g /x; grep ' /[tx] .*noexec' /proc/mounts | cut -d' ' -f2"))
        .containsExactly("touch: /b/x: Read-only file system", "size=8k", "710", "5:6", "/t");
    assertThatThrownBy(() -> lab.output(image, "mounts {source: '/no/such' target: '/b'}", "true"))
        .hasMessageEndingWith("bind source path does not exist: /no/such");
  }

  @Test
  void aMountThroughALinkHidesNeitherSecretsNorTheFilesOfEtc() throws Exception {
    var files = lab.directory.resolve("linked");
    Files.createDirectories(files.resolve("run"));
    Files.createSymbolicLink(
        Files.createDirectory(files.resolve("var")).resolve("run"), Path.of("../run"));
    Files.createSymbolicLink(
        Files.createDirectory(files.resolve("etc")).resolve("hostname"), Path.of("/run/name"));
    var linked =
        lab.registry.push(
            "linked",
            "1",
            Map.of("Volumes", Map.of("/run", Map.of())),
            List.of(lab.layer, Layers.pack(files)));
    var secret = Files.writeString(lab.directory.resolve("secret"), "told\n");
    var task =
        ContainerLab.script(
            "linked",
            linked,
            "hostname: 'box' mounts {type: MOUNT_TYPE_TMPFS target: '/var/run'}",
            "cat /run/secrets/a /etc/hostname; stat -fc %T /run");
    var binds = List.of(new StartResources.Bind(secret, "/run/secrets/a", true));
    try {
      ContainerLab.exitOf(lab.run(task, StartResources.of(null).and(Map.of(), binds)));
      assertThat(lab.lines("linked")).containsExactly("told", "box", "tmpfs");
    } finally {
      lab.runtime().remove("linked");
    }
  }

  @Test
  void theNextDaemonRemovesWhatBelongsToNoTask() throws Exception {
    var stray =
        lab.run(ContainerLab.script("stray", image, volume("named", "/data", ""), "sleep 1000"));
    lab.prepare(ContainerLab.script("files-only", image, "", "true"), _ -> {});
    assertThat(lab.snapshots()).containsExactlyInAnyOrder("stray", "files-only");
    var staged =
        new StagedMounts(lab.daemonId).stage(new FileSystemSource("ramfs", "none", List.of()));
    lab.withoutRuntime(() -> FileTree.delete(lab.directory.resolve("tasks/tasks")));

    assertThat(lab.runtime().adopt()).isEmpty();

    ContainerLab.await(() -> anonymous().isEmpty() && lab.snapshots().isEmpty());
    assertThat(lab.containers()).isEmpty();
    assertThat(ProcessHandle.of(stray.pid())).isEmpty();
    assertThat(Path.of(staged.device())).doesNotExist();
    assertThat(lab.runtime().volumes().names()).contains("named");
  }

  @Test
  void aContainerThatEndsWithItsNodeDoesNotBlameContainerd() throws Exception {
    var process = ProcessHandle.of(lab.shell("crashed", "sleep 1000").pid()).orElseThrow();
    lab.withoutRuntime(() -> {
      process.parent().orElseThrow().destroyForcibly();
      ContainerLab.await(() -> !process.isAlive());
    });

    var adopted = Objects.requireNonNull(lab.runtime().adopt().get("crashed"));

    assertThat(ContainerLab.exitOf(adopted).message()).contains("ended while the node was down");
  }

  @Test
  void aContainerWhoseShimIsKilledEnds() throws Exception {
    var task = lab.shell("orphan", "sleep 1000");

    ProcessHandle.of(task.pid()).flatMap(ProcessHandle::parent).orElseThrow().destroyForcibly();

    assertThat(ContainerLab.exitOf(task).message()).contains("its shim was killed");
    assertThat(Path.of("/proc/" + task.pid() + "/root/bin")).doesNotExist();
    lab.runtime().remove("orphan");
    assertThat(lab.snapshots()).isEmpty();
  }
}
