package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Docker;
import dev.skein.system.client.Http;
import dev.skein.system.client.SshLogin;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// The same story with Docker's own client. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class DockerStoryTest {

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.outsiders(2);

  private final TestNode n1 = CLUSTER.node("n1");
  private final TestNode n2 = CLUSTER.node("n2");
  private final Docker docker = new Docker(n1);

  private static final Instant LONG_AGO = Instant.EPOCH;

  @Test
  @Order(1)
  void aSwarmIsFoundedAndJoined() throws Exception {
    assertThat(docker.fails("node", "ls")).contains("This node is not a swarm manager");
    assertThat(docker.ok("swarm", "init", "--advertise-addr", n1.rpc(), "--listen-addr", n1.rpc()))
        .contains("Swarm initialized: current node (", "docker swarm join --token SWMTKN-1-");
    var token = docker.ok("swarm", "join-token", "-q", "worker");
    assertThat(
            new Docker(n2)
                .ok(
                    words(
                        "swarm join --token ? --advertise-addr ? --listen-addr ? ?",
                        token,
                        n2.rpc(),
                        n2.rpc(),
                        n1.rpc())))
        .contains("This node joined a swarm as a worker.");
    CLUSTER.awaitReady(2, 1);
    assertThat(docker.ok("swarm", "join-token", "--rotate", "-q", "worker")).isNotEqualTo(token);
  }

  @Test
  @Order(2)
  void theDaemonDescribesItself() throws Exception {
    assertThat(docker.ok("version", "--format", "{{.Server.APIVersion}}")).startsWith("1.");
    assertThat(
            docker.ok("info", "--format", "{{.Swarm.LocalNodeState}} {{.Swarm.Nodes}} {{.Name}}"))
        .isEqualTo("active 2 n1");
  }

  @Test
  @Order(3)
  void nodesAreListedInspectedAndChanged() throws Exception {
    assertThat(docker.ok("node", "ls", "--format", "{{.Hostname}} {{.Status}} {{.ManagerStatus}}"))
        .contains("n1 Ready Leader", "n2 Ready");
    docker.ok("node", "update", "--label-add", "disk=ssd", "--availability", "pause", "n2");
    assertThat(
            docker.ok(
                words("node inspect n2 --format '{{.Spec.Labels.disk}} {{.Spec.Availability}}'")))
        .isEqualTo("ssd pause");
    docker.ok("node", "update", "--availability", "active", "n2");
    assertThat(docker.ok("node", "inspect", "--pretty", "n2")).contains("Hostname:", "disk=ssd");
    docker.ok("node", "promote", "n2");
    CLUSTER.awaitReady(2, 2);
    docker.ok("node", "demote", "n2");
    CLUSTER.awaitReady(2, 1);
  }

  @Test
  @Order(4)
  void aServiceLivesItsLife() throws Exception {
    docker.ok(
        words(
            """
            service create --name web --replicas 2 --publish 8080:80 --update-monitor 1s
              --restart-delay 0s skein/process skein whoami
            """));
    assertThat(docker.ok("service", "ls", "--format", "{{.Name}} {{.Mode}} {{.Replicas}}"))
        .isEqualTo("web replicated 2/2");
    assertThat(
            docker.ok(
                words("service ps web --format '{{.Name}} {{.DesiredState}} {{.CurrentState}}'")))
        .contains("web.1 Running Running", "web.2 Running Running");
    assertThat(docker.ok("node", "ps", "n2", "--format", "{{.Name}}")).startsWith("web.");
    for (var node : CLUSTER.nodes()) {
      Await.soon(
          node.name() + " answers",
          () -> assertThat(Http.whoami(node.address(), 8080).get("Service")).isEqualTo("web"));
    }
    Await.soon(
        "the log is there",
        () -> assertThat(docker.ok("service", "logs", "web")).contains("whoami listens at"));
    n1.cli().ok("service", "update", "--max-unavailable", "1", "web");
    assertThat(docker.ok("service", "scale", "web=3")).contains("web scaled to 3");
    assertThat(n1.cli().ok("service", "inspect", "--format", "{{.Spec.MaxUnavailable}}", "web"))
        .as("what Docker's client does not know of")
        .isEqualTo("1");
    docker.ok("service", "update", "--env-add", "COLOUR=green", "web");
    assertThat(
            docker.ok(
                words("service inspect web --format {{.Spec.TaskTemplate.ContainerSpec.Env}}")))
        .isEqualTo("[COLOUR=green]");
    assertThat(docker.ok("service", "inspect", "--pretty", "web"))
        .contains("Replicas:", "COLOUR=green");
    assertThat(docker.fails("service", "create", "--name", "web", "skein/process", "sleep", "1"))
        .contains("name conflicts with an existing object");
    Tasks.awaitRunning(n1, "web", 3);
    docker.ok("service", "rm", "web");
    Await.soon("its processes end", () -> assertThat(Tasks.alive(CLUSTER, "web")).isEmpty());
  }

  @Test
  @Order(5)
  void eventsTellWhatHappened() throws Exception {
    Await.soon(
        "the service is gone for good",
        () ->
            assertThat(events("type=service")).contains("create web", "update web", "remove web"));
  }

  private String events(String filter) throws Exception {
    return docker.ok(
        words(
            """
            events --since ? --until ? --filter ?
              --format '{{.Action}} {{.Actor.Attributes.name}}'
            """,
            Long.toString(LONG_AGO.getEpochSecond()),
            Long.toString(Instant.now().getEpochSecond()),
            filter));
  }

  @Test
  @Order(6)
  void jobsRunToTheirEnd() throws Exception {
    // Not detached: the client follows the job until all of its tasks have completed.
    docker.ok(
        words(
            """
            service create --name sums --label team=numbers --mode replicated-job --replicas 3
              --max-concurrent 2 skein/process true
            """));
    assertThat(docker.ok("service", "ls", "--format", "{{.Name}} {{.Mode}} {{.Replicas}}"))
        .isEqualTo("sums replicated job 0/2 (3/3 completed)");
    assertThat(states("sums"))
        .containsExactlyInAnyOrder(
            "sums.1 Complete Complete", "sums.2 Complete Complete", "sums.3 Complete Complete");
    assertThat(docker.ok("service", "inspect", "sums", "--format", "{{json .Spec.Mode}}"))
        .isEqualTo("{\"ReplicatedJob\":{\"MaxConcurrent\":2,\"TotalCompletions\":3}}");
    docker.ok(words("service create --name everywhere --mode global-job skein/process true"));
    assertThat(states("everywhere"))
        .hasSize(2)
        .allMatch(line -> line.endsWith("Complete Complete"));
    Await.soon(
        "the second in which the job was created is over",
        () -> assertThat(events("label=team=numbers")).contains("create sums"));
    assertThat(events("label=team=numbers")).doesNotContain("everywhere");
    docker.ok("service", "rm", "sums", "everywhere");
    assertThat(docker.ok("service", "ls", "-q")).isEmpty();
  }

  private List<String> states(String service) throws Exception {
    return docker
        .ok(
            words(
                "service ps ? --format '{{.Name}} {{.DesiredState}} {{slice .CurrentState 0 8}}'",
                service))
        .lines()
        .toList();
  }

  @Test
  @Order(7)
  void aHealthCheckDecidesWhatRuns() throws Exception {
    docker.ok(
        words(
            """
            service create --name checked --health-cmd 'test ! -e sick' --health-interval 500ms
              --health-retries 2 --restart-delay 0s --update-monitor 1s
              --update-failure-action rollback skein/process sleep 9999
            """));
    assertThat(docker.ok("service", "inspect", "--pretty", "checked"))
        .contains("Test = CMD-SHELL", "Test = test ! -e sick", "Interval = 500ms", "Retries = 2");
    // The exit code depends on what the client sees first: the end of the rollback, which it calls
    // a failure, or all tasks running, which it calls converged.
    var update =
        docker.run("service", "update", "--health-cmd", "echo not well; exit 3", "checked");
    assertThat(update.out() + update.err()).contains("rolled back", "not well");
    assertThat(docker.ok("service", "inspect", "checked", "--format", "{{.UpdateStatus.State}}"))
        .startsWith("rollback_");
    Await.soon(
        "the failed task tells what its check said",
        () ->
            assertThat(
                    docker.ok("service", "ps", "checked", "--no-trunc", "--format", "{{.Error}}"))
                .contains("unhealthy: the health check failed 2 times in a row", "not well"));
    assertThat(Tasks.awaitRunning(n1, "checked", 1)).hasSize(1);
    docker.ok("service", "rm", "checked");
  }

  @Test
  @Order(8)
  void aConfigIsKept() throws Exception {
    var file = Files.writeString(n1.directory().resolve("motd"), "hello");
    docker.ok("config", "create", "motd", file.toString());
    assertThat(docker.ok("config", "ls", "--format", "{{.Name}}")).isEqualTo("motd");
    assertThat(docker.ok("config", "inspect", "--pretty", "motd")).contains("hello");
    docker.ok("config", "rm", "motd");
  }

  @Test
  @Order(9)
  @NeedsRoot
  void bothClientsComeThroughSsh(@TempDir Path home) throws Exception {
    var user = new SshLogin(home, n1.host());
    var socket = n1.host().substring("unix://".length());
    n1.cli().ok(words("service create --name far --update-monitor 1s --process -- sleep 600"));
    user.run("skein context create far --host ssh://root@node && skein context use far").ok();
    // This takes several connections, and ends only if the end of the input arrives.
    assertThat(user.run("head -c 3000000 /dev/zero | skein exec -i far wc -c").ok().text())
        .isEqualTo("3000000");
    user.run("skein service ls").ok();
    assertThat(user.logins()).isEqualTo(1);
    aKeptLoginIsReplacedOrLeftToTheUsersOwn(user);
    anotherManagerStandsIn(user);
    // Completion gives up after a few seconds, which a busy machine may need for the login.
    Await.soon(
        "completion offers the service",
        () -> assertThat(user.run("skein __complete service ps fa").ok().text()).isEqualTo("far"));
    assertThat(user.run("docker -H ssh://root@node service ls --format {{.Name}}").ok().lines())
        .contains("far");
    assertThat(user.run("far/docker ps").failed().err()).contains("Docker is not installed");

    // Neither side keeps a process for a stream that was interrupted.
    // The signal comes while the client still reads the earlier events.
    for (int attempt = 0; attempt < 3; attempt++) {
      user.run(
              """
              rm -f events; skein -H ssh://root@node%s events --since 1h >events 2>errors &
              until [ -s events ]; do :; done; kill $!; wait $!; ! grep '' errors
              """
                  .formatted(socket))
          .ok();
    }
    Await.soon(
        "ssh and dial-stdio have ended",
        () ->
            assertThat(user.run("ps -ww -eo args").ok().text())
                .doesNotContain(socket + " system", socket + "' system"));

    var absent = user.run("skein -H ssh://root@node/no/socket service rm far");
    assertThat(absent.code()).isEqualTo(125);
    assertThat(absent.err()).contains("unix:///no/socket", "No daemon answers this user");
    var refused = user.run("skein -H ssh://no-such-user@node service rm far");
    assertThat(refused.code()).isEqualTo(125);
    assertThat(refused.err()).contains("Permission denied", "ssh could not log in");
    user.run("skein -H ssh://root@node" + socket + " service rm far").ok();
    user.logOut();
  }

  private static void aKeptLoginIsReplacedOrLeftToTheUsersOwn(SshLogin user) throws Exception {
    user.run(
            """
            master=$(ssh -S "$(find skein-ssh -type s)" -O check any 2>&1 | tr -dc 0-9)
            kill -STOP $master; trap 'kill -KILL $master' EXIT; skein service ls
            """)
        .ok();
    assertThat(user.logins()).isEqualTo(2);
    user.logOut();
    user.run("echo ControlPath $HOME/own >>ssh_config; ssh -MfN root@node >/dev/null 2>&1").ok();
    user.run("skein service ls && ssh -O exit root@node && sed -i /^ControlPath/d ssh_config").ok();
    assertThat(user.logins()).isEqualTo(3);
  }

  private static void anotherManagerStandsIn(SshLogin user) throws Exception {
    var known = ".config/skein/contexts/%s/managers";
    user.run(
            """
            skein context create off --host ssh://down
            { grep ^cluster %s; echo host ssh://down; echo manager ssh://root@node; } >%s
            """
                .formatted(known.formatted("far"), known.formatted("off")))
        .ok();
    assertThat(user.run("skein -c off service inspect far").ok().err())
        .contains("this command uses ssh://root@node");
    assertThat(user.run("skein -c off volume create here").failed().err())
        .contains("no other manager stands in");
    user.run("sed -i 's/^cluster .*/cluster other/' " + known.formatted("off")).ok();
    assertThat(user.run("skein -c off service inspect far").code()).isEqualTo(125);
  }

  @Test
  @Order(10)
  void theSwarmIsLeft() throws Exception {
    new Docker(n2).ok("swarm", "leave");
    Await.soon(
        "n2 is down",
        () ->
            assertThat(docker.ok("node", "ls", "--format", "{{.Hostname}} {{.Status}}"))
                .contains("n2 Down"));
    docker.ok("node", "rm", "n2");
    assertThat(docker.fails("swarm", "leave")).contains("--force");
    docker.ok("swarm", "leave", "--force");
    assertThat(docker.ok("info", "--format", "{{.Swarm.LocalNodeState}}")).isEqualTo("inactive");
  }
}
