package dev.skein.system.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.check.WriteLedger;
import dev.skein.chaos.workload.ClientGroup;
import dev.skein.chaos.workload.CounterService;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;

/// Clients that write one change after another, and record the acknowledged writes. Each writer has
/// its own [CounterService]. After a write that is not acknowledged, it continues at another
/// manager.
public final class Writers implements AutoCloseable {

  private static final Duration LONGEST_CALL = Duration.ofSeconds(45);

  /// After a failure, and while no test waits for writes. It leaves processor time to the daemons.
  private static final Duration PAUSE = Duration.ofMillis(50);

  private final WriteLedger<CounterService.Write> ledger = new WriteLedger<>(System::nanoTime);
  private final List<CounterService> counters = new ArrayList<>();
  private final ClientGroup clients = new ClientGroup(LONGEST_CALL);
  private volatile long goal;

  private Writers() {}

  /// Creates services `w-0`, `w-1`, … without tasks, and starts to write.
  public static Writers start(int count, List<TestNode> managers) throws IOException {
    var writers = new Writers();
    for (var i = 0; i < count; i++) {
      var name = "w-" + i;
      try (var client = managers.getFirst().client()) {
        client.post("/services/create", ProcessServiceSpec.counter(name, 0));
      }
      var counter = new CounterService(name, writers.ledger);
      writers.counters.add(counter);
      var turn = new AtomicInteger(i);
      writers.clients.start(
          name,
          PAUSE,
          () -> writers.write(counter, managers.get(turn.getAndIncrement() % managers.size())));
    }
    return writers;
  }

  private void write(CounterService counter, TestNode manager) throws InterruptedException {
    try (var client = manager.client()) {
      do {
        counter.write(client, counter.highest() + 1);
      } while (clients.pause(ledger.acknowledged() < goal ? Duration.ZERO : PAUSE));
    } catch (IOException e) {
      // Continue at the next manager.
    }
  }

  /// Waits until `count` more writes are acknowledged.
  public void awaitMore(int count, Duration within) throws Exception {
    goal = ledger.acknowledged() + count;
    Await.until(
        count + " more writes are acknowledged",
        within,
        () -> assertThat(ledger.acknowledged()).isGreaterThanOrEqualTo(goal));
  }

  /// The longest time without an acknowledgement so far. Resets it.
  public Duration takeLongestGap() {
    return ledger.takeLongestGap();
  }

  /// Stops the writers; the ledger stays.
  public void stop() {
    clients.close();
  }

  @Override
  public void close() {
    stop();
  }

  /// Fails unless the manager has every acknowledged write. A label may be one ahead, because of a
  /// write of unknown outcome.
  public void requireKept(TestNode manager) throws Exception {
    assertThat(ledger.lost()).as("writes that were lost, and then written again").isZero();
    for (var counter : counters) {
      var service =
          Await.value(
              manager.name() + " answers",
              LONGEST_CALL,
              () -> Optional.of(manager.get("/services/" + counter.name())));
      assertThat(CounterService.number(service))
          .as("%s at %s", counter.name(), manager.name())
          .isBetween(counter.highest(), counter.highest() + 1);
    }
  }

  /// Removes the writers' services.
  public void removeServices(TestNode manager) {
    counters.forEach(counter -> manager.cli().ok("service", "rm", counter.name()));
  }
}
