package dev.skein.ingress.kernel;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.ingress.Await;
import dev.skein.ingress.Endpoint;
import dev.skein.ingress.MeshStatus;
import dev.skein.ingress.balance.SourceIpAffinity;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.ProxyProtocol;
import dev.skein.proto.v1.SessionAffinity;
import dev.skein.proto.v1.TrafficPolicy;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// What the proxy and the kernel do alike, between network namespaces. Needs root.
@ParameterizedClass(name = "kernel={0}")
@ValueSource(booleans = {true, false})
@Tag("root")
@EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
class BothMeshesTest {
  @Parameter boolean kernel;
  private KernelTestbed site;
  private Endpoint near;
  private Endpoint far;

  @BeforeEach
  void build(@TempDir Path directory) throws IOException {
    site = new KernelTestbed(directory, kernel);
    near = site.first.task("near");
    far = site.second.task("far");
    site.publish(near, far);
  }

  @AfterEach
  void remove() throws IOException {
    site.close();
  }

  @Test
  void aDrainEndsWithTheLastConnectionWhoseBytesAreCounted() throws Exception {
    site.apply(far);
    try (var client = site.first.connect()) {
      assertThat(client.line()).startsWith("far");
      site.apply(near, far.draining());
      assertThat(site.first.ask()).startsWith("near");
      var text = "x".repeat(1_000_000);
      var echo =
          KernelTestbed.background(() -> client.socket.getInputStream().readNBytes(text.length()));
      client.send(text);
      assertThat(echo.get()).isEqualTo(text.getBytes(US_ASCII));
      Await.until(
          "the traffic is counted",
          () -> {
            var stats = site.first.stats();
            return stats.open() == 1
                && stats.total() == 2
                && Math.min(stats.bytesToClients(), stats.bytesFromClients()) >= text.length();
          });
      Await.until("the idle node lets go", () -> site.second.drained.contains("far"));
      assertThat(site.first.drained).isEmpty();
    }
    Await.until("the drain ends", () -> site.first.drained.contains("far"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anIdleClientSurvivesACutAndIsResetWhenItsReplicaIsGivenUp(boolean hasOther)
      throws IOException {
    site.apply(far);
    try (var client = site.first.connect()) {
      assertThat(client.line()).isEqualTo("far " + (kernel ? KernelTestbed.CLIENT : "10.9.0.1"));
      var lost = new Endpoint("far", far.host(), far.port(), Endpoint.State.LOST, far.inside());
      // The end of an idle task's drain shows that a sweep has run.
      var idle = new Endpoint("idle", far.host(), 9, Endpoint.State.DRAINING, far.inside());
      site.outside.ip(List.of("link set n2 nomaster"));
      site.apply(near, lost, idle);
      Await.until("a sweep", () -> site.first.drained.contains("idle"));
      assertThat(site.first.ask()).startsWith("near");
      site.outside.ip(List.of("link set n2 master switch"));
      client.send("still here\n");
      assertThat(client.line()).isEqualTo("still here");
      assertThat(site.second.drained).doesNotContain("far");

      site.outside.ip(List.of("link set n2 nomaster"));
      site.apply(hasOther ? new Endpoint[] {near} : new Endpoint[0]);
      assertThatThrownBy(client::line).hasMessageContaining("reset");
    }
  }

  @Test
  void replicasAreReplacedUnderLoadWithoutAFailedRequest() throws Exception {
    var stop = new AtomicBoolean();
    var answers = new AtomicInteger();
    var loads =
        Stream.of(site.first, site.second)
            .map(node ->
                KernelTestbed.background(() -> {
                  while (!stop.get()) {
                    assertThat(node.ask()).matches("(near|far) .*");
                    answers.incrementAndGet();
                  }
                  return node;
                }))
            .toList();
    try {
      for (var old : List.of(near, far)) {
        var next = old.equals(near) ? far : near;
        site.apply(next, old.draining());
        Await.until(
            "both let go",
            () ->
                site.first.drained.contains(old.taskId())
                    && site.second.drained.contains(old.taskId()));
        site.apply(next);
        int before = answers.get();
        Await.until(
            "answers go on", () -> answers.get() > before + 50 || loads.getFirst().isDone());
      }
    } finally {
      stop.set(true);
    }
    for (var load : loads) {
      load.get();
    }
  }

  @Test
  void aNodesDeathUnderLoadFailsNoConnectionThatBeginsAfterIt() throws Exception {
    site.apply(near);
    try (var kept = site.first.connect();
        var load = new Load()) {
      assertThat(kept.line()).startsWith("near");
      site.apply(near, far);
      load.await(load.before, 50);
      site.second.run("ip", "link", "set", "eth0", "down");
      load.dead.set(true);
      // More than the clients could get before each has met the dead replica.
      load.await(load.after, 3 * Load.CLIENTS);
      site.first.mesh.apply(KernelTestbed.table(PortOptions.getDefaultInstance(), near));
      load.await(load.after, 50);
      kept.send("still here\n");
      assertThat(kept.line()).isEqualTo("still here");
    }
  }

  /// Clients of the first node, each of which connects again as soon as it has an answer.
  private final class Load implements AutoCloseable {
    static final int CLIENTS = 4;

    final AtomicBoolean dead = new AtomicBoolean();
    final AtomicInteger before = new AtomicInteger();
    final AtomicInteger after = new AtomicInteger();
    private final AtomicBoolean stop = new AtomicBoolean();
    private final List<Future<Boolean>> clients =
        Stream.generate(() -> KernelTestbed.background(this::run)).limit(CLIENTS).toList();

    private boolean run() throws IOException {
      while (!dead.get() && !stop.get()) {
        try (var client = site.first.connect()) {
          client.socket.setSoTimeout(1_000);
          assertThat(client.line()).matches("(near|far) .*");
          before.incrementAndGet();
        } catch (IOException e) {
          // The answer may have died with the node.
        }
      }
      while (!stop.get()) {
        assertThat(site.first.ask()).startsWith("near");
        after.incrementAndGet();
      }
      return true;
    }

    void await(AtomicInteger answers, int more) {
      int wanted = answers.get() + more;
      Await.until(
          "answers go on",
          () -> answers.get() >= wanted || clients.stream().anyMatch(Future::isDone));
    }

    @Override
    public void close() {
      stop.set(true);
      clients.forEach(client -> assertThat(client).succeedsWithin(90, TimeUnit.SECONDS));
    }
  }

  @Test
  void eachOfAThousandChangesHoldsForTheNextClient() throws IOException {
    for (int i = 0; i < 1_000; i++) {
      var ready = i % 2 == 0 ? near : far;
      site.first.mesh.apply(
          KernelTestbed.table(
              PortOptions.getDefaultInstance(), ready, (i % 2 == 0 ? far : near).draining()));
      assertThat(site.first.ask()).startsWith(ready.taskId());
    }
  }

  @Test
  void aConnectionStaysAtTheOldAddressOfAMigratedTaskAndHoldsUpItsDrain() throws IOException {
    site.apply(far);
    var moved = new Endpoint("far", near.host(), near.port(), near.state(), near.inside());
    try (var socket = site.outside.call(() -> new Socket(site.first.address, KernelTestbed.PORT))) {
      socket.setSoTimeout(60_000);
      var answers = new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));
      assertThat(answers.readLine()).startsWith("far");
      site.apply(moved);
      assertThat(site.first.ask()).startsWith("near");

      // The end of an idle task's drain shows that a sweep has run.
      var idle = new Endpoint("idle", far.host(), 9, Endpoint.State.DRAINING, far.inside());
      site.apply(moved.draining(), idle);
      Await.until("a sweep", () -> site.first.drained.contains("idle"));
      socket.getOutputStream().write("still there\n".getBytes(US_ASCII));
      assertThat(answers.readLine()).isEqualTo("still there");
      assertThat(site.first.drained).doesNotContain("far");
    }
    Await.until("the drain ends", () -> site.first.drained.contains("far"));
  }

  @Test
  void aUdpClientLeavesARemovedReplicaAndItsSilenceEndsADrain() throws IOException {
    try (var socket = site.outside.call(() -> new DatagramSocket(0))) {
      socket.connect(site.first.address, KernelTestbed.PORT);
      socket.setSoTimeout(1_000);
      site.apply(far);
      Await.until(
          "an answer",
          () -> ask(socket).equals("far " + (kernel ? KernelTestbed.CLIENT : "10.9.0.1")));
      site.apply(near);
      Await.until("the client has moved", () -> ask(socket).startsWith("near"));
      site.apply(near.draining(), far);
      Await.until("the drain ends", () -> site.first.drained.contains("near"));
      Await.until("the client has moved back", () -> ask(socket).startsWith("far"));
    }
  }

  private static String ask(DatagramSocket socket) {
    try {
      socket.send(new DatagramPacket(new byte[1], 1));
      var answer = new DatagramPacket(new byte[100], 100);
      socket.receive(answer);
      return new String(answer.getData(), 0, answer.getLength(), US_ASCII);
    } catch (IOException e) {
      return e.toString();
    }
  }

  @Test
  void policyAndAffinityChooseTheReplica() throws IOException {
    site.apply(PortOptions.newBuilder().setPolicy(TrafficPolicy.TRAFFIC_POLICY_LOCAL), near, far);
    for (int i = 0; i < 4; i++) {
      assertThat(site.first.ask()).startsWith("near");
      assertThat(site.second.ask()).startsWith("far");
    }
    site.apply(
        PortOptions.newBuilder().setAffinity(SessionAffinity.SESSION_AFFINITY_CLIENT), near, far);
    var chosen = new HashSet<String>();
    for (int last = 200; last < 208; last++) {
      var client = "10.9.0." + last;
      site.outside.ip(List.of("address add " + client + "/24 dev switch"));
      var task = Collections.max(List.of(near, far), SourceIpAffinity.order(last)).taskId();
      chosen.add(task);
      for (var node : List.of(site.first, site.first, site.second)) {
        assertThat(node.askFrom(site.outside, client))
            .startsWith(kernel ? task + " " + client : task);
      }
    }
    assertThat(chosen).hasSize(2);
  }

  @Test
  void aClientWaitsWhileTheOnlyReplicaRefusesOrThereIsNone() throws Exception {
    site.apply(new Endpoint("dead", far.host(), 29_999, Endpoint.State.READY, far.inside()));
    var refused = KernelTestbed.background(site.first::ask);
    Await.until("it waits", () -> site.first.stats().held() == 1);
    site.apply(near);
    assertThat(refused.get()).startsWith("near");

    var wanted = new CompletableFuture<String>();
    site.first.mesh.onWaiting(wanted::complete);
    site.apply();
    var early = KernelTestbed.background(site.first::ask);
    assertThat(wanted.get(60, TimeUnit.SECONDS)).isEqualTo("web");
    site.apply(far);
    assertThat(early.get()).startsWith("far");
  }

  @Test
  void theProxyProtocolAndALimitApply() throws IOException {
    site.apply(
        PortOptions.newBuilder()
            .setProxyProtocol(ProxyProtocol.PROXY_PROTOCOL_V1)
            .setMaxConnections(1),
        far);
    try (var client = site.first.connect()) {
      assertThat(client.line()).startsWith("far");
      assertThat(client.line())
          .isEqualTo(
              "PROXY TCP4 %s 10.9.0.1 %d 8080\r",
              KernelTestbed.CLIENT, client.socket.getLocalPort());
      assertThatThrownBy(site.first::ask).isInstanceOf(SocketException.class);
    }
  }

  @Test
  void aReservedPortIsLeftToOthersAndIsNoFailure() throws Exception {
    var port = site.first.mesh.status().listening().iterator().next();

    site.first.mesh.reserve(NodePorts.parse(String.valueOf(port.port())));
    site.apply(near);

    assertThat(site.first.mesh.status()).isEqualTo(new MeshStatus(Set.of(), Map.of()));
    assertThatIOException().isThrownBy(site.first::ask).withMessageContaining("refused");
    assertThat(site.second.ask()).startsWith("near");
    site.apply(far, near.draining());
    Await.until("the node lets go", () -> site.first.drained.contains("near"));

    site.first.mesh.reserve(List.of());

    assertThat(site.first.ask()).startsWith("far");
  }

  @Test
  void anAutomaticallyReservedPortIsClosedAndNamesTheCommandThatReleasesIt() throws Exception {
    var port = site.first.mesh.status().listening().iterator().next();
    var both = NodePorts.parse(String.valueOf(port.port())).stream();

    site.first.mesh.reserve(both.map(each -> each.toBuilder().setId("1").build()).toList());

    assertThat(site.first.mesh.status().failed().get(port)).contains("--release-port " + port);
    assertThatIOException().isThrownBy(site.first::ask).withMessageContaining("refused");
  }
}
