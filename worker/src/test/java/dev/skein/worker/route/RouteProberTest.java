package dev.skein.worker.route;

import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_ANSWERS;
import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_OTHER_PROTOCOL;
import static dev.skein.proto.v1.RouteProbeResult.ROUTE_PROBE_RESULT_REFUSES;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.worker.agent.task.WorkerTask;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLServerSocketFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The test's own process is the task.
class RouteProberTest {
  private static final InetAddress NODE = InetAddress.ofLiteral("127.0.0.44");

  private final BlockingQueue<RouteProbe> results = new LinkedBlockingQueue<>();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private final List<AutoCloseable> open = new ArrayList<>();
  private final RouteProber prober =
      new RouteProber(
          System::nanoTime,
          id -> id.equals("own") ? task() : null,
          (_, result) -> results.add(result));

  private static WorkerTask task() {
    var status = TaskStatus.newBuilder();
    status.getContainerStatusBuilder().setPid((int) ProcessHandle.current().pid());
    return WorkerTask.idle(
        AssignedTask.getDefaultInstance(), status.build(), TaskState.TASK_STATE_RUNNING);
  }

  @AfterEach
  void closeAll() throws Exception {
    prober.close();
    for (var each : open) {
      each.close();
    }
  }

  private void watch(int port, boolean tls) {
    var service = MeshService.newBuilder();
    service.addRouteTargetsBuilder().setPort(8080).setTls(tls).setHost("*.shop.test");
    for (var id : List.of("own", "foreign")) {
      var endpoint = service.addEndpointsBuilder().setTaskId(id).setAddr(NODE.getHostAddress());
      endpoint.addPortsBuilder().setTargetPort(8080).setPublishedPort(port);
    }
    prober.tableChanged(List.of(service.build()));
  }

  private RouteProbe next() throws InterruptedException {
    return requireNonNull(results.poll(60, TimeUnit.SECONDS));
  }

  /// Answers the first bytes of each connection with a text.
  private int serve(ServerSocket server, String answer) {
    open.add(server);
    Thread.ofVirtual()
        .start(() -> {
          while (!server.isClosed()) {
            try (var client = server.accept()) {
              var bytes = new byte[4096];
              var count = Math.max(0, client.getInputStream().read(bytes));
              requests.add(new String(bytes, 0, count, ISO_8859_1));
              client.getOutputStream().write(answer.getBytes(ISO_8859_1));
            } catch (IOException e) {
              // A handshake has failed, or the test is over.
            }
          }
        });
    return server.getLocalPort();
  }

  @ParameterizedTest
  @CsvSource({
    "false, HTTP/1.1 200 OK, ANSWERS, 1",
    "false, HTTP/1.0 501 No, ANSWERS, 1",
    "false, HTTP/1.1 400 Bad, ANSWERS, 2",
    "false, '', ANSWERS, 2",
    "true, HTTP/1.1 400 Bad, OTHER_PROTOCOL, 1",
    "true, '', ANSWERS, 2"
  })
  void aServerWithoutTlsGetsAtMostTwoMessages(boolean tls, String answer, String result, int count)
      throws Exception {
    watch(serve(new ServerSocket(0, 8, NODE), answer), tls);
    assertThat(next().getResult().name()).isEqualTo("ROUTE_PROBE_RESULT_" + result);
    assertThat(requests).hasSize(count);
    assertThat(requests.getFirst())
        .startsWith(tls ? "\026" : "OPTIONS /")
        .contains("www.shop.test");
  }

  @Test
  void aServerOfTlsAnswersOnlyARouteThatPassesTlsThrough() throws Exception {
    var port = serve(SSLServerSocketFactory.getDefault().createServerSocket(0, 8, NODE), "");
    watch(port, false);
    assertThat(next().getResult()).isEqualTo(ROUTE_PROBE_RESULT_OTHER_PROTOCOL);
    watch(port, true);
    assertThat(next().getResult()).isEqualTo(ROUTE_PROBE_RESULT_ANSWERS);
  }

  @Test
  void aRefusalNamesThePortsOfTheTaskUntilThePortAnswers() throws Exception {
    var other = serve(new ServerSocket(0, 8, NODE), "");
    var port = serve(new ServerSocket(0, 8, InetAddress.ofLiteral("127.0.0.45")), "");
    watch(port, false);
    var refusal = next();
    assertThat(refusal.getResult()).isEqualTo(ROUTE_PROBE_RESULT_REFUSES);
    assertThat(refusal.getAssignedPort()).isEqualTo(port);
    assertThat(refusal.getListeningList()).contains(other);
    assertThat(refusal.getLoopbackList()).contains(port);

    serve(new ServerSocket(port, 8, NODE), "HTTP/1.1 204 No Content\r\n\r\n");
    var later = next();
    while (later.getResult() == ROUTE_PROBE_RESULT_REFUSES) {
      later = next();
    }
    assertThat(later.getResult()).isEqualTo(ROUTE_PROBE_RESULT_ANSWERS);
  }
}
