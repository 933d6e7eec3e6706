package dev.skein.ingress.balance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.Endpoint;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// The choice of a replica by its response times. A request comes every 10 ms.
class SlowReplicaTest {
  private static final long MILLI = 1_000_000;
  private static final InetAddress HERE = InetAddress.ofLiteral("10.0.0.1");

  private final EndpointPool pool = new EndpointPool(MILLI, 0);
  private long now;

  private record Request(int number, @Nullable InetAddress nearby) implements ReplicaSession {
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
  private Map<String, Integer> serve(
      int requests, @Nullable InetAddress nearby, ToLongFunction<String> millis) {
    var counts = new HashMap<String, Integer>();
    for (var i = 0; i < requests; i++) {
      now += 10 * MILLI;
      var request = new Request(i, nearby);
      var replica = pool.acquire(request, now, List.of());
      pool.answered(replica, request, millis.applyAsLong(replica.taskId) * MILLI, now);
      pool.release(replica, request);
      counts.merge(replica.taskId, 1, Integer::sum);
    }
    return counts;
  }

  @Test
  void aFarSlowerReplicaGetsOnlyTrialsUntilItHasRecovered() {
    replicas(3);

    assertThat(serve(6_000, null, task -> task.equals("t2") ? 800 : 5).get("t2")).isLessThan(30);

    var _ = serve(3_100, null, _ -> 5);
    assertThat(serve(300, null, _ -> 5)).containsEntry("t2", 100);
  }

  @Test
  void expensiveRequestsAtAllReplicasSetNoneAside() {
    replicas(3);
    var random = new Random(1);

    var counts = serve(30_000, null, _ -> random.nextInt(5) == 0 ? 2_000 : 5);

    assertThat(counts.values()).containsOnly(10_000);
  }

  @Test
  void theOnlyReplicaAndMostReplicasAreNeverSetAside() {
    replicas(1);
    assertThat(serve(100, null, _ -> 5_000)).containsEntry("t1", 100);

    replicas(4);
    var _ = serve(400, null, _ -> 5);
    var counts = serve(4_000, null, task -> task.equals("t4") ? 5 : 800);

    assertThat(counts.get("t4")).isLessThanOrEqualTo(2_000);
  }

  @Test
  void theNodesOwnReplicaIsPreferredUntilItIsBusy() {
    replicas(3);
    assertThat(serve(300, HERE, _ -> 1)).containsOnlyKeys("t1");

    IntStream.range(0, 4).forEach(i -> pool.acquire(new Request(-1 - i, HERE), now, List.of()));
    assertThat(serve(600, HERE, _ -> 1).get("t1")).isGreaterThan(580);

    var counts = serve(600, HERE, task -> task.equals("t1") ? 30 : 1);
    assertThat(counts.get("t1")).isLessThan(200);
  }
}
