package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.chaos.check.WriteLedger;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.chaos.workload.ClientGroup;
import dev.skein.system.docs.Checkout;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.HttpConnection;
import dev.skein.testcluster.HttpsHost;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// A team runs a web application with PostgreSQL on three nodes, with default options. It finds a
/// failed request, refreshes staging, and recovers a dropped table.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
@ReleaseOnly(cheaper = {"CoreStoryTest", "StackStoryTest", "ProjectDataStory"})
final class DailyWorkStoryTest {
  private static final int REQUESTS = 100_000;
  private static final int CLIENTS = 10;
  private static final int TIMEOUT_MS = 60_000;
  private static final String SHOP = "shop.localhost";
  private static final String STAGING = "staging.localhost";
  private static final String REFRESH =
      "DOMAIN=%s skein stack deploy --data-from shop staging".formatted(STAGING);
  private static final String COMMIT = "git -c user.name=dev -c user.email=dev@localhost commit -q";
  private static final Map<String, String> ENVIRONMENT = new HashMap<>();

  @TempDir private static Path directory;
  private static TestLab lab;
  private static Cli cli;
  private static Path project;
  private static String authority;

  @BeforeAll
  static void deploy() throws Exception {
    for (var program : List.of("buildah", "mmdebstrap", "micromamba", "restic", "git")) {
      var found = Command.run(List.of("sh", "-c", "command -v " + program), Map.of());
      assumeTrue(found.code() == 0, program + " is not installed");
    }
    lab = TestLab.create(Launcher.script(), TestLab.Plan.of(3, 0).withContainers());
    var host = "unix://" + lab.node("m1").socket();
    cli = new Cli(host);
    var sandbox = lab.sandbox().orElseThrow();
    sandbox.serveRegistry("client", lab.outside().command("env"));
    ENVIRONMENT.putAll(PostgresImages.serve(sandbox));
    ENVIRONMENT.put("SKEIN_HOST", host);
    ENVIRONMENT.put("SKEIN_NO_BUILD", "1");
    ENVIRONMENT.put("PATH", Launcher.script().getParent() + ":" + System.getenv("PATH"));
    var password = Files.writeString(directory.resolve("password"), "not a secret at all");
    cli.ok(words("secret create restic ?", password.toString()));
    cli.ok(words("volume repository add nas ? --password-secret restic", directory + "/nas"));

    project = Files.createDirectory(directory.resolve("shop"));
    var files = Checkout.root().resolve("system-tests/src/test/resources/daily-work");
    run("cp '%s'/* . && git init -q && git add . && %s -m 'Open the shop'".formatted(files, COMMIT))
        .ok();
    run("skein stack deploy").ok();
    query("shop", "CREATE TABLE orders (id uuid PRIMARY KEY)");
    authority = cli.ok("route", "ca");
  }

  @AfterAll
  static void stop() throws IOException {
    if (lab != null) {
      lab.close();
    }
  }

  @Test
  @Order(1)
  void oneCommandFindsTheSlowFailedRequestAndItsCommit() throws Exception {
    var began = Instant.now();
    var served = run("git rev-parse --short=8 HEAD").ok().text();
    browse(REQUESTS / 2);
    for (var node : lab.nodes()) {
      get(node, SHOP, "/report/1");
      assertThatThrownBy(() -> get(node, SHOP, "/coupon/1")).hasMessageContaining("500");
    }
    assertThatThrownBy(() -> get(lab.node("m3"), SHOP, "/checkout/7?card=4111"))
        .hasMessageContaining("500");
    browse(REQUESTS / 2);
    var search = "skein route logs %s --since 3h --status 5xx --slower 1s".formatted(SHOP);
    var before = parse(run(search + " --format json").ok().text());
    var id = before.get("RequestID").getAsString();
    assertThat(run("skein service logs shop_web --grep " + id).ok().lines())
        .singleElement()
        .asString()
        .contains("division by zero");

    run("sed -i 's,1 / length,length,' app.py && %s -am 'Fix the checkout'".formatted(COMMIT)).ok();
    run("skein stack deploy").ok();
    get(lab.node("m3"), SHOP, "/checkout/8");

    assertThat(run(search).ok().lines())
        .singleElement()
        .asString()
        .contains(" 500 ", "/checkout/7", served, id)
        .doesNotContain("4111");
    assertThat(before.get("Node").getAsString()).isEqualTo("m3");
    assertThat(run("skein stack history shop").ok().lines())
        .anySatisfy(line -> assertThat(line).contains(served, "Open the shop"));
    var fixed = run("git rev-parse --short=8 HEAD").ok().text();
    Await.soon(
        "the next request has the next commit",
        () -> assertThat(run("skein route logs " + SHOP + "/checkout/8").text()).contains(fixed));
    var ids =
        "skein route logs %s/product --since %s --format {{.RequestID}}".formatted(SHOP, began);
    assertThat(run(ids + " | sort -u | wc -l").ok().text()).isEqualTo(String.valueOf(REQUESTS));
  }

  @Test
  @Order(2)
  void oneCommandRefreshesStagingWhileProductionTakesWrites() throws Exception {
    run("DOMAIN=%s skein stack deploy staging".formatted(STAGING)).ok();
    query("staging", "CREATE TABLE scratch ()");
    var orders = new WriteLedger<String>(System::nanoTime);
    var onlyInStaging = UUID.randomUUID().toString();
    var tasks = cli.ok(words("stack ps -q shop"));

    try (var customers = startCustomers(orders)) {
      awaitMore(orders);
      assertThat(run(REFRESH).failed().err()).contains("--accept-losses data");
      assertThat(query("staging", "SELECT count(*) FROM scratch")).containsExactly("0");

      var earlier = orders.writes();
      run(REFRESH + " --accept-losses data").ok();
      awaitMore(orders);

      assertThat(Set.copyOf(query("staging", "SELECT id FROM orders"))).containsAll(earlier);
      // The application logs in with the password that came with the data.
      get(lab.node("m2"), STAGING, "/order/" + onlyInStaging);
      customers.requireNoFailure();
    }

    System.out.println("longest pause between production's writes: " + orders.takeLongestGap());
    assertThat(query("staging", "SELECT to_regclass('scratch') IS NULL")).containsExactly("t");
    assertThat(query("staging", "SELECT id FROM orders")).contains(onlyInStaging);
    assertThat(query("shop", "SELECT id FROM orders"))
        .containsExactlyInAnyOrderElementsOf(orders.writes());
    assertThat(cli.ok(words("stack ps -q shop"))).isEqualTo(tasks);
  }

  @Test
  @Order(3)
  void twoCommandsRecoverADroppedTableAndKeepLaterWrites() throws Exception {
    query("shop", "CREATE TABLE customers AS SELECT md5(n::text) FROM generate_series(1, 50000) n");
    var digest = "SELECT count(*), md5(string_agg(md5, '' ORDER BY md5)) FROM customers";
    var dropped = query("shop", digest);
    var earlier = query("shop", "SELECT id FROM orders");
    var orders = new WriteLedger<String>(System::nanoTime);

    try (var customers = startCustomers(orders)) {
      run("skein volume backup shop_data").ok();
      var before = Instant.now();
      query("shop", "DROP TABLE customers");
      run("skein volume backup shop_data").ok();

      run("skein stack deploy --data-from shop@%s --expires 2h --service db rescue"
              .formatted(before))
          .ok();
      run("skein exec rescue_db pg_dump -t customers | skein exec -i shop_db psql -q").ok();

      awaitMore(orders);
      customers.requireNoFailure();
    }

    assertThat(query("shop", digest)).isEqualTo(dropped);
    assertThat(query("shop", "SELECT id FROM orders"))
        .containsAll(earlier)
        .containsAll(orders.writes())
        .hasSize(earlier.size() + orders.writes().size());
  }

  /// Sends requests that don't reach the database, to all nodes.
  private static void browse(int requests) throws Exception {
    var clients = new ArrayList<Callable<Object>>();
    for (var client = 0; client < CLIENTS; client++) {
      var node = lab.nodes().get(client % lab.nodes().size());
      clients.add(() -> {
        for (var sent = 0; sent < requests / CLIENTS; ) {
          try (var connection = connect(node, SHOP)) {
            while (connection.get("/product/" + sent++, true) && sent < requests / CLIENTS) {}
          }
        }
        return node;
      });
    }
    try (var threads = Executors.newFixedThreadPool(CLIENTS)) {
      for (var client : threads.invokeAll(clients)) {
        client.get();
      }
    }
  }

  /// Places orders through every node, and records those that the shop has confirmed.
  private static ClientGroup startCustomers(WriteLedger<String> orders) {
    var customers = new ClientGroup(Await.SOON);
    for (var node : lab.nodes()) {
      customers.start(
          node.name(),
          Duration.ofMillis(200),
          () -> {
            var id = UUID.randomUUID().toString();
            get(node, SHOP, "/order/" + id);
            orders.acknowledge(id);
          });
    }
    return customers;
  }

  private static void awaitMore(WriteLedger<String> orders) throws Exception {
    var wanted = orders.acknowledged() + 20;
    Await.soon("orders arrive", () -> assertThat(orders.acknowledged()).isGreaterThan(wanted));
  }

  private static void get(LabNode node, String host, String path) throws Exception {
    try (var connection = connect(node, host)) {
      connection.get(path, false);
    }
  }

  private static HttpConnection connect(LabNode node, String host) throws Exception {
    var route = HttpsHost.of(host, authority);
    return lab.outside().call(() -> new HttpConnection(node.address(), 443, TIMEOUT_MS, route));
  }

  /// Runs a shell line in the project's directory.
  private static Outcome run(String line) throws IOException, InterruptedException {
    var shell = List.of("env", "-C", project.toString(), "bash", "-o", "pipefail", "-c", line);
    var ended = Command.run(lab.outside().command(shell.toArray(String[]::new)), ENVIRONMENT, 900);
    var outcome = new Outcome(line, ended.code(), ended.out(), ended.err(), ended.millis());
    System.out.println("$ " + outcome);
    return outcome;
  }

  private static List<String> query(String stack, String statement) {
    return cli.ok(words("exec ? psql -qAtc ?", stack + "_db", statement)).lines().toList();
  }

  private static JsonObject parse(String json) {
    return JsonParser.parseString(json).getAsJsonObject();
  }
}
