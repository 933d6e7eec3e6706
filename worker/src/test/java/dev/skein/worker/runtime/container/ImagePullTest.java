package dev.skein.worker.runtime.container;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.skein.model.ImageName;
import dev.skein.model.RegistryAuths;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.sandbox.PrivateRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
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
      preparations.add(
          () -> {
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
            .start(
                () -> {
                  try {
                    lab.runtime().fetch("waiting", image, progress -> {});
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

  private static List<java.nio.file.Path> layers() {
    return List.of(lab.layer);
  }

  private static List<String> says(String id, String image) throws Exception {
    ContainerLab.exitOf(lab.run(ContainerLab.task(id, image)));
    return lab.lines(id);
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
      assertThat(lab.runtime().registries().open(name, () -> List.of(login)).currentDigest())
          .startsWith("sha256:");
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
      lab.runtime().fetch(name, images.getLast(), _ -> {});
    }
    lab.run(ContainerLab.task("used", images.getFirst(), "sleep", "1000"));
    var store = lab.runtime().images();
    var demand =
        new ImageDemand() {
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
}
