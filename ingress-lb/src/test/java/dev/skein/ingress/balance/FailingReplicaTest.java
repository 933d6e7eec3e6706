package dev.skein.ingress.balance;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.Endpoint;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The choice of a replica by its errors. By default, a request comes every 10 ms.
class FailingReplicaTest {
  private static final long MILLI = 1_000_000;
  private static final Client ANYONE = new Client(null, null);
  private static final Client LOCAL = new Client(null, InetAddress.ofLiteral("10.0.0.1"));
  private static final Client STICKY = new Client("t1"::equals, null);

  private final EndpointPool pool = new EndpointPool(MILLI, 0);
  private final Random random = new Random(1);
  private ToLongFunction<String> millis = _ -> 5;
  private long pauseMillis = 10;
  private long now;
  private int ejections;

  private record Client(@Nullable Predicate<String> preferred, @Nullable InetAddress nearby)
      implements ReplicaSession {
    @Override
    public void evict(Replica replica) {}
  }

  private void replicas(int count) {
    pool.update(
        IntStream.rangeClosed(1, count)
            .mapToObj(i -> new Endpoint("t" + i, "10.0.0." + i, 80, Endpoint.State.READY))
            .toList(),
        id -> new TaskConnections(id, _ -> {}));
  }

  /// Returns how many of the requests each task got.
  private Map<String, Integer> serve(int requests, Client client, Predicate<String> fails) {
    var counts = new HashMap<String, Integer>();
    for (var i = 0; i < requests; i++) {
      now += pauseMillis * MILLI;
      var replica = requireNonNull(pool.acquire(client, now, List.of()));
      if (!fails.test(replica.taskId)) {
        pool.answered(replica, client, millis.applyAsLong(replica.taskId) * MILLI, now);
      } else if (pool.answeredWithError(replica, client, now)) {
        ejections++;
      }
      pool.release(replica, client);
      counts.merge(replica.taskId, 1, Integer::sum);
    }
    return counts;
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 10})
  void aFailingReplicaGetsOnlyTrialsUntilItHasRecovered(int count) {
    replicas(count);

    assertThat(serve(6_000, ANYONE, "t1"::equals).get("t1")).isLessThan(30);
    assertThat(ejections).as("reported once").isOne();

    var _ = serve(3_100, ANYONE, _ -> false);
    assertThat(serve(100 * count, ANYONE, _ -> false)).containsEntry("t1", 100);
  }

  @Test
  void aReplicaThatFailsMoreThanHalfOfItsRequestsIsEjectedDespiteSomeErrorsElsewhere() {
    replicas(3);

    var counts = serve(6_000, ANYONE, task -> random.nextInt(100) < (task.equals("t1") ? 60 : 2));

    assertThat(counts.get("t1")).isLessThan(200);
  }

  @Test
  void aFailingReplicaIsEjectedAtOneRequestPerSecondToo() {
    replicas(3);
    pauseMillis = 1_000;

    assertThat(serve(900, ANYONE, "t1"::equals).get("t1")).isLessThan(100);
  }

  @ParameterizedTest
  @ValueSource(ints = {5, 20, 50, 90, 100})
  void replicasThatFailAlikeAllStay(int percent) {
    replicas(3);
    var _ = serve(300, ANYONE, _ -> false);

    var counts = serve(9_000, ANYONE, _ -> random.nextInt(100) < percent);

    assertThat(ejections).isZero();
    assertThat(counts.values()).allMatch(count -> Math.abs(count - 3_000) < 100);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4, 6})
  void aBrokenRequestInStepWithTheRotationEjectsNoReplica(int count) {
    replicas(count);
    var requests = new AtomicInteger();

    var _ = serve(9_000, ANYONE, _ -> requests.incrementAndGet() % count == 0);

    assertThat(ejections).isZero();
  }

  private List<String> reported() {
    return pool.ejectedTasks(4, now);
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 1_000, 15_000})
  void aReplicaIsReportedWithoutGapsWhileItKeepsFailing(int pause) {
    replicas(3);
    pauseMillis = pause;
    var _ = serve(1_000, ANYONE, "t1"::equals);

    for (var i = 0; i < 12_000; i++) {
      var _ = serve(1, ANYONE, "t1"::equals);
      assertThat(reported()).containsExactly("t1");
    }
  }

  @Test
  void aBriefFailureIsNotReported() {
    replicas(3);
    var _ = serve(400, ANYONE, "t1"::equals);

    assertThat(ejections).isOne();
    assertThat(reported()).isEmpty();
  }

  @Test
  void theReportEndsWithTheFailureOrTheTraffic() {
    replicas(3);
    var _ = serve(1_000, ANYONE, "t1"::equals);
    assertThat(reported()).hasSize(1);
    var _ = serve(1_000, ANYONE, _ -> false);
    assertThat(reported()).as("recovered").isEmpty();

    var _ = serve(1_000, ANYONE, "t1"::equals);
    assertThat(reported()).hasSize(1);
    now += 60_000 * MILLI;
    assertThat(reported()).as("without requests").isEmpty();
  }

  @Test
  void theReportIsLimited() {
    replicas(12);
    var _ = serve(3_000, ANYONE, task -> task.matches("t[1-5]"));

    assertThat(reported()).hasSize(4);
  }

  @Test
  void atLeastHalfOfTheReplicasStay() {
    replicas(4);
    var counts = serve(4_000, ANYONE, task -> task.equals("t1") || task.equals("t2"));
    assertThat(counts.get("t1") + counts.get("t2")).isLessThan(60);

    var _ = serve(3_100, ANYONE, task -> !task.equals("t4"));

    assertThat(serve(4_000, ANYONE, task -> !task.equals("t4")).values()).containsOnly(1_000);
  }

  @Test
  void anEjectedReplicaServesWhenItIsTheLast() {
    replicas(2);
    var _ = serve(50, ANYONE, "t1"::equals);
    assertThat(serve(10, ANYONE, _ -> false)).containsOnlyKeys("t2");

    replicas(1);

    assertThat(serve(1_000, ANYONE, _ -> true)).containsEntry("t1", 1_000);
  }

  @Test
  void aStickyClientKeepsItsEjectedReplica() {
    replicas(3);
    var _ = serve(60, ANYONE, "t1"::equals);

    assertThat(serve(10, ANYONE, _ -> false)).doesNotContainKey("t1");
    assertThat(serve(10, STICKY, _ -> false)).containsOnlyKeys("t1");
  }

  @Test
  void theErrorsOfAStickyClientEjectNothing() {
    replicas(3);

    for (var i = 0; i < 100; i++) {
      var _ = serve(10, STICKY, _ -> true);
      assertThat(serve(3, ANYONE, _ -> false)).hasSize(3);
    }
  }

  @Test
  void aFailingLocalReplicaIsEjectedAlthoughTheOthersHadNoRequests() {
    replicas(3);

    assertThat(serve(6_000, LOCAL, "t1"::equals).get("t1")).isLessThan(30);
  }

  @Test
  void theOthersSuccessesBeforeACommonFailureEjectNothing() {
    replicas(3);
    var _ = serve(300, ANYONE, _ -> false);

    var _ = serve(300, LOCAL, _ -> true);

    assertThat(ejections).isZero();
  }

  @Test
  void aSlowReplicaIsNotEjectedInFavourOfOneThatFails() {
    replicas(2);
    var _ = serve(100, ANYONE, _ -> false);
    millis = _ -> 800;

    assertThat(serve(6_000, ANYONE, "t1"::equals).get("t1")).isLessThan(30);
  }
}
