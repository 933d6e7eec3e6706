package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testing.ReleaseOnly;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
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
              if self.path != "/broken":
                  self.send_response(204)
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

    var update = cli.run(words("service update --quiet --route-rm wrong.localhost shop")).ok();
    assertThat(update.err()).contains("Warning: route tls.localhost does not answer");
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

  private static String status(String path) throws Exception {
    var url = "http://%s:%d%s".formatted(CLUSTER.node("m1").address(), HTTP, path);
    var curl =
        words(
            "curl -qs --noproxy * -m 60 -o /dev/null -w %{http_code} -H Host:good.localhost ?",
            url);
    return Command.run(List.of(curl), Map.of()).out();
  }
}
