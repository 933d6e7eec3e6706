package dev.skein.manager.route.certificate;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.member.ca.Pem;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.IssuedCertificate;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class CertificateReconcilerTest {

  private static final String HOST = "shop.example.com";

  private final InMemoryStore store = new InMemoryStore();
  private final SecureRandom random = new SecureRandom();
  private volatile Instant now = Instant.parse("2026-01-01T01:00:00Z");
  private final CertificateReconciler keeper = new CertificateReconciler(store, () -> now, random);

  @BeforeEach
  void begin() {
    var service = Service.newBuilder().setId("s").setSpecVersion(1);
    service.getSpecBuilder().setName("s");
    commit(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build()),
        ChangeSets.create(service.build()));
  }

  private void commit(Change... changes) {
    store.commit(ChangeSets.of(now, changes));
  }

  private static Route route(String host, RouteTls tls) {
    return Route.newBuilder().setHost(host).setTls(tls).build();
  }

  private void ask(Route... routes) {
    var service = requireNonNull(store.state().service("s")).toBuilder();
    service.getSpecBuilder().clearRoutes().addAllRoutes(List.of(routes));
    commit(ChangeSets.update(service.build()));
  }

  private @Nullable Instant routes(Route... routes) throws InterruptedException {
    ask(routes);
    return settle();
  }

  /// One look must do all that is due.
  private @Nullable Instant settle() throws InterruptedException {
    var _ = keeper.look();
    var needs = CertificatePlan.of(store.state(), now);
    assertThat(needs.steps()).isEmpty();
    return needs.wakeAt();
  }

  private Certificate certificate(String name) {
    return requireNonNull(store.state().byName(Kinds.CERTIFICATE, name), name);
  }

  private void edit(Consumer<Certificate.Builder> edit) {
    var certificate = certificate(HOST).toBuilder();
    edit.accept(certificate);
    commit(ChangeSets.update(Kinds.CERTIFICATE, certificate.build()));
  }

  private IssuedCertificate fromAcme() {
    edit(each -> each.getIssuedBuilder().setSource(RouteTls.ROUTE_TLS_ACME));
    return certificate(HOST).getIssued();
  }

  private int count() {
    return store.state().objects(Kinds.CERTIFICATE).size();
  }

  @Test
  void nothingIsWrittenWithoutARouteThatNeedsACertificate() throws Exception {
    ask(route("a.test", RouteTls.ROUTE_TLS_OFF), route("b.test", RouteTls.ROUTE_TLS_PASSTHROUGH));
    var before = store.state();

    assertThat(settle()).isNull();
    assertThat(store.state()).isSameAs(before);
  }

  @Test
  void anInternalCertificateIsRenewedAtTwoThirdsAndGoesWithItsRoute() throws Exception {
    var wakeAt = routes(route(HOST, RouteTls.ROUTE_TLS_INTERNAL));
    var first = certificate(HOST).getIssued();
    var root = requireNonNull(store.state().cluster()).getRouteAuthority();
    assertThat(wakeAt).isEqualTo(Times.instant(first.getNotBefore()).plus(Duration.ofDays(60)));

    now = requireNonNull(wakeAt);
    settle();

    var second = certificate(HOST).getIssued();
    assertThat(second.getKey()).isNotEqualTo(first.getKey());
    Pem.certificates(second.getChain())
        .getFirst()
        .verify(Pem.certificates(root.getCertificate()).getFirst().getPublicKey());
    routes();
    assertThat(count()).isZero();
  }

  @Test
  void oneFromAcmeIsNeverReplacedAndOutlivesItsRouteUntilItExpires() throws Exception {
    routes(route(HOST, RouteTls.ROUTE_TLS_UNSPECIFIED));
    assertThat(certificate(HOST).getSpec().getSource()).isEqualTo(RouteTls.ROUTE_TLS_ACME);
    assertThat(certificate(HOST).getIssued().getSource()).isEqualTo(RouteTls.ROUTE_TLS_INTERNAL);
    var real = fromAcme();
    now = now.plus(Duration.ofDays(80));

    routes();
    assertThat(certificate(HOST).hasUnusedSince()).isTrue();
    routes(route(HOST, RouteTls.ROUTE_TLS_ACME));
    assertThat(certificate(HOST).hasUnusedSince()).isFalse();
    assertThat(certificate(HOST).getIssued()).isEqualTo(real);

    now = requireNonNull(routes());
    assertThat(now).isEqualTo(Times.instant(real.getNotAfter()));
    settle();
    assertThat(count()).isZero();
  }

  @Test
  void aFailedOrderOutlivesItsRouteForADay() throws Exception {
    routes(route(HOST, RouteTls.ROUTE_TLS_ACME));
    edit(each -> each.getOrderBuilder().setFailures(3));

    assertThat(routes()).isEqualTo(now.plus(Duration.ofDays(1)));
    assertThat(certificate(HOST).getOrder().getFailures()).isEqualTo(3);
    now = now.plus(Duration.ofDays(1));
    settle();
    assertThat(count()).isZero();
  }

  @Test
  void aHostThatTurnsInternalGetsAnInternalCertificate() throws Exception {
    routes(route(HOST, RouteTls.ROUTE_TLS_ACME));
    fromAcme();

    routes(route(HOST, RouteTls.ROUTE_TLS_INTERNAL));

    assertThat(certificate(HOST).getIssued().getSource()).isEqualTo(RouteTls.ROUTE_TLS_INTERNAL);
  }

  @Test
  void aSecretsLatestUsableVersionIsServed() throws Exception {
    var issuer = new InternalRouteCa(InternalRouteCa.create("other", now, random), random);
    ask(route(HOST, RouteTls.ROUTE_TLS_SECRET).toBuilder().setCertificateSecret("own").build());
    settle();
    assertThat(certificate("secret:own").hasIssued()).isFalse();

    var served = "";
    for (var version : List.of("first", "second", "unusable")) {
      var issued = issuer.issue(HOST, now).issued(RouteTls.ROUTE_TLS_SECRET, version);
      var data = issued.getChain() + (version.equals("unusable") ? "" : issued.getKey());
      served = version.equals("unusable") ? served : issued.getChain();
      var secret = Config.newBuilder().setId(version);
      secret.getSpecBuilder().setName("own").setData(ByteString.copyFromUtf8(data));
      commit(
          ChangeSets.remove(Kinds.SECRET, certificate("secret:own").getIssued().getOrigin()),
          ChangeSets.create(Kinds.SECRET, secret.build()));

      assertThat(settle()).isNull();
      assertThat(certificate("secret:own").getIssued().getChain()).isEqualTo(served);
    }
    assertThat(requireNonNull(store.state().cluster()).hasRouteAuthority()).isFalse();
  }

  @Test
  void onlySoManyUnusedOnesAreKept() throws Exception {
    for (var i = 0; i <= CertificatePlan.KEPT_MAX; i++) {
      var each = Certificate.newBuilder().setId("c" + i);
      each.getSpecBuilder().setName("h" + i);
      each.getIssuedBuilder()
          .setSource(RouteTls.ROUTE_TLS_ACME)
          .setNotAfter(Times.timestamp(now.plusSeconds(1 + i)));
      commit(ChangeSets.create(Kinds.CERTIFICATE, each.build()));
    }

    settle();

    assertThat(count()).isEqualTo(CertificatePlan.KEPT_MAX);
    assertThat(store.state().byName(Kinds.CERTIFICATE, "h0")).isNull();
  }

  @Test
  @Timeout(120)
  void theDutyFollowsCommitsInBatches() throws Exception {
    try (var watch = store.watch()) {
      keeper.begin();
      ask(
          IntStream.range(0, 1_000)
              .mapToObj(i -> route("h" + i + ".test", RouteTls.ROUTE_TLS_INTERNAL))
              .toArray(Route[]::new));
      var commits = 1;
      while (watch.take().after().objects(Kinds.CERTIFICATE).size() < 1_000) {
        commits++;
      }
      assertThat(commits).isBetween(3, 10);
    } finally {
      keeper.end();
    }
  }
}
