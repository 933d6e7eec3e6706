package dev.skein.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.http.ApiConfig;
import dev.skein.manager.Bootstrap;
import dev.skein.manager.access.token.TokenService;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.control.ControlService;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.LabPulse;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The page's listener, sessions and WebSocket before the managers' own services.
@Timeout(120)
class DashboardTest {
  private static final InstantSource CLOCK = InstantSource.system();

  private final InMemoryStore store = new InMemoryStore();
  private final EventLog events = new EventLog(store, CLOCK);
  private final FakeNode node = new FakeNode();
  private final FakeMonitor monitor = new FakeMonitor();
  private final HttpClient browser = HttpClient.newHttpClient();
  private Server leader;
  private ManagedChannel channel;
  private ApiServer api;
  private Path socket;
  private URI link;
  private String origin;
  private volatile boolean isLeaderAway;

  private record Session(String cookie, String key) {}

  @BeforeEach
  void start(@TempDir Path directory) throws Exception {
    var random = new SecureRandom();
    var mutations =
        new MutationExecutor(store, new Admission(List::of, random), CLOCK, Runnable::run);
    var control =
        new ControlService(
            store,
            mutations,
            List::of,
            _ -> CompletableFuture.allOf(),
            events,
            (_, observer) -> observer.onError(Status.UNIMPLEMENTED.asException()),
            new ClusterStats(CLOCK),
            new ProblemTracker(store, Map::of, List::of, CLOCK, System::nanoTime),
            new VolumeQueries(
                (_, _) -> CompletableFuture.completedFuture(false), new IdSource(new Random(1))),
            new IdSource(new Random(3)),
            CLOCK,
            Thread::startVirtualThread);
    leader =
        InProcessServerBuilder.forName(directory.toString())
            .addService(control)
            .addService(new TokenService(store, mutations, random, CLOCK))
            .intercept(CallerInterceptor.forLocalCalls(FakeNode.ID).resolving(store, CLOCK))
            .intercept(
                new ServerInterceptor() {
                  @Override
                  public <Q, A> ServerCall.Listener<Q> interceptCall(
                      ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
                    if (!isLeaderAway) {
                      return next.startCall(call, headers);
                    }
                    call.close(Status.UNAVAILABLE, new Metadata());
                    return new ServerCall.Listener<>() {};
                  }
                })
            .build()
            .start();
    channel = InProcessChannelBuilder.forName(directory.toString()).build();
    var cluster = Cluster.newBuilder().setId("clusterxxxxxxxxxxxxxxxxxx").build();
    var manager =
        Node.newBuilder()
            .setId(FakeNode.ID)
            .setSpec(NodeSpec.newBuilder().setRole(NodeRole.NODE_ROLE_MANAGER))
            .setDescription(node.description())
            .build();
    var now = Instant.now();
    store.commit(
        Bootstrap.create(cluster, RootAuthority.create(now, random), manager, now, random));
    node.becomeManager();
    node.store = store;
    socket = directory.resolve("x.sock");
    var config =
        ApiConfig.of(socket, directory, "0.1.0")
            .withDashboard(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    api = new ApiServer(config, channel, node, monitor, ApiFixture.COMPOSE, CLOCK, random);
    link = link("");
    origin = "http://" + link.getAuthority();
  }

  @AfterEach
  void stop() throws IOException {
    browser.shutdownNow();
    api.close();
    channel.shutdownNow();
    leader.shutdownNow();
    events.close();
  }

  @Test
  void filesComeCompressedOnlyWhenAskedAndAreRevalidated() throws Exception {
    var page = request("GET /", "");
    assertThat(page.headers().get("content-type")).startsWith("text/html");
    assertThat(page.headers().get("content-security-policy"))
        .contains("default-src 'none'", "frame-ancestors 'none'");

    var plain = request("GET /sample.js", "");
    assertThat(plain.body()).startsWith("// Stands for");
    var packed = request("GET /sample.js", "", "Accept-Encoding: br, gzip");
    assertThat(new GZIPInputStream(packed.bytes().newInput())).hasContent(plain.body());
    var tag = "If-None-Match: " + plain.headers().get("etag");
    assertThat(request("GET /sample.js", "", tag).status()).isEqualTo(304);
    assertThat(request("GET /absent.js", "").status()).isEqualTo(404);
    assertThat(request("GET /../dashboard/sample.js", "").status()).isEqualTo(404);
  }

  @Test
  void otherHostsAndOriginsAreRefused() throws Exception {
    for (var host : List.of("example.org", "localhost.example.org:80", "", "10.0.0.1")) {
      assertThat(request("GET /", "", "Host: " + host).status()).as(host).isEqualTo(403);
    }
    for (var host : List.of("localhost:9", "skein.localhost", "[::1]:7080")) {
      assertThat(request("GET /", "", "Host: " + host).status()).as(host).isEqualTo(200);
    }
    var login = "{\"Code\":\"" + code(link) + "\"}";
    assertThat(request("POST /skein/v1/session", login).status()).isEqualTo(403);
    assertThat(request("POST /skein/v1/session", login, "Origin: http://127.0.0.1:1").message())
        .isEqualTo("the header Origin must be " + origin);
    var cookie = logIn(link).cookie();
    assertThat(request("GET /skein/v1/live", "", "Cookie: " + cookie, "Origin: null").status())
        .isEqualTo(403);
  }

  @Test
  void aSessionNeedsItsCookieAndItsKeyAndEndsWithTheLogout() throws Exception {
    var session = logIn(link);
    assertThat(trade(code(link)).status()).isEqualTo(401);
    var cookie = "Cookie: " + session.cookie();
    var key = "X-Skein-Key: " + session.key();
    assertThat(request("GET /nodes", "", cookie, key).status()).isEqualTo(401);
    assertThat(greet(new Session(session.cookie(), "0".repeat(32))).closed.get())
        .startsWith("4401 ");
    assertThat(greet(new Session("other=1", session.key())).closed.get()).startsWith("4401 ");

    var tab = open(session);
    var logout = request("DELETE /skein/v1/session", "", cookie, key, "Origin: " + origin);
    assertThat(logout.headers().get("set-cookie")).contains("Max-Age=0");
    assertThat(tab.closed.get()).startsWith("4401 ");
  }

  @Test
  void callsHaveTheUsersRightsUntilTheseChange() throws Exception {
    asAdmin("/skein/v1/users", "{'Name':'vera','Role':'viewer'}");
    var tab = open(logIn(link("vera")));

    tab.send("{'ID':1,'Method':'POST','Path':'/configs/create','Body':{'Name':'c'}}");
    assertThat(tab.next().get("Status").getAsInt()).isEqualTo(403);
    assertThat(monitor.records.getLast().getUser()).startsWith("user=vera ");

    var version = asAdmin("/skein/v1/users/vera", "").getAsJsonObject("Version").get("Index");
    asAdmin("/skein/v1/users/vera/update?version=" + version, "{'Name':'vera','Role':'admin'}");
    assertThat(tab.closed.get()).startsWith("1012 ");
  }

  @Test
  void aWatchSendsWhatHasChangedAndOutlivesFailures() throws Exception {
    var session = logIn(link);
    var tabs = List.of(open(session), open(session));
    for (var tab : tabs) {
      tab.send("{'ID':7,'Method':'GET','Path':'/skein/v1/users/vera','Watch':true}");
      assertThat(tab.next().get("Status").getAsInt()).isEqualTo(404);
    }
    asAdmin("/skein/v1/users", "{'Name':'vera','Role':'viewer'}");
    var user = asAdmin("/skein/v1/users/vera", "");
    for (var tab : tabs) {
      tab.expect("{'ID':7,'Status':200,'Body':" + user + "}");
    }
    tabs.getFirst().send("{'ID':7,'Cancel':true}");
    var version = user.getAsJsonObject("Version").get("Index");
    asAdmin("/skein/v1/users/vera/update?version=" + version, "{'Name':'vera','Role':'admin'}");
    assertThat(tabs.getLast().next().getAsJsonObject("Changed").keySet())
        .contains("Spec", "Version")
        .doesNotContain("ID", "CreatedAt");
    assertThat(tabs.getLast().heartbeat.get()).isTrue();
  }

  @Test
  void withoutALeaderOnlyAdminsAreServedAndOnlyWithWhatTheManagerKnows() throws Exception {
    asAdmin("/skein/v1/users", "{'Name':'vera','Role':'viewer'}");
    var viewer = logIn(link("vera"));
    var admin = logIn(link);
    var revoked = logIn(link(""));
    assertThat(withKey("DELETE", revoked).status()).isEqualTo(200);
    leader.shutdownNow();
    assertThat(greet(admin).closed.get()).startsWith("1013 ");
    monitor.readiness = List.of(new DaemonMonitor.Check("raft", "no leader"));
    assertThat(greet(admin).closed.get()).startsWith("1013 no leader");

    monitor.pulse = LabPulse.newBuilder().setManager(true).build();
    assertThat(greet(revoked).closed.get()).startsWith("1013 ");
    assertThat(greet(viewer).closed.get()).startsWith("1013 ");
    assertThat(greet(new Session(admin.cookie(), viewer.key())).closed.get()).startsWith("1013 ");
    var tab = open(admin);
    for (var path : List.of("/version", "/skein/v1/lab/../audit", "/skein/v1/labs")) {
      refused(tab, "'Method':'GET','Path':'" + path + "'", 503, "lost the leader");
    }
    refused(tab, "'Method':'POST','Path':'/skein/v1/dashboard/link'", 503, "lost the leader");
    var known = tab.send("{'ID':2,'Method':'GET','Path':'/skein/v1/views/last-known'}").next();
    assertThat(known.getAsJsonObject("Body").get("NodeCount").getAsInt()).isEqualTo(3);
    var answer = tab.send("{'ID':2,'Method':'GET','Path':'/skein/v1/lab/pulse'}").next();
    assertThat(answer.get("Status").getAsInt()).isEqualTo(200);

    monitor.pulse = monitor.pulse.toBuilder().setHearsLeader(true).build();
    assertThat(tab.closed.get()).startsWith("1012 ");
  }

  @Test
  void withoutALeaderTheSocketGetsALinkWhoseSessionIsTradedOnceWhenTheLeaderReturns()
      throws Exception {
    monitor.pulse = LabPulse.newBuilder().setManager(true).build();
    var index = store.state().index();
    var local = link("");
    var session = logIn(local);
    assertThat(store.state().index()).isEqualTo(index);
    assertThat(trade(code(local)).status()).isEqualTo(401);
    var tab = greet(session);
    assertThat(tab.next().get("Leaderless").getAsBoolean()).isTrue();
    refused(tab, "'Method':'POST','Path':'/configs/create'", 503, "lost the leader");
    assertThat(withKey("POST", session).status()).isEqualTo(503);
    var ended = logIn(link(""));
    assertThat(withKey("DELETE", ended).status()).isEqualTo(200);

    monitor.pulse = monitor.pulse.toBuilder().setHearsLeader(true).build();
    assertThat(tab.closed.get()).startsWith("1012 ");
    assertThat(greet(session).closed.get()).startsWith("4426 ");
    // A leader that has only just been elected may fail the trade.
    isLeaderAway = true;
    assertThat(withKey("POST", session).status()).isEqualTo(503);
    isLeaderAway = false;
    var stored = session(withKey("POST", session));
    assertThat(greet(stored).next().get("Leaderless").getAsBoolean()).isFalse();
    for (var other : List.of(session, ended, stored)) {
      assertThat(withKey("POST", other).status()).isEqualTo(401);
    }
  }

  @Test
  void aWatchIsInTheAuditLogOnce() throws Exception {
    var tab = open(logIn(link));
    var before = monitor.records.size();
    tab.send("{'ID':1,'Method':'GET','Path':'/swarm','Watch':true}");
    var swarm = tab.next().getAsJsonObject("Body");
    var recorded = monitor.records.size() - before;

    var version = swarm.getAsJsonObject("Version").get("Index");
    asAdmin("/swarm/update?rotateWorkerToken=1&version=" + version, swarm.get("Spec").toString());
    assertThat(tab.next().getAsJsonObject("Changed").keySet()).contains("JoinTokens");
    assertThat(recorded).isEqualTo(1);
    assertThat(monitor.records).hasSize(before + 2);
  }

  @Test
  void aStreamCarriesBytesUntilItIsCancelled() throws Exception {
    var tab = open(logIn(link));
    tab.send("{'ID':1,'Method':'GET','Path':'/events?since=1'}").expect("{'ID':1,'Status':200}");
    asAdmin("/configs/create", "{'Name':'greeting','Data':'aGk='}");
    var text = "";
    while (!text.contains("greeting")) {
      text = new String(Base64.getDecoder().decode(tab.next().get("Data").getAsString()), UTF_8);
    }
    tab.send("{'ID':1,'Cancel':true}").send("{'ID':1,'Method':'GET','Path':'/_ping'}");
    tab.expect("{'ID':1,'Status':200,'Body':'OK','End':true}");
  }

  @Test
  void badMessagesGetAnErrorThatNamesTheCause() throws Exception {
    var session = logIn(link);
    var tab = open(session);
    refused(tab, "'Path':'/info'", 400, "Method must be a string");
    refused(tab, "'Method':'POST','Path':'/x','Watch':true", 400, "only GET can be watched");
    refused(tab, "'Method':'GET','Path':'/info','EverySeconds':0.5", 400, "EverySeconds must");
    refused(tab, "'Method':'GET','Path':'/skein/v1/live'", 404, "page not found");
    refused(tab, "'Method':'GET','Path':'/events','Watch':true", 400, "a stream can't be watched");

    assertThat(open(session).send("[").closed.get()).startsWith("1008 invalid JSON");
    assertThat(open(session).send("{'ID':'a'}").closed.get()).startsWith("1008 ID must be");
    assertThat(open(session).send(" ".repeat(300_000)).closed.get()).startsWith("1009 ");
  }

  @Test
  void aTabHasALimitOfWatchesAndOfStreams() throws Exception {
    var tab = open(logIn(link));
    for (var id = 10; id < 42; id++) {
      tab.send("{'ID':" + id + ",'Method':'GET','Path':'/_ping','Watch':true}").next();
    }
    refused(tab, "'Method':'GET','Path':'/_ping','Watch':true", 429, "32 watches");
    for (var id = 100; id < 164; id++) {
      tab.send("{'ID':" + id + ",'Method':'GET','Path':'/events'}").next();
    }
    refused(tab, "'Method':'GET','Path':'/_ping'", 429, "64 calls and streams");
  }

  private static void refused(BrowserTab tab, String members, int status, String cause)
      throws InterruptedException {
    var answer = tab.send("{'ID':1," + members + "}").next();
    assertThat(answer.get("Status").getAsInt()).isEqualTo(status);
    assertThat(answer.getAsJsonObject("Body").get("message").getAsString()).contains(cause);
  }

  /// A GET without a body, else a POST.
  private JsonObject asAdmin(String path, String body) throws IOException {
    try (var client = HttpClientSocket.unix(socket)) {
      var answer = client.request(body.isEmpty() ? "GET" : "POST", path, body.replace('\'', '"'));
      assertThat(answer.status()).as(answer.body()).isLessThan(300);
      return answer.body().isEmpty() ? new JsonObject() : answer.json().getAsJsonObject();
    }
  }

  private URI link(String user) throws IOException {
    return URI.create(
        asAdmin("/skein/v1/dashboard/link?user=" + user, "{}").get("URL").getAsString());
  }

  private static String code(URI link) {
    return link.getFragment().substring("code=".length());
  }

  private HttpClientSocket.Answer trade(String code) throws IOException {
    return request("POST /skein/v1/session", "{\"Code\":\"" + code + "\"}", "Origin: " + origin);
  }

  private Session logIn(URI with) throws IOException {
    return session(trade(code(with)));
  }

  private HttpClientSocket.Answer withKey(String method, Session session) throws IOException {
    var cookie = "Cookie: " + session.cookie();
    var key = "X-Skein-Key: " + session.key();
    return request(method + " /skein/v1/session", "", cookie, key, "Origin: " + origin);
  }

  private static Session session(HttpClientSocket.Answer answer) {
    var cookie = answer.headers().getOrDefault("set-cookie", answer.body());
    assertThat(cookie).contains("HttpOnly", "SameSite=Strict");
    return new Session(
        cookie.split(";", 2)[0], answer.json().getAsJsonObject().get("Key").getAsString());
  }

  private BrowserTab greet(Session session) {
    return new BrowserTab(browser, origin, session.cookie())
        .send("{'Key':'" + session.key() + "'}");
  }

  private BrowserTab open(Session session) throws InterruptedException {
    var tab = greet(session);
    assertThat(tab.next().get("Node").getAsString()).isEqualTo("m1");
    return tab;
  }

  private HttpClientSocket.Answer request(String line, String body, String... headers)
      throws IOException {
    var head = new StringBuilder(line + " HTTP/1.1\r\nContent-Length: " + body.length() + "\r\n");
    List.of(headers).forEach(header -> head.append(header).append("\r\n"));
    if (head.indexOf("Host:") < 0) {
      head.append("Host: ").append(link.getAuthority()).append("\r\n");
    }
    try (var client = HttpClientSocket.of(new Socket(link.getHost(), link.getPort()))) {
      client.send(head + "\r\n" + body);
      return client.read();
    }
  }
}
