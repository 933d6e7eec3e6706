package dev.skein.chaos.gate;

import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabJob;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.format.Json;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobStatus;
import dev.skein.testcluster.Cli;
import dev.skein.worker.sandbox.Postgres;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// A service whose one replica runs a PostgreSQL and an SQLite, and has a standby that fails over.
/// PostgreSQL's log is in a second volume. Both databases have the table `written`.
///
/// @param name of the service and of its first volume
record DatabaseReplica(TestLab lab, String name) {
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final Pattern ROW_ID =
      Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");

  /// Written after the stop signal, so that the last round of a move lasts long enough to be hit.
  static final int BALLAST_BYTES = 24 << 20;

  /// The lab's first replica makes the empty databases in `/sockets`, and later ones copy them. The
  /// volume `/tmp` is the only other directory that the image lets its user write to.
  private static final String SCRIPT =
      """
      set -e
      table='create table written (id text primary key, filler text)'
      if [ ! -d /sockets/data ]; then
        rm -rf /sockets/new
        mkdir /sockets/new
        cd /sockets/new
        initdb --no-sync --no-locale --data-checksums --wal-segsize=1 -A trust -U postgres db
        echo 'host all all all trust' >>db/pg_hba.conf
        for sql in "$table" 'create extension amcheck' 'update pg_database set datistemplate = false' \\
            'drop database template0' 'drop database template1'; do
          echo "$sql"
        done | postgres --single -F -D db -c exit_on_error=on postgres
        /usr/bin/sqlite3 lite.db 'pragma journal_mode = wal' "$table"
        cd /
        mv /sockets/new /sockets/data
      fi
      if [ ! -d /data/db ]; then
        cp -a /sockets/data/* /data
        mv /data/db/pg_wal /tmp/wal
        ln -s /tmp/wal /data/db/pg_wal
        sync -f /data
      fi
      rm -f /data/db/postmaster.pid
      serve() {
        SHELL_LINE="echo $TASK; echo \\$SOCAT_PEERADDR; exec $2" \\
          /usr/bin/socat TCP-LISTEN:$1,reuseaddr,fork,nodelay 'SYSTEM:eval $SHELL_LINE,nofork' &
      }
      postgres -D /data/db -h '*' -k '' -c shared_buffers=1MB -c log_checkpoints=off \\
        -c min_wal_size=2MB -c max_wal_size=4MB &
      server=$!
      trap 'kill -INT $server; wait $server; head -c $BALLAST /dev/urandom >/data/ballast; exit' INT
      serve %d 'psql -XqAt -v ON_ERROR_STOP=1 -h 127.0.0.1 -U postgres'
      serve %d '/usr/bin/sqlite3 -bail -batch -cmd ".timeout 60000" /data/lite.db'
      wait $server
      """
          .formatted(SqlEngine.POSTGRES.port(), SqlEngine.SQLITE.port());

  /// Why this machine can't run it; empty if it can.
  static Optional<String> obstacle() {
    try {
      Postgres.program("pg_amcheck");
      Programs.require("sqlite3");
      Programs.require("socat");
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of("needs: apt-get install postgresql sqlite3 socat");
    }
  }

  /// Creates the service, for the owner alone until [#addStandby].
  ///
  /// @param slowLastRound whether the replica writes a large file when it stops
  static DatabaseReplica create(TestLab lab, LabNode owner, LabNode standby, boolean slowLastRound)
      throws IOException {
    var replica = new DatabaseReplica(lab, "db-" + UUID.randomUUID().toString().substring(0, 8));
    // A path that is named like a socket doesn't pin the replica.
    var template = lab.root().resolve("database.sock");
    if (!Files.exists(template)) {
      Files.setAttribute(Files.createDirectory(template), "unix:mode", 01777);
      Files.writeString(template.resolve("image"), Postgres.push(lab.sandbox().orElseThrow()));
    }
    var words = new ArrayList<String>();
    for (var engine : SqlEngine.values()) {
      words.add("--publish=mode=host,published=%1$d,target=%1$d".formatted(engine.port()));
    }
    words.add("--publish=mode=host,published=5432,target=5432");
    for (var other : lab.nodes()) {
      if (!other.equals(owner) && !other.equals(standby)) {
        words.add("--constraint=node.hostname!=" + other);
      }
    }
    words.addAll(List.of(Files.readString(template.resolve("image")), "sh", "-c", SCRIPT));
    replica.skein(
        """
        service create --detach --name %1$s --restart-delay 0s \
        --stop-grace-period 1m --env TASK={{.Task.ID}} --env BALLAST=%2$d \
        --mount source=%1$s,target=/data --mount source=%1$s-wal,target=/tmp \
        --mount type=bind,source=/usr,target=/usr,readonly \
        --mount type=bind,source=%3$s,target=/sockets --constraint node.hostname==%4$s\
        """
            .formatted(replica.name, slowLastRound ? BALLAST_BYTES : 0, template, owner),
        words.toArray(String[]::new));
    return replica;
  }

  /// Runs a command in this process, which saves the start of a JVM.
  private void skein(String fixed, String... further) throws IOException {
    var words = Stream.concat(Stream.of(fixed.split(" ")), Stream.of(further));
    var outcome = new Cli("unix://" + lab.leader(SOON).socket()).run(words.toArray(String[]::new));
    if (outcome.code() != 0) {
      throw new IOException(outcome.toString());
    }
  }

  /// Its volumes and their old copies.
  private List<ClusterVolume> volumes() throws IOException {
    var none = ClusterVolumeList.getDefaultInstance();
    return lab.ask(client -> client.get("/skein/v1/volumes", none)).getVolumesList().stream()
        .filter(volume -> volume.getName().startsWith(name))
        .toList();
  }

  /// Waits until the replica runs, gives it a standby, and returns that job.
  LabJob addStandby(LabNode owner) throws IOException {
    lab.await(ClusterCondition.converged(name), SOON);
    skein(
        """
        service update --detach --constraint-rm node.hostname==%s --standby --standby-every 1s \
        --standby-failover --standby-freeze-limit 20s %s\
        """
            .formatted(owner, name));
    var ids = new ArrayList<String>();
    lab.await(
        name + " has a standby",
        SOON,
        () -> {
          volumes().stream()
              .map(volume -> volume.getStandby().getJobId())
              .filter(id -> !id.isEmpty())
              .forEach(ids::add);
          return !ids.isEmpty();
        });
    return new LabJob(lab, ids.getFirst());
  }

  /// Its latest failover, which may have failed.
  Optional<VolumeJob> failover() throws IOException {
    var none = VolumeJobList.getDefaultInstance();
    return lab.ask(client -> client.get("/skein/v1/volume-jobs", none)).getJobsList().stream()
        .map(VolumeJobStatus::getJob)
        .filter(job -> StandbySettings.isFailover(job) && job.getVolumesList().contains(name))
        .findFirst();
  }

  /// Runs the databases' own checks on a node, and returns the ids of their rows.
  Set<String> checkedRows(LabNode node) throws IOException {
    var amcheck = Postgres.program("pg_amcheck").toString();
    lab.outside()
        .run(amcheck, "--heapallindexed", "-h", node.address(), "-U", "postgres", "postgres");
    var rows = new HashSet<String>();
    for (var engine : SqlEngine.values()) {
      try (var session = new SqlSession(lab, node, engine)) {
        session.greeting();
        if (engine == SqlEngine.SQLITE) {
          var verdict = session.run("pragma integrity_check");
          if (!verdict.equals(List.of("ok"))) {
            throw new IOException("SQLite's integrity check says " + verdict);
          }
        }
        rows.addAll(session.run("select id from written"));
      }
    }
    return rows;
  }

  /// Copies a former owner's old copies out as a user would, and returns the ids of the rows that
  /// both databases recover from them.
  Set<String> rescuedRows(LabNode formerOwner) throws IOException {
    lab.await(
        formerOwner + " has an old copy of both volumes",
        SOON,
        () ->
            oldCopies().stream().filter(it -> it.getNode().equals(formerOwner.name())).count()
                == 2);
    var rescued = Files.createTempDirectory("skein-rescued");
    try {
      for (var volume : List.of(name, name + "-wal")) {
        skein("cp --old --node " + formerOwner, "volume:" + volume + ":/.", rescued.toString());
      }
      var script =
          """
          set -e
          cd "$0"
          sqlite3 lite.db 'select id from written'
          rm db/pg_wal
          # A move stops the database before its last round, and then there is no such file.
          rm -f db/postmaster.pid
          mv wal db/pg_wal
          chown -R nobody .
          echo 'select id from written' | setpriv --reuid nobody "$1" --single -F -D db postgres
          """;
      var postgres = Postgres.program("postgres").toString();
      var output = Programs.output("sh", "-c", script, rescued.toString(), postgres);
      return new HashSet<>(ROW_ID.matcher(output).results().map(found -> found.group()).toList());
    } finally {
      FileTree.delete(rescued);
    }
  }

  private List<ClusterVolume> oldCopies() throws IOException {
    return volumes().stream().filter(ClusterVolume::hasRetired).toList();
  }

  /// Removes the service, and waits until its ports are free. Then discards the old copies, which
  /// would fill the nodes' disks in a long run.
  void remove() throws IOException {
    var id = Json.text(lab.object("/services/" + name), "ID");
    lab.remove(name);
    lab.await(
        new ClusterCondition(
            name + " has no task",
            _ ->
                lab.list("/tasks").asList().stream()
                    .filter(task -> Json.text(task, "ServiceID").equals(id))
                    .map(task -> Json.text(task, "NodeID") + " has " + Json.object(task, "Status"))
                    .findAny()),
        SOON);
    for (var volume : volumes()) {
      if (volume.hasRetired()) {
        var copy =
            "/skein/v1/nodes/%s/retired-volumes/%s"
                .formatted(volume.getNodeId(), volume.getRetired().getId());
        lab.ask(client -> client.deleteIfPresent(copy));
      } else {
        try (var client = lab.node(volume.getNode()).client((int) SOON.toSeconds())) {
          client.deleteIfPresent("/volumes/" + volume.getName());
        }
      }
    }
  }
}
