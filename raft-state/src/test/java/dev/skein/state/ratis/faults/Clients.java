package dev.skein.state.ratis.faults;

import dev.skein.common.time.Wait;
import dev.skein.state.StoreException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ObjLongConsumer;

/// Writes to and reads from every member that believes that it leads, and records the outcomes.
final class Clients {
  private final Cluster cluster;
  private final History history;
  private final Random random;
  private final Thread thread = Thread.ofPlatform().name("clients").unstarted(this::run);
  private final AtomicInteger pending = new AtomicInteger();
  private final ObjLongConsumer<Member.Running> onAcknowledgement;
  private volatile boolean stopped;
  private int writes;

  /// @param onAcknowledgement gets the leader and the index of each acknowledged write
  Clients(Cluster cluster, Random random, ObjLongConsumer<Member.Running> onAcknowledgement) {
    this.onAcknowledgement = onAcknowledgement;
    this.cluster = cluster;
    this.history = cluster.group.history();
    this.random = random;
  }

  void start() {
    thread.start();
  }

  /// Waits until every operation has its outcome.
  void stop() throws InterruptedException {
    stopped = true;
    if (!thread.join(Cluster.PATIENCE)
        || !Wait.upTo(Cluster.PATIENCE).until(() -> pending.get() == 0)) {
      history.violation("an operation never ended", pending + " reads or writes");
    }
  }

  private void run() {
    int pauseMax = 4 << random.nextInt(5);
    // Large records fill segments, which Ratis then closes, evicts from its cache and purges.
    int paddingMax = 16 << random.nextInt(11);
    while (!stopped) {
      List<Member> leaders = cluster.leaders();
      if (!leaders.isEmpty()) {
        Member member = leaders.get(random.nextInt(leaders.size()));
        Member.Running running = member.running;
        if (running != null) {
          pending.incrementAndGet();
          var outcome =
              random.nextInt(4) == 0
                  ? read(member.id(), running)
                  : write(running, random.nextInt(paddingMax));
          var _ = outcome.whenComplete((_, _) -> pending.decrementAndGet());
        }
      }
      Wait.pauseUninterruptibly(Duration.ofMillis(1 + random.nextInt(pauseMax)));
    }
  }

  private CompletableFuture<?> read(String member, Member.Running running) {
    History.Seen before = history.begin();
    return running
        .node()
        .readBarrier()
        .thenRun(() ->
            running
                .state()
                .unlessCrashed(() -> history.read(before, member, running.state().writes())));
  }

  private CompletableFuture<?> write(Member.Running running, int paddingBytes) {
    int write = ++writes;
    History.Seen before = history.begin();
    return running
        .node()
        .propose(WriteList.record(write, paddingBytes))
        .whenComplete((applied, failure) -> {
          if (failure == null) {
            running
                .state()
                .unlessCrashed(
                    () -> history.acknowledged(before, write, (Integer) applied.result()));
            onAcknowledgement.accept(running, applied.index());
          } else if (!mayHaveTakenEffect(failure)) {
            history.refused(write);
          }
        });
  }

  private static boolean mayHaveTakenEffect(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    return cause instanceof StoreException.UnavailableException unavailable && unavailable.begun();
  }
}
