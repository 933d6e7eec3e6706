package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogsResponse;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class RouteLogStreamTest {
  private static final String LOGS = "/skein/v1/routes/logs?route=shop.test";
  private static final LogsResponse FOUND = LogsResponse.newBuilder().setFound(true).build();
  private static final LogsResponse DOWN = LogsResponse.newBuilder().setWarning("down").build();

  @AutoClose private ApiFixture api;
  @AutoClose private HttpClientSocket client;

  @BeforeEach
  void start() throws Exception {
    api = ApiFixture.manager();
    client = api.connect();
  }

  private static LogsResponse requests(String... ids) {
    var response = LogsResponse.newBuilder();
    for (var id : ids) {
      response
          .addLinesBuilder()
          .setTaskId("n1/s/a")
          .setEndOffset(1)
          .getRequestBuilder()
          .setRequestId(id);
    }
    return response.build();
  }

  private static String line(String id) {
    return "{\"Request\":{\"RequestID\":\"" + id + "\"}}";
  }

  @Test
  void theTailCountsTheRequestsOfAllNodes() throws Exception {
    api.control.routeLogs = _ -> List.of(FOUND, requests("a", "b"), requests("c"));

    assertThat(client.get(LOGS + "&tail=2").body().lines())
        .containsExactly("{\"Truncated\":true}", line("b"), line("c"));
    assertThat(client.get(LOGS + "&tail=3").body().lines())
        .containsExactly(line("a"), line("b"), line("c"));
  }

  @Test
  void aFollowerContinuesWhereTheSearchStoppedAndIsWarnedOnce() throws Exception {
    var end = LogPosition.newBuilder().setTaskId("n1/s/a").setSegment(7).setOffset(99).build();
    var stopped = LogsResponse.newBuilder().addStarts(end).build();
    api.control.routeLogs =
        request ->
            request.getOptions().getFollow()
                ? List.of(FOUND, DOWN, requests("new"))
                : List.of(DOWN, FOUND, stopped, requests("old"));

    assertThat(client.get(LOGS + "&tail=5&follow=1").body().lines())
        .containsExactly("{\"Warning\":\"down\"}", line("old"), line("new"));
    assertThat(api.control.lastLogs.getOptions().getPositionsList()).containsExactly(end);
    assertThat(api.control.lastLogs.getOptions().hasSince()).isTrue();
  }

  @Test
  void wrongParametersAreRefused() throws Exception {
    for (var query : List.of("&status=5", "&tail=10001", "&since=2&until=1", "&slower=x", "/*")) {
      assertThat(client.get(LOGS + query).status()).as(query).isEqualTo(400);
    }
  }
}
