package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.chaos.lab.TestLab;
import dev.skein.system.client.Shell;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Docker's unmodified client works with a worker's containers, and `skein exec` reaches them
/// through the manager. Needs root.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
final class EngineStoryTest {
  private static final Duration PATIENCE = Duration.ofMinutes(2);
  private static final String WEB = "$(docker ps -qf label=com.docker.swarm.service.name=web)";

  @TempDir private static Path directory;
  private static TestLab lab;
  private static Cli skein;
  private static Map<String, String> environment;

  @BeforeAll
  static void aWorkerRunsAContainerAndAProcess() throws Exception {
    var patient =
        JsonParser.parseString("{Dispatcher: {HeartbeatPeriod: 10000000000}}").getAsJsonObject();
    lab =
        TestLab.create(
            Launcher.script(),
            TestLab.Plan.of(1, 1)
                .withContainers()
                .withSwarm(patient)
                .with("SKEIN_DOCKER_SOCKET", "always"));
    var image = lab.sandbox().orElseThrow().image();
    var manager = "unix://" + lab.node("m1").socket();
    skein = new Cli(manager);
    environment =
        Map.of(
            "DOCKER_HOST",
            "unix://" + lab.node("w1").socket(),
            "DOCKER_CONFIG",
            directory.toString(),
            "SKEIN_HOST",
            manager,
            "SKEIN",
            Launcher.script().toString(),
            "IMAGE",
            image);
    skein.ok(words("network create -d overlay --attachable open"));
    skein.ok(words("network create -d overlay closed"));
    var create = "service create -d --constraint node.hostname==w1 --stop-signal KILL --name ";
    skein.ok(
        words(create + "web --network open ? sh -c 'echo ready; exec httpd -f -h /etc'", image));
    skein.ok(words(create + "plain skein/process sleep 9999"));
    awaitTasks();
  }

  private static void awaitTasks() throws Exception {
    for (var service : List.of("web", "plain")) {
      Await.until(service + " runs", PATIENCE, () -> skein.ok("exec", service, "true"));
    }
  }

  @AfterAll
  static void close() throws IOException {
    lab.close();
  }

  private static Shell start(String line) throws IOException {
    return new Shell(line, false, environment, directory);
  }

  private static String sh(String line) throws Exception {
    return sh(0, line);
  }

  private static String sh(int code, String line) throws Exception {
    try (var shell = start(line)) {
      return shell.end(code);
    }
  }

  private static void eventually(String line, String part) throws Exception {
    Await.until(line, PATIENCE, () -> assertThat(sh(line)).contains(part));
  }

  @Test
  void aTasksContainerIsListedInspectedAndMeasured() throws Exception {
    assertThat(sh("docker ps")).contains("web.1.", "Up ").doesNotContain("plain");
    assertThat(
            sh(
                "docker inspect -f '{{.NetworkSettings.Networks.open.IPAddress}}' $(docker exec "
                    + WEB
                    + " hostname)"))
        .startsWith("10.");
    eventually("docker top " + WEB, "httpd -f");
    // As Portainer's agent finds its network.
    assertThat(
            sh(
                "docker network inspect -f '{{.Scope}} {{.Ingress}}' $(docker inspect -f"
                    + " '{{.NetworkSettings.Networks.open.NetworkID}}' "
                    + WEB
                    + ")"))
        .isEqualTo("swarm false");
    assertThat(sh("docker inspect " + WEB)).doesNotContain("\"Health\": {");
    assertThat(sh("docker stats --no-stream --format '{{.Name}} {{.MemUsage}}' " + WEB))
        .matches("web\\.1\\.\\w+ [1-9].*iB / .*");
    assertThat(sh("docker info -f '{{.ContainersRunning}} {{.Images}}'")).matches("[1-9] 1");
    assertThat(sh("docker system df")).containsPattern("Images +1 +1 ");
    Await.until(
        "it has logged", PATIENCE, () -> assertThat(skein.ok("logs", "web")).contains("ready"));
    Await.until(
        "both are measured",
        PATIENCE,
        () -> assertThat(skein.ok("stats")).contains("web.1", "plain.1"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "docker run --rm -it $IMAGE",
        "docker exec -it " + WEB,
        "$SKEIN exec -it web.1",
        "$SKEIN exec -it plain.w1"
      })
  void aTerminalIsSizedResizedAndRestored(String client) throws Exception {
    var line =
        "tty > tty; stty rows 31 cols 91; was=$(stty -g); "
            + client
            + " sh -c 'stty size; exec sh'; code=$?; [ $(stty -g) = $was ] && exit $code";
    try (var shell = new Shell(line, true, environment, directory)) {
      shell.expect("31 91");
      shell.type("echo $((6 * 7))x; until stty size | grep '^40'; do sleep 0.1; done");
      shell.expect("42x");
      // Docker's client misses a change that comes just after its start.
      try (var _ =
          start(
              "while :; do for n in 40 41; do stty -F $(cat tty) rows $n; sleep 0.5; done; done")) {
        shell.expect("40 91");
      }
      shell.type("exit 7");
      shell.end(7);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "docker run --rm -i $IMAGE",
        "docker exec -i " + WEB,
        "$SKEIN exec -i web",
        "$SKEIN exec -i plain"
      })
  void bytesPassUnchangedInBothDirections(String client) throws Exception {
    sh("head -c 1000000 /dev/urandom > in");
    assertThat(sh(3, client + " sh -c 'cat; echo aside >&2; exit 3' < in > out"))
        .isEqualTo("aside");
    sh("cmp in out");
    // The client's input ends at once, and it reads slowly.
    assertThat(sh(client + " head -c 2000000 /dev/zero < /dev/null | dd bs=16 status=none | wc -c"))
        .isEqualTo("2000000");
  }

  @ParameterizedTest
  @ValueSource(strings = {"web", "plain"})
  void aCommandTakesItsOptionsAndEndsWithItsClient(String service) throws Exception {
    assertThat(
            skein.ok(
                words("exec -u 1234:99 -w /etc -e A=b ? sh -c 'echo $(id -u) $(pwd) $A'", service)))
        .isEqualTo("1234 /etc b");
    assertThat(skein.fails("exec", service, "nonesuch")).contains("nonesuch");
    assertThat(skein.fails("exec", service + ".2", "true")).contains("has no running task");
    var find =
        words(
            "exec ? sh -c 'cat /proc/[0-9]*/cmdline | tr -d \"\\000\" | grep -q \"sleep76543[2]\"'",
            service);
    try (var _ = start("$SKEIN exec " + service + " env sh -c 'sleep $((765431 + 1)); :'")) {
      Await.until("it runs", PATIENCE, () -> skein.ok(find));
    }
    Await.until("it is killed", PATIENCE, () -> skein.fails(find));
  }

  @Test
  @ReleaseOnly(cheaper = "EngineStoryTest#aCommandTakesItsOptionsAndEndsWithItsClient")
  void fiftyCommandsStartAtOnceInOneContainer() throws Exception {
    assertThat(sh("seq 50 | xargs -n 1 -P 50 docker exec " + WEB + " echo | sort -u | wc -l"))
        .isEqualTo("50");
  }

  @Test
  void aOneOffContainerFindsItsHostnameInItsEnvironment() throws Exception {
    var names = " $IMAGE sh -c 'echo $(hostname) $HOSTNAME'";
    assertThat(sh("docker run --rm" + names)).matches("([0-9a-f]{12}) \\1");
    assertThat(sh("docker run --rm --network host" + names))
        .isEqualTo(sh("echo $(uname -n) $(uname -n)"));
  }

  @Test
  void inspectingAContainerReportsItsDamagedVolume() throws Exception {
    sh("docker create --name keeper -v frail:/data $IMAGE true && docker inspect keeper");
    sh("docker volume create frail");
    var file = lab.node("w1").data().resolve("volumes/frail/volume");
    var intact = Files.readAllBytes(file);
    Files.writeString(file, "damaged");
    sh("docker inspect keeper");
    assertThat(lab.node("w1").logFrom(0)).contains("volume frail is damaged");
    Files.write(file, intact);
    sh("docker rm keeper && docker volume rm frail");
  }

  @Test
  void aCommandThatWritesForNobodyIsKilled() throws Exception {
    assertThat(sh("docker exec " + WEB + " yes 2>/dev/null | head -1")).isEqualTo("y");
    Await.until(
        "it is killed", PATIENCE, () -> assertThat(sh("docker top " + WEB)).doesNotContain("yes"));
  }

  @Test
  void aCommandEndsAlthoughItsChildWritesOn() throws Exception {
    assertThat(
            sh(
                5,
                "docker exec "
                    + WEB
                    + " sh -c 'echo own; while echo child; do sleep 0.2; done & exit 5'"))
        .startsWith("own");
  }

  @Test
  void aClientAttachesUntilTheContainerIsStopped() throws Exception {
    sh("docker run -di --name shell $IMAGE sh");
    try (var attached = start("docker attach shell")) {
      attached.type("trap 'exit 9' TERM; echo armed; while :; do sleep 0.1; done");
      attached.expect("armed");
      sh("docker stop -t 100 shell");
      attached.end(9);
    }
    sh("docker rm shell");
  }

  @Test
  void aTasksHealthIsShownAndItsChangesAreEvents() throws Exception {
    skein.ok(
        words(
            "service create -d --constraint node.hostname==w1 --stop-signal KILL --name frail"
                + " --restart-condition none --health-cmd 'test ! -e /ill' --health-interval 500ms"
                + " --health-retries 2 ? sleep 999",
            lab.sandbox().orElseThrow().image()));
    try (var events =
        start("docker events --since 1 -f event=health_status -f label=com.docker.swarm.task")) {
      events.expect("health_status: healthy");
      var id = sh("docker ps -qf health=healthy");
      assertThat(
              sh(
                  "docker inspect -f '{{.State.Health.Status}} {{.Config.Healthcheck.Interval}}' "
                      + id))
          .isEqualTo("healthy 500ms");
      sh("touch /proc/$(docker inspect -f '{{.State.Pid}}' " + id + ")/root/ill");
      events.expect("health_status: unhealthy");
    }
    skein.ok("service", "rm", "frail");
  }

  @Test
  void aOneOffContainerKeepsItsFilesAndLogUntilItIsRemoved() throws Exception {
    sh(
        "docker run -d --name once -l story=once -v /data $IMAGE sh -c 'printf x >> /n; printf y >>"
            + " /data/n; echo $(cat /n /data/n); exec sleep 999'");
    assertThat(sh(1, "docker create --name once $IMAGE true")).contains("already in use");
    assertThat(sh(1, "docker rm once")).contains("container is running");
    try (var logs = start("docker logs -f once")) {
      logs.expect("xy");
      sh("docker exec once sh -c 'echo more > /proc/1/fd/1'");
      logs.expect("more");
      sh("docker restart -t 0 once");
      logs.end(0);
    }
    eventually("docker logs once", "xy\nmore\nxxyy");
    assertThat(sh("docker kill once && docker wait once")).endsWith("137");
    assertThat(sh("docker ps -af name=once")).contains("Exited (137)");
    sh("docker container prune -f --filter label=story=once");
    assertThat(sh(1, "docker logs once")).contains("No such container");
    try (var events = start("docker events --since 1 -f container=once --format '{{.Action}}'")) {
      events.expect("create\nstart\n");
      events.expect("kill\ndie\ndestroy");
    }
  }

  @Test
  void oneOffContainersPublishPortsAndJoinAttachableNetworks() throws Exception {
    var fetch = " timeout 3 wget -qO- http://web/hosts";
    eventually("docker run --rm --network open $IMAGE" + fetch, "localhost");
    assertThat(sh(125, "docker run --rm --network closed $IMAGE true")).contains("attachable");
    var aliases = "$(seq -f ,alias=a%060g -s '' 15)";
    var tooMany = "$(seq -f \"--network name=n%g" + aliases + "\" 70)";
    assertThat(sh(125, "docker run --rm " + tooMany + " $IMAGE true")).contains("64 KiB");
    sh("docker run -d --name door -p 8099:80 $IMAGE httpd -f -h /etc");
    assertThat(sh("docker port door")).isEqualTo("80/tcp -> 0.0.0.0:8099");
    eventually(
        "docker run --rm --network host $IMAGE timeout 10 wget -qO- http://"
            + lab.node("w1").address()
            + ":8099/hosts",
        "localhost");
    sh("docker network connect --alias gate open door");
    eventually("docker exec " + WEB + fetch.replace("web", "gate"), "localhost");
    sh("docker rename door portal");
    eventually("docker exec " + WEB + fetch.replace("web", "portal"), "localhost");
    sh("docker rename portal door && docker network disconnect open door");
    var spare = skein.ok(words("network create --attachable spare")).strip();
    sh("docker network connect " + spare + " door");
    var keys = "{{range $name, $_ := .NetworkSettings.Networks}}{{$name}} {{end}}";
    assertThat(sh("docker inspect -f '" + keys + "{{.NetworkSettings.IPAddress}}' door"))
        .startsWith("bridge spare 169.254.");
    sh("docker network disconnect spare door");
    skein.ok("network", "rm", "spare");
    assertThat(sh("docker exec door ls /sys/class/net")).doesNotContain("eth1");
    sh("docker rm -f door");
  }

  @Test
  void containersFindEachOtherOnlyInTheirOwnBridgeNetwork() throws Exception {
    sh("docker network create --subnet 172.30.0.0/24 inner && docker network create outer");
    sh(
        "docker run -d --name db --network inner --network-alias store --ip 172.30.0.9 $IMAGE httpd"
            + " -f -h /etc");
    sh("docker run -d --name app --network outer $IMAGE sleep 999");
    var fetch = "docker exec app timeout 2 wget -qO- http://%s/hosts";
    assertThat(sh("! " + fetch.formatted("172.30.0.9") + " && echo apart")).endsWith("apart");
    sh("docker network connect --link db:primary inner app");
    for (var name : List.of("db", "store", "primary", "db.inner")) {
      eventually(fetch.formatted(name), "172.30.0.9");
    }
    assertThat(sh(1, "docker rename db app")).contains("already in use");
    sh("docker rename db base");
    eventually(fetch.formatted("base"), "172.30.0.9");
    assertThat(
            sh(
                "docker network inspect -f '{{.Scope}}{{range .Containers}} {{.Name}}{{end}}'"
                    + " inner"))
        .matches("local (app base|base app)");
    assertThat(sh(1, "docker network rm inner")).contains("has active endpoints");
    sh("docker rm -f app base && docker network rm inner");
    assertThat(sh("docker network prune -f")).contains("outer");
  }

  @Test
  void aNetworkWithoutADriverIsLocalOnAWorkerAndForCompose() throws Exception {
    var create =
        """
        export DOCKER_HOST=%s
        curl -sf -A compose/v2 --unix-socket ${DOCKER_HOST#unix://} -o /dev/null \
          -H 'Content-Type: application/json' -d '{"Name":"bare"%s}' http://docker/networks/create &&
          docker network inspect -f '{{.Driver}}' bare && docker network rm bare >/dev/null
        """;
    var compose = ",\"Labels\":{\"com.docker.compose.network\":\"default\"}";
    assertThat(sh(create.formatted("$DOCKER_HOST", ""))).isEqualTo("bridge");
    assertThat(sh(create.formatted("$SKEIN_HOST", compose))).isEqualTo("bridge");
    assertThat(sh(create.formatted("$SKEIN_HOST", ""))).isEqualTo("overlay");
  }

  @Test
  @ReleaseOnly(cheaper = "EngineStoryTest#aNetworkWithoutADriverIsLocalOnAWorkerAndForCompose")
  void dockersComposeBringsAProjectUpAndDown() throws Exception {
    var file =
        Files.writeString(
            directory.resolve("compose.yaml"),
            """
            name: shop
            services:
              db:
                image: ${IMAGE}
                command: sh -c 'echo stock >/data/page; echo serving; exec httpd -f -h /data'
                volumes: [data:/data]
                stop_signal: KILL
                healthcheck: {test: [CMD, test, -e, /data/page], interval: 200ms, retries: 50}
              app:
                image: ${IMAGE}
                command: sleep 9999
                stop_signal: KILL
                depends_on: {db: {condition: service_healthy}}
            volumes: {data: {}}
            """);
    // tools/install-packages fetches it.
    var compose = "/var/cache/skein-tests/current/bin/docker-compose -f " + file;

    sh(compose + " up -d --wait");
    var ids = sh(compose + " ps -q");
    assertThat(sh(compose + " exec -T app wget -qO- http://db/page")).isEqualTo("stock");
    eventually(compose + " logs db", "serving");
    sh(compose + " up -d --wait");
    assertThat(sh(compose + " ps -q")).hasLineCount(2).isEqualTo(ids);
    sh(compose + " down --volumes");
    assertThat(sh("docker ps -a; docker network ls; docker volume ls")).doesNotContain("shop");
  }

  @Test
  void aOneOffContainerReportsItsHealthAndRunsOn() throws Exception {
    sh(
        "docker run -d --name patient --health-cmd 'test -e /well' --health-interval 500ms"
            + " --health-retries 1 $IMAGE sleep 999");
    var health = "docker inspect -f '{{.State.Status}} {{.State.Health.Status}}' patient";
    eventually(health, "running unhealthy");
    sh("docker exec patient touch /well");
    eventually(health, "running healthy");
    sh("docker rm -f patient");
  }

  @Test
  void aLinkLocalAddressLeadsToItsContainerAlone() throws Exception {
    var run =
        "docker run -d --network name=bridge,link-local-ip=169.254.%s $IMAGE httpd -f -h /etc";
    var id = sh(run.formatted("8.8"));
    eventually(
        "docker run --rm $IMAGE timeout 10 wget -qO- http://169.254.8.8/hostname",
        id.substring(0, 12));
    assertThat(sh(125, run.formatted("8.8 --rm"))).contains("another container has");
    assertThat(sh(125, run.formatted("64.1"))).contains("reserved");
    sh("docker rm -f " + id);
  }

  @Test
  void aPortOnOneAddressIsClosedOnTheOthers() throws Exception {
    sh("docker run -d --name shy -p 127.0.7.7:8096:80 $IMAGE httpd -f -h /etc");
    assertThat(sh("docker port shy")).isEqualTo("80/tcp -> 127.0.7.7:8096");
    var fetch = "docker run --rm --network host $IMAGE timeout 10 wget -qO- http://%s:8096/hosts";
    eventually(fetch.formatted("127.0.7.7"), "localhost");
    assertThat(sh(1, fetch.formatted(lab.node("w1").address()))).contains("refused");
    sh("docker rm -f shy");
  }

  @Test
  void trafficThroughAPublishedPortIsCounted() throws Exception {
    sh("docker run -d --name shop --network open -p 8097:80 $IMAGE httpd -f -h /bin");
    var url = "http://" + lab.node("w1").address() + ":8097/busybox";
    eventually(
        "docker run --rm --network host $IMAGE timeout 10 wget -qO /dev/null "
            + url
            + " && docker stats --no-stream --format '{{.NetIO}}' shop",
        "MB");
    sh("docker rm -f shop");
  }

  @Test
  void aRestartPolicyHoldsUntilItsLimitOrAStop() throws Exception {
    var state = "docker inspect -f '{{.State.Status}} {{.RestartCount}}' ";
    sh("docker run -d --name twice --restart on-failure:2 $IMAGE sh -c 'echo run; exit 3'");
    sh("docker run -d --name ever --restart unless-stopped $IMAGE true");
    eventually(state + "twice", "exited 2");
    assertThat(sh("docker logs twice")).isEqualTo("run\nrun\nrun");
    eventually("docker inspect -f '{{ne (print .RestartCount) \"0\"}}' ever", "true");
    assertThat(sh("docker stop ever && " + state + "ever")).contains("exited");
    assertThat(sh("docker update --restart no ever && docker start -a ever && " + state + "ever"))
        .endsWith("exited 0");
    sh("docker rm twice ever");
  }

  @Test
  void anEndThatCouldNotBeRecordedIsHandledOnceTheDiskWorks() throws Exception {
    sh("docker run -d --name halted --restart unless-stopped $IMAGE sleep 999");
    var id = sh("docker run -d --name crashed --restart unless-stopped $IMAGE sleep 999");
    var records = sh("find " + lab.node("w1").data() + " -name one-off");
    sh("mv %1$s %1$s.away && touch %1$s".formatted(records));
    try {
      sh("kill -KILL $(docker inspect -f '{{.State.Pid}}' " + id + ") && docker stop -t 0 halted");
    } finally {
      sh("rm %1$s && mv %1$s.away %1$s".formatted(records));
    }
    var state = "docker inspect -f '{{.State.Status}} {{.RestartCount}}' ";
    eventually(state + "halted", "exited 0");
    eventually(state + "crashed", "running");
    sh("docker rm -f halted crashed");
  }

  @Test
  void filesAreCopiedIntoAndOutOfContainersInEveryState() throws Exception {
    sh(
        "mkdir -p gift/deep && head -c 5000000 /dev/urandom > gift/deep/big && ln -s /etc"
            + " gift/link");
    sh(
        "docker create --name box -v /data $IMAGE sh -c 'echo made > /data/made; ls /gift"
            + " /data/deep'");
    sh("docker cp gift box:/ && docker cp gift/. box:/data");
    assertThat(sh("docker start -a box")).contains("deep\nlink", "big");
    assertThat(
            sh("docker cp -q box:/data back && cmp gift/deep/big back/deep/big && cat back/made"))
        .isEqualTo("made");
    assertThat(sh("cat $(docker inspect -f '{{.LogPath}}' box)")).contains("big");
    sh("docker cp gift " + WEB + ":/ && docker cp gift/deep/big " + WEB + ":/gift/link/");
    assertThat(sh("docker exec " + WEB + " ls /etc")).contains("big");
    assertThat(sh(1, "docker cp " + WEB + ":/nonesuch .")).contains("Could not find the file");
    sh("docker rm -v box");
  }

  @Test
  void whatCannotBeHonouredIsRefused() throws Exception {
    assertThat(sh(125, "docker run --rm --privileged $IMAGE true")).contains("allow-privileged");
    for (var option : List.of("--pid container:x", "-p [::1]:1:1", "--cpu-shares 5")) {
      assertThat(sh(125, "docker run " + option + " $IMAGE true")).contains("not supported");
    }
    assertThat(sh(127, "docker run --rm --name broken $IMAGE nonesuch")).contains("nonesuch");
    assertThat(sh("docker ps -aqf name=broken")).isEmpty();
    assertThat(new Cli("unix://" + lab.node("w1").socket()).fails("exec", "web", "true"))
        .contains("not a swarm manager");
  }

  /// Late, because a slow restart replaces the tasks.
  @Test
  @Order(Order.DEFAULT + 1)
  void aContainerAndItsDockerSocketOutliveTheDaemon() throws Exception {
    sh(4, "docker run --name over $IMAGE sh -c 'exit 4'");
    sh(
        "docker run -d --rm --name tool --read-only --network open -v"
            + " /var/run/docker.sock:/docker.sock:ro $IMAGE sleep 999");
    var pid = sh("docker inspect -f '{{.State.Pid}}' tool");
    var throughIt = "docker -H unix:///proc/" + pid + "/root/docker.sock ps";
    assertThat(sh(throughIt)).contains("tool");
    sh("docker network create home && docker network connect home tool");
    sh("docker run -d --name phoenix --restart on-failure --network home $IMAGE httpd -f -h /etc");
    var phoenix = sh("docker inspect -f '{{.State.Pid}}' phoenix");
    lab.node("w1").kill();
    sh("kill -KILL " + phoenix);
    lab.node("w1").start();
    eventually("docker exec tool timeout 3 wget -qO- http://phoenix/hosts", "localhost");
    sh("docker rm -f phoenix");
    eventually(throughIt, "tool");
    awaitTasks();
    eventually("docker exec tool timeout 3 wget -qO- http://web/hosts", "localhost");
    sh("docker kill tool");
    assertThat(sh("docker ps -aqf name=^tool$")).isEmpty();
    assertThat(sh("docker wait over && docker rm over")).startsWith("4");
    try (var events =
        start("printf first:; docker events --since 1 -f container=over --format '{{.Action}}'")) {
      events.expect("first:destroy");
    }
  }

  /// Late, because it leaves no worker.
  @Test
  @Order(Order.DEFAULT + 2)
  void aFollowerPassesCommandsOn() throws Exception {
    skein.ok("node", "promote", "w1");
    eventually("docker node inspect -f '{{.ManagerStatus.Reachability}}' self", "reachable");
    // The command ends while input is on its way.
    eventually("yes hello | SKEIN_HOST=$DOCKER_HOST $SKEIN exec -i web head -1", "hello");
  }

  @Test
  @Order(Order.DEFAULT + 3)
  void inspectingATaskOnItsOwnManagerShowsTheTask() throws Exception {
    var task = "$(docker service ps -qf desired-state=running web)";
    eventually(
        "docker inspect -f '{{.Slot}} {{.Status.State}} {{.State.Running}}' " + task,
        "1 running true");
  }

  /// Last, because the node leaves the cluster.
  @Test
  @Order(Order.DEFAULT + 4)
  void imagesAndOneOffContainersOutliveAMembership() throws Exception {
    var address = lab.node("w1").address();
    sh("docker network create own");
    sh("docker run -d --name stays --network own $IMAGE httpd -f -h /etc");
    sh("docker network connect open stays");
    var fetch = "docker run --rm --pull never --network own $IMAGE wget -qO- http://stays/hosts";

    sh("docker swarm leave --force");
    assertThat(sh("docker ps -a")).contains("stays").doesNotContain("web.1");
    eventually(fetch, "localhost");
    assertThat(sh("docker exec stays ip -o -4 address")).doesNotContain("inet 10.");

    sh("docker swarm init --listen-addr " + address + " --advertise-addr " + address);
    eventually(fetch, "localhost");
  }
}
