package dev.skein.system.acme;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.skein.common.time.Times;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.route.acme.AcmeReconciler;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.testcluster.Pebble;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The leader's duty against Pebble. A small server stands for the nodes, and knows a challenge
/// only once the duty has waited for it.
@Timeout(180)
@Tag("programs")
class AcmeReconcilerTest {
  private static final String SHOP = "shop.example.com";

  private final InMemoryStore store = new InMemoryStore();
  private final Map<String, String> answers = new ConcurrentHashMap<>();
  private volatile Duration ahead = Duration.ZERO;
  private final AcmeReconciler duty =
      new AcmeReconciler(store, (_, _) -> confirm(), Map.of(), this::now);
  private HttpServer node;
  private Pebble pebble;

  @BeforeEach
  void start(@TempDir Path directory) throws IOException {
    node = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    node.createContext(
        "/.well-known/acme-challenge/",
        exchange -> {
          try (exchange) {
            var token = exchange.getRequestURI().getPath().replaceAll(".*/", "");
            exchange.sendResponseHeaders(answers.containsKey(token) ? 200 : 404, 0);
            exchange.getResponseBody().write(answers.getOrDefault(token, "").getBytes(UTF_8));
          }
        });
    node.start();
    pebble = new Pebble(directory, node.getAddress().getPort(), Duration.ofDays(90));
    pebble.point(SHOP, "127.0.0.1");
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    cluster
        .getSpecBuilder()
        .getRoutingBuilder()
        .getAcmeBuilder()
        .setDirectory(pebble.url().toString())
        .setCaRoot(Files.readString(pebble.connectionRoot()))
        .setAgreeTerms(true);
    var member = Node.newBuilder().setId("n");
    member.getStatusBuilder().setAddr("127.0.0.1");
    store.commit(
        ChangeSets.of(
            now(), ChangeSets.create(cluster.build()), ChangeSets.create(member.build())));
    duty.begin();
  }

  @AfterEach
  void stop() throws IOException {
    duty.end();
    node.stop(0);
    pebble.close();
  }

  private Instant now() {
    return Instant.now().plus(ahead);
  }

  private List<String> confirm() {
    for (var each : store.state().objects(Kinds.CERTIFICATE).values()) {
      if (!each.getId().startsWith("other.")) {
        answers.put(each.getOrder().getToken(), each.getOrder().getKeyAuthorization());
      }
    }
    return List.of();
  }

  private void ask(String host) {
    var certificate = Certificate.newBuilder().setId(host);
    certificate.getSpecBuilder().setName(host).setSource(RouteTls.ROUTE_TLS_ACME);
    store.commit(ChangeSets.of(now(), ChangeSets.create(Kinds.CERTIFICATE, certificate.build())));
  }

  private void configure(Consumer<AcmeConfig.Builder> edit) {
    synchronized (store) {
      var cluster = requireNonNull(store.state().cluster()).toBuilder();
      edit.accept(cluster.getSpecBuilder().getRoutingBuilder().getAcmeBuilder());
      store.commit(ChangeSets.of(now(), ChangeSets.update(cluster.build())));
    }
  }

  private Certificate await(String host, Predicate<Certificate> condition)
      throws InterruptedException {
    try (var watch = store.watch()) {
      while (true) {
        var certificate = requireNonNull(store.state().objects(Kinds.CERTIFICATE).get(host));
        if (condition.test(certificate)) {
          return certificate;
        }
        var _ = watch.take();
      }
    }
  }

  /// Waits for a problem with these words.
  private String problem(String host, String words) throws InterruptedException {
    return await(host, it -> it.getOrder().getProblem().contains(words)).getOrder().getProblem();
  }

  @Test
  void aCertificateIsIssuedAndRenewedAlsoByACaThatWasGoneAndHasForgottenTheAccount()
      throws Exception {
    configure(config -> config.setEmail("ops@example.com"));
    ask(SHOP);
    var first = await(SHOP, it -> it.getOrder().hasHintAt()).getIssued();
    var chain = Pem.certificates(first.getChain());
    assertThat(chain.getFirst().getPublicKey()).isEqualTo(Pem.keyPair(first.getKey()).getPublic());
    chain.getLast().verify(Pem.certificates(root()).getFirst().getPublicKey());
    // Pebble's window extends a day to each side of the default.
    var margin = pebble.givesHints() ? 24L : 0L;
    assertThat(Duration.between(now(), Times.instant(first.getRenewAt())).toHours())
        .isBetween(60 * 24 - 1 - margin, 60 * 24 + margin);
    assertThat(pebble.issued()).isOne();

    pebble.stop();
    ahead = Duration.ofDays(62);
    configure(config -> config.setEmail(""));
    assertThat(problem(SHOP, "unreachable")).contains("cannot connect to " + pebble.url());
    pebble.start();
    var second = await(SHOP, it -> !it.getIssued().equals(first));
    assertThat(second.getOrder().getProblem()).isEmpty();
    assertThat(second.getIssued().getKey()).isNotEqualTo(first.getKey());
    assertThat(pebble.issued()).isEqualTo(2);
    assertThat(pebble.failedChecks()).isZero();
  }

  private String root() throws IOException {
    return Files.readString(pebble.issuingRoot());
  }

  @Test
  void eachProblemIsToldInPlainWords() throws Exception {
    configure(config -> config.clearCaRoot());
    ask(Pebble.FORBIDDEN);
    assertThat(problem(Pebble.FORBIDDEN, "not trusted")).contains("--acme-ca-root");
    var root = Files.readString(pebble.connectionRoot());
    configure(config -> config.setCaRoot(root).setEmail("ops@example.com"));
    assertThat(problem(Pebble.FORBIDDEN, "refused")).startsWith("the CA refused the name (");

    configure(config -> config.setEmail("new@example.com"));
    pebble.point("away.example.com", "127.0.0.9");
    pebble.point("other.example.com", "127.0.0.1");
    List.of("away.example.com", "other.example.com", "nowhere.example.com").forEach(this::ask);
    assertThat(problem("away.example.com", "the name"))
        .startsWith(
            "the name points elsewhere, at 127.0.0.9, which no node advertises (127.0.0.1)");
    assertThat(problem("other.example.com", "the name")).contains("another server answers");
    assertThat(problem("nowhere.example.com", "the name"))
        .startsWith("the name has no address in the DNS; point it at a node (127.0.0.1)");
    assertThat(requireNonNull(store.state().cluster()).getAcmeAccount().getEmail())
        .isEqualTo("new@example.com");

    node.stop(0);
    ask(SHOP);
    assertThat(problem(SHOP, "the name"))
        .startsWith("the name points at the node 127.0.0.1, but port 80 is closed");
    assertThat(pebble.issued()).isZero();
  }
}
