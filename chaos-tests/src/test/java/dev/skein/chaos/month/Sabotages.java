package dev.skein.chaos.month;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.sabotage.AgentJar;
import dev.skein.chaos.sabotage.LeakAgent;
import dev.skein.cli.dev.DevNode;
import dev.skein.host.process.IoRunnable;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/// The real damage to a live cluster that each of the month's checks must notice.
record Sabotages(MonthCluster cluster) {
  private static final String WEB = MonthStack.service(Check.WEB);
  private static final String SLOW = MonthStack.service(Check.SLOW);
  private static final String DATABASE = MonthStack.service(Check.DATABASE);
  private static final String ROUTE = MonthStack.host(Check.WEB) + ":8000,tls=off";
  private static final String GUARD = ",basic-auth=month_staff";

  /// Well beyond the budget of a harmless chore.
  private static final Duration OUTAGE = Duration.ofSeconds(6);

  /// @param check must fail on the day of the action
  /// @param undo follows that day
  record Sabotage(Check check, String text, IoRunnable action, IoRunnable undo) {
    Sabotage(Check check, String text, IoRunnable action) {
      this(check, text, action, () -> {});
    }
  }

  /// The sabotages of all checks but those of [#stopSchedules]. Those of alerts come first, while
  /// the channel knows of no problem.
  List<Sabotage> all() {
    return List.of(
        new Sabotage(Check.NEEDLESS, "a job that nobody needs fails", this::failSpareJob),
        new Sabotage(Check.UNTOLD, "a site is down while all alerts are muted", this::failMuted),
        new Sabotage(Check.ROWS, "acknowledged rows are deleted", this::deleteRows),
        new Sabotage(Check.STRANGERS, "the route loses its guard", this::dropGuard),
        new Sabotage(Check.WEB, "the web service is stopped", () -> stop(WEB, 3)),
        new Sabotage(Check.SLOW, "the slow starter is stopped", () -> stop(SLOW, 1)),
        new Sabotage(Check.DATABASE, "the database is stopped", () -> stop(DATABASE, 1)),
        new Sabotage(Check.ERRORS, "one replica serves a wrong page", this::spoilReplica),
        new Sabotage(
            Check.MANAGERS,
            "a manager is demoted",
            command("node demote m3"),
            command("node promote m3")),
        new Sabotage(
            Check.STANDBY,
            "the standby is switched off",
            command("service update --detach --standby=false " + DATABASE)),
        new Sabotage(
            Check.SPREAD,
            "a node is forbidden to the web service",
            command("service update --constraint-add node.hostname!=w2 " + WEB)),
        leak(Check.MEMORY),
        leak(Check.DESCRIPTORS),
        leak(Check.THREADS),
        new Sabotage(Check.DISK, "a large file appears on a node", this::wasteDisk),
        new Sabotage(
            Check.CHORE,
            "an update has a command that fails",
            command("service update --entrypoint false --update-failure-action rollback " + WEB)),
        new Sabotage(Check.PERSON, "a daemon ends, and nothing starts it", this::endDaemon));
  }

  /// Sabotages [Check#JOB] and [Check#BACKUP], which take minutes to notice.
  void stopSchedules() throws IOException {
    for (var schedule : List.of("JOB_SCHEDULE", "BACKUP_SCHEDULE")) {
      cluster.stack().set(schedule, "0 0 29 2 *");
    }
    cluster.deploy();
  }

  private IoRunnable command(String line) {
    return () -> cluster.skein(line);
  }

  private void failSpareJob() throws IOException {
    var image = cluster.lab().sandbox().orElseThrow().image();
    cluster.skein(
        "service create --detach --name spare --mode replicated-job --restart-condition none ?"
            + " false",
        image);
    cluster.hold(Duration.ofSeconds(MonthAlertChecks.AFTER_SECONDS * 3L));
    cluster.skein("service rm spare");
  }

  /// Without the mute, the route to a closed port would be told.
  private void failMuted() throws IOException {
    var update = "service update --detach --route-add " + MonthStack.host(Check.SLOW);
    cluster.skein("alert mute");
    cluster.skein(update + ":9,tls=off " + SLOW);
    cluster.hold(Duration.ofSeconds(MonthAlertChecks.TOLD_FROM_SECONDS + 3));
    cluster.skein(update + ":8000,tls=off " + SLOW);
  }

  private void deleteRows() throws IOException {
    var sql = "delete from written where id in (select id from written order by id limit 3)";
    cluster.skein("exec ? psql -h /sockets -U postgres -c ?", DATABASE, sql);
  }

  private void dropGuard() throws IOException {
    cluster.skein("service update --detach --accept-losses password --route-add ? ?", ROUTE, WEB);
    cluster.hold(Duration.ofSeconds(2));
    cluster.skein("service update --detach --route-add ? ?", ROUTE + GUARD, WEB);
  }

  private void stop(String service, int replicas) throws IOException {
    cluster.skein("service scale --detach %s=0".formatted(service));
    cluster.hold(OUTAGE);
    cluster.skein("service scale --detach %s=%d".formatted(service, replicas));
  }

  private void spoilReplica() throws IOException {
    var task = cluster.placement().replicas(Check.WEB).getFirst().task();
    var script = "cd /tmp/www; echo spoilt >index.html; sleep 9; echo $PAGE >index.html";
    cluster.skein("exec ? sh -c ?", task, script);
  }

  private Sabotage leak(Check resource) {
    return new Sabotage(
        resource,
        "a daemon leaks " + resource.label(),
        () -> {
          var jar = victim().beside(resource.label() + ".jar");
          AgentJar.write(jar, List.of(LeakAgent.class));
          var option = "-javaagent:%s=%s:%d".formatted(jar, resource.label(), beyond(resource));
          Files.write(
              victim().beside("environment"),
              List.of("SKEIN_DAEMON_JAVA_OPTS=" + option),
              StandardOpenOption.APPEND);
          endDaemon();
          victim().start();
        });
  }

  private void wasteDisk() throws IOException {
    var file = victim().data().resolve("waste").toString();
    Programs.output("fallocate", "-l", beyond(Check.DISK) + "MiB", file);
  }

  private void endDaemon() throws IOException {
    DevNode.signal("TERM", List.of(victim().daemon().orElseThrow().pid()));
    cluster.require("the daemon ends", () -> !victim().isRunning());
  }

  private LabNode victim() {
    return cluster.lab().node("w2");
  }

  private static long beyond(Check resource) {
    return Objects.requireNonNull(MonthChecks.GROWTH_MAX.get(resource)) * 3 / 2;
  }
}
