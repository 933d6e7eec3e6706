package dev.skein.chaos.gate;

import dev.skein.chaos.check.WriteLedger;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.workload.ClientGroup;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/// The clients of a [DatabaseReplica]: one for each database at each node that it may run on. Each
/// keeps its connection for as long as it can, so that a task that should be fenced always has a
/// request to answer. Thread-safe.
final class RowWriters implements AutoCloseable {
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final Duration PAUSE = Duration.ofMillis(50);
  private static final Duration RECONNECT = Duration.ofMillis(250);

  /// Checkpoints make PostgreSQL's tables change with its log, which is in another volume.
  private static final int ROWS_PER_CHECKPOINT = 10;

  private final Lab lab;
  private final LabNode owner;
  private final WriteLedger<AcknowledgedRow> ledger = new WriteLedger<>(System::nanoTime);
  private final Set<SqlSession> sessions = ConcurrentHashMap.newKeySet();
  private final ClientGroup clients = new ClientGroup(SOON);

  RowWriters(Lab lab, LabNode owner, LabNode standby) {
    this.lab = lab;
    this.owner = owner;
    for (var node : List.of(owner, standby)) {
      for (var engine : SqlEngine.values()) {
        clients.start("rows-" + node, RECONNECT, () -> write(node, engine));
      }
    }
  }

  private void write(LabNode node, SqlEngine engine) throws InterruptedException {
    try (var session = new SqlSession(lab, node, engine)) {
      sessions.add(session);
      try {
        write(session, node, engine);
      } finally {
        sessions.remove(session);
      }
    } catch (IOException e) {
      // Nothing was promised for the last row.
    }
  }

  private void write(SqlSession session, LabNode node, SqlEngine engine)
      throws IOException, InterruptedException {
    var greeting = session.greeting();
    if (node.equals(owner) && !greeting.isDirect()) {
      // The kernel soon serves the port. The daemon's proxy would hide a task that still answers.
      return;
    }
    var task = greeting.task();
    for (var count = 1; !clients.isStopped(); count++) {
      var id = UUID.randomUUID().toString();
      var sent = System.nanoTime();
      session.run("insert into written values ('%s', '%s')".formatted(id, id.repeat(20)));
      ledger.acknowledge(
          new AcknowledgedRow(id, engine, node.name(), task, sent, System.nanoTime()));
      if (engine == SqlEngine.POSTGRES && count % ROWS_PER_CHECKPOINT == 0) {
        session.run("checkpoint");
      }
      clients.pause(PAUSE);
    }
  }

  AcknowledgedRows receipts() {
    return new AcknowledgedRows(ledger.writes());
  }

  /// Whether both databases on a node have acknowledged a row that was sent after a moment.
  boolean servedSince(LabNode node, long nanos) {
    var rows = receipts().from(node.name()).all();
    return Stream.of(SqlEngine.values())
        .allMatch(engine ->
            rows.stream().anyMatch(row -> row.engine() == engine && row.sentNanos() > nanos));
  }

  void awaitServing(LabNode node, long sinceNanos) throws IOException {
    lab.await("both databases serve on " + node, SOON, () -> servedSince(node, sinceNanos));
  }

  @Override
  public void close() throws IOException {
    // Does not wait: a client may be reading from a paused task.
    clients.stop();
    for (var session : sessions) {
      session.close();
    }
  }
}
