package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// No protection ends in silence, and what is open is visible (docs/reference/review.md).
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class ReviewStory {
  private static final int HTTP = HttpsStoryTest.freePortFrom(18190);
  private static final int HTTPS = HttpsStoryTest.freePortFrom(18553);
  private static final int PUBLISHED = HttpsStoryTest.freePortFrom(18290);

  private final Cli cli = CLUSTER.node("m1").cli();

  @Test
  @Order(1)
  void aGuardEndsOnlyWithAWordToItsUserAndToTheChannels() throws Exception {
    cli.ok(words("swarm update --http-port %d --https-port %d".formatted(HTTP, HTTPS)));
    create("site", "site.localhost:80,tls=off,allow=192.0.2.0/24");
    awaitStatus("403", "site.localhost", HTTP);
    assertThat(cli.ok(words("route ls --format {{.Guard}}"))).contains("addresses");
    var dropping = "service update --route-add site.localhost:80,tls=off site";

    var refused = cli.run(words(dropping + " --strict"));
    assertThat(refused.code()).isEqualTo(1);
    assertThat(refused.err()).contains("site.localhost loses its address list", "Nothing was");
    assertThat(cli.fails(words(dropping + " --force")))
        .contains("site.localhost loses its address list", "--accept-losses address-list")
        .contains("skein.accept-losses=address-list");
    assertThat(cli.fails(words(dropping + " --accept-losses password"))).contains("address-list");
    cli.ok(words("service update --strict --route-set site.localhost,compress site"));
    assertThat(status("site.localhost", HTTP)).isEqualTo("403");

    var messages = new ConcurrentLinkedQueue<String>();
    var hook = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    hook.createContext(
        "/",
        exchange -> {
          try (exchange) {
            messages.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
            exchange.sendResponseHeaders(204, -1);
          }
        });
    hook.start();
    try {
      cli.ok("alert", "channel", "add", "hook", "http://127.0.0.1:" + hook.getAddress().getPort());
      assertThat(cli.run(words(dropping + " --accept-losses address-list")).ok().err())
          .contains("loses its address list");
      Await.soon(
          "the channel is told",
          () -> assertThat(messages).anyMatch(it -> it.contains("protection-removed/site.")));
      cli.ok(words("alert channel rm hook"));
    } finally {
      hook.stop(0);
    }
    assertThat(cli.ok(words("route public -q"))).contains("http://site.localhost:" + HTTP);
  }

  @Test
  @Order(2)
  void aBypassNeedsConsentAndAnOpenAuthenticatorIsAProblem() throws Exception {
    create("wiki", "wiki.localhost:80,tls=off,forward-auth=site.localhost/check");
    var publishing = "service update --publish-add %d:80 wiki".formatted(PUBLISHED);
    assertThat(cli.fails(words(publishing))).contains("allow=CIDR", "--accept-losses bypass");
    cli.ok(words(publishing + " --accept-losses bypass"));

    assertThat(cli.ok(words("route public"))).contains("bypasses the guard of wiki.localhost");
    assertThat(cli.ok(words("swarm exceptions")))
        .containsPattern("wiki +bypass:%d +confirmed".formatted(PUBLISHED));
    Await.soon(
        "the problem is listed",
        () ->
            assertThat(cli.run(words("alert ls")).toString())
                .contains("authenticator-open/wiki.localhost"));
  }

  @Test
  @Order(3)
  void aPortAdmitsOnlyItsAddresses() throws Exception {
    var port =
        "service update --publish-add published=%d,target=80,allow=? wiki".formatted(PUBLISHED);

    cli.ok(words(port.replace("?", "192.0.2.0/24")));
    awaitStatus("000", "wiki", PUBLISHED);
    cli.ok(words(port.replace("?", "127.0.0.0/8")));
    awaitStatus("200", "wiki", PUBLISHED);
    cli.ok(words(port.replace("?", "192.0.2.0/24,app=http")));
    awaitStatus("000", "wiki", PUBLISHED);
    cli.ok(words(port.replace("?", "127.0.0.0/8,app=http")));
    awaitStatus("200", "wiki", PUBLISHED);
  }

  @Test
  @Order(4)
  void aPrivatePortIsForwardedAndAudited() throws Exception {
    assertThat(cli.fails(words("forward nosuch 0:80"))).contains("nosuch");
    assertThat(cli.fails(words("forward site 0:81"))).contains("does not listen on port 81");
    var builder = new ProcessBuilder(Launcher.script().toString(), "forward", "site", "0:80");
    builder.environment().put("SKEIN_NO_BUILD", "1");
    builder.environment().put("SKEIN_HOST", CLUSTER.node("m1").host());
    var forward = builder.redirectErrorStream(true).start();
    try {
      var local = forward.inputReader().readLine().split(" ", -1)[1];
      assertThat(curl("http://" + local, "site")).isEqualTo("200");
    } finally {
      forward.destroy();
      forward.waitFor();
    }
    assertThat(cli.ok(words("audit --format json"))).containsPattern("exec.start.*Port=80");
    cli.ok(words("service rm site wiki"));
  }

  @Test
  @Order(5)
  void aDeploymentWithoutItsVariablesIsRefused(@TempDir Path directory) throws Exception {
    var text =
        """
        name: vars
        services:
          app:
            command: [sleep, "1000"]
            environment: {KEY: "${SECRET_KEY}"}
            deploy: {replicas: 0}
            x-skein: {runtime: process}
        """;
    var file = Files.writeString(directory.resolve("compose.yaml"), text).toString();
    var variables = Files.writeString(directory.resolve(".env"), "SECRET_KEY=hunter2");
    var inspect = words("service inspect --format ? vars_app", "{{json .Spec.TaskTemplate}}");
    cli.ok(words("stack deploy -c ?", file));
    Files.delete(variables);

    assertThat(cli.fails(words("stack deploy -c ?", file)))
        .contains("the variable KEY of service vars_app", "--accept-losses empty-variable")
        .doesNotContain("hunter2");
    assertThat(cli.run(words("stack diff -c ?", file)).ok().err()).contains("becomes empty");
    assertThat(cli.ok(inspect)).contains("KEY=hunter2");

    cli.ok(words("stack deploy --accept-losses empty-variable -c ?", file));
    assertThat(cli.ok(inspect)).contains("\"KEY=\"");
    cli.ok(words("service update -d --env-add KEY=again vars_app"));
    var labelled =
        text.replace("replicas: 0", "replicas: 0, labels: [skein.accept-losses=empty-variable]");
    Files.writeString(Path.of(file), labelled);
    cli.ok(words("stack deploy -c ?", file));
    cli.ok(words("service update -d --env-add KEY=again vars_app"));
    assertThat(cli.fails(words("stack deploy -c ?", file))).contains("skein.accept-losses.2=");
    cli.ok(words("service update -d --env-add KEY= vars_app"));
    cli.ok(words("stack rm vars"));
  }

  private void create(String name, String route) {
    cli.ok(words("service create --name ? --route ? --process -- skein whoami", name, route));
  }

  private static void awaitStatus(String status, String host, int port) throws Exception {
    Await.soon(host + " answers " + status, () -> assertThat(status(host, port)).isEqualTo(status));
  }

  private static String status(String host, int port) throws Exception {
    return curl("http://%s:%d".formatted(CLUSTER.node("m1").address(), port), host);
  }

  private static String curl(String url, String host) throws Exception {
    var curl =
        words(
            "curl -qs --noproxy * -m 60 -o /dev/null -w %{http_code} -H ? ?", "Host:" + host, url);
    return Command.run(List.of(curl), Map.of()).out();
  }
}
