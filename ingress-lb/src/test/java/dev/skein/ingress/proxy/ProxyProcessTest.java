package dev.skein.ingress.proxy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import dev.skein.host.cgroup.ContainmentDetector;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.ingress.Await;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.process.OutdatedProxy;
import dev.skein.ingress.process.ProxyCommand;
import dev.skein.ingress.process.ProxyDirectory;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.RoutingUpdate;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The mesh with real processes of the HTTP proxy. Each mesh stands for one daemon.
@Timeout(180)
@Tag("programs")
class ProxyProcessTest {
  private static final InetAddress HERE = InetAddress.getLoopbackAddress();
  private static final String HOST = "shop.localhost";

  /// Only its owner may enter it, like /root.
  @TempDir static Path program;

  private static String classPath = "";

  @TempDir Path node;
  private final int httpPort = FreePort.find();
  private final int httpsPort = FreePort.find();
  private final int published = FreePort.find();
  private final Set<String> drained = ConcurrentHashMap.newKeySet();
  private final Set<String> waiting = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Void> slowBegun = new CompletableFuture<>();
  private final CompletableFuture<Void> slowMayEnd = new CompletableFuture<>();
  private final List<ProxyMesh> meshes = new ArrayList<>();
  private ProxyDirectory directory;
  private HttpServer replica;

  /// Without root, a proxy could not load classes from a directory that only root may read.
  @BeforeAll
  static void packProgram() throws Exception {
    var jars = new ArrayList<String>();
    for (var type :
        List.of(ProxyMesh.class, Libc.class, LatencyHistogram.class, MeshService.class)) {
      var classes = Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
      if (Files.isDirectory(classes)) {
        jars.add(program.resolve(type.getSimpleName() + ".jar").toString());
        var words = new String[] {"-c0f", jars.getLast(), "-C", classes.toString(), "."};
        assertThat(ToolProvider.findFirst("jar").orElseThrow().run(System.out, System.err, words))
            .isZero();
      }
    }
    Stream.of(System.getProperty("java.class.path").split(":"))
        .filter(entry -> entry.endsWith(".jar"))
        .forEach(jars::add);
    classPath = String.join(":", jars);
    Programs.run(
        "openssl",
        List.of(
            "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=%s -addext subjectAltName=DNS:%1$s -keyout %2$s/key -out %2$s/chain"
                .formatted(HOST, program)
                .split(" ")),
        "");
  }

  @BeforeEach
  void startReplica() throws IOException {
    // Too long for the address of a socket.
    var files = node.resolve("long".repeat(30));
    directory = new ProxyDirectory(files, Files.createDirectory(node.resolve("journal")));
    replica = HttpServer.create(new InetSocketAddress(HERE, 0), 0);
    replica.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
    replica.createContext(
        "/",
        exchange -> {
          if (exchange.getRequestURI().getPath().equals("/slow")) {
            slowBegun.complete(null);
            slowMayEnd.join();
          }
          var way = exchange.getRequestHeaders().containsKey("X-Forwarded-For") ? "http" : "tcp";
          exchange.sendResponseHeaders(200, way.length());
          exchange.getResponseBody().write(way.getBytes(UTF_8));
          exchange.close();
        });
    replica.start();
  }

  @AfterEach
  void endAll() throws IOException {
    slowMayEnd.complete(null);
    meshes.forEach(ProxyMesh::close);
    directory.endAll();
    replica.stop(0);
    assertThat(proxies()).isEmpty();
    ContainmentDetector.sweep();
  }

  @Test
  void aProxyWithoutRootServesWhileThereIsARoute() throws Exception {
    var mesh = daemon("-Xlog:class+load:file=" + node.resolve("classes"));
    mesh.route(routing()).get();
    assertThat(mesh.apply(EndpointTable.EMPTY).listening()).isEmpty();
    assertThat(mesh.isRoutePort(httpsPort)).isTrue();
    assertThat(directory.path()).doesNotExist();

    serve(mesh, service());
    assertThat(https()).isEqualTo("http");
    assertThat(mesh.stats().ports()).isEmpty();
    long pid = proxies().getFirst();
    try (var threads = Files.list(Path.of("/proc/" + pid + "/task"))) {
      for (var thread : threads.toList()) {
        var status = ProcFs.fields(pid, "task/" + thread.getFileName() + "/status");
        if (!status.isEmpty()) {
          assertThat(status.get("Uid").split("\t")).doesNotContain("0");
          assertThat(status)
              .containsEntry("CapPrm", "0".repeat(16))
              .containsEntry("NoNewPrivs", "1");
        }
      }
    }
    assertThat(ProcFs.fields(pid, "status")).containsEntry("Name", "skein-proxy");
    // The files of a process that is not dumpable belong to root.
    assertThat(Files.getAttribute(Path.of("/proc/" + pid + "/environ"), "unix:uid")).isEqualTo(0);
    assertThat(ProcFs.variable(pid, "PATH")).isEmpty();
    Await.until(
        "the access log has a line",
        () -> directory.path().resolve("log/access.log").toFile().length() > 0);
    assertThat(directory.requestLog().serviceIds()).hasSize(1);
    var segment = directory.requestLog().segments(directory.requestLog().serviceIds().getFirst());
    assertThat(segment.getFirst().path()).content().contains("\"request_id\":\"");

    assertThat(requests(mesh)).isEqualTo(1);
    // The messages' descriptors would take a tenth of its memory.
    assertThat(Files.readAllLines(node.resolve("classes")))
        .anyMatch(line -> line.contains(".HttpCounters "))
        .noneMatch(line -> line.contains(".DescriptorProtos"));

    var slow = slowRequest();
    mesh.apply(EndpointTable.EMPTY);
    slowMayEnd.complete(null);
    assertThat(slow.get()).endsWith("http");
    Await.until("the proxy ends", () -> proxies().isEmpty());
    assertThatThrownBy(() -> new Socket(HERE, httpPort)).isInstanceOf(ConnectException.class);
  }

  @Test
  void adoptionAndHandoverLoseNoRequest() throws Exception {
    var first = daemon("");
    first.route(routing()).get();
    serve(first, service());
    var original = proxies();
    var stop = new AtomicBoolean();
    var answered = new AtomicInteger();
    var load =
        CompletableFuture.runAsync(
            () -> {
              while (!stop.get()) {
                assertThat(get(httpPort, "/")).startsWith("HTTP/1.1 200");
                answered.incrementAndGet();
              }
            },
            Thread.ofVirtual()::start);
    Runnable awaitLoad =
        () -> {
          int goal = answered.get() + 20;
          Await.until("requests are answered", () -> load.isDone() || answered.get() > goal);
        };
    first.close();
    awaitLoad.run();

    // A daemon without the keys leaves the proxy its own.
    var second = daemon("");
    serve(second, service());
    assertThat(https()).isEqualTo("http");
    second.route(routing()).get();
    assertThat(second.status().listening()).hasSize(2);
    assertThat(proxies()).isEqualTo(original);
    var slow = slowRequest();
    second.close();

    var upgraded = daemon("-Danother=build");
    upgraded.route(routing()).get();
    serve(upgraded, service());
    Await.until("a second proxy runs", () -> proxies().size() == 2);
    // The old proxy goes on accepting until it is retired, and it has the slow request.
    var next = service();
    next.addEndpoints(next.getEndpoints(0).toBuilder().setTaskId("next"));
    next.getEndpointsBuilder(0).setDraining(true);
    next.addEndpointsBuilder().setTaskId("idle").setDraining(true);
    serve(upgraded, next);
    Await.until("a task without requests is let go", () -> drained.contains("idle"));
    awaitLoad.run();
    assertThat(drained).doesNotContain("task");
    long counted = requests(upgraded);
    slowMayEnd.complete(null);
    assertThat(slow.get()).endsWith("http");
    Await.until("the task is let go", () -> drained.contains("task"));
    Await.until("the old proxy ends", () -> !proxies().containsAll(original));
    awaitLoad.run();
    stop.set(true);
    load.get();
    assertThat(https()).isEqualTo("http");
    assertThat(requests(upgraded)).isGreaterThan(counted);
    upgraded.leave();
    assertThat(proxies()).isEmpty();
  }

  @Test
  void aPortSurvivesACrashAndChangesBetweenTcpAndHttp() throws Exception {
    var mesh = daemon("");
    var plain = service().clearRoutes();
    plain.addPortsBuilder().setPublishedPort(published).setTargetPort(80);
    var http = plain.clone();
    http.getPortsBuilder(0).getOptionsBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP);
    serve(mesh, plain);
    assertThat(get(published, "/")).endsWith("tcp");
    serve(mesh, http);
    assertThat(get(published, "/")).endsWith("http");
    assertThat(mesh.stats().ports().getFirst().total()).isEqualTo(2);

    var crashed = directory.processes().getFirst();
    Signals.send(crashed, Signal.KILL);
    Await.until("the proxy is dead", () -> !ProcFs.alive(crashed));
    assertThat(get(published, "/")).endsWith("http");
    assertThat(mesh.status().complete()).isTrue();
    assertThat(mesh.stats().ports().getFirst().total()).isEqualTo(3);

    serve(mesh, http.clone().clearEndpoints());
    var held = CompletableFuture.supplyAsync(() -> get(published, "/"), Thread.ofVirtual()::start);
    Await.until("the service is woken", () -> waiting.contains("web"));
    serve(mesh, http);
    assertThat(held.get()).endsWith("http");

    serve(mesh, plain);
    // Until it has read its order, the proxy accepts too.
    assertThat(get(published, "/")).contains(" 200 ");
    Await.until("the proxy ends", () -> proxies().isEmpty());
    assertThat(get(published, "/")).endsWith("tcp");
  }

  @Test
  void aProxyThatFallsBehindIsReportedAndGetsTheWholeTableLater() throws Exception {
    var mesh = daemon("");
    mesh.route(routing()).get();
    serve(mesh, service());
    assertThat(mesh.proxyOutage()).isEmpty();
    var proxy = directory.processes().getFirst();
    Signals.send(proxy, Signal.STOP);
    for (int i = 0; i < 1_000; i++) {
      var changed = service();
      changed.getRoutesBuilder(0).setHost("other%d.localhost".formatted(i));
      mesh.apply(table(changed));
    }
    var last = service();
    last.getRoutesBuilder(0).setAllowHttp(false);
    mesh.apply(table(last));
    var served = mesh.route(RoutingUpdate.getDefaultInstance());
    Await.until("the silence is reported", () -> mesh.proxyOutage().isPresent());
    assertThat(mesh.proxyOutage().orElseThrow().getReason()).contains("does not answer");
    assertThat(served).isNotDone();

    Signals.send(proxy, Signal.CONT);
    served.get(60, TimeUnit.SECONDS);
    assertThat(get(httpPort, "/")).contains("https://" + HOST);
    assertThat(mesh.proxyOutage()).isEmpty();
    assertThat(directory.processes()).containsExactly(proxy);
  }

  @Test
  void aProxyThatHasNoSocketYetIsEndedToo() throws Exception {
    var pause = "-XX:+UnlockDiagnosticVMOptions -XX:+PauseAtStartup -XX:PauseAtStartupFile=";
    var mesh = daemon(pause + node.resolve("paused"));
    var _ = mesh.route(routing());
    mesh.apply(table(service()));
    Await.until("its JVM waits", () -> Files.exists(node.resolve("paused")));
    assertThat(proxies()).isEmpty();
    var starting = directory.withStarting();
    assertThat(starting).hasSize(1);
    assertThat(mesh.proxyOutage().orElseThrow().getReason()).contains("still starting");

    directory.endAll();
    assertThat(ProcFs.alive(starting.getFirst())).isFalse();
  }

  @Test
  void aSlowStartNamesTheEndOfTheProxyBeforeIt() throws Exception {
    var pause = "-XX:+UnlockDiagnosticVMOptions -XX:+PauseAtStartup -XX:PauseAtStartupFile=";
    var mesh = daemon(pause + node.resolve("paused"));
    var _ = mesh.route(routing());
    mesh.apply(table(service()));
    Await.until("its JVM waits", () -> Files.exists(node.resolve("paused")));
    assertThat(mesh.proxyOutage().orElseThrow().getReason()).endsWith("still starting");

    Signals.send(directory.withStarting().getFirst(), Signal.KILL);
    Await.until(
        "the reason names the end",
        () -> mesh.proxyOutage().orElseThrow().getReason().contains("before it has ended: "));
  }

  @Test
  void portsThatCannotBeServedAreReported() throws Exception {
    try (var _ = new ServerSocket(httpPort, 1, HERE)) {
      var mesh = daemon("-XX:+NoSuchOption");
      var _ = mesh.route(routing());
      mesh.apply(table(service()));
      Await.until("the crashes are reported", () -> mesh.status().failed().size() == 2);
      assertThat(mesh.status().failed().values())
          .anyMatch(why -> why.contains("skein swarm update --http-port"))
          .anyMatch(why -> why.contains("keeps ending") && why.contains("NoSuchOption"));
      assertThat(mesh.proxyOutage().orElseThrow().getReason()).contains("NoSuchOption");
    }
  }

  @Test
  void aProxyGivesWayToADaemonThatDoesNotAdoptIt() throws Exception {
    var mesh = daemon("");
    mesh.route(routing()).get();
    serve(mesh, service());
    mesh.close();
    var written = directory.journal().resolve("mesh").toFile();
    Await.until(
        "the proxy ends", () -> (written.mkdir() || written.delete()) && proxies().isEmpty());
  }

  @Test
  void anAdoptedProxyThatWouldIgnoreAccessControlIsReplaced() throws Exception {
    var outdated = OutdatedProxy.start(directory, httpPort);
    Await.until("the outdated proxy listens", () -> proxies().contains(outdated.pid()));

    var mesh = daemon("");
    mesh.route(routing()).get();
    serve(mesh, service());

    assertThat(outdated.waitFor(60, TimeUnit.SECONDS)).isTrue();
    assertThat(get(httpPort, "/")).startsWith("HTTP/1.1 200");
    assertThat(proxies()).hasSize(1);
  }

  private ProxyMesh daemon(String javaOptions) {
    var command =
        new ProxyCommand(directory, HERE, classPath, "-XX:TieredStopAtLevel=1 " + javaOptions);
    var mesh = new ProxyMesh(MeshConfig.defaults(HERE), System::nanoTime, command);
    mesh.onDrained(drained::add);
    mesh.onWaiting(waiting::add);
    meshes.add(mesh);
    return mesh;
  }

  private RoutingUpdate routing() throws IOException {
    var update = RoutingUpdate.newBuilder().setComplete(true);
    update.getConfigBuilder().setHttpPort(httpPort).setHttpsPort(httpsPort);
    update
        .addCertificatesBuilder()
        .setName(HOST)
        .setChain(Files.readString(program.resolve("chain")))
        .setKey(Files.readString(program.resolve("key")));
    return update.build();
  }

  private MeshService.Builder service() {
    var service = MeshService.newBuilder().setServiceId("web");
    service.getHoldTimeBuilder().setSeconds(60);
    service
        .addRoutesBuilder()
        .setHost(HOST)
        .setTargetPort(80)
        .setAllowHttp(true)
        .setAccessLog(true);
    service
        .addEndpointsBuilder()
        .setTaskId("task")
        .setAddr(HERE.getHostAddress())
        .addPortsBuilder()
        .setTargetPort(80)
        .setPublishedPort(replica.getAddress().getPort());
    return service;
  }

  private static EndpointTable table(MeshService.Builder builder) {
    var service = builder.build();
    var ports =
        service.getPortsList().stream()
            .map(port ->
                new PublishedPort(
                        "web",
                        port.getPublishedPort(),
                        Protocol.PROTOCOL_TCP,
                        Endpoint.behind(service, port))
                    .withOptions(port.getOptions()))
            .toList();
    boolean http = service.getRoutesCount() > 0 || ports.getFirst().isHttp();
    return new EndpointTable(ports, http ? List.of(service) : List.of());
  }

  private static void serve(ProxyMesh mesh, MeshService.Builder service) throws Exception {
    assertThat(mesh.apply(table(service)).failed()).isEmpty();
    mesh.route(RoutingUpdate.getDefaultInstance()).get(60, TimeUnit.SECONDS);
  }

  private static long requests(ProxyMesh mesh) {
    return mesh.httpStats().getCountersList().stream().mapToLong(HttpCounters::getRequests).sum();
  }

  private List<Long> proxies() {
    try {
      return directory.processes().stream().map(each -> each.pid()).toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private CompletableFuture<String> slowRequest() throws Exception {
    var slow =
        CompletableFuture.supplyAsync(() -> get(httpPort, "/slow"), Thread.ofVirtual()::start);
    slowBegun.get(60, TimeUnit.SECONDS);
    return slow;
  }

  private static String get(int port, String path) {
    try (var socket = new Socket(HERE, port)) {
      socket.setSoTimeout(60_000);
      var request =
          "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n".formatted(path, HOST);
      socket.getOutputStream().write(request.getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private String https() throws IOException {
    var command =
        "curl -sS --noproxy * --cacert %s/chain --resolve %s:%d:127.0.0.1 https://%2$s:%3$d/"
            .formatted(program, HOST, httpsPort);
    return Programs.run("curl", List.of(command.split(" ")), "");
  }
}
