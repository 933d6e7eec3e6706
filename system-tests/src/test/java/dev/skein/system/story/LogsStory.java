package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testing.Rsyslog;
import java.nio.file.Path;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// The logs of tasks that are gone. The tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class LogsStory {

  private final Cli cli = CLUSTER.node("m1").cli();

  private void runAndRemove(String service, String node, String text) throws Exception {
    var create =
        """
        service create --detach --name ? --process --label com.docker.stack.namespace=night
          --constraint ? --restart-condition none -- printf ?
        """;
    cli.ok(words(create, service, "node.hostname==" + node, "starts\\n" + text + "\\n"));
    Await.soon(
        "it has printed", () -> assertThat(cli.ok("service", "logs", service)).contains(text));
    cli.ok("service", "rm", service);
    Await.soon(
        "its log is kept",
        () ->
            assertThat(CLUSTER.node(node).data().resolve("worker/logs"))
                .isDirectoryRecursivelyContaining(file -> file.endsWith("about")));
  }

  @Test
  @Order(1)
  void theLogsOfRemovedServicesAreFoundAndSearched() throws Exception {
    runAndRemove("night_web", "w1", "PANIC: no database");
    runAndRemove("night_db", "w2", "panic: disk full");

    assertThat(cli.ok(words("service logs --no-task-ids --tail 1 night_web")))
        .isEqualTo("night_web.1@w1    | PANIC: no database");
    assertThat(cli.ok(words("stack logs --raw --since 1h -i --grep ^panic night")).lines())
        .containsExactly("PANIC: no database", "panic: disk full");
    assertThat(cli.ok(words("stack logs --raw night db")).lines())
        .containsExactly("starts", "panic: disk full");
    assertThat(cli.ok(words("logs --until 1h night_web"))).isEmpty();
    assertThat(cli.fails(words("logs --grep ( night_web"))).contains("missing closing )");
    assertThat(cli.fails(words("logs night_cache")))
        .contains("no such task or service: night_cache");
  }

  @Test
  @Order(2)
  void aNodeThatIsDownIsNamedAndHasItsLogsWhenItReturns() throws Exception {
    var w1 = CLUSTER.node("w1");
    w1.terminate();
    assertThat(cli.fails(words("logs night_web"))).contains("node w1 ");
    w1.start();
    Await.soon(
        "w1 has the log", () -> assertThat(cli.ok(words("logs night_web"))).contains("PANIC"));
    CLUSTER.awaitReady(3, 1);
  }

  @Test
  @Order(3)
  void aReceiverThatIsDownIsAProblemAndGetsTheLinesLater(@TempDir Path directory) throws Exception {
    try (var rsyslog = new Rsyslog(directory, true)) {
      var receiver = "tls://127.0.0.1:" + rsyslog.port();
      assertThat(cli.fails(words("swarm update --log-forward logs:514")))
          .contains("tcp://HOST:PORT");
      cli.ok(
          words(
              "swarm update --log-forward ? --log-forward-ca ?",
              receiver,
              rsyslog.root().toString()));
      Await.soon(
          "it is a problem",
          () ->
              assertThat(cli.ok("alert", "ls"))
                  .contains("log-forwarding/logs", "can't forward logs to " + receiver));
      rsyslog.start();
      Await.soon(
          "the receiver has the lines",
          () ->
              assertThat(rsyslog.records())
                  .anyMatch(record ->
                      record.matches(
                          "info\\|w1\\|night_web\\|night_web.1.\\w+\\|stdout\\|PANIC: no"
                              + " database"))
                  .anyMatch(record -> record.endsWith("panic: disk full")));
      Await.soon(
          "the problem is over",
          () -> assertThat(cli.ok("alert", "ls")).doesNotContain("log-forwarding"));
    } finally {
      cli.ok(
          "swarm", "update", "--log-forward", "", "--log-keep-for", "7d", "--log-keep-size", "1g");
    }
  }
}
