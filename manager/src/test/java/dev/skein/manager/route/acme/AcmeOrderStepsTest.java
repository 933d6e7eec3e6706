package dev.skein.manager.route.acme;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.manager.route.acme.AcmeServer.Hint;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AcmeOrderStepsTest {
  private static final String HOST = "shop.example.com";
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private final AcmeFailure gone = new AcmeFailure(Kind.UNAVAILABLE, "gone");

  private final Simulation world = new Simulation(HOST);

  /// The CA has issued so many, and the state has the last one with its key.
  private static void assertIssued(Simulation world, String host, int count, Object run) {
    assertThat(world.ca.issued(host)).as("%s in run %s", host, run).hasSize(count);
    var stored = world.certificate(host);
    var last = world.ca.issued(host).getLast();
    assertThat(Pem.certificates(stored.getIssued().getChain())).containsExactly(last);
    assertThat(Pem.keyPair(stored.getIssued().getKey()).getPublic()).isEqualTo(last.getPublicKey());
    var order = stored.getOrder();
    assertThat(order.getUrl() + order.getKey() + order.getToken() + order.getProblem()).isEmpty();
  }

  @Test
  void aCopyOrdersNoCertificate() throws Exception {
    var copy = world.state().clusterOrEmpty().toBuilder();
    copy.getRestorationBuilder().setCopy(true);
    world.propose(ChangeSets.of(world.now, ChangeSets.update(copy.build()))).join();

    world.run(MINUTE);

    assertThat(world.ca.accounts).isEmpty();
    assertThat(world.ca.issued(HOST)).isEmpty();
  }

  @Test
  void exactlyOneCertificateResultsWhereverTheLeaderEnds() throws Exception {
    var point = 0;
    for (var ended = true; ended; point++) {
      var run = new Simulation(HOST);
      var left = new AtomicInteger(point);
      run.leaderEnds = () -> left.getAndDecrement() == 0;
      run.run(MINUTE);
      assertIssued(run, HOST, 1, point);
      assertThat(run.ca.accounts).hasSize(1);
      ended = run.leaders > 1;
    }
    assertThat(point).isGreaterThan(30);
  }

  @Test
  void changingLeadersAndLostCallsCostNoCertificateAndBreakNoLimit() throws Exception {
    for (var seed = 0; seed < 10; seed++) {
      var random = new SplittableRandom(seed);
      var run = new Simulation(HOST, "b.example.com", "away.example.com");
      run.ca.lifetime = Duration.ofHours(9);
      run.ca.misdirected.add("away.example.com");
      run.leaderEnds = () -> random.nextInt(12) == 0;
      run.fault = () -> random.nextInt(12) == 0 ? gone : null;
      for (var count = 1; count <= 2; count++) {
        run.run(Duration.ofHours(5));
        assertIssued(run, HOST, count, seed);
        assertIssued(run, "b.example.com", count, seed);
      }
      assertThat(run.ca.issued("away.example.com")).isEmpty();
      assertThat(run.ca.accounts).hasSize(1);
    }
  }

  @Test
  void nothingReachesTheCaWithoutTheAgreementOrForAHostThatDoesNotNeedIt() throws Exception {
    world.fault =
        () -> {
          throw new AssertionError("a call");
        };
    world.configure(config -> config.setAgreeTerms(false));
    world.run(MINUTE);
    world.configure(config -> config.setAgreeTerms(true));
    world.edit(HOST, it -> it.setUnusedSince(Times.timestamp(world.now)));
    world.run(MINUTE);
    world.edit(
        HOST, it -> it.clearUnusedSince().getSpecBuilder().setSource(RouteTls.ROUTE_TLS_INTERNAL));
    world.run(MINUTE);
    assertThat(world.certificate(HOST).hasOrder()).isFalse();
  }

  @Test
  void aLifetimeOfSecondsIsRenewedAtTwoThirds() throws Exception {
    world.ca.lifetime = Duration.ofSeconds(12);
    world.run(MINUTE.multipliedBy(2));
    var issued = world.ca.issued(HOST);
    assertThat(issued).hasSizeGreaterThan(9);
    for (var i = 1; i < issued.size(); i++) {
      var former = issued.get(i - 1).getNotBefore().toInstant();
      assertThat(issued.get(i).getNotBefore().toInstant())
          .isBetween(former.plusSeconds(8), former.plusSeconds(10));
    }
  }

  @Test
  void theHintDecidesUnlessItWouldLetTheCertificateExpire() throws Exception {
    world.ca.hint = new Hint(day(100), day(101), null);
    world.run(Duration.ofDays(1));
    assertThat(renewAt()).isBetween(day(60), day(60).plus(MINUTE));
    world.ca.hint = new Hint(day(70), day(72), null);
    world.run(Duration.ofDays(64));
    assertThat(renewAt()).isBetween(day(70), day(72));
    assertIssued(world, HOST, 1, "before the window");

    // As before a revocation.
    world.ca.hint = new Hint(day(1), day(2), null);
    world.fault =
        () -> {
          if (world.ca.orders.size() > 1) {
            world.ca.hint = null;
          }
          return null;
        };
    world.run(Duration.ofHours(7));
    assertIssued(world, HOST, 2, "after the window");
  }

  private Instant renewAt() {
    return Times.instant(world.certificate(HOST).getIssued().getRenewAt());
  }

  private static Instant day(int number) {
    return Simulation.START.plus(Duration.ofDays(number));
  }

  @Test
  void aCaThatReturnsIsAskedWithinFiveMinutes() throws Exception {
    world.fault = () -> gone;
    world.run(Duration.ofHours(10));
    assertThat(world.certificate(HOST).getOrder().getProblem()).contains("unreachable");
    assertThat(world.certificate(HOST).getOrder().getFailures()).isBetween(120, 130);
    world.fault = () -> null;
    world.run(MINUTE.multipliedBy(6));
    assertIssued(world, HOST, 1, "after the outage");
  }

  @Test
  void aRateLimitHoldsUntilTheTimeThatTheCaNames() throws Exception {
    var calls = new ArrayList<Instant>();
    world.fault =
        () -> {
          calls.add(world.now);
          return calls.size() == 1 ? new AcmeFailure(Kind.RATE_LIMITED, "", "", day(2)) : null;
        };
    world.run(MINUTE);
    world.configure(config -> config.setEmail("ops@example.com"));
    world.run(Duration.ofDays(3));
    assertThat(calls.get(1)).isEqualTo(day(2));
    assertIssued(world, HOST, 1, "after the limit");
  }

  @Test
  void aNameThatPointsElsewhereIsCheckedEverMoreRarelyUntilItIsMended() throws Exception {
    world.ca.misdirected.add(HOST);
    world.run(Duration.ofDays(3));
    assertThat(world.ca.orders).hasSizeBetween(30, 35);
    assertThat(world.certificate(HOST).getOrder().getProblem())
        .startsWith("the name points elsewhere, at 192.0.2.1");
    world.ca.misdirected.clear();
    world.run(Duration.ofHours(6).plus(MINUTE));
    assertIssued(world, HOST, 1, "mended");
  }

  @Test
  @Tag("slow")
  void manyHostsTakeTurns() throws Exception {
    List<String> hosts = IntStream.range(0, 310).mapToObj(i -> i + ".example.com").toList();
    var run = new Simulation(hosts.toArray(String[]::new));
    run.run(MINUTE);
    var waiting = hosts.stream().filter(host -> run.ca.issued(host).isEmpty()).toList();
    assertThat(waiting)
        .hasSizeBetween(165, 170)
        .allMatch(
            host -> run.certificate(host).getOrder().getProblem().equals(AcmeErrorText.PACED));
    run.run(Duration.ofHours(4));
    hosts.forEach(host -> assertIssued(run, host, 1, "in turn"));
  }

  @Test
  void anotherDirectoryIssuesAnew() throws Exception {
    world.run(MINUTE);
    world.configure(config -> config.setDirectory("https://other.test/"));
    world.run(MINUTE);
    assertIssued(world, HOST, 2, "other");
    assertThat(world.certificate(HOST).getIssued().getOrigin()).isEqualTo("https://other.test/");
    assertThat(world.ca.accounts).hasSize(2);
  }

  @Test
  void anOutageThatIsOverDoesNotLengthenTheNextPause() throws Exception {
    world.fault = () -> gone;
    world.run(Duration.ofHours(1));
    var calls = new ArrayList<Instant>();
    world.fault =
        () -> {
          calls.add(world.now);
          return calls.size() == 1 ? new AcmeFailure(Kind.NO_ACCOUNT, "") : null;
        };
    world.run(MINUTE.multipliedBy(6));
    assertThat(calls.get(1)).isBefore(calls.getFirst().plusSeconds(2));
    assertIssued(world, HOST, 1, "with a new account");
  }

  /// The texts follow the formats in Boulder's `va` and `bdns`.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          connection | 192.0.2.1: Fetching http://a.test/: Timeout during connect (likely firewall problem) | port 80 is closed
          connection | During secondary validation: 192.0.2.1: Fetching http://a.test/: Timeout during connect (likely firewall problem) | let all countries reach
          unauthorized | During secondary validation: 192.0.2.1: Invalid response from http://a.test/: 403 | let all countries reach
          dns | During secondary validation: DNS problem: query timed out looking up A for a.test | let all countries reach
          dns | DNS problem: looking up A for a.test: DNSSEC: DNSKEY Missing; DNS problem: looking up AAAA for a.test: DNSSEC: Bogus | DNSSEC signatures are invalid
          dns | While processing CAA for a.test: DNS problem: looking up CAA for test: DNSSEC: Signature Expired | DNSSEC signatures are invalid
          dns | While processing CAA for a.test: DNS problem: SERVFAIL looking up CAA for test - the domain's nameservers may be malfunctioning | asks for CAA records
          caa | rechecking caa: While processing CAA for a.test: DNS problem: query timed out looking up CAA for a.test | asks for CAA records
          caa | While processing CAA for a.test: CAA record for test prevents issuance | a CAA record in the DNS forbids
          caa | During secondary validation: While processing CAA for a.test: CAA record for test prevents issuance | a CAA record in the DNS forbids
          dns | DNS problem: SERVFAIL looking up A for a.test - the domain's nameservers may be malfunctioning; no valid AAAA records found for a.test | the name servers fail or
          dns | DNS problem: NXDOMAIN looking up A for dnssec.test - check that a DNS record exists for this domain | has no address
          dns | no valid A records found for a.test; no valid AAAA records found for a.test | has no address
          """)
  void theErrorsOfLetsEncryptAreToldApart(String type, String detail, String cause) {
    var words =
        AcmeErrorText.words(new AcmeFailure(Kind.INVALID, detail, type, null), world.state());
    assertThat(words).contains(cause).endsWith("(" + detail + ")");
  }

  @Test
  void theAddressThatWasTriedIsNamed() {
    for (var detail :
        List.of(
            "2001:db8::1: Fetching http://a/: Connection refused",
            "2001:db8::1: Invalid response from http://a/: 404",
            "Get http://a/: dial tcp [2001:db8::1]:80: connect: connection refused")) {
      var failure = new AcmeFailure(Kind.INVALID, detail, "connection", null);
      assertThat(AcmeErrorText.words(failure, world.state()))
          .startsWith("the name points elsewhere, at 2001:db8::1, which");
    }
  }
}
