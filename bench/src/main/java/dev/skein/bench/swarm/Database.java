package dev.skein.bench.swarm;

import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import dev.skein.host.process.IoRunnable;
import dev.skein.worker.sandbox.Postgres;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/// A PostgreSQL service under `pgbench`. Its socket is in one directory on whichever node it runs.
@RealTime
final class Database {
  static final String VOLUME = "db";

  /// The size of pgbench's tables and indexes for each unit of its scale.
  static final int MEGABYTES_PER_SCALE = 15;

  private static final Duration WARM_UP = Duration.ofSeconds(5);

  private final MoveMethods movers;
  private final Path sockets;

  Database(SwarmUnderTest swarm, MoveMethods movers, int megabytes) throws IOException {
    this.movers = movers;
    // A path that is named like a socket doesn't pin the replica.
    sockets = Files.createDirectory(swarm.sandbox().directory().resolve("pg.sock"));
    Files.setAttribute(sockets, "unix:mode", 01777);
    var image = Postgres.push(swarm.sandbox());
    for (var node : swarm.nodes()) {
      SwarmUnderTest.pull(node, image);
    }
    MoveMethods.skein(
        movers.manager(),
        "service create -d --name db --stop-grace-period 2m --mount source=%s,target=%s"
                .formatted(VOLUME, Postgres.DATA)
            + " --mount type=bind,source=/usr,target=/usr,readonly"
            + " --mount type=bind,source=%s,target=%s %s"
                .formatted(sockets, Postgres.SOCKETS, image));
    awaitReady();
    movers.find(VOLUME);
    MoveMethods.run(
        client("pgbench"),
        "postgres -i -q -I dtGvp -s " + Math.ceilDiv(megabytes, MEGABYTES_PER_SCALE));
    MoveMethods.run(client("psql"), "-c CHECKPOINT");
  }

  private List<String> client(String program) throws IOException {
    return List.of(
        Postgres.program(program).toString(), "-h", sockets.toString(), "-U", "postgres");
  }

  private void awaitReady() throws IOException {
    LocalCluster.await(
        "PostgreSQL does not start",
        () ->
            Files.exists(sockets.resolve(".s.PGSQL.5432"))
                && MoveMethods.command(client("pg_isready"), "-q").runToEnd().succeeded());
  }

  /// The seconds from the end of pgbench's connections until the server takes new ones.
  ///
  /// @param outage ends the server, and has it started again
  double downtime(IoRunnable outage) throws IOException, InterruptedException, ExecutionException {
    var load = MoveMethods.command(client("pgbench"), "postgres -n -c 4 -T 3600").start();
    try {
      if (load.waitFor(WARM_UP)) {
        throw new IOException("pgbench has ended: " + load.inputReader().readLine());
      }
      var down =
          new FutureTask<>(() -> {
            load.waitFor();
            var start = System.nanoTime();
            awaitReady();
            return (System.nanoTime() - start) / 1e9;
          });
      Thread.ofPlatform().daemon().start(down);
      outage.run();
      return down.get();
    } finally {
      load.destroy();
    }
  }

  /// What one does without a move. The server starts again where it was, which takes as long.
  void stopCopyAndStart(MoveMethods.Transport transport) throws IOException {
    try (var client = movers.manager().client()) {
      scale(client, 0);
      var lock = movers.files(VOLUME).resolve("db/postmaster.pid");
      LocalCluster.await("PostgreSQL does not stop", () -> !Files.exists(lock));
      movers.copy(VOLUME, transport);
      scale(client, 1);
    }
  }

  private static void scale(EngineClient client, int replicas) throws IOException {
    var service = client.object("/services/db");
    var spec = service.getAsJsonObject("Spec");
    Json.make(spec, "Mode.Replicated").addProperty("Replicas", replicas);
    client.post("/services/db/update?version=" + Json.number(service, "Version.Index", 0), spec);
  }
}
