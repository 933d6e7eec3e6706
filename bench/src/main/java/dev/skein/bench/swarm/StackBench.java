package dev.skein.bench.swarm;

import static dev.skein.bench.swarm.Workstation.BUILDAH;
import static dev.skein.bench.swarm.Workstation.DOCKER;

import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.process.IoRunnable;
import dev.skein.host.process.MemoryUse;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAccumulator;

/// Deploys the same projects to Skein and to a real Docker Swarm with a registry, in turns.
///
/// Arguments: parts with commas between them (all), rounds (5), megabytes of the changed image
/// (200), megabytes of the large image (2000), a package's `skein` (this checkout's).
@RealTime
public final class StackBench {
  private static final List<String> PARTS =
      List.of("healthy", "wait", "change", "unchanged", "large");
  private static final int NODES = 3;
  private static final int SERVICES = 10;

  /// Lets both swarms tidy up after one measurement before the next begins.
  private static final Duration REST = Duration.ofSeconds(1);

  private static final int SAMPLE_MILLIS = 50;

  private final Deployer skein;
  private final Deployer docker;
  private final Workstation workstation;
  private final int rounds;
  private int projects;

  private StackBench(Deployer skein, Deployer docker, int rounds) {
    this.skein = skein;
    this.docker = docker;
    this.workstation = docker.workstation();
    this.rounds = rounds;
  }

  /// Runs the parts, and prints their rows.
  public static void main(String[] args) throws IOException {
    var parts = args.length == 0 || args[0].equals("all") ? PARTS : List.of(args[0].split(","));
    if (!PARTS.containsAll(parts)) {
      throw new IllegalArgumentException("the parts are " + String.join(",", PARTS));
    }
    var checkout = Path.of(LocalCluster.launcher());
    var launcher = args.length > 4 ? Path.of(args[4]).toAbsolutePath() : checkout;
    var dockerd = checkout.resolveSibling("bench/dockerd");
    Figures.printHost();
    Figures.print("peer", Programs.output(dockerd.toString(), "version"));
    Figures.print("its client", Programs.output(DOCKER, "--version"));
    try (var own = new SwarmUnderTest(launcher);
        var peer = new SwarmUnderTest(dockerd)) {
      own.start(1, NODES - 1);
      var workstation = withWorkstation(peer);
      var bench =
          new StackBench(
              new Deployer(launcher.toString(), own, workstation),
              new Deployer(DOCKER, peer, workstation),
              SwarmBench.number(args, 1, 5));
      SwarmBench.printHeading();
      for (var part : parts) {
        switch (part) {
          case "healthy" -> bench.healthy();
          case "wait" -> bench.waiting();
          case "change" -> bench.change(SwarmBench.number(args, 2, 200));
          case "unchanged" -> bench.unchanged();
          default -> bench.large(SwarmBench.number(args, 3, 2000));
        }
      }
    }
  }

  /// Starts Docker's swarm with one more node, which leaves it and builds.
  private static Workstation withWorkstation(SwarmUnderTest peer) throws IOException {
    peer.start(1, NODES);
    var engine = peer.nodes().getLast();
    Programs.output(DOCKER, "--host=" + engine.host(), "swarm", "leave");
    var manager = "--host=" + peer.nodes().getFirst().host();
    Programs.output(DOCKER, manager, "node", "rm", "--force", engine.name());
    return new Workstation(peer.sandbox().directory().resolve("workstation"), engine);
  }

  private void healthy() throws IOException {
    var own = new ArrayList<Double>();
    var peer = new ArrayList<Double>();
    for (var i = 0; i < rounds; i++) {
      own.add(tenServices(skein).running());
      peer.add(tenServices(docker).running());
    }
    SwarmBench.print("ten services, command to healthy, ms", own, peer);
  }

  /// One round, because Docker's client watches one service after the other.
  private void waiting() throws IOException {
    SwarmBench.print(
        "ten services, waiting command returns, ms",
        List.of(tenServices(skein, "--detach=false").returned()),
        List.of(tenServices(docker, "--detach=false").returned()));
  }

  private Deployer.Times tenServices(Deployer deployer, String... flags) throws IOException {
    var services = new StringBuilder();
    for (var i = 0; i < SERVICES; i++) {
      services.append(
          service(
              "s" + i,
              deployer.swarm().sandbox().image(),
              "healthcheck: {test: [CMD, wget, -q, -O-, 'http://127.0.0.1/passwd'], interval:"
                  + " 1s}"));
    }
    var project = project(services.toString());
    rest();
    var times = deployer.time(project, SERVICES, () -> deployer.deploy(project, flags));
    deployer.remove(project);
    return times;
  }

  private void change(int megabytes) throws IOException {
    var image = image("changed");
    var project = project(service("web", image, "deploy: {mode: global}"));
    sources(project, megabytes);
    var fromDocker = new ArrayList<Double>();
    var fromBuildah = new ArrayList<Double>();
    var peer = new ArrayList<Double>();
    // The first round brings the lower layers to the nodes, and does not count.
    for (var i = 0; i <= rounds; i++) {
      fromDocker.add(change(skein, DOCKER, project, image));
      peer.add(change(docker, DOCKER, project, image));
      fromBuildah.add(change(skein, BUILDAH, project, image));
    }
    List.of(fromDocker, fromBuildah, peer).forEach(List::removeFirst);
    var row = "a line of %d MB, built to running, %s, ms";
    SwarmBench.print(row.formatted(megabytes, DOCKER), fromDocker, peer);
    SwarmBench.print(row.formatted(megabytes, BUILDAH), fromBuildah, peer);
    skein.remove(project);
    docker.remove(project);
  }

  private double change(Deployer deployer, String builder, Path project, String image)
      throws IOException {
    Files.writeString(project.resolve("version"), System.nanoTime() + "\n");
    workstation.build(builder, project, image);
    rest();
    return pushAndDeploy(deployer, builder, project, image);
  }

  private static double pushAndDeploy(Deployer deployer, String builder, Path project, String image)
      throws IOException {
    IoRunnable commands =
        () -> {
          deployer.push(project, builder, image);
          deployer.deploy(project);
        };
    return deployer.time(project, NODES, commands).running();
  }

  /// Docker ignores `build`, and finds the bind's path because its nodes share this machine.
  private void unchanged() throws IOException {
    var image = image("unchanged");
    var project = project(service("web", image, "build: .", "volumes: ['./site:/site:ro']"));
    sources(project, 20);
    var site = Files.createDirectory(project.resolve("site"));
    for (var i = 0; i < 100; i++) {
      Files.writeString(site.resolve(i + ".html"), "<p>Page %d\n".formatted(i).repeat(1000));
    }
    workstation.build(DOCKER, project, image);
    docker.push(project, DOCKER, image);
    var times = new LinkedHashMap<Deployer, List<Double>>();
    for (var deployer : List.of(skein, docker)) {
      deployer.time(project, 1, () -> deployer.deploy(project));
      times.put(deployer, new ArrayList<>());
    }
    for (var i = 0; i < rounds; i++) {
      for (var each : times.entrySet()) {
        var deployer = each.getKey();
        var before = deployer.running(project);
        each.getValue().add(deployer.time(project, 0, () -> deployer.deploy(project)).returned());
        rest();
        if (!deployer.running(project).equals(before)) {
          throw new IOException(deployer.program() + " replaced a task of an unchanged project");
        }
      }
    }
    SwarmBench.print(
        "unchanged project, command returns, ms",
        times.firstEntry().getValue(),
        times.lastEntry().getValue());
    skein.remove(project);
    docker.remove(project);
  }

  private void large(int megabytes) throws IOException {
    var image = image("large");
    var project = project(service("web", image, "deploy: {mode: global}"));
    sources(project, megabytes);
    workstation.build(DOCKER, project, image);
    Files.delete(project.resolve("data"));
    var own = large(skein, project, image, megabytes);
    var peer = large(docker, project, image, megabytes);
    own.forEach((row, figure) -> SwarmBench.print(row, figure, peer.getOrDefault(row, List.of())));
  }

  private static Map<String, List<Double>> large(
      Deployer deployer, Path project, String image, int megabytes) throws IOException {
    rest();
    var growths = new LinkedHashMap<String, LongAccumulator>();
    var rows = new LinkedHashMap<String, List<Double>>();
    try (var sampler = Executors.newSingleThreadScheduledExecutor()) {
      for (var node : deployer.swarm().nodes().subList(0, NODES)) {
        var memory = new MemoryUse(deployer.swarm().daemon(node).pid());
        var before = memory.anonymousBytes();
        var growth = new LongAccumulator(Math::max, 0);
        growths.put(node.name(), growth);
        var _ =
            sampler.scheduleAtFixedRate(
                () -> growth.accumulate(memory.anonymousBytes() - before),
                0,
                SAMPLE_MILLIS,
                TimeUnit.MILLISECONDS);
      }
      rows.put(
          "%d MB, built to running, ms per GB".formatted(megabytes),
          List.of(pushAndDeploy(deployer, DOCKER, project, image) * 1000 / megabytes));
    }
    growths.forEach((node, bytes) ->
        rows.put("  peak anonymous memory added, " + node + ", MB", List.of(bytes.get() / 1e6)));
    deployer.remove(project);
    return rows;
  }

  /// A name in Swarm's registry, which Skein's nodes can't reach.
  private String image(String name) {
    return docker.swarm().sandbox().registry().host() + "/" + name + ":1";
  }

  /// A web server that stops at once.
  private static String service(String name, String image, String... settings) {
    return """
      %s:
        image: %s
        command: [httpd, -f, -h, /etc]
        stop_signal: SIGKILL
        %s
    """
        .formatted(name, image, String.join("\n    ", settings));
  }

  private Path project(String services) throws IOException {
    var folder = workstation.folder("project" + ++projects);
    Files.writeString(folder.resolve("compose.yaml"), "services:\n" + services);
    return folder;
  }

  /// Three layers: busybox, random bytes, and one line.
  private void sources(Path project, int megabytes) throws IOException {
    Files.copy(docker.swarm().sandbox().layer(), project.resolve("busybox.tar"));
    var random = new SplittableRandom(projects);
    var megabyte = new byte[1_000_000];
    try (var out = Files.newOutputStream(project.resolve("data"))) {
      for (var i = 0; i < megabytes; i++) {
        random.nextBytes(megabyte);
        out.write(megabyte);
      }
    }
    Files.writeString(project.resolve("version"), "0\n");
    Files.writeString(
        project.resolve("Dockerfile"),
        "FROM scratch\nADD busybox.tar /\nCOPY data /\nCOPY version /\n");
  }

  /// Also writes the files that a measurement would otherwise wait for.
  private static void rest() throws IOException {
    Programs.output("sync");
    Wait.pauseUninterruptibly(REST);
  }
}
