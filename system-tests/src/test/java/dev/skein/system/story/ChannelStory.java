package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;

/// An admin adds, tests and removes channels, and mutes problems (docs/guides/alerts.md).
abstract class ChannelStory {
  private static final String SECRET = "hunter2";

  @Test
  void aChannelIsTestedAndItsUrlIsNeverShown() throws Exception {
    var bodies = new ConcurrentLinkedQueue<String>();
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/good",
        exchange -> {
          try (exchange) {
            bodies.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
            exchange.sendResponseHeaders(204, -1);
          }
        });
    server.start();
    try {
      var cli = CLUSTER.leader().cli();
      var origin = "http://ann:%s@127.0.0.1:%d".formatted(SECRET, server.getAddress().getPort());
      cli.ok(words("swarm update --name prod"));
      assertThat(cli.ok("alert", "channel", "add", "good", origin + "/good/" + SECRET))
          .contains("sends json to http://127.0.0.1.");
      cli.ok("alert", "channel", "add", "--format", "slack", "--after", "1h", "bad", origin);

      var test = cli.run("alert", "test");
      assertThat(test.code()).isEqualTo(1);
      assertThat(test.out()).isEqualTo("good: sent to http://127.0.0.1\n");
      assertThat(test.err()).contains("bad: not sent to http://127.0.0.1", "HTTP 404");
      assertThat(bodies).anyMatch(body -> body.matches(".*\"Cluster\":\"prod\".*\"Test\":true.*"));
      assertThat(cli.ok("alert", "channel", "ls", "--format", "{{.Name}} {{.Format}} {{.After}}"))
          .contains("bad slack 1h0m0s\ngood json 30s");

      var shown = new StringBuilder(test.err());
      shown.append(cli.fails("alert", "channel", "add", origin, "swapped"));
      shown.append(cli.fails("alert", "channel", "add", "extra", origin, origin));
      shown.append(cli.fails("alert", "channel", "rm", origin));
      shown.append(cli.fails("alert", "test", origin));
      shown.append(cli.ok(words("alert channel ls --format json")));
      shown.append(cli.ok(words("events --since 1h --until 0s --filter type=alert_channel")));
      shown.append(cli.ok("audit")).append(bundle());
      assertThat(shown.toString())
          .contains("channel.create", "alert_channel create", "\"Receiver\":\"http://127.0.0.1\"")
          .containsPattern("alert.test +failed: not sent +Sent=good NotSent=bad")
          .doesNotContain(SECRET);

      cli.ok(words("alert channel rm good bad"));
      assertThat(cli.fails("alert", "test")).contains("has no channel");
    } finally {
      server.stop(0);
    }
  }

  private static String bundle() throws Exception {
    var file = CLUSTER.directory().resolve("channels.zip");
    CLUSTER.leader().cli().ok("support-bundle", file.toString());
    var text = new StringBuilder();
    try (var zip = new ZipFile(file.toFile())) {
      for (var entry : zip.stream().toList()) {
        text.append(new String(zip.getInputStream(entry).readAllBytes(), UTF_8));
      }
    }
    Files.delete(file);
    return text.toString();
  }

  @Test
  void aMistypedMuteIsNoticed() throws Exception {
    var cli = CLUSTER.leader().cli();

    assertThat(cli.run(words("alert mute node-dwon --for 3650d")).ok().err())
        .contains("node-dwon matches no problem now");
    assertThat(cli.fails("alert", "mute", "")).contains("empty");
    assertThat(cli.ok("alert", "mute")).startsWith("Muted all problems until ");
    assertThat(cli.ok("alert", "mutes")).contains("node-dwon", "all problems");

    cli.ok("alert", "unmute");
    cli.ok("alert", "unmute", "node-dwon");
    assertThat(cli.fails("alert", "unmute")).contains("there is no mute of all problems");
  }
}
