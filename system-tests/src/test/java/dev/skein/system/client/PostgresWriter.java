package dev.skein.system.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.check.LostWrites;
import dev.skein.chaos.check.WriteLedger;
import dev.skein.chaos.workload.ClientGroup;
import dev.skein.testcluster.Await;
import dev.skein.worker.sandbox.Postgres;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;

/// Inserts one row after another into a [Postgres], and records those whose commit the server has
/// acknowledged. It connects again whenever it has lost the server.
public final class PostgresWriter implements AutoCloseable {
  private static final Duration PAUSE = Duration.ofMillis(5);
  private static final Duration RECONNECT = Duration.ofMillis(100);
  private static final int SOME_ROWS = 20;

  private final Path sockets;
  private final WriteLedger<String> ledger = new WriteLedger<>(System::nanoTime);
  private final ClientGroup clients = new ClientGroup(Await.SOON);

  private PostgresWriter(Path sockets) {
    this.sockets = sockets;
  }

  /// Waits for the server, and begins to write.
  ///
  /// @param sockets the directory that the server has as [Postgres#SOCKETS], on whichever node
  public static PostgresWriter start(Path sockets) throws Exception {
    var writer = new PostgresWriter(sockets);
    var create = "create table if not exists written (id uuid primary key, filler char(500))";
    Await.soon("PostgreSQL answers", () -> writer.query(create));
    writer.clients.start("postgres", RECONNECT, writer::write);
    return writer;
  }

  private Process psql(String... words) throws IOException {
    var command = new ArrayList<>(List.of(Postgres.program("psql").toString(), "-XAt"));
    command.addAll(List.of("-v", "ON_ERROR_STOP=1", "-U", "postgres", "-h", sockets.toString()));
    command.addAll(List.of(words));
    var builder = new ProcessBuilder(command).redirectErrorStream(true);
    // A frozen server accepts a connection, and never responds.
    builder.environment().put("PGCONNECT_TIMEOUT", "10");
    return builder.start();
  }

  private List<String> query(String sql) throws IOException, InterruptedException {
    var psql = psql("-c", sql);
    var output = new String(psql.getInputStream().readAllBytes(), UTF_8);
    assertThat(psql.waitFor()).as(output).isZero();
    return output.lines().toList();
  }

  private void write() throws IOException, InterruptedException {
    var psql = psql();
    try {
      do {
        var id = UUID.randomUUID().toString();
        psql.outputWriter(UTF_8).append("insert into written values ('" + id + "', '');\n").flush();
        if (!"INSERT 0 1".equals(psql.inputReader(UTF_8).readLine())) {
          return;
        }
        ledger.acknowledge(id);
      } while (clients.pause(PAUSE));
    } catch (IOException e) {
      // Without a server, psql has ended.
    } finally {
      psql.destroy();
    }
  }

  /// Waits until some more rows are acknowledged, and returns all so far.
  public List<String> awaitMore() throws Exception {
    var wanted = ledger.acknowledged() + SOME_ROWS;
    Await.soon("rows are written", () -> assertThat(ledger.acknowledged()).isGreaterThan(wanted));
    return ledger.writes();
  }

  /// Those of the rows that the database lacks.
  public List<String> missing(List<String> rows) throws IOException, InterruptedException {
    var stored = Set.copyOf(query("select id from written"));
    return LostWrites.of(rows, stored::contains).lost();
  }

  @Override
  public void close() {
    clients.close();
  }
}
