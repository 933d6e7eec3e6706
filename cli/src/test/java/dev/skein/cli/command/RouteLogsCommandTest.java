package dev.skein.cli.command;

import static dev.skein.cli.command.CommandLineFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RouteLogsCommandTest {
  private static final String LOGS = "GET /skein/v1/routes/logs";
  private static final String REQUESTS =
      """
      {"Request": {"Time": "2026-03-01T03:00:01.250Z", "RequestID": "r1", "Client": "203.0.113.9", \
      "Method": "GET", "Host": "shop.test", "Path": "/a b\\u001b[2J\\n", "Status": 502, \
      "DurationMs": 1204.031, "Task": "2g23vdzjy0ivxxxx", "Replica": "shop_web.2", \
      "Commit": "3f2a9c1d", "Cause": "closed", "Detail": "it hung up", "UserAgent": "\\u009b2J\\n"}}
      {"Request": {"Time": "2026-03-01T03:00:02Z", "RequestID": "r2", "Client": "::1", \
      "Method": "POST", "Host": "www.test", "Path": "/", "Status": 0, "DurationMs": 0.44, \
      "UserAgent": "curl"}}
      """;

  @AutoClose private CommandLineFixture skein;

  @BeforeEach
  void start() throws IOException {
    skein = new CommandLineFixture().environment("TZ", "UTC");
  }

  @Test
  void eachRequestIsOneLineInWhichAClientsTextStaysText() {
    skein.on(LOGS, REQUESTS);

    assertThat(skein.run(words("route logs shop.test")).out().lines())
        .containsExactly(
            "2026-03-01T03:00:01.250Z 502   1.20s GET /a%20b\\u001b[2J\\n 203.0.113.9"
                + " shop_web.2.2g23vdzjy0iv 3f2a9c1d r1 (closed: it hung up)",
            "2026-03-01T03:00:02.000Z   0   0.4ms POST www.test/ ::1 - - r2 (the client"
                + " disconnected)");
    assertThat(skein.run(words("route logs shop.test --format {{.UserAgent}}")).out().lines())
        .containsExactly("\\u009b2J\\n", "curl");
    assertThat(skein.run(words("route logs shop.test --format json")).out())
        .hasLineCount(2)
        .contains("\"UserAgent\":\"\\u009b2J\\n\"", "\"Status\":0");
  }

  @Test
  void withoutAPeriodOnlyTheLastRequestsAreShownAndTheCommandSaysSo() {
    skein.on(LOGS, "{\"Truncated\": true}\n" + REQUESTS);

    assertThat(skein.run(words("route logs https://shop.test/a?secret=1")).err())
        .isEqualTo("skein: showing the last 100 requests; use --since or --tail for more\n");
    assertThat(skein.run(words("route logs shop.test --tail 2")).err()).isEmpty();
    skein.run(words("route logs shop.test --since 1 --status 5xx --status 404 --slower 1s"));

    assertThat(skein.requestLines())
        .containsExactly(
            LOGS + "?route=shop.test%2Fa&tail=100",
            LOGS + "?route=shop.test&tail=2",
            LOGS + "?route=shop.test&since=1&status=5xx%2C404&slower=1s&tail=all");
  }

  @Test
  void anUnreadNodeFailsTheCommandAfterTheOtherRequests() {
    skein.on(LOGS, "{\"Warning\": \"node w1 is down\"}\n{\"Notice\": \"n\"}\n" + REQUESTS);

    var result = skein.run(words("route logs shop.test"));

    assertThat(result.out()).hasLineCount(2);
    assertThat(result.err()).contains("skein: n\n", "incomplete result: node w1 is down");
    assertThat(result.code()).isEqualTo(1);
  }

  @Test
  void wrongOptionsAreUsageErrors() {
    for (var options : List.of("--status 5", "--slower 1", "--tail x", "-f --until 1h", "-i")) {
      assertThat(skein.run(words("route logs shop.test " + options)).code())
          .as(options)
          .isEqualTo(2);
    }
    assertThat(skein.requestLines()).isEmpty();
  }
}
