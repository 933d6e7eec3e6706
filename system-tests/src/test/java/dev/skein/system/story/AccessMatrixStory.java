package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.skein.common.crypto.Sha256;
import dev.skein.system.client.Docker;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.worker.sandbox.Layers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/// Every kind of user tries every kind of resource of the stack `news`, and of the cluster. The
/// users who are allowed run the same command, which shows that the others fail for lack of rights.
/// [NetworkMatrixStory] does the same for visitors and containers.
abstract class AccessMatrixStory extends TwoNodeStory {
  /// Each actor may do to the stack `news` what the ones before it may do.
  private enum Actor {
    REMOVED_USER("mart", "--role admin"),
    OTHER_VIEWER("mart", "--role viewer --stack mart"),
    OTHER_DEPLOYER("mart", "--role deployer --stack mart"),
    VIEWER("news", "--role viewer"),
    OWNER("news", "--role deployer --stack news"),
    ADMIN("news", "--role admin");

    final String stack;
    final String rights;

    Actor(String stack, String rights) {
      this.stack = stack;
      this.rights = rights;
    }
  }

  /// The resource, the first actor who is allowed, the command, and a part of its output. `CREATE`
  /// creates a service in the actor's own stack, and `IMAGE` is that stack's image.
  private static final String MATRIX =
      """
      service            | VIEWER | service inspect news_web                            | news_web
      tasks              | VIEWER | service ps news_web                                 | news_web.1
      service's scale    | OWNER  | service scale -d news_web=1                         |
      logs               | OWNER  | logs news_web                                       | marker-log
      task's shell       | OWNER  | exec news_web cat /run/secrets/news_key             | marker-file
      task's files       | OWNER  | cp news_web:/data/marker -                          | marker-volume
      volume's files     | OWNER  | cp volume:news_data:/marker -                       | marker-volume
      volume             | OWNER  | CREATE --mount src=news_data,dst=/d IMAGE           |
      secret             | OWNER  | CREATE --secret news_key IMAGE                      |
      config             | OWNER  | CREATE --config news_conf IMAGE                     |
      network            | OWNER  | CREATE --network news_net IMAGE                     |
      route's host       | OWNER  | CREATE --route news.test/ACTOR:80,tls=off IMAGE     |
      login's domain     | OWNER  | CREATE --route ACTOR.corp.test:80,tls=off IMAGE     |
      login's redirect   | OWNER  | CREATE --route to.ACTOR.corp.test,redirect=news.test,tls=off IMAGE |
      login's wildcard   | ADMIN  | CREATE --route *.ACTOR.corp.test:80,tls=off IMAGE   |
      image by tag       | OWNER  | CREATE news-web:1                                   |
      image by digest    | OWNER  | CREATE IMAGE@DIGEST                                 |
      image's tag        | OWNER  | image load -q -i FILES/news-web-2.tar               |
      removed stack's volume | ADMIN | CREATE --accept-losses deployer-access --mount src=news_x_data,dst=/d IMAGE |
      removed stack's files  | ADMIN | cp volume:news_x_data:/marker -                  | marker-volume
      removed stack's image  | ADMIN | CREATE news-x-web:1                              |
      node's files       | ADMIN  | CREATE --mount type=bind,src=FILES,dst=/d IMAGE     |
      node's network     | ADMIN  | CREATE --network host IMAGE                         |
      node's processes   | ADMIN  | CREATE --process -- true                            |
      capabilities       | ADMIN  | CREATE --cap-add SYS_ADMIN IMAGE                    |
      firewall exception | ADMIN  | CREATE --task-firewall-allow metadata IMAGE         |
      service's exception | ADMIN | service update -d --task-firewall-allow-add metadata news_web |
      exempt service     | OWNER  | service update -d --label-add by=ACTOR news_web     |
      exception's list   | ADMIN  | swarm exceptions                                    | news_web
      exceptions' review | ADMIN  | swarm exceptions confirm                            | Confirmed
      exception's removal | OWNER | service update -d --task-firewall-allow-rm metadata news_web |
      node               | ADMIN  | node update --availability active w1                |
      cluster settings   | ADMIN  | swarm update --task-history-limit 5                 |
      join token         | ADMIN  | swarm join-token -q manager                         | TKN
      users' tokens      | ADMIN  | token create ADMIN                                  |
      audit log          | ADMIN  | audit                                               | OWNER
      """;

  private static final String WRITER =
      "sh -c 'echo marker-log; echo marker-volume >/data/marker; exec sleep 9999'";
  private static final Map<Actor, Cli> CLIENTS = new EnumMap<>(Actor.class);
  @TempDir static Path files;

  private static String digest;
  private static int created;

  @BeforeAll
  static void deploy() throws Exception {
    var host = cluster.node("m1").host();
    for (var actor : Actor.values()) {
      skein("user create " + actor + " " + actor.rights);
      var token = Map.of("SKEIN_TOKEN", skein("token create " + actor));
      CLIENTS.put(actor, new Cli(host, Cli.NO_HOME, token));
    }
    skein("user rm " + Actor.REMOVED_USER);
    as(Actor.OWNER, "image load -q -i " + archive("news-web:1"));
    as(Actor.OTHER_DEPLOYER, "image load -q -i " + archive("mart-web:1"));
    archive("news-web:2");

    var label = "--label com.docker.stack.namespace=news ";
    var file = Files.writeString(files.resolve("file"), "marker-file");
    as(Actor.OWNER, "secret create " + label + "news_key " + file);
    as(Actor.OWNER, "config create " + label + "news_conf " + file);
    as(Actor.OWNER, "network create -d overlay " + label + "news_net");
    as(
        Actor.OWNER,
        create("news", "web")
            + "--mount src=news_data,dst=/data --secret news_key --env KEY=marker-env"
            + " --network name=news_net,alias=bank.test,alias=front --route news.test:80,tls=off"
            + " --route login.corp.test:81,tls=off"
            + " --route wiki.corp.test:82,tls=off,forward-auth=login.corp.test/check"
            + " news-web:1 "
            + WRITER);
    skein("image load -q -i " + archive("news-x-web:1"));
    skein(create("news_x", "web") + "--mount src=news_x_data,dst=/data news-x-web:1 " + WRITER);
    awaitIn("news_web", "cat /data/marker");
    awaitIn("news_x_web", "cat /data/marker");
    skein("stack rm news_x");
    Await.soon("it has logged", () -> assertThat(skein("logs news_web")).contains("marker-log"));
    var pinned = skein("service inspect -f {{.Spec.TaskTemplate.ContainerSpec.Image}} news_web");
    digest = pinned.substring(pinned.indexOf("sha256:"));
  }

  @AfterAll
  static void remove() {
    skein("stack rm news");
  }

  private static String as(Actor actor, String line) {
    return CLIENTS.get(actor).ok(words(line));
  }

  private static String create(String stack, String name) {
    return "service create -d --name %s_%s --label com.docker.stack.namespace=%1$s"
            .formatted(stack, name)
        + " --constraint node.role==manager --stop-signal SIGKILL ";
  }

  private static void awaitIn(String service, String command) throws Exception {
    Await.soon(service + " runs " + command, () -> skein("exec " + service + " " + command));
  }

  /// Writes busybox in the format of `docker save`. Its variable `BUILT_AS` holds the name.
  private static Path archive(String name) throws IOException {
    var layer = cluster.sandbox().layer();
    var directory = Files.createDirectory(files.resolve(name.replace(':', '-')));
    Files.copy(layer, directory.resolve("layer.tar"));
    Files.writeString(
        directory.resolve("config.json"),
        """
        {"os": "linux", "config": {"Env": ["BUILT_AS=%s"], "Cmd": ["sleep", "9999"]},
         "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}
        """
            .formatted(name, Sha256.hex(Files.readAllBytes(layer))));
    Files.writeString(
        directory.resolve("manifest.json"),
        """
        [{"Config": "config.json", "RepoTags": ["%s"], "Layers": ["layer.tar"]}]
        """
            .formatted(name));
    return Layers.pack(directory);
  }

  @TestFactory
  @Order(1)
  Stream<DynamicTest> usersReachOnlyWhatTheirRolesAllow() {
    return MATRIX
        .lines()
        .map(line -> List.of(line.split(" *\\| *", -1)))
        .map(row ->
            dynamicTest(
                row.get(0), () -> check(Actor.valueOf(row.get(1)), row.get(2), row.get(3))));
  }

  private static void check(Actor firstAllowed, String command, String output) {
    for (var actor : Actor.values()) {
      var line =
          command
              .replace("CREATE", create(actor.stack, "try" + created++) + "--replicas 0")
              .replace("IMAGE", actor.stack + "-web:1")
              .replace("DIGEST", digest)
              .replace("ACTOR", actor.name())
              .replace("FILES", files.toString());
      var outcome = CLIENTS.get(actor).run(words(line));
      var isAllowed = actor.compareTo(firstAllowed) >= 0;
      assertThat(outcome.code() == 0).as("%s: %s", actor, outcome).isEqualTo(isAllowed);
      if (isAllowed) {
        assertThat(outcome.out()).contains(output);
      } else {
        assertThat(outcome.out() + outcome.err()).doesNotContain("marker-");
      }
    }
  }

  @Test
  @Order(2)
  void aViewerSeesNoValuesAndNobodySeesASecret() {
    for (var line : List.of("service inspect news_web", "config inspect --pretty news_conf")) {
      assertThat(as(Actor.OWNER, line)).contains("marker-");
      assertThat(as(Actor.VIEWER, line)).doesNotContain("marker-");
    }
    assertThat(as(Actor.ADMIN, "config inspect news_conf")).contains("\"Data\"");
    assertThat(as(Actor.ADMIN, "secret inspect news_key")).doesNotContain("\"Data\"");
  }

  @Test
  @Order(3)
  void aDeployersDigestMovesNoTagOnANode() throws Exception {
    // Only a node that lacks the image pulls it.
    var docker = new Docker(cluster.node("w1").host(), files, Map.of());
    var busybox = cluster.sandbox().image();
    docker.ok("pull", busybox);
    docker.ok("tag", busybox, "tool:1");
    var onWorker = create("news", "tool").replace("manager", "worker");
    var deployed = CLIENTS.get(Actor.OWNER).run(words(onWorker + "tool:1@" + digest));
    // If the name is refused, the node's own rule is still to be tested.
    if (deployed.code() != 0) {
      skein(onWorker + "tool:1@" + digest);
    }
    awaitIn("news_tool", "true");
    assertThat(docker.ok(words("run --rm --pull never tool:1 env"))).doesNotContain("BUILT_AS");
    assertThat(skein("exec news_tool env")).contains("BUILT_AS=news-web:1");
  }

  @Test
  @Order(4)
  void aVolumeIsNoDisk() throws Exception {
    var node = cluster.node("m1");
    var disk = node.directory().resolve("second-disk");
    var volumes = Files.createDirectories(node.file(disk).resolve("skein-volumes"));
    var mount = "--mount src=news_%s,dst=/data,volume-label=skein.disk=%s news-web:1 %s";
    as(Actor.OWNER, create("news", "disk") + mount.formatted("disk", disk, WRITER));
    awaitIn("news_disk", "cat /data/marker");
    assertThat(volumes).isDirectoryRecursivelyContaining("glob:**/news_disk/_data/marker");

    as(Actor.OWNER, "exec news_web mkdir /data/skein-volumes");
    var volume = skein("volume inspect -f {{.Mountpoint}} news_data");
    as(Actor.OWNER, create("news", "inner") + mount.formatted("inner", volume, WRITER));
    Await.soon(
        "the node refuses the disk",
        () -> assertThat(skein("service ps --no-trunc news_inner")).contains(volume));
    assertThat(as(Actor.OWNER, "exec news_web ls -A /data/skein-volumes")).isEmpty();
    skein("service rm news_inner");
  }

  @Test
  @Order(5)
  void aDeployersAliasCapturesNoLookupOfAStackThatJoinsLater() throws Exception {
    // Names that the cluster doesn't know go to the task's own loopback address.
    skein(create("mart", "guest") + "--network news_net --dns 127.0.0.1 mart-web:1");
    as(Actor.OWNER, create("news", "client") + "--network news_net --dns 127.0.0.1 news-web:1");
    awaitIn("mart_guest", "nslookup -type=a front.");
    awaitIn("news_client", "nslookup -type=a bank.test.");
    assertThat(manager.run(words("exec mart_guest nslookup -type=a bank.test.")).out())
        .contains("Server:")
        .doesNotContain("Name:");
    skein("service rm mart_guest");
  }

  @Test
  @Order(6)
  void anAdminRestrictsHostNamesAndIsWarnedOfASharedHost() {
    var route = "--replicas 0 --route %s:80,tls=off mart-web:1";
    skein("user update --route-host-add *.mart.test " + Actor.OTHER_DEPLOYER);
    as(Actor.OTHER_DEPLOYER, create("mart", "own") + route.formatted("www.mart.test"));
    var elsewhere = create("mart", "free") + route.formatted("free.test");
    assertThat(CLIENTS.get(Actor.OTHER_DEPLOYER).fails(words(elsewhere))).contains("free.test");
    var shared = create("news", "shared") + route.formatted("www.mart.test/news");
    assertThat(manager.fails(words(shared))).contains("www.mart.test", "deployer-access");
    skein(shared.replace(" --route ", " --accept-losses deployer-access --route "));
  }

  @Test
  @Order(7)
  void aLoginAboveADeployersHostNeedsConsentOrAGrant() {
    var own = create("news", "blog") + "--replicas 0 --route blog.firm.test:80,tls=off news-web:1";
    as(Actor.OWNER, own);
    var login =
        "service create -d --name firm --replicas 0"
            + " --route wiki.firm.test:80,tls=off,forward-auth=id.firm.test/check news-web:1";
    assertThat(manager.fails(words(login))).contains("firm.test", "deployer-access");
    skein("user update --share-add host:blog.firm.test " + Actor.OWNER);
    skein(login);
    skein("service rm firm");
  }
}
