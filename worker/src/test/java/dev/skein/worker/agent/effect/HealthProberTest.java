package dev.skein.worker.agent.effect;

import static dev.skein.proto.v1.TaskState.TASK_STATE_ASSIGNED;
import static dev.skein.proto.v1.TaskState.TASK_STATE_RUNNING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.Duration;
import com.sun.net.httpserver.HttpServer;
import dev.skein.host.net.Namespace;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.RouteTarget;
import dev.skein.worker.agent.SimulatedRuntime;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.TaskStateMachineTest;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.CommandResult;
import dev.skein.worker.runtime.CommandsForbidden;
import dev.skein.worker.runtime.TaskSpec;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Probes of a server that says what a test wants.
final class HealthProberTest {

  private static final int TARGET = 80;

  private SimulatedRuntime runtime = new SimulatedRuntime();
  private long now;
  private long passes;
  private int published;
  private final HealthProber prober =
      new HealthProber("127.0.0.1", _ -> Optional.empty(), () -> now += passes);
  private Duration.Builder timeout = Duration.newBuilder().setSeconds(30);
  @AutoClose private ServerSocket server;

  /// The garbage collector would close a socket that nothing refers to.
  private final Queue<Socket> accepted = new ConcurrentLinkedQueue<>();

  @AfterEach
  void hangUp() throws IOException {
    for (var socket : accepted) {
      socket.close();
    }
  }

  @BeforeEach
  void listen() throws IOException {
    server = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    published = server.getLocalPort();
  }

  /// Answers every connection so and keeps it open.
  private void answering(String answer) {
    Thread.ofVirtual()
        .start(() -> {
          try {
            while (true) {
              var socket = server.accept();
              accepted.add(socket);
              socket.getOutputStream().write(answer.getBytes(StandardCharsets.US_ASCII));
            }
          } catch (IOException closed) {
            // The test is over.
          }
        });
  }

  private TaskEvent.Probed probe(String... test) throws InterruptedException {
    var assigned = TaskStateMachineTest.task(TASK_STATE_ASSIGNED, TASK_STATE_RUNNING).toBuilder();
    assigned
        .getSpecBuilder()
        .getContainerSpecBuilder()
        .setHealthcheck(Healthcheck.newBuilder().addAllTest(List.of(test)).setTimeout(timeout));
    assigned
        .getTaskBuilder()
        .getStatusBuilder()
        .addPorts(PortConfig.newBuilder().setTargetPort(TARGET).setPublishedPort(published));
    var task =
        WorkerTask.idle(assigned.build(), assigned.getTask().getStatus(), TASK_STATE_RUNNING);
    runtime.start(TaskSpec.of(task.id(), List.of("sleep")));
    return prober.probe(task, runtime);
  }

  @Test
  void aStatusFrom200To399IsHealthyAlsoWhenTheServerKeepsTheConnection() throws Exception {
    answering("HTTP/1.1 204 No Content\r\n\r\n");
    assertThat(probe("HTTP", "/health").healthy()).isTrue();
    assertThat(probe("HTTP", "/health", "80").healthy()).isTrue();
  }

  @Test
  void aStatusLineMayEndInABareLineFeed() throws Exception {
    answering("HTTP/1.1 200 OK\n\n");
    assertThat(probe("HTTP", "/health").healthy()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "shop.test, 80, 200, 400, ''",
    "*.shop.test, 80, 200, 400, ''",
    "shop.test, 80, 404, 200, ''",
    "shop.test, 80, 404, 400, GET / for shop.test: status 404",
    "shop.test, 80, 500, 200, GET / for shop.test: status 500",
    "shop.test, 81, 200, 400, GET /: status 400"
  })
  void aRoutesPortIsAskedForTheRoutesHost(
      String host, int port, int byHost, int byAddress, String failure) throws Exception {
    var sites =
        HttpServer.create(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
            10,
            "/",
            exchange -> {
              var named = exchange.getRequestHeaders().getFirst("Host").matches("(www.)?shop.test");
              exchange.sendResponseHeaders(named ? byHost : byAddress, -1);
              exchange.close();
            });
    sites.start();
    published = sites.getAddress().getPort();
    var task = TaskStateMachineTest.task(TASK_STATE_ASSIGNED, TASK_STATE_RUNNING).getTask();
    prober.tableChanged(
        List.of(
            MeshService.newBuilder()
                .setServiceId(task.getServiceId())
                .addRouteTargets(RouteTarget.newBuilder().setPort(port).setHost(host))
                .build()));
    try {
      assertThat(probe("HTTP", "/")).isEqualTo(new TaskEvent.Probed(failure.isEmpty(), failure));
    } finally {
      sites.stop(0);
    }
  }

  @Test
  void aFailureDuringAFreezeDoesNotCount() throws Exception {
    runtime =
        new SimulatedRuntime() {
          private int probes;

          @Override
          public CommandResult exec(String taskId, List<String> command, java.time.Duration limit) {
            return new CommandResult(0, probes++ == 0, "");
          }

          @Override
          public Object awaitThaw(String taskId) {
            return probes == 0 ? "before a freeze" : "after it";
          }
        };
    assertThat(probe("CMD", "true").healthy()).isTrue();
  }

  @Test
  void aTaskThatIsFrozenDuringEveryProbeCanStillFail() throws Exception {
    runtime =
        new SimulatedRuntime() {
          @Override
          public CommandResult exec(String taskId, List<String> command, java.time.Duration limit) {
            return new CommandResult(0, true, "");
          }

          @Override
          public Object awaitThaw(String taskId) {
            return new Object();
          }
        };
    assertThat(probe("CMD", "true").healthy()).isFalse();
  }

  @Test
  void longFreezesExcuseAnyNumberOfFailures() throws Exception {
    runtime =
        new SimulatedRuntime() {
          private int tries;

          @Override
          public CommandResult exec(String taskId, List<String> command, java.time.Duration limit) {
            return new CommandResult(0, ++tries < 10, "");
          }

          @Override
          public Object awaitThaw(String taskId) {
            now += TimeUnit.MINUTES.toNanos(2);
            return tries;
          }
        };
    assertThat(probe("CMD", "true").healthy()).isTrue();
  }

  @Test
  void anIpv6AddressIsNamedInBrackets() throws Exception {
    var loopback = InetAddress.ofLiteral("::1");
    assumeTrue(NetworkInterface.getByInetAddress(loopback) != null, "there is no IPv6 here");
    try (var own = new ServerSocket()) {
      own.bind(new InetSocketAddress(loopback, 0));
      var host = new CompletableFuture<String>();
      Thread.ofVirtual()
          .start(() -> {
            try (var socket = own.accept();
                var lines =
                    new BufferedReader(
                        new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8))) {
              lines.readLine();
              host.complete(lines.readLine());
            } catch (IOException e) {
              host.completeExceptionally(e);
            }
          });
      new SocketProbe(Namespace.HOST, System::nanoTime)
          .http(
              (InetSocketAddress) own.getLocalSocketAddress(),
              null,
              "/",
              java.time.Duration.ofSeconds(30));
      assertThat(host.get(30, TimeUnit.SECONDS)).isEqualTo("Host: [::1]:" + own.getLocalPort());
    }
  }

  @Test
  void anyOtherStatusIsNotAndItsBodyIsShown() throws Exception {
    answering("HTTP/1.1 503 Service Unavailable\r\nA: b\r\n\r\nno database");
    // Time to connect and to read once: the server does not end the connection.
    passes = TimeUnit.SECONDS.toNanos(8);
    assertThat(probe("HTTP", "/health"))
        .isEqualTo(new TaskEvent.Probed(false, "GET /health: status 503: no database"));
  }

  @Test
  void whatDoesNotSpeakHttpIsNotHealthy() throws Exception {
    answering("220 mail.example.org ESMTP\r\n".repeat(1000));
    assertThat(probe("HTTP", "/").output())
        .isEqualTo("GET /: no HTTP answer, but \"220 mail.example.org ESMTP\"");
  }

  @Test
  void aServerThatSaysNothingIsNotHealthyWhenTheTimeIsOver() throws Exception {
    answering("");
    timeout = Duration.newBuilder().setNanos(300_000_000);
    assertThat(probe("HTTP", "/health"))
        .isEqualTo(new TaskEvent.Probed(false, "GET /health: no answer within 300 ms"));
  }

  @Test
  void aPortThatTakesAConnectionIsHealthyAndAClosedOneIsNot() throws Exception {
    assertThat(probe("TCP").healthy()).isTrue();
    server.close();
    assertThat(probe("TCP", "80").output()).contains("tcp").contains("refused");
  }

  @Test
  void aCommandIsHealthyWhenItExitsWith0() throws Exception {
    assertThat(probe("CMD", "true").healthy()).isTrue();
    runtime.execEnds("t1", new CommandResult(2, false, "no database"));
    assertThat(probe("CMD-SHELL", "check"))
        .isEqualTo(new TaskEvent.Probed(false, "exit code 2: no database"));
    runtime.execEnds("t1", new CommandResult(137, true, "waiting"));
    assertThat(probe("CMD", "check").output()).isEqualTo("check took longer than 30 s: waiting");
  }

  @Test
  void aForbiddenCommandIsToldFromAFailedOne() throws Exception {
    runtime =
        new SimulatedRuntime() {
          @Override
          public CommandResult exec(String taskId, List<String> command, java.time.Duration limit)
              throws IOException {
            throw new CommandsForbidden("allow it");
          }
        };
    assertThat(probe("CMD", "true"))
        .isEqualTo(
            new TaskEvent.Probed(
                false, "the health check can't run: allow it, or check by HTTP or TCP", true));
  }

  @Test
  void aCheckThatThisNodeDoesNotKnowIsNeverHealthy() throws Exception {
    assertThat(probe("GRPC", "x").output()).contains("knows no health check \"GRPC\"");
    assertThat(probe("HTTP").healthy()).isFalse();
    assertThat(probe("TCP", "many").healthy()).isFalse();
  }
}
