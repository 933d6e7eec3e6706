package dev.skein.manager.route.acme;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.manager.rpc.Rejection;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// DNS-01 orders and requests to renew, in simulated time.
class DnsOrderStepsTest {
  private static final String HOST = "*.example.com";
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Simulation world = withZone();

  private static Simulation withZone() {
    var world = new Simulation(HOST);
    world.configure(config -> config.addDnsZones("example.com,webhook=https://dns.test"));
    return world;
  }

  @Test
  void oneCertificateResultsAndNoRecordRemainsWhereverTheLeaderEnds() throws Exception {
    var point = 0;
    for (var ended = true; ended; point++) {
      var run = withZone();
      var left = new AtomicInteger(point);
      run.leaderEnds = () -> left.getAndDecrement() == 0;
      run.run(MINUTE);
      assertThat(run.ca.issued(HOST)).as("run %d", point).hasSize(1);
      assertThat(run.dns.values).as("run %d", point).isEmpty();
      assertThat(run.certificate(HOST).hasDnsRecord()).isFalse();
      ended = run.leaders > 1;
    }
    assertThat(point).isGreaterThan(40);
  }

  @Test
  void theRecordGoesWithItsRouteAndReturnsWithIt() throws Exception {
    world.dns.delay = MINUTE.multipliedBy(2);
    world.run(MINUTE);
    assertThat(world.dns.values).hasSize(1);
    assertThat(world.certificate(HOST).getOrder().getToken()).as("for the nodes").isEmpty();
    world.edit(HOST, it -> it.setUnusedSince(Times.timestamp(world.now)));
    world.run(MINUTE);
    assertThat(world.dns.values).isEmpty();
    world.edit(HOST, it -> it.clearUnusedSince());
    world.run(MINUTE.multipliedBy(5));
    assertThat(world.ca.issued(HOST)).hasSize(1);
    assertThat(world.ca.orders).hasSize(1);
  }

  @Test
  void theRecordGoesAfterAFailedCheck() throws Exception {
    world.ca.misdirected.add(HOST);
    world.run(MINUTE.multipliedBy(2));
    assertThat(world.certificate(HOST).getOrder().getFailedChecks()).isEqualTo(2);
    assertThat(world.dns.values).isEmpty();
  }

  @Test
  void aRemovalIsTriedFiveTimes() throws Exception {
    world.dns.refusesRemovals = true;
    world.run(Duration.ofHours(1));
    assertThat(world.dns.removals).isEqualTo(5);
    assertThat(world.certificate(HOST).hasDnsRecord()).isFalse();
  }

  /// The simulated CA fails the test at the fifth failed check of an hour.
  @Test
  void aRequestEndsThePauseButALoopKeepsTheLimitOfFailedChecks() throws Exception {
    world.ca.misdirected.add(HOST);
    world.run(Duration.ofDays(2));
    var before = world.ca.orders.size();
    renewInALoop(MINUTE, 180);
    assertThat(world.ca.orders.size() - before).isEqualTo(9);
    world.ca.misdirected.clear();
    renewInALoop(MINUTE, 22);
    assertThat(world.ca.issued(HOST)).hasSize(1);
  }

  @Test
  void aValidCertificateIsRenewedOnRequestOnceInThirtySixHours() throws Exception {
    world.run(MINUTE);
    world.renew(HOST);
    world.run(MINUTE);
    assertThat(world.ca.issued(HOST)).hasSize(2);
    assertThatThrownBy(() -> world.renew(HOST)).hasMessageContaining("before 2026-01-02T12:01:00Z");
    renewInALoop(Duration.ofHours(1), 7 * 24);
    assertThat(world.ca.issued(HOST)).hasSize(6);
  }

  @Test
  void aRequestEndsNoRateLimit() throws Exception {
    var end = Simulation.START.plus(Duration.ofDays(2));
    world.fault = () -> new AcmeFailure(Kind.RATE_LIMITED, "too many", "", end);
    world.run(MINUTE);
    assertThatThrownBy(() -> world.renew(HOST)).hasMessageContainingAll(end.toString(), "too many");
    assertThatThrownBy(() -> world.renew("other.example.com")).hasMessageContaining("no route");
  }

  private void renewInALoop(Duration pause, int times) throws Exception {
    for (var i = 0; i < times; i++) {
      try {
        world.renew(HOST);
      } catch (Rejection refused) {
        assertThat(refused).hasMessageContaining("the CA's limits");
      }
      world.run(pause);
    }
  }
}
