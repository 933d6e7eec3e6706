package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Glewlwyd;
import dev.skein.testing.ReleaseOnly;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// Routes that fail their visitors. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class RouteStory {
  private static final int HTTP = HttpsStoryTest.freePortFrom(18180);
  private static final int HTTPS = HttpsStoryTest.freePortFrom(18543);

  /// Serves HTTP at target port 80 and TLS at 443, and nothing at 8080.
  private static final String SERVER =
      """
      import http.server, os, ssl, sys, threading
      class Handler(http.server.BaseHTTPRequestHandler):
          def do_GET(self):
              if self.path == "/client":
                  self.send_response(200)
                  self.send_header("Content-Type", "text/plain")
                  self.end_headers()
                  self.wfile.write(self.headers["X-Real-IP"].encode())
              elif self.path != "/broken":
                  self.send_response(204)
                  self.send_header("Seen", self.headers.get("X-Auth-Request-Email", "nobody"))
                  self.end_headers()
      def server(port):
          address = (os.environ["SKEIN_ADDR"], int(os.environ["SKEIN_PORT_" + port]))
          return http.server.socketserver.ThreadingTCPServer(address, Handler)
      context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
      context.load_cert_chain(sys.argv[1])
      secure = server("443")
      secure.socket = context.wrap_socket(secure.socket, server_side=True)
      threading.Thread(target=secure.serve_forever).start()
      server("80").serve_forever()
      """;

  private final Cli cli = CLUSTER.node("m1").cli();

  @Test
  @Order(1)
  void aWrongPortAndTlsAreFoundWithoutAVisitor(@TempDir Path directory) throws Exception {
    var pem = directory.resolve("own.pem").toString();
    var openssl =
        words(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a"
                + " -keyout ? -out ?",
            pem,
            pem);
    Command.run(List.of(openssl), Map.of()).ok();
    var script = Files.writeString(directory.resolve("server.py"), SERVER);
    cli.ok(words("swarm update --http-port %d --https-port %d".formatted(HTTP, HTTPS)));
    cli.ok(
        words(
            """
            service create --detach --name shop --route good.localhost:80,tls=off
              --route tls.localhost:443,tls=off --route passed.localhost:443,tls=passthrough
              --route wrong.localhost:8080,tls=off --process -- /usr/bin/python3 ? ?
            """,
            script.toString(),
            pem));
    Await.soon(
        "the list counts only the replicas that answer",
        () -> {
          var listed = cli.run("route", "ls").ok();
          assertThat(listed.out().replaceAll(" +", " "))
              .contains("good.localhost shop 1/1", "passed.localhost shop 1/1")
              .contains("tls.localhost shop 0/1", "wrong.localhost shop 0/1");
          assertThat(listed.err())
              .contains("shop.1 speaks TLS on port 443", "shop.1 refuses port 8080")
              .contains("it listens on the ports", "$SKEIN_PORT_8080");
        });
    assertThat(cli.ok("service", "explain", "shop"))
        .contains("shop has a problem", "speaks TLS on port 443", "refuses port 8080");

    assertThat(cli.fails(words("service update --quiet --route-rm wrong.localhost shop")))
        .contains("a failed readiness check of route tls.localhost", "speaks TLS on port 443");
    assertThat(cli.run(words("service update --route-rm tls.localhost shop")).ok().err()).isEmpty();
  }

  @Test
  @Order(2)
  void theCauseOfA502ShowsOnTheRoute() throws Exception {
    Await.soon(
        "the list has the cause",
        () -> {
          assertThat(status("/broken")).isEqualTo("502");
          assertThat(cli.run("route", "ls").ok().err()).contains("good.localhost: status 502 for");
        });
  }

  @Test
  @Order(3)
  void aFailedRequestIsFoundByItsStatusAndItsIdAndNewOnesAreFollowed() throws Exception {
    var id = curl("-o /dev/null -w %header{x-request-id}", "/broken");
    var search = words("route logs good.localhost --since 1h --status 5xx --id ?", id);
    Await.soon(
        "the request is logged",
        () -> assertThat(cli.ok(search)).hasLineCount(1).contains(" 502 ", "/broken", " shop.1."));
    assertThat(cli.fails(words("route logs god.localhost"))).contains("similar: good.localhost");

    var followed = cli.follow(words("route logs --follow --tail 1 http://good.localhost/client"));
    Await.soon(
        "a new request is followed",
        () -> {
          var seen = followed.get();
          assertThat(status("/client")).isEqualTo("200");
          assertThat(seen.lines()).hasSizeGreaterThan(1).allMatch(it -> it.contains(" /client "));
        });
  }

  @Test
  @Order(4)
  @ReleaseOnly(cheaper = "RouteErrorsTest")
  void manyErrorsAreAProblemUntilTheRouteAnswersAgain() throws Exception {
    Await.soon(
        "the errors are a problem",
        () -> {
          assertThat(status("/broken")).isEqualTo("502");
          assertThat(cli.ok("service", "explain", "shop")).contains("with a status from 500");
        });
    Await.until(
        "the problem ends",
        Duration.ofMinutes(3),
        () -> {
          assertThat(status("/")).isEqualTo("204");
          assertThat(cli.ok("service", "explain", "shop")).contains("shop is as desired");
        });
  }

  @Test
  @Order(5)
  void maintenanceComesAndGoesAndKeepsTheOtherOptions(@TempDir Path directory) throws Exception {
    var page = Files.writeString(directory.resolve("page.html"), "<html>Back soon");
    cli.ok("secret", "create", "later", page.toString());
    cli.ok(
        words(
            "service update --detach --route-add good.localhost:80,tls=off,cors --route-add"
                + " good.localhost/old,tls=off,redirect=/ shop"));
    cli.ok(words("route maintenance --page later good.localhost"));
    Await.soon(
        "the page is served",
        () -> assertThat(curl("-i", "/")).contains(" 503 ").endsWith("Back soon"));
    assertThat(cli.ok("route", "ls")).contains("(maintenance)", "redirect to /");
    assertThat(status("/old")).isEqualTo("308");

    cli.ok(words("route maintenance --off good.localhost"));
    Await.soon(
        "the replica answers",
        () -> assertThat(curl("-i", "/")).contains(" 204 ", "Access-Control-Allow-Origin: *"));
    cli.ok("secret", "rm", "later");
  }

  @Test
  @Order(6)
  void aBalancersClientGetsACompressedAnswerOfAReplicaWithTls() throws Exception {
    var balancer = "127.0.0.82";
    cli.ok("swarm", "update", "--proxy-protocol-from", balancer);
    cli.ok(words("service update --route-add tls.localhost:443,tls=off,https,compress shop"));
    var curl = "curl -qsi --noproxy * -m 60 --compressed -H Host:tls.localhost --interface ? ?";
    var url = "http://%s:%d/client".formatted(CLUSTER.node("m1").address(), HTTP);
    Await.soon(
        "the balancer must send its header",
        () ->
            assertThat(Command.run(List.of(words(curl, balancer, url)), Map.of()).out())
                .contains("must begin with a header of the PROXY protocol"));
    var withHeader = List.of(words(curl + " --haproxy-protocol", balancer, url));
    Await.soon(
        "the replica answers",
        () ->
            assertThat(Command.run(withHeader, Map.of()).out())
                .contains("Content-Encoding: gzip")
                .endsWith(balancer));
    assertThat(cli.ok("route", "ls").replaceAll(" +", " ")).contains("tls.localhost shop 1/1");
    cli.ok("swarm", "update", "--proxy-protocol-from", "");
  }

  @Test
  @Order(10)
  void oauth2ProxyGuardsARouteThroughAWholeLogin(@TempDir Path directory) throws Exception {
    var program =
        Optional.of(Path.of("/var/cache/skein-tests/oauth2-proxy/bin/oauth2-proxy"))
            .filter(Files::isExecutable)
            .or(() -> Programs.find("oauth2-proxy"));
    assumeTrue(program.isPresent(), "no oauth2-proxy: run tools/install-packages full");
    var site = "http://wiki.localhost:" + HTTP;
    var page = site + "/page?a=1&b=2";
    var jar = directory.resolve("cookies");
    try (var provider = Glewlwyd.onLoopback(directory.resolve("idp"), site + "/oauth2/callback")) {
      var login =
          """
          exec %s --http-address $SKEIN_ADDR:$SKEIN_PORT_4180 --reverse-proxy --set-xauthrequest \
            --provider oidc --oidc-issuer-url %s --client-id %s --client-secret %s \
            --email-domain example.com --whitelist-domain wiki.localhost:%d \
            --cookie-secret 0123456789abcdef --cookie-secure=false --insecure-oidc-skip-nonce=false
          """
              .formatted(
                  program.orElseThrow(),
                  provider.issuer(),
                  Glewlwyd.CLIENT_ID,
                  Glewlwyd.CLIENT_SECRET,
                  HTTP);
      cli.ok(
          words(
              """
              service create --detach --name login --route wiki.localhost/oauth2:4180,tls=off
                --process -- /bin/sh -c ?
              """,
              login));
      var guard = "forward-auth=wiki.localhost/oauth2/auth,auth-sign-in=/oauth2/start";
      cli.ok(
          words(
              "service update --detach --route-add wiki.localhost:80,tls=off,%s shop"
                  .formatted(guard)));
      Await.soon(
          "a stranger is refused", () -> assertThat(visit(jar, "*/*", page)).isEqualTo("401"));

      var next = visit(jar, "text/html", page);
      assertThat(next).startsWith("302 " + site + "/oauth2/start?rd=");
      next = visit(jar, "text/html", next.substring(4));
      assertThat(next).startsWith("302 " + provider.issuer());
      var callback = provider.signIn("alice", next.substring(4));
      assertThat(callback).contains("code=");
      assertThat(visit(jar, "text/html", callback)).isEqualTo("302 " + page);
      assertThat(visit(jar, "text/html", page)).isEqualTo("204 alice@example.com");
    }

    cli.ok("service", "rm", "login");
    Await.soon(
        "the route is closed without its authenticator",
        () -> assertThat(visit(jar, "text/html", page)).isEqualTo("503"));
    assertThat(cli.ok("route", "ls").replaceAll(" +", " ")).contains("wiki.localhost shop 0/1");
    cli.ok(words("service update --detach --route-rm wiki.localhost shop"));
  }

  /// Returns the status, with the redirect or the user that the application saw. The client claims
  /// to be somebody else.
  private static String visit(Path jar, String accept, String url) throws Exception {
    var curl =
        words(
            "curl -qs --noproxy * -m 60 -o /dev/null -w ? --connect-to ? -b ? -c ? -H ? -H ? ?",
            "%{http_code} %{redirect_url}%header{seen}",
            "::" + CLUSTER.node("m1").address() + ":",
            jar.toString(),
            jar.toString(),
            "Accept: " + accept,
            "X-Auth-Request-Email: forged",
            url);
    return Command.run(List.of(curl), Map.of()).out().strip();
  }

  private static String status(String path) throws Exception {
    return curl("-o /dev/null -w %{http_code}", path);
  }

  private static String curl(String flags, String path) throws Exception {
    var url = "http://%s:%d%s".formatted(CLUSTER.node("m1").address(), HTTP, path);
    var curl = words("curl -qs --noproxy * -m 60 -H Host:good.localhost " + flags + " ?", url);
    return Command.run(List.of(curl), Map.of()).out();
  }
}
