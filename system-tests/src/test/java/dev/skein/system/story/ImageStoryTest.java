package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.skein.common.crypto.Sha256;
import dev.skein.host.file.BlobStore;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.Platform;
import dev.skein.system.client.Docker;
import dev.skein.system.client.Scraped;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Script;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.sandbox.PrivateRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// A private image on its way from a locked registry to a worker, and off it again. Then images
/// that come from a builder and from archives.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ImageStoryTest {
  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(1, 1).withContainers();
  private static final Duration SOON = Duration.ofMinutes(2);

  @TempDir static Path home;
  private static PrivateRegistry registry;
  private static String image;
  private static Cli manager;
  private static Cli worker;

  @BeforeAll
  static void push() throws Exception {
    // The sandbox ends it.
    registry = new PrivateRegistry(CLUSTER.sandbox().directory().resolve("locked"), true);
    image = push("first");
    manager = new Cli(CLUSTER.node("m1").host(), home.toString());
    worker = CLUSTER.node("w1").cli();
  }

  private static String push(String version) throws IOException {
    return push("1", version);
  }

  private static String push(String tag, String version) throws IOException {
    return registry.push(
        "team/app",
        tag,
        Map.of(
            "Cmd",
            List.of("sleep", "1000"),
            "StopSignal",
            "SIGKILL",
            "Labels",
            Map.of("version", version)),
        List.of(CLUSTER.sandbox().layer()));
  }

  private static String pinned() {
    return imageOf("app");
  }

  private static String tasks(String format) {
    return manager.ok("service", "ps", "--no-trunc", "--format", format, "app");
  }

  private static void awaitRunning(int count) throws Exception {
    Await.until(
        count + " tasks run",
        SOON,
        () ->
            assertThat(
                    tasks("{{.Image}} {{.CurrentState}}")
                        .lines()
                        .filter(line -> line.startsWith(pinned() + " Running")))
                .hasSize(count));
  }

  @Test
  @Order(1)
  void aServiceWithoutALoginSaysWhatItLacks() throws Exception {
    var created =
        manager
            .run(
                "service",
                "create",
                "-d",
                "--name=app",
                "--constraint=node.role==worker",
                "--restart-delay=1s",
                "--update-parallelism=0",
                image)
            .ok();
    assertThat(created.err()).contains("could not be looked up");
    Await.until(
        "the pull fails",
        SOON,
        () -> assertThat(tasks("{{.Error}}")).contains("--with-registry-auth"));
  }

  @Test
  @Order(2)
  void theLoginReachesTheWorkerAndIsLeftNowhere() throws Exception {
    assertThat(manager.fails("login", "-u", "skein", "-p", "wrong", registry.host()))
        .contains("refuses the login");
    manager.ok("login", "-u", "skein", "-p", PrivateRegistry.PASSWORD, registry.host());
    assertThat(Files.getPosixFilePermissions(home.resolve(".docker/config.json")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
    manager.ok("service", "update", "-d", "--with-registry-auth", "--resolve-image=always", "app");
    awaitRunning(1);
    assertThat(pinned()).startsWith(image + "@sha256:");
    assertThat(manager.ok("service", "inspect", "app"))
        .doesNotContain(PrivateRegistry.PASSWORD, PrivateRegistry.login());
    assertThat(holds(CLUSTER.node("w1"), "team/app")).isTrue();
    for (var node : CLUSTER.nodes()) {
      assertThat(holds(node, PrivateRegistry.PASSWORD) || holds(node, PrivateRegistry.login()))
          .as(node.name())
          .isFalse();
    }
  }

  private static boolean holds(TestNode node, String text) {
    return Programs.succeeds("grep", "-rqsF", text, node.directory().toString());
  }

  @Test
  @Order(3)
  void aPinnedServiceIgnoresItsTagAndTheRegistry() throws Exception {
    var first = pinned();
    Await.until(
        "the cluster has made its copies",
        SOON,
        () -> assertThat(CLUSTER.node("m1").data().resolve("worker/blobs")).isNotEmptyDirectory());
    push("second");
    var calls = registry.log().lines().filter(line -> line.contains("\"skein\"")).count();
    manager.ok(
        "service",
        "update",
        "-d",
        "--replicas=2",
        "--resolve-image=changed",
        "--image",
        image,
        "app");
    awaitRunning(2);
    assertThat(pinned()).isEqualTo(first);
    assertThat(registry.log().lines().filter(line -> line.contains("\"skein\"")).count())
        .isPositive()
        .isEqualTo(calls);

    theMovedTagIsListedAndReportedButNotDeployed();
    assertThat(pinned()).isEqualTo(first);
  }

  private static void theMovedTagIsListedAndReportedButNotDeployed() throws Exception {
    push("2", "next");
    assertThat(registry.log()).doesNotContain("/tags/list");
    assertThat(manager.ok("image", "outdated").lines().map(line -> line.replaceAll(" +", " ")))
        .containsExactly("SERVICE IMAGE TAG MOVED NEWER NEWER MAJOR", "app " + image + " yes 2");

    var bodies = new ConcurrentLinkedQueue<String>();
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            bodies.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
            exchange.sendResponseHeaders(204, -1);
          }
        });
    server.start();
    try {
      var url = "http://127.0.0.1:" + server.getAddress().getPort();
      manager.ok("alert", "channel", "add", "--outdated-images", "weekly", url);
      Await.until(
          "the first weekly report arrives",
          SOON,
          () ->
              assertThat(String.join("", bodies))
                  .contains("\"MovedTo\":\"sha256:", "\"NewerMajor\":\"2\""));
      assertThat(manager.ok("alert", "channel", "ls")).contains("outdated images");
      manager.ok("alert", "channel", "rm", "weekly");
    } finally {
      server.stop(0);
    }
  }

  @Test
  @Order(4)
  void dockersClientSharesTheLoginAndPinsToo() throws Exception {
    var first = pinned();
    docker("m1", "service", "update", "-d", "--with-registry-auth", "--image", image, "app");
    assertThat(pinned()).startsWith(image + "@sha256:").isNotEqualTo(first);
    awaitRunning(2);
    assertThat(docker("m1", "pull", image)).contains("Downloaded newer image");
    assertThat(docker("m1", "image", "inspect", "-f", "{{.Config.Labels.version}}", image))
        .isEqualTo("second");
    assertThat(docker("w1", "images", "--format", "{{.Tag}}").lines())
        .containsExactlyInAnyOrder("1", "<none>");
  }

  private static String docker(String node, String... words) throws Exception {
    var command = new ArrayList<>(List.of("--config", home.resolve(".docker").toString()));
    command.addAll(List.of(words));
    return new Docker(CLUSTER.node(node)).ok(command.toArray(String[]::new));
  }

  @Test
  @Order(5)
  void imagesStayWhileAServiceNamesThem() throws Exception {
    assertThat(worker.fails("image", "rm", "-f", image)).contains("a container uses it");
    assertThat(manager.fails("image", "rm", image)).contains("a service names it");
    assertThat(manager.ok("image", "rm", "-f", image)).contains("Deleted: sha256:");
    assertThat(worker.fails("image", "pull", CLUSTER.image() + "0")).contains("has no");
    worker.ok("image", "pull", CLUSTER.image());
    assertThat(worker.ok("image", "pull", CLUSTER.image())).contains("up to date");
    assertThat(worker.ok("image", "prune", "-f")).doesNotContain("Deleted");
    // The first version stays for a rollback.
    assertThat(worker.ok("image", "prune", "-af"))
        .contains("Untagged: " + CLUSTER.image())
        .containsOnlyOnce("Deleted");
    assertThat(worker.ok("image", "ls", "--filter", "label=version=first", "--format", "{{.Tag}}"))
        .isEqualTo("<none>");

    manager.ok("service", "rm", "app");
    Await.until(
        "all images can go",
        SOON,
        () -> {
          worker.ok("image", "prune", "-af");
          assertThat(worker.ok("image", "ls", "-q")).isEmpty();
        });
  }

  @Test
  @Order(6)
  void oneNodeDownloadsAnImageForAllAndKeepsItsLayersAsLongAsTheImage() throws Exception {
    var layer = Layers.random(home.resolve("top"), 3 << 20, new Random(1));
    var shared =
        registry.push(
            "team/shared",
            "1",
            Map.of("Cmd", List.of("sleep", "1000"), "StopSignal", "SIGKILL"),
            List.of(CLUSTER.sandbox().layer(), layer));
    manager.ok(
        "service",
        "create",
        "-q",
        "--name=shared",
        "--mode=global",
        "--with-registry-auth",
        shared);

    // The configuration and two layers.
    Await.until(
        "the registry has logged them",
        SOON,
        () ->
            assertThat(registry.log().lines())
                .filteredOn(line -> line.matches(".*\"GET /v2/team/shared/blobs/.*\" 20[06] .*"))
                .hasSize(3));
    Await.soon(
        "one node has sent the layers to the other",
        () -> {
          assertThat(received("m1") + received("w1")).isGreaterThan(3 << 20);
          assertThat(cachedLayers()).hasSize(3);
        });

    manager.ok("service", "rm", "shared");
    Await.until(
        "the layers go with the image",
        SOON,
        () -> {
          CLUSTER.nodes().forEach(node -> node.cli().ok("image", "prune", "-af"));
          assertThat(cachedLayers()).isEmpty();
        });
  }

  private static double received(String node) throws IOException {
    return Scraped.by(CLUSTER.node(node).client()).sum("skein_transfer_received_bytes_total");
  }

  private static List<Path> cachedLayers() throws IOException {
    var cached = new ArrayList<Path>();
    for (var node : CLUSTER.nodes()) {
      var layers = node.data().resolve("worker/layers");
      if (Files.exists(layers)) {
        try (var files = Files.walk(layers)) {
          files.filter(Files::isRegularFile).forEach(cached::add);
        }
      }
    }
    return cached;
  }

  @Test
  @Order(7)
  void aLogoutEndsTheUsersPulls() {
    manager.ok("image", "pull", image);
    manager.ok("logout", registry.host());
    assertThat(manager.fails("image", "pull", image)).contains("skein login");
  }

  /// Only the shipped jars show this: their build removes a provider that other tests have.
  @Test
  @Order(9)
  void keysInTheirTraditionalFormsServeTheApiTheClientAndRegistries() throws Exception {
    var node = CLUSTER.node("w1");
    var keys = Files.createDirectory(home.resolve("keys"));
    var script =
        """
        cd "$0"
        openssl genrsa -traditional -out rsa.key
        openssl ecparam -genkey -name prime256v1 -out ec.key
        for kind in rsa ec; do
          openssl req -x509 -key $kind.key -subj /CN=$kind -addext subjectAltName=IP:$1 -out $kind.crt
        done
        """;
    Command.run(List.of("sh", "-ec", script, keys.toString(), node.address()), Map.of()).ok();
    var listen = node.address() + ":2376";
    node.useOptions(
        "--api-listen=" + listen,
        "--api-tlscacert=" + keys.resolve("ec.crt"),
        "--api-tlscert=" + keys.resolve("rsa.crt"),
        "--api-tlskey=" + keys.resolve("rsa.key"));
    node.terminate();
    node.start();
    CLUSTER.awaitReady(2, 1);
    Files.writeString(
        Files.createDirectories(CLUSTER.sandbox().directory().resolve("certs.d/_default"))
            .resolve("hosts.toml"),
        "client = [['%1$s/ec.crt', '%1$s/ec.key']]".formatted(keys));

    var pull =
        Script.run(
            Launcher.script(),
            Map.of(),
            "--host=tcp://" + listen,
            "--tlscacert=" + keys.resolve("rsa.crt"),
            "--tlscert=" + keys.resolve("ec.crt"),
            "--tlskey=" + keys.resolve("ec.key"),
            "image",
            "pull",
            CLUSTER.image());
    assertThat(pull.ok().text()).contains("Downloaded newer image");
  }

  @Test
  @Order(8)
  void onlyWhatHasChangedIsBuiltAndPushed() throws Exception {
    var project =
        new BuiltProject(Files.createDirectory(home.resolve("built")), CLUSTER.node("m1"));
    var first = project.build();
    assertThat(project.output()).contains("web:1 | STEP", "pushed 2 of 2 layers");
    assertThat(first.getHoldersList()).containsExactly("m1", "w1");
    assertThat(docker("m1", "run", "--rm", "--network=none", "web:1")).isEqualTo("first");
    assertThat(docker("m1", "image", "inspect", "-f", "{{.Config.Healthcheck.Test}}", "web:1"))
        .contains("true");

    assertThat(project.build().getDigest()).isEqualTo(first.getDigest());
    assertThat(project.output()).isEmpty();
    project.write("compose.yaml", "not copied");
    assertThat(project.build().getDigest()).isEqualTo(first.getDigest());
    assertThat(project.output()).contains("pushed 0 of 2 layers");

    project.write("text", "second");
    assertThat(project.build().getDigest()).isNotEqualTo(first.getDigest());
    assertThat(project.output()).contains("pushed 1 of 2 layers");
    assertThat(docker("m1", "run", "--rm", "--network=none", "web:1")).isEqualTo("second");

    assertThat(project.build("linux/arm64", "linux/x86_64").getPlatformsList())
        .extracting(Platform::getArchitecture)
        .containsExactly("arm64", "amd64");
    var shipped = project.ship();
    assertThat(project.output()).contains("pushed 1 of 1 layers");
    assertThat(project.ship().getDigest()).isEqualTo(shipped.getDigest());
    assertThat(project.output()).isEmpty();
  }

  @Test
  @Order(9)
  void archivesCarryImagesBetweenTheClusterAndANode() throws Exception {
    var archive = home.resolve("web.tar").toString();
    var id = docker("m1", "image", "inspect", "-f", "{{.Id}}", "web:1");
    manager.ok("image", "tag", "web:1", "copy");
    manager.ok("image", "save", "-o", archive, "copy");
    manager.ok("image", "rm", "copy");
    assertThat(docker("w1", "load", "-i", archive)).isEqualTo("Loaded image: copy:latest");
    docker("w1", "tag", "copy", "copy:2");
    assertThat(docker("w1", "run", "--rm", "--network=none", "copy:2")).isEqualTo("second");
    assertThat(docker("m1", "load", "-i", archive)).isEqualTo("Loaded image: copy:latest");
    assertThat(docker("m1", "image", "inspect", "-f", "{{.Id}}", "copy")).isEqualTo(id);

    // One image was imported on the worker, and one has its packed layers only at the registry.
    var files = CLUSTER.sandbox().layer().toString();
    var imported = docker("w1", "import", "-c", "CMD echo imported", files, "plain:1");
    assertThat(worker.ok("image", "import", "-c", "CMD echo imported", files, "plain:2"))
        .isEqualTo(imported);
    docker("w1", "save", "-o", archive, "plain:1", CLUSTER.image());
    assertThat(manager.ok("image", "load", "-i", archive))
        .contains("Loaded image: plain:1", "Loaded image: " + CLUSTER.image());
    assertThat(docker("m1", "run", "--rm", "--network=none", imported)).isEqualTo("imported");

    assertThat(manager.fails("image", "save", "-o", archive, image)).contains("skein image push");
    assertThat(new Docker(CLUSTER.node("w1")).fails("load", "-i", files)).contains("image import");
  }

  @Test
  @Order(10)
  void retentionFreesTheSpaceOfOldBuildsOnAllNodes() throws Exception {
    var project =
        new BuiltProject(Files.createDirectory(home.resolve("retained")), CLUSTER.node("m1"));
    var digests = new ArrayList<String>();
    for (var version : List.of("1", "2", "3", "4")) {
      project.write("text", "version " + version);
      var image = "shop:" + version;
      digests.add(project.buildAs(image).getDigest());
      // Each run unpacks the image on the worker. The service's removal leaves the tag unused.
      manager.ok(
          "service",
          "create",
          "--name=run" + version,
          "--mode=replicated-job",
          "--constraint=node.role==worker",
          "--no-healthcheck",
          image);
      manager.ok("service", "rm", "run" + version);
    }
    manager.ok("image", "tag", "shop:2", "shop:release");
    worker.ok("image", "tag", "shop:3", "mine:3");
    assertThat(nodesWithBlob(digests.getFirst())).containsExactly("m1", "w1");
    assertThat(localImages()).contains("shop:1", "shop:2", "shop:3", "shop:4");

    manager.ok("swarm", "update", "--image-retention", "1");
    assertThat(manager.ok("info")).containsPattern("Image Retention: +1 ");
    Await.until(
        "the old builds are gone",
        SOON,
        () -> {
          assertThat(nodesWithBlob(digests.getFirst())).isEmpty();
          assertThat(localImages()).doesNotContain("shop:1", "shop:2", "shop:3");
          assertThat(worker.ok("image", "ls", "-q", "--no-trunc"))
              .doesNotContain(digests.getFirst());
        });
    assertThat(manager.ok("image", "ls", "--cluster")).contains("shop:release", "shop:4");
    assertThat(docker("w1", "run", "--rm", "--network=none", "mine:3")).isEqualTo("version 3");
    assertThat(project.buildAs("shop:4").getDigest()).isEqualTo(digests.getLast());
    assertThat(project.output()).isEmpty();
  }

  private static String localImages() {
    return worker.ok("image", "ls", "--format", "{{.Repository}}:{{.Tag}}");
  }

  private static List<String> nodesWithBlob(String digest) {
    return Stream.of("m1", "w1")
        .filter(name -> BlobStore.ofWorker(CLUSTER.node(name).data().resolve("worker")).has(digest))
        .toList();
  }

  @Test
  @Order(11)
  void aStackFollowsLatestExceptUnderDataOrWithoutPulls() throws Exception {
    manager.ok("login", "-u", "skein", "-p", PrivateRegistry.PASSWORD, registry.host());
    var latest = push("latest", "first");
    var file = home.resolve("tags.yaml");
    var stack =
        """
        x-base: &base {image: '%s', network_mode: host}
        services:
          web: {<<: *base}
          db: {<<: *base, volumes: ['data:/data'], %s}
        volumes: {data: {}}
        """;
    Files.writeString(file, stack.formatted(latest, ""));
    String[] deploy = {"stack", "deploy", "--with-registry-auth", "-c", file.toString(), "tags"};
    manager.ok(deploy);
    var first = imageOf("tags_web");
    assertThat(manager.ok(deploy)).doesNotContain("update service");

    push("latest", "second");
    assertThat(manager.fails(deploy)).contains("tags_db", "--pull always", "--pull missing");
    assertThat(imageOf("tags_web")).isEqualTo(first);
    Files.writeString(file, stack.formatted(latest, "pull_policy: missing"));
    manager.ok(deploy);
    var second = imageOf("tags_web");
    assertThat(second).startsWith(latest + "@").isNotEqualTo(first);
    assertThat(imageOf("tags_db")).isEqualTo(first);

    // Without the login, every lookup fails.
    push("latest", "third");
    assertThat(manager.run("stack", "deploy", "-c", file.toString(), "tags").ok().err())
        .contains("tags_web keeps");
    assertThat(manager.fails("service", "update", "--image", latest, "tags_web"))
        .contains("Nothing was changed");
    docker("m1", "service", "update", "-d", "--image", latest, "tags_web");
    assertThat(imageOf("tags_web")).isEqualTo(second);
    manager.ok("stack", "rollback", "tags");
    assertThat(imageOf("tags_web")).isEqualTo(first);

    Files.writeString(
        file,
        "services: {own: {image: '%s', network_mode: host, restart: 'no', pull_policy: never}}"
            .formatted(push("unpulled", "fourth")));
    assertThat(manager.fails(deploy)).contains("its pull policy is never");
    assertThat(registry.log()).doesNotContain("GET /v2/team/app/manifests/unpulled");
    manager.ok("stack", "rm", "--volumes", "tags");
  }

  private static String imageOf(String service) {
    return manager.ok(
        "service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}", service);
  }

  @Test
  @Order(12)
  @ReleaseOnly(cheaper = "CopiedTransferTest")
  void aDeadNodesTasksStartOnANewNodeWithoutTheRegistry() throws Exception {
    var layer = Layers.random(home.resolve("kept"), 1 << 20, new Random(2));
    var kept =
        registry.push(
            "team/kept",
            "1",
            Map.of("Cmd", List.of("sleep", "1000"), "StopSignal", "SIGKILL"),
            List.of(CLUSTER.sandbox().layer(), layer));
    var nightly =
        registry.push(
            "team/nightly",
            "1",
            Map.of("Cmd", List.of("true")),
            List.of(CLUSTER.sandbox().layer()));
    manager.ok("login", "-u", "skein", "-p", PrivateRegistry.PASSWORD, registry.host());
    create("shop_web", "worker", "--with-registry-auth", kept);
    create(
        "shop_cron",
        "worker",
        "--with-registry-auth",
        "--mode=replicated-job",
        "--schedule=*/5 * * * * *",
        nightly);
    Await.until("the task runs", SOON, () -> assertThat(states("shop_web")).contains("w1 Running"));
    Await.until(
        "each image is on two nodes",
        SOON,
        () -> assertThat(weakPoints("shop")).doesNotContain("one-image-copy"));

    // m1 holds a copy now, but not for a service whose login the registry refuses.
    var digest =
        manager.ok(
            "service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}", "shop_web");
    create("other_web", "manager", "--resolve-image=never", digest);
    Await.until(
        "its copy is refused",
        SOON,
        () -> assertThat(weakPoints("other")).contains("one-image-copy", "--with-registry-auth"));

    registry.stop();
    var added = CLUSTER.addStranger("w2");
    added.start();
    CLUSTER.join(added, CLUSTER.node("m1"), "worker");
    CLUSTER.node("w1").killAll();
    Await.until(
        "the replica and the cron job run on the new node",
        SOON,
        () -> {
          assertThat(states("shop_web")).contains("w2 Running");
          assertThat(states("shop_cron")).contains("w2 Complete");
        });
    assertThat(received("w2")).isGreaterThan(1 << 20);
    assertThat(states("other_web")).contains("m1 Rejected").doesNotContain("Running");

    manager.ok("service", "rm", "shop_web", "shop_cron", "other_web");
    var blob = "worker/blobs/" + Sha256.hex(Files.readAllBytes(layer));
    Await.until(
        "the copies are released",
        SOON,
        () -> assertThat(CLUSTER.node("m1").data().resolve(blob)).doesNotExist());
  }

  /// Creates a service in the stack that its name begins with.
  private static void create(String name, String role, String... more) {
    var command = new ArrayList<>(List.of("service", "create", "-d", "--name=" + name));
    command.add("--label=com.docker.stack.namespace=" + name.substring(0, name.indexOf('_')));
    command.add("--constraint=node.role==" + role);
    command.addAll(List.of(more));
    manager.ok(command.toArray(String[]::new));
  }

  private static String states(String service) {
    return manager.ok("service", "ps", "--format", "{{.Node}} {{.CurrentState}}", service);
  }

  private static String weakPoints(String stack) throws IOException {
    try (var client = CLUSTER.node("m1").client()) {
      return client.list("/skein/v1/stacks/" + stack + "/weak-points").toString();
    }
  }
}
