package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.experiment.Targets;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.lab.TestLab;
import dev.skein.host.file.BlobStore;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Test;

/// A small cluster takes 500 deployments without growing, and then loses its registry and a node.
/// Each node has one disk for images and volumes, which is too small for all the images.
@NeedsRoot
@ReleaseOnly(cheaper = "ImageStoryTest")
final class AgeingStoryTest {
  private static final int DEPLOYMENTS = Integer.getInteger("skein.deployments", 500);

  /// The stack's revisions and the retention setting keep fewer than 30 builds.
  private static final int BLOBS_MAX = 110;

  private static final int IMAGE_BYTES = 2 << 20;

  /// So many deployments change the built image for each that also changes the registry's.
  private static final int BUILDS_PER_PULL = 10;

  private static final String COMPOSE =
      """
      name: shop
      services:
        web:
          build: .
          image: web:${SHA}
          ports: ["8080:80"]
          stop_signal: SIGKILL
          deploy:
            update_config: {order: start-first, monitor: 100ms}
        api:
          image: ${API}
          command: [sleep, infinity]
          stop_signal: SIGKILL
          deploy:
            placement: {constraints: [node.role == worker]}
            update_config: {monitor: 100ms}
        db:
          image: ${BUSYBOX}
          command: [sh, -c, "while date +%s >>/data/times; do sleep 1; done"]
          stop_signal: SIGKILL
          volumes: ["data:/data"]
          deploy:
            placement: {constraints: [node.role == worker]}
          x-skein:
            standby: {every: 10s, failover: true}
            backup: {schedule: "* * * * *"}
        # A node has its rules for containers only while it runs one.
        agent:
          image: ${BUSYBOX}
          command: [sleep, infinity]
          stop_signal: SIGKILL
          deploy: {mode: global}
        job:
          image: ${BUSYBOX}
          restart: on-failure
          command: [sh, -c, "date +%s >>/runs/times"]
          volumes: ["${RUNS}:/runs"]
          x-skein: {schedule: "*/20 * * * * *", volume_roaming: true, workload: stateless}
      volumes:
        data:
      """;

  private final Random random = new Random(1);
  private final Map<String, String> variables = new HashMap<>();
  private TestLab lab;
  private Sandbox sandbox;
  private Path project;
  private Path runs;

  @Test
  void nothingGrowsAndRecoveryNeedsNoRegistry() throws Exception {
    var plan = TestLab.Plan.of(1, 2).withContainers(TestLab.Containers.ON_NODE_DISK);
    var softly = new SoftAssertions();
    try (var created = TestLab.create(Launcher.script(), plan)) {
      lab = created;
      sandbox = lab.sandbox().orElseThrow();
      setUp();
      deploy(1, DEPLOYMENTS / 5);
      var young = footprints();
      deploy(DEPLOYMENTS / 5 + 1, DEPLOYMENTS);
      var old = footprints();
      // A stack's definition keeps its images for at least a minute after its upload.
      var blobs = BlobStore.ofWorker(lab.node("m1").data().resolve("worker"));
      Await.soon(
          "m1 holds only the manifest, configuration and layer of each kept build",
          () -> assertThat(blobs.list()).hasSizeLessThan(BLOBS_MAX));
      young.forEach((what, amount) -> {
        System.out.printf("%s: %d, and in the end %d%n", what, amount, old.get(what));
        softly.assertThat(old.get(what)).as(what).isLessThanOrEqualTo(amount * 11 / 10);
      });
      Await.soon("no problem is listed", () -> assertThat(skein("alert ls -q")).isEmpty());
      assertThat(skein("volume snapshots -q").lines()).as("the backups").isNotEmpty();
      loseRegistryAndNode();
    }
    softly.assertAll();
  }

  private void setUp() throws IOException {
    project = Files.createDirectory(lab.root().resolve("project"));
    runs = Files.createFile(Files.createDirectory(lab.root().resolve("runs")).resolve("times"));
    Files.writeString(project.resolve("compose.yaml"), COMPOSE);
    Files.copy(Path.of("/usr/bin/busybox"), project.resolve("busybox"));
    Files.writeString(
        project.resolve("Dockerfile"),
        """
        FROM scratch
        COPY busybox content /
        CMD ["/busybox", "httpd", "-f"]
        """);
    var storage =
        """
        [storage]
        driver = "vfs"
        graphroot = "%1$s/graph"
        runroot = "%1$s/run"
        """
            .formatted(lab.root());
    var settings = lab.root().resolve("storage.conf");
    Files.writeString(settings, storage);
    variables.put("CONTAINERS_STORAGE_CONF", settings.toString());
    variables.put("SKEIN_BUILDER", "buildah");
    variables.put("PATH", System.getenv("PATH"));
    variables.put("BUSYBOX", sandbox.image());
    variables.put("RUNS", runs.getParent().toString());

    var password = Files.writeString(lab.root().resolve("password"), "ageing");
    skein("swarm update --image-retention 5");
    skein("secret create restic ?", password.toString());
    var repository = lab.root().resolve("backups").toString();
    skein("volume repository add shared ? --password-secret restic", repository);
  }

  private String skein(String line, String... values) {
    var home = lab.root().resolve("home").toString();
    return new Cli("unix://" + lab.node("m1").socket(), home, variables)
        .ok(Cli.words(line, values));
  }

  private void deploy(int first, int last) throws IOException {
    var content = new byte[IMAGE_BYTES];
    for (var number = first; number <= last; number++) {
      random.nextBytes(content);
      Files.write(project.resolve("content"), content);
      variables.put("SHA", "c" + number);
      if (number % BUILDS_PER_PULL == 1) {
        var layer = Layers.random(lab.root().resolve("api" + number), IMAGE_BYTES, random);
        var layers = List.of(sandbox.layer(), layer);
        variables.put("API", sandbox.registry().push("api", "v" + number, Map.of(), layers));
        System.out.printf("%s deployment %d%n", Instant.now(), number);
      }
      skein("stack deploy -c ?", project.resolve("compose.yaml").toString());
    }
  }

  /// The least of several samples, because a backup, a sync or a job's run holds more meanwhile.
  private Map<String, Long> footprints() throws IOException {
    var least = new TreeMap<String, Long>();
    for (var sample = 0; sample < 5; sample++) {
      for (var node : lab.nodes()) {
        Footprint.of(node)
            .forEach((what, amount) -> least.merge(node.name() + ", " + what, amount, Math::min));
      }
    }
    return least;
  }

  private void loseRegistryAndNode() throws Exception {
    Await.soon(
        "each image has a second copy",
        () -> assertThat(lab.skein("chaos drill --dry-run shop")).doesNotContain("one-image-copy"));
    sandbox.registry().stop();
    for (var node : lab.nodes()) {
      sandbox.registryOf(node.name()).kill();
    }
    var victim =
        Targets.runningTasks(lab).stream()
            .filter(task -> task.service().equals("shop_api"))
            .findFirst()
            .orElseThrow()
            .node();
    var target = new FaultTarget(lab, lab.node(victim.name()), Map.of(), LabStory.DEADMAN, random);
    var crash = FaultCatalogue.find("crash").orElseThrow().inject(target);
    try {
      var ran = Files.readAllLines(runs).size();
      Await.until(
          "every service runs on the other nodes",
          Duration.ofMinutes(2),
          () -> {
            assertThat(Targets.runningTasks(lab))
                .filteredOn(task -> !task.node().name().equals(victim.name()))
                .map(Targets.Place::service)
                .contains("shop_web", "shop_api", "shop_db");
            assertThat(Files.readAllLines(runs)).as("the job's runs").hasSizeGreaterThan(ran);
          });
    } finally {
      crash.end();
    }
  }
}
