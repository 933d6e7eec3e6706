package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.node.swarm.TaskLeftovers;
import dev.skein.system.client.HttpLoad;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.HttpConnection;
import dev.skein.testcluster.HttpsHost;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// `swarm upgrade` with small tarballs whose launcher runs this checkout. `dist/test` uses the real
/// packages.
@ReleaseOnly(cheaper = {"UpgradeStepsTest", "UpgradeInstallerTest", "InstallScriptTest"})
final class PackageStoryTest {
  @RegisterExtension static final TestCluster CLUSTER = TestCluster.outsiders(0);

  private static final Duration SOON = Duration.ofMinutes(2);
  private static final int HTTPS_PORT = 8443;

  @Test
  void badPackagesChangeNothingAndAGoodOneKeepsTheTasksAndLosesNoRequest() throws Exception {
    var manager = installed("m1");
    var worker = installed("w1");
    manager.awaitAnswer();
    worker.awaitAnswer();
    CLUSTER.init(manager, "--http-port", "8880", "--https-port", "" + HTTPS_PORT);
    CLUSTER.join(worker, manager, "worker");
    manager
        .cli()
        .ok(
            Cli.words(
                "service create -d --name shop --mode global --route shop.localhost:80 --process"
                    + " skein whoami"));
    var tasks = Tasks.ids(Tasks.awaitRunning(manager, "shop", 2));
    var processes = worker.taskProcesses();

    var nodes = List.of(manager, worker);
    var shop = awaitRoute(nodes);
    try (var fresh = HttpLoad.https(shop, nodes, HTTPS_PORT, false);
        var kept = HttpLoad.https(shop, nodes, HTTPS_PORT, true)) {
      tryPackages(manager, worker);
      for (var load : List.of(fresh, kept)) {
        load.awaitMore(20, SOON);
        assertThat(load.failures()).isEmpty();
      }
    }
    assertThat(Tasks.ids(Tasks.running(manager, "shop"))).isEqualTo(tasks);
    assertThat(worker.taskProcesses()).containsExactlyInAnyOrderElementsOf(processes);
  }

  private static void tryPackages(TestNode manager, TestNode worker) throws Exception {
    var managersProxy = proxy(manager);
    var workersProxy = proxy(worker);
    var own = Files.createFile(worker.directory().resolve("skein/notes"));
    assertThat(upgrade("--package", tarball("2", "riscv64", "")).failed().err())
        .contains(
            "Nothing was changed",
            "m1: it needs a package for amd64",
            "w1: " + own + " is not part of the package");
    Files.delete(own);

    assertThat(upgrade("--package", tarball("3", "amd64", "exit 1")).failed().err())
        .contains("Stopped at w1: the new daemon ended", "it went back. It runs 1.");

    var good = tarball("4", "amd64", "");
    upgrade("--package", good, "--node", "w1", "--detach").ok();
    assertThat(upgrade("--rollback").failed().err()).contains("running already");
    manager.cli().ok("swarm", "upgrade");
    assertThat(versions()).containsExactly("1", "4");
    workersProxy = awaitSuccessor(worker, workersProxy);
    assertThat(proxy(manager)).isEqualTo(managersProxy);
    assertThat(upgrade("--package", good).ok().out()).doesNotContain("w1:");
    assertThat(versions()).containsExactly("4", "4");
    awaitSuccessor(manager, managersProxy);

    upgrade("--rollback", "--node", "w1").ok();
    assertThat(versions()).containsExactly("4", "1");
    awaitSuccessor(worker, workersProxy);
  }

  private static HttpsHost awaitRoute(List<TestNode> nodes) throws Exception {
    var shop = HttpsHost.of("shop.localhost", nodes.getFirst().cli().ok("route", "ca"));
    for (var node : nodes) {
      Await.soon(
          node.name() + " serves the route",
          () -> {
            try (var connection =
                new HttpConnection(node.address(), HTTPS_PORT, (int) SOON.toMillis(), shop)) {
              connection.get("/", false);
            }
          });
    }
    return shop;
  }

  /// The number of the node's only proxy process.
  private static long proxy(TestNode node) throws IOException {
    var proxies = TaskLeftovers.proxies(node.data());
    assertThat(proxies).hasSize(1);
    return proxies.getFirst();
  }

  private static long awaitSuccessor(TestNode node, long before) throws Exception {
    Await.soon(
        node.name() + "'s proxy is replaced", () -> assertThat(proxy(node)).isNotEqualTo(before));
    return proxy(node);
  }

  private static Outcome upgrade(String... options) {
    var words = new ArrayList<>(List.of("swarm", "upgrade", "--monitor", "1s"));
    words.addAll(List.of(options));
    return CLUSTER.node("m1").cli().run(words.toArray(String[]::new));
  }

  private static List<String> versions() {
    return CLUSTER
        .node("m1")
        .cli()
        .run("node", "ls", "--format", "{{.EngineVersion}}")
        .ok()
        .lines();
  }

  private static TestNode installed(String name) throws IOException {
    var node = CLUSTER.addStranger(name);
    node.useProgram(program(node.directory(), "1", "amd64", ""));
    node.launch();
    return node;
  }

  private static String tarball(String version, String architecture, String flaw) throws Exception {
    var directory = CLUSTER.node("m1").directory().resolve(version);
    program(directory, version, architecture, flaw);
    var tar =
        new ProcessBuilder("tar", "-czf", directory + ".tgz", "-C", directory.toString(), "skein");
    assertThat(tar.start().waitFor()).isZero();
    return directory + ".tgz";
  }

  private static Path program(Path parent, String version, String architecture, String flaw)
      throws IOException {
    var launcher = Files.createDirectories(parent.resolve("skein/bin")).resolve("skein");
    Files.writeString(
        launcher,
"""
#!/bin/sh
%s
export SKEIN_DAEMON_JAVA_OPTS="$SKEIN_DAEMON_JAVA_OPTS -Dskein.home=${0%%/bin/skein}"
exec '%s' "$@"
"""
            .formatted(flaw, Launcher.script()));
    Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwx------"));
    Files.writeString(parent.resolve("skein/contents"), "bin\ncontents\nrelease\n");
    Files.writeString(
        parent.resolve("skein/release"),
        "version=%s\narchitecture=%s\nfeature_level=%d\n"
            .formatted(version, architecture, FeatureLevels.PROGRAM));
    return launcher;
  }
}
