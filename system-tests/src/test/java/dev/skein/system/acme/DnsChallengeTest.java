package dev.skein.system.acme;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.route.acme.AcmeReconciler;
import dev.skein.manager.route.dns.ChallengeRecords;
import dev.skein.manager.route.dns.DnsProvider;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.route.DnsZone;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.testcluster.Knot;
import dev.skein.testcluster.Pebble;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The leader's DNS-01 challenges against Pebble and Knot.
@Timeout(180)
@Tag("programs")
class DnsChallengeTest {
  private final InMemoryStore store = new InMemoryStore();
  private volatile Duration ahead = Duration.ZERO;
  private final AcmeReconciler duty =
      new AcmeReconciler(store, (_, _) -> List.of(), Map.of(), this::now);
  private HttpServer webhook;
  @AutoClose private Knot knot;
  @AutoClose private Pebble pebble;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    webhook = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    webhook.createContext("/hook/", this::forward);
    webhook.start();
    knot =
        new Knot(
            directory.resolve("knot"),
            "_acme-challenge.example.org. TXT theirs",
            "*.example.org. CNAME balancer.example.edu.",
            "_acme-challenge.shop.example.edu. CNAME first.example.edu.",
            "first.example.edu. CNAME shop.acme.example.edu.",
            "_acme-challenge.far.example.edu. CNAME shop.example.org.",
            "shop.example.org. A 127.0.0.1",
            "*.apps.example.net. A 127.0.0.1",
            "own.apps.example.net. A 127.0.0.2",
            "_acme-challenge.loop.example.org. CNAME _acme-challenge.loop.example.org.");
    pebble = new Pebble(directory.resolve("ca"), knot);
    secret("key", Knot.KEY);
    secret("wrong", Knot.KEY.replace("a2V5", "b2V5"));
    secret("login", "user:password\n");
  }

  @AfterEach
  void stop() {
    duty.end();
    webhook.stop(0);
  }

  /// Passes the change on to Knot, but loses those of the host `lost`.
  private void forward(HttpExchange exchange) throws IOException {
    try (exchange) {
      var body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
      var call = JsonParser.parseString(body).getAsJsonObject();
      var login = exchange.getRequestHeaders().getFirst("Authorization");
      var zone = body.contains("example.edu") ? "example.edu" : "example.net";
      if (!body.contains(".lost.")) {
        DnsProvider.of(DnsZone.parse(rfc2136(zone, "key")), Knot.KEY, Map.of())
            .set(
                call.get("fqdn").getAsString(),
                call.get("value").getAsString(),
                exchange.getRequestURI().getPath().equals("/hook/present"));
      }
      exchange.sendResponseHeaders("Basic dXNlcjpwYXNzd29yZA==".equals(login) ? 200 : 401, -1);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Instant now() {
    return Instant.now().plus(ahead);
  }

  private String rfc2136(String zone, String secret) {
    return zone + ",rfc2136=" + knot.address() + ",secret=" + secret;
  }

  private String webhookZone(String name) {
    var port = webhook.getAddress().getPort();
    return name + ",webhook=http://127.0.0.1:" + port + "/hook/,secret=login";
  }

  private void secret(String name, String data) {
    var secret = Config.newBuilder().setId(name);
    secret.getSpecBuilder().setName(name).setData(ByteString.copyFromUtf8(data));
    store.commit(ChangeSets.of(now(), ChangeSets.create(Kinds.SECRET, secret.build())));
  }

  private void lead(String... zones) throws IOException {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    cluster
        .getSpecBuilder()
        .getRoutingBuilder()
        .getAcmeBuilder()
        .setDirectory(pebble.url().toString())
        .setCaRoot(Files.readString(pebble.connectionRoot()))
        .setDnsResolver(knot.address())
        .addAllDnsZones(List.of(zones))
        .setAgreeTerms(true);
    store.commit(ChangeSets.of(now(), ChangeSets.create(cluster.build())));
    duty.begin();
  }

  private void ask(String host) {
    var certificate = Certificate.newBuilder().setId(host.replace("*", "any"));
    certificate.getSpecBuilder().setName(host).setSource(RouteTls.ROUTE_TLS_ACME);
    store.commit(ChangeSets.of(now(), ChangeSets.create(Kinds.CERTIFICATE, certificate.build())));
  }

  private Certificate await(String host, Predicate<Certificate> condition)
      throws InterruptedException {
    try (var watch = store.watch()) {
      while (true) {
        var certificate = requireNonNull(store.state().byName(Kinds.CERTIFICATE, host));
        if (condition.test(certificate)) {
          return certificate;
        }
        var _ = watch.take();
      }
    }
  }

  private String problem(String host) throws InterruptedException {
    return await(host, it -> it.getOrder().getProblem().contains("DNS-01")).getOrder().getProblem();
  }

  @Test
  void wildcardsAndAliasesGetCertificatesAndLeaveNoRecordWhileAnotherZoneHangs() throws Exception {
    try (var silent = new ServerSocket(0, 50, InetAddress.ofLiteral("127.0.0.1"))) {
      var slow = "slow.example.edu,webhook=http://127.0.0.1:" + silent.getLocalPort();
      lead(
          rfc2136("example.org", "key"),
          webhookZone("example.net"),
          webhookZone("acme.example.edu"),
          slow);
      List.of("a", "b", "c", "d", "e").forEach(each -> ask(each + ".slow.example.edu"));
      var hosts = List.of("*.example.org", "example.org", "shop.example.edu", "*.a.example.net");
      hosts.forEach(this::ask);
      for (var host : hosts) {
        var issued =
            await(
                    host,
                    it ->
                        (it.hasIssued() && !it.hasDnsRecord())
                            || it.getOrder().getFailedChecks() > 0)
                .getIssued();
        assertThat(pebble.failedChecks()).as(host).isZero();
        assertThat(Pem.certificates(issued.getChain()).getFirst().getSubjectAlternativeNames())
            .containsExactly(List.of(2, host));
      }
    }
    assertThat(knot.texts("_acme-challenge.example.org")).containsExactly("theirs");
    assertThat(knot.texts("shop.acme.example.edu")).isEmpty();
    assertThat(knot.texts("_acme-challenge.a.example.net")).isEmpty();

    var config = requireNonNull(store.state().cluster()).getSpec().getRouting().getAcme();
    var records = new ChallengeRecords(Map.of());
    assertThat(records.locate(config, "www.example.org", true))
        .as("a wildcard's CNAME is not followed out of the zone")
        .isEqualTo("_acme-challenge.www.example.org");
    // Neither Knot nor Pebble follows a CNAME into another zone, so no order can show this.
    assertThat(records.locate(config, "far.example.edu", false)).isEqualTo("shop.example.org");
    assertThat(records.locate(config, "www.example.edu", false)).as("in no zone").isEmpty();
    assertThat(records.locate(config, "example.com", false)).as("the resolver refuses").isEmpty();
  }

  @Test
  void aHostOfADnsWildcardGetsARecordOnlyAfterAFailedCheck() throws Exception {
    lead(rfc2136("example.org", "key"), rfc2136("example.net", "key"));
    var config = requireNonNull(store.state().cluster()).getSpec().getRouting().getAcme();
    var records = new ChallengeRecords(Map.of());
    assertThat(records.locate(config, "a.apps.example.net", false)).isEmpty();
    assertThat(records.locate(config, "a.b.apps.example.net", false)).isEmpty();
    assertThat(records.locate(config, "own.apps.example.net", false)).isNotEmpty();
    assertThat(records.locate(config, "*.apps.example.net", false)).isNotEmpty();

    // The wildcard's CNAME leads to no address, so HTTP-01 fails.
    ask("www.example.org");
    var failed = await("www.example.org", it -> it.getOrder().getFailedChecks() > 0);
    assertThat(failed.getOrder().getProblem()).contains("no address");
    ahead = Duration.ofMinutes(1);
    ask("example.net"); // A change wakes the leader.
    await("www.example.org", Certificate::hasIssued);
    assertThat(pebble.failedChecks()).isOne();
  }

  @Test
  void noResolverKeepsAValueForTheNextOrder() throws Exception {
    DnsProvider.of(DnsZone.parse(rfc2136("example.net", "key")), Knot.KEY, Map.of())
        .set("_acme-challenge.example.net", "first", true);
    assertThat(knot.timeToLive("_acme-challenge.example.net")).isZero();
  }

  @Test
  void eachProblemIsToldInPlainWordsBeforeTheCaChecks() throws Exception {
    lead(rfc2136("example.org", "wrong"), webhookZone("example.net"));
    List.of("example.org", "*.example.edu", "loop.example.org", "lost.example.net")
        .forEach(this::ask);
    assertThat(problem("example.org")).contains("BADSIG", "check the key").doesNotContain("b2V5");
    assertThat(problem("*.example.edu"))
        .contains("_acme-challenge.example.edu lies in no zone", "--acme-dns-add");
    assertThat(problem("loop.example.org")).contains("more than 8 CNAME records");
    await("lost.example.net", it -> !it.getDnsRecord().getAwaited().isEmpty());
    ahead = Duration.ofMinutes(11);
    assertThat(problem("lost.example.net"))
        .contains(
            "_acme-challenge.lost.example.net is still missing at ns.example.net (127.0.0.1)");
    await("lost.example.net", it -> !it.hasDnsRecord());
    assertThat(pebble.failedChecks()).isZero();
  }
}
