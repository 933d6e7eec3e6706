package dev.skein.worker.image.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.oci.SpoolFiles;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.ResolvedImage;
import dev.skein.worker.containerd.Containerd;
import dev.skein.worker.image.service.ImageArchives;
import dev.skein.worker.image.service.ImageCache;
import dev.skein.worker.image.service.ImageService;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.runtime.container.TokenRegistry;
import dev.skein.worker.sandbox.PrivateRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Images come from real registries into a real containerd, which all tests share.
@Tag("root")
class ImagePullTest {

  // Null without root.
  private static ContainerLab lab;

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  @Test
  void severalTasksWaitForOnePullAndHearHowFarItIs() throws Exception {
    // A layer of its own, which no other test has brought.
    var files = Files.createDirectories(lab.directory.resolve("many"));
    Files.write(files.resolve("file"), new byte[20 << 20]);
    var layer = lab.pack(files, "many");
    var image = lab.registry.push("many", "1", Map.of(), List.of(lab.layer, layer));
    var heard = new CopyOnWriteArrayList<String>();
    var preparations = new ArrayList<Callable<Object>>();
    for (var i = 0; i < 8; i++) {
      var task = ContainerLab.task("many-" + i, image, "cat", "/file");
      preparations.add(() -> {
        lab.prepare(task, heard::add);
        return task;
      });
    }
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var done : threads.invokeAll(preparations)) {
        done.get();
      }
    }

    var download = "GET /v2/many/blobs/" + ContentStore.digest(Files.readAllBytes(layer));
    // The registry notes it when it has sent everything.
    ContainerLab.await(() -> lab.registry.log().contains(download));
    assertThat(lab.registry.log()).containsOnlyOnce(download);
    assertThat(heard)
        .contains("pulling " + image)
        .anyMatch(line -> line.matches("[01] of 2 layers, \\d+ %"));
  }

  @Test
  void anImageThatIsNeverPulledMustBeHereAndStaysAsItIs() throws Exception {
    var image = lab.registry.push("never", "1", Map.of(), List.of(lab.layer));
    var runtime = lab.runtime();
    assertThatThrownBy(() -> runtime.fetchWithoutPull("never", List.of(image), _ -> {}))
        .hasMessageContainingAll(image, "pull policy is never", "skein image push");
    assertThat(runtime.images().local(image)).isNull();

    runtime.fetch("other", List.of(image), _ -> {});
    var first = requireNonNull(runtime.images().local(image)).id();
    var files = Files.createDirectories(lab.directory.resolve("never"));
    Files.writeString(files.resolve("file"), "moved");
    lab.registry.push("never", "1", Map.of(), List.of(lab.layer, lab.pack(files, "never")));
    runtime.fetchWithoutPull("never", List.of(image), _ -> {});
    assertThat(requireNonNull(runtime.images().local(image)).id()).isEqualTo(first);
  }

  @Test
  void aPullEndsWhenNobodyWaitsForItAnyMore() throws Exception {
    try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var host = "127.0.0.1:" + silent.getLocalPort();
      var image = host + "/silent:1";
      var failures = new CopyOnWriteArrayList<String>();
      var first = waitFor(image, failures);
      var second = waitFor(image, failures);
      try (var asked = silent.accept()) {
        first.interrupt();
        first.join();
        asked
            .getOutputStream()
            .write("HTTP/1.1 404 Gone\r\nConnection: close\r\n\r\n".getBytes(UTF_8));
      }
      second.join();
      assertThat(failures)
          .containsExactly("interrupted while waiting for " + image, host + " has no " + image);

      var last = waitFor(image, failures);
      try (var asked = silent.accept()) {
        last.interrupt();
        // Returns when the other side has hung up.
        assertThat(asked.getInputStream().readAllBytes()).isNotEmpty();
      }
    }
  }

  private static Thread waitFor(String image, List<String> failures) throws Exception {
    var thread =
        Thread.ofPlatform()
            .start(() -> {
              try {
                lab.runtime().fetch("waiting", List.of(image), progress -> {});
              } catch (IOException e) {
                failures.add(e.getMessage());
              }
            });
    ContainerLab.await(() -> thread.getState() == Thread.State.WAITING);
    return thread;
  }

  @Test
  void aTagIsLookedUpEachTimeUnlessTheRegistryIsGone() throws Exception {
    var image = lab.registry.push("moving", "1", Map.of("Cmd", List.of("echo", "old")), layers());
    assertThat(says("old", image)).containsExactly("old");
    lab.registry.push("moving", "1", Map.of("Cmd", List.of("echo", "new")), layers());
    assertThat(says("new", image)).containsExactly("new");

    lab.registry.stop();
    try {
      assertThat(says("alone", image)).containsExactly("new");
      var other = ContainerLab.task("unreachable", image.replace("moving", "other"), "id");
      assertThatThrownBy(() -> lab.run(other))
          .isInstanceOf(IOException.class)
          .hasMessageContaining(lab.registry.host() + " can't be reached");
    } finally {
      lab.registry.start();
    }
  }

  @Test
  void anOlderImageIsTakenWhenTheNewOneCannotBePulled() throws Exception {
    var image = lab.registry.push("limited", "1", Map.of("Cmd", List.of("echo", "old")), layers());
    assertThat(says("before", image)).containsExactly("old");
    var files = Files.createDirectories(lab.directory.resolve("limited"));
    Files.writeString(files.resolve("file"), "new");
    var layer = lab.pack(files, "limited");
    lab.registry.push("limited", "1", Map.of(), List.of(lab.layer, layer));
    // The registry still tells the tag's new digest.
    Files.delete(lab.registry.file(ContentStore.digest(Files.readAllBytes(layer))));

    assertThat(says("after", image)).containsExactly("old");
  }

  @Test
  void aPullByDigestSetsOnlyATagThatResolvesToThatDigest() throws Exception {
    var real = lab.registry.push("tool", "1", Map.of("Cmd", List.of("echo", "real")), layers());
    var other = lab.registry.push("tool", "2", Map.of("Cmd", List.of("echo", "other")), layers());
    var records = lab.runtime().images().records();

    assertThat(says("pinned", real + "@" + digestOf(real))).containsExactly("real");
    assertThat(records.find(real).orElseThrow().id()).isEqualTo(digestOf(real));

    assertThat(says("disguised", real + "@" + digestOf(other))).containsExactly("other");
    assertThat(records.find(real).orElseThrow().id()).isEqualTo(digestOf(real));
  }

  @Test
  void aShortIdPrefixFindsAnImageUnlessItHasATag() throws Exception {
    var image = lab.registry.push("hex", "1", Map.of("Cmd", List.of("echo", "hex")), layers());
    assertThat(says("hex", image)).containsExactly("hex");
    var digits = digestOf(image).substring("sha256:".length());
    var store = lab.runtime().images();

    assertThat(store.local(digits.substring(0, 6))).isNotNull();
    assertThat(store.local("sha256:" + digits.substring(0, 8))).isNotNull();
    assertThat(store.local(digits.substring(0, 6) + ":latest")).isNull();
  }

  private static String digestOf(String image) throws IOException {
    return lab.runtime().images().read(ImageName.parse(image), source -> source.currentDigest());
  }

  private static List<java.nio.file.Path> layers() {
    return List.of(lab.layer);
  }

  private static List<String> says(String id, String image) throws Exception {
    ContainerLab.exitOf(lab.run(ContainerLab.task(id, image)));
    return lab.lines(id);
  }

  @Test
  void anIndexWithinAnIndexIsPulledAndSurvivesGarbageCollection() throws Exception {
    var inner = lab.registry.push("nested", "in", Map.of("Cmd", List.of("echo", "in")), layers());
    var image = wrapped(ImageName.parse(inner));
    assertThat(says("nested", image)).containsExactly("in");

    // Without the cache of the runtime's own records.
    try (var containerd = Containerd.at(lab.containerd.socket(), "skein-" + lab.daemonId)) {
      var records = new ImageRecords(containerd);
      var name = ImageName.parse(image);
      assertThat(records.unpacked(name, requireNonNull(records.stored(name)).getDigest()))
          .isNotNull();
    }
  }

  /// Pushes an index whose only entry is the image's index, and returns its name.
  private static String wrapped(ImageName inner) throws Exception {
    ResolvedImage entry;
    try (var registry = lab.runtime().registries().open(inner, List::of, Duration.ZERO)) {
      entry = new RemoteImage(inner, registry).resolve();
    }
    var index =
        """
        {"schemaVersion": 2, "mediaType": "%1$s",
         "manifests": [{"mediaType": "%1$s", "digest": "%2$s", "size": %3$d}]}
        """
            .formatted(entry.getMediaType(), entry.getDigest(), entry.getSize());
    var to =
        URI.create("http://%s/v2/%s/manifests/out".formatted(inner.host(), inner.repository()));
    var put =
        HttpRequest.newBuilder(to)
            .header("Content-Type", entry.getMediaType())
            .PUT(BodyPublishers.ofString(index));
    try (var client = HttpClient.newHttpClient()) {
      assertThat(client.send(put.build(), BodyHandlers.discarding()).statusCode()).isEqualTo(201);
    }
    return inner.host() + "/" + inner.repository() + ":out";
  }

  @Test
  void aPullKeepsTheLayersThatItReusesWhileTheirImageIsRemoved() throws Exception {
    var packed = new ArrayList<java.nio.file.Path>();
    for (var name : List.of("lower", "upper")) {
      var files = Files.createDirectories(lab.directory.resolve(name));
      Files.writeString(files.resolve(name), name);
      packed.add(lab.pack(files, name));
    }
    var store = lab.runtime().images();
    var base = lab.registry.push("base", "1", Map.of(), packed.subList(0, 1));
    var names = pulledNames(base);
    var derived = ImageName.parse(lab.registry.push("derived", "1", Map.of(), packed));
    // The first report of layers comes after the look at what is here, and before any unpacking.
    Consumer<String> removal =
        progress -> {
          try {
            for (var name : progress.contains("layers") ? names : List.<ImageName>of()) {
              store.records().delete(name);
            }
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        };

    store.current(derived, new ImageStore.Waiter(() -> RegistryAuths.NONE, removal));

    assertThat(store.local(base)).isNull();
    assertThat(store.local(derived.toString())).isNotNull();
  }

  private static List<ImageName> pulledNames(String image) throws IOException {
    lab.runtime().fetch("base", List.of(image), _ -> {});
    return lab.runtime().images().records().find(image).orElseThrow().names();
  }

  @Test
  void aLayerThatIsNotWhatTheImageSaysIsRefused() throws Exception {
    var files = Files.createDirectories(lab.directory.resolve("forged"));
    Files.writeString(files.resolve("file"), "right");
    var layer = lab.pack(files, "forged");
    var image = lab.registry.push("forged", "1", Map.of(), List.of(layer));
    var stored = lab.registry.file(ContentStore.digest(Files.readAllBytes(layer)));
    Files.writeString(files.resolve("file"), "wrong");
    Files.write(stored, Files.readAllBytes(lab.pack(files, "forged")));

    assertThatThrownBy(() -> lab.run(ContainerLab.task("forged", image, "id")))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("sha256:");
    assertThat(lab.containers()).doesNotContain("forged");
  }

  @Test
  void anImageThatDoesNotExistIsNamed() {
    var image = lab.registry.host() + "/nothing:1";
    assertThatThrownBy(() -> lab.run(ContainerLab.task("nothing", image, "id")))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("has no " + image);
  }

  @Test
  void aNodeThatIsLoggedInPullsFromALockedRegistry() throws Exception {
    try (var locked = new PrivateRegistry(lab.directory.resolve("locked"), true)) {
      var image = locked.push("private", "1", Map.of("Cmd", List.of("echo", "in")), layers());
      assertThatThrownBy(() -> lab.run(ContainerLab.task("stranger", image)))
          .hasMessageContaining("skein login");

      Files.writeString(
          lab.config().dockerConfig(),
          "{\"auths\": {\"%s\": {\"auth\": \"%s\"}}}"
              .formatted(locked.host(), PrivateRegistry.login()));
      assertThat(says("friend", image)).containsExactly("in");
    }
  }

  @Test
  void aTokenIsFetchedAndABrokenDownloadGoesOn() throws Exception {
    try (var registry = new TokenRegistry(lab.registry)) {
      // The layer must not be there yet.
      var files = Files.createDirectories(lab.directory.resolve("broken"));
      Files.write(files.resolve("file"), new byte[3 << 20]);
      var layer = lab.pack(files, "broken");
      lab.registry.push(
          "busybox", "2", Map.of("Cmd", List.of("echo", "whole")), List.of(lab.layer, layer));

      Files.writeString(
          lab.config().dockerConfig(),
          "{\"auths\": {\"%s\": {\"identitytoken\": \"lasting\"}}}".formatted(registry.host()));
      assertThat(says("broken", registry.host() + "/busybox:2")).containsExactly("whole");
      assertThat(registry.tokens).hasValueGreaterThan(1);
      assertThat(registry.asked).endsWith("grant_type=refresh_token&refresh_token=lasting");
      // Only the rest was loaded again.
      ContainerLab.await(
          () -> lab.registry.log().contains("\" 206 " + (Files.size(layer) - (1 << 20))));
    }
  }

  @Test
  void aRegistryBehindARedirectIsAskedForATokenWithoutTheLogin() throws Exception {
    var front = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    front.start();
    try (var registry = new TokenRegistry(lab.registry)) {
      front.createContext(
          "/",
          exchange -> {
            exchange
                .getResponseHeaders()
                .add("Location", "http://" + registry.host() + exchange.getRequestURI());
            exchange.sendResponseHeaders(307, -1);
            exchange.close();
          });
      var name =
          ImageName.parse(
              lab.image.replace(lab.registry.host(), "127.0.0.1:" + front.getAddress().getPort()));
      var login = RegistryAuth.newBuilder().setIdentityToken("private").build();
      try (var opened =
          lab.runtime().registries().open(name, () -> List.of(login), Duration.ZERO)) {
        assertThat(opened.currentDigest()).startsWith("sha256:");
      }
      assertThat(registry.asked).doesNotContain("private");
    } finally {
      front.stop(0);
    }
  }

  @Test
  void aFullDiskCostsOnlyOldImagesThatNothingNeeds() throws Exception {
    var images = new ArrayList<String>();
    for (var name : List.of("used", "named", "idle")) {
      images.add(lab.registry.push(name, "1", Map.of("Labels", Map.of("name", name)), layers()));
      lab.runtime().fetch(name, List.of(images.getLast()), _ -> {});
    }
    lab.run(ContainerLab.task("used", images.getFirst(), "sleep", "1000"));
    var store = lab.runtime().images();
    var demand =
        new WantedImages() {
          @Override
          public RegistryAuth login(String taskId) {
            return RegistryAuths.NONE;
          }

          @Override
          public List<String> named(List<String> asked) {
            return asked.stream().filter(images.get(1)::equals).toList();
          }
        };
    var later = Instant.now().plus(Duration.ofHours(1));

    new ImageInventory(store.records(), demand).relieve(0, Instant.EPOCH);
    new ImageInventory(store.records(), demand).relieve(105, later);
    assertThat(store.local(images.get(2))).isNotNull();

    new ImageInventory(store.records(), demand).relieve(0, later);
    assertThat(store.local(images.get(0))).isNotNull();
    assertThat(store.local(images.get(1))).isNotNull();
    assertThat(store.local(images.get(2))).isNull();
  }

  @Test
  void otherDataGetsTheSpaceOnlyOfOldUnusedImagesThatCanBePulledAgain() throws Exception {
    var runtime = lab.runtime();
    var store = runtime.images();
    var now = new AtomicReference<>(Instant.now());
    var named = new CopyOnWriteArrayList<String>();
    store.records().all().forEach(old -> old.names().forEach(it -> named.add(it.toString())));
    var demand =
        new WantedImages() {
          @Override
          public RegistryAuth login(String taskId) {
            return RegistryAuths.NONE;
          }

          @Override
          public List<String> named(List<String> asked) {
            return asked.stream().filter(named::contains).toList();
          }
        };
    var images = new HashMap<String, String>();
    for (var name : List.of("wanted", "loaded", "older", "newer")) {
      var files = Files.createDirectories(lab.directory.resolve(name));
      Files.write(files.resolve(name), new byte[4 << 20]);
      var layers = List.of(lab.layer, lab.pack(files, name));
      images.put(name, lab.registry.push(name, "1", Map.of(), layers));
      runtime.fetch(name, List.of(images.get(name)), _ -> {});
    }
    named.add(images.get("wanted"));
    var archives = new ImageArchives(runtime);
    try (var spool = new SpoolFiles(lab.directory)) {
      var archive = Objects.requireNonNull(archives.export(images.get("loaded"), spool));
      new ImageInventory(store.records(), demand).remove(images.get("loaded"), true);
      archives.load(archive);
    }
    var cache = new ImageCache(new ImageService(runtime, demand, now::get), runtime, now::get);
    var disk = store.records().layersDirectory();

    cache.measure();
    assertThat(cache.prunable(disk).bytes() >> 20).isEqualTo(12);
    assertThat(cache.reclaimable(disk).bytes() >> 20).isEqualTo(8);
    assertThat(cache.reclaimable(disk).inodes()).isBetween(2L, 10L);
    assertThat(cache.reclaimable(Path.of("/proc"))).isEqualTo(DiskCaches.Amount.NONE);

    cache.reclaim(disk, () -> false);
    now.set(now.get().plus(Duration.ofHours(1)));
    cache.reclaim(Path.of("/proc"), () -> false);
    assertThat(store.local(images.get("older"))).as("young, or on another disk").isNotNull();

    cache.reclaim(disk, () -> store.local(images.get("older")) == null);
    assertThat(store.local(images.get("older"))).isNull();
    assertThat(store.local(images.get("newer"))).isNotNull();

    cache.reclaim(disk, () -> false);
    assertThat(store.local(images.get("newer"))).isNull();
    assertThat(store.local(images.get("wanted"))).isNotNull();
    assertThat(store.local(images.get("loaded"))).isNotNull();
    cache.measure();
    assertThat(cache.reclaimable(disk)).isEqualTo(DiskCaches.Amount.NONE);
  }
}
