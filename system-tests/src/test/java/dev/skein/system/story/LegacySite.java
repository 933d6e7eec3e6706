package dev.skein.system.story;

import static dev.skein.system.story.TwoNodeStory.cluster;
import static dev.skein.system.story.TwoNodeStory.skein;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/// Services that rely on the defaults of 0.9.0: `shop` has a port that the host firewall doesn't
/// open, `uploader` reads cloud metadata, and `blog` has a route.
final class LegacySite implements AutoCloseable {
  /// Admits only the other node, and clients of routes.
  private static final String HOST_FIREWALL =
      """
      table inet legacy { chain input { type filter hook input priority 0; policy drop;
        ct state established,related accept; iifname lo accept; ip saddr %s accept; tcp dport 80 accept; }; }
      """;

  private static final List<String> ALL = List.of("port of m1", "port of w1", "route", "metadata");
  private static final int TIMEOUT_MILLIS = 2_000;
  private static final int MORE_ROUNDS = 25;

  private final StoryCluster.Node m1 = cluster.node("m1");
  private final StoryCluster.Node w1 = cluster.node("w1");
  private final MetadataStandIn metadata = MetadataStandIn.start(cluster);
  private final AtomicInteger rounds = new AtomicInteger();
  private final Namespace uploader;

  private LegacySite(Namespace uploader) throws IOException {
    this.uploader = uploader;
  }

  static LegacySite deploy() throws Exception {
    NetworkMatrixStory.create("shop", "w1", "-p 8080:80");
    NetworkMatrixStory.create("blog", "w1", "--route blog.test:80,tls=off");
    NetworkMatrixStory.create("uploader", "m1", "");
    var site = new LegacySite(TwoNodeStory.awaitTask("uploader", "m1"));
    site.m1.network().nft(HOST_FIREWALL.formatted(site.w1.address()));
    site.w1.network().nft(HOST_FIREWALL.formatted(site.m1.address()));
    Await.soon("the site works", () -> assertThat(site.workingPaths()).isEqualTo(ALL));
    return site;
  }

  private List<String> workingPaths() {
    return ALL.stream().filter(this::works).toList();
  }

  private boolean works(String path) {
    return switch (path) {
      case "port of m1" -> serves(m1, 8080, "shop");
      case "port of w1" -> serves(w1, 8080, "shop");
      case "route" -> serves(m1, 80, "blog");
      default -> metadata.isReachedFrom(uploader, TIMEOUT_MILLIS);
    };
  }

  private static boolean serves(StoryCluster.Node node, int port, String service) {
    var url = "http://%s:%d/".formatted(node.address(), port);
    try {
      var curl = words("curl -sf -m 10 --connect-timeout 2 --noproxy * -H Host:blog.test ?", url);
      return cluster.outside().run(curl).contains("marker-" + service);
    } catch (IOException failed) {
      return false;
    }
  }

  /// Uses every path again and again. No request may fail, and no task may be replaced.
  void requireWorksDuring(Await.Step work) throws Exception {
    var tasks = tasks();
    var isOver = new AtomicBoolean();
    var failures = new ArrayList<String>();
    try (var clients = Executors.newSingleThreadExecutor()) {
      var requests =
          clients.submit(() -> {
            while (!isOver.get() && Wait.pause(Duration.ofMillis(200))) {
              for (var path : ALL) {
                if (!works(path)) {
                  failures.add(path + " at " + Instant.now());
                }
              }
              rounds.incrementAndGet();
            }
          });
      try {
        work.check();
      } finally {
        isOver.set(true);
      }
      requests.get();
    }
    assertThat(failures).as("failed requests in %s rounds", rounds).isEmpty();
    assertThat(tasks()).isEqualTo(tasks);
  }

  private static String tasks() {
    return skein("service ps --format ? shop blog uploader", "{{.ID}} {{.DesiredState}}");
  }

  void awaitMoreRequests() throws Exception {
    var goal = rounds.get() + MORE_ROUNDS;
    Await.soon("clients keep trying", () -> assertThat(rounds).hasValueGreaterThan(goal));
  }

  /// Shows that the new defaults apply, and that only the exceptions keep the paths open.
  void requireDependsOnItsExceptions() throws Exception {
    changeExceptions("rm");
    Await.soon("the paths close", () -> assertThat(workingPaths()).containsExactly("route"));
    changeExceptions("add");
    Await.soon("they open again", () -> assertThat(workingPaths()).isEqualTo(ALL));
  }

  private static void changeExceptions(String verb) {
    skein("service update -d --task-firewall-allow-" + verb + " host-firewall:8080 shop");
    skein("service update -d --task-firewall-allow-" + verb + " metadata uploader");
  }

  /// Removes the host firewall and the stand-in, which the network matrix has its own of.
  @Override
  public void close() throws IOException {
    metadata.close();
    for (var node : List.of(m1, w1)) {
      node.network().nft("delete table inet legacy");
    }
  }
}
