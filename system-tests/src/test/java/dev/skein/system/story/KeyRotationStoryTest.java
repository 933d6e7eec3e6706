package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.node.identity.IdentityStore;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.identity.NodeTls;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.GetRootCertificateRequest;
import dev.skein.state.seal.UnlockKey;
import dev.skein.system.client.DataFiles;
import dev.skein.system.client.Docker;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import dev.skein.testing.ReleaseOnly;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Managers lock their disks, and the unlock key and the root change while the swarm works. The
/// tests are consecutive steps on one cluster.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@ReleaseOnly(cheaper = {"AutolockTest", "CertificateRenewerTest"})
final class KeyRotationStoryTest {
  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(3, 0, "--autolock");

  private static final Duration SOON = Duration.ofMinutes(2);

  private final TestNode m1 = CLUSTER.node("m1");
  private final TestNode m2 = CLUSTER.node("m2");
  private final TestNode m3 = CLUSTER.node("m3");
  private final Cli cli = m1.cli();
  private final Docker docker = new Docker(m1);

  @Test
  @Order(1)
  void noManagersDiskHasAKey() throws Exception {
    var key = docker.ok("swarm", "unlock-key", "-q");
    for (var manager : CLUSTER.nodes()) {
      requireSealed(manager);
      assertThat(DataFiles.containing(manager.directory(), key)).isEmpty();
    }
    assertThat(m1.get("/swarm").toString() + m1.get("/info")).doesNotContain(key);
  }

  @Test
  @Order(2)
  void theRootChangesWithoutAFailedCallAndOldCertificatesAreRefused() throws Exception {
    var root = cli.ok("swarm", "ca");
    var keys = new NodeTls(identity(m2), InstantSource.system()).keyManager();
    var thief =
        Grpc.newChannelBuilder(
                m1.rpc(),
                TlsChannelCredentials.newBuilder()
                    .keyManager(keys)
                    .trustManager(InsecureTrustManagerFactory.INSTANCE.getTrustManagers())
                    .build())
            .build();
    try {
      Await.until(
          "the copied certificate works",
          SOON,
          () -> assertThat(ask(thief)).isEqualTo(Status.Code.OK));
      rotateUnderLoad();
      assertThat(cli.ok("swarm", "ca")).doesNotContain(root).containsOnlyOnce("BEGIN CERTIFICATE");
      assertThat(ask(thief)).as("on the open connection").isEqualTo(Status.Code.UNAUTHENTICATED);
      thief.enterIdle();
      assertThat(ask(thief)).as("on a new connection").isNotEqualTo(Status.Code.OK);
    } finally {
      thief.shutdownNow();
    }
  }

  /// An election on a starved machine may cost calls; the rotation is then repeated.
  private void rotateUnderLoad() throws Exception {
    var failures =
        Await.value(
            "a rotation that no election disturbs",
            SOON,
            () -> {
              var elections = elections();
              var failed = new ConcurrentLinkedQueue<String>();
              var over = new AtomicBoolean();
              try (var clients = Executors.newVirtualThreadPerTaskExecutor()) {
                CLUSTER.nodes().forEach(node -> clients.execute(() -> write(node, over, failed)));
                try {
                  docker.ok("swarm", "ca", "--rotate");
                } finally {
                  over.set(true);
                }
              }
              return failed.isEmpty() || elections() == elections
                  ? Optional.of(failed)
                  : Optional.empty();
            });
    assertThat(failures).isEmpty();
  }

  private static void write(TestNode node, AtomicBoolean over, Collection<String> failures) {
    for (var i = 0; !over.get(); i++) {
      var outcome = node.cli().run("node", "update", "--label-add", "n=" + i, node.name());
      if (outcome.code() != 0) {
        failures.add(outcome.toString());
      }
    }
  }

  private static long elections() throws IOException {
    var count = 0L;
    for (var node : CLUSTER.nodes()) {
      count +=
          Files.readAllLines(node.log()).stream()
              .filter(line -> line.contains("leads (term"))
              .count();
    }
    return count;
  }

  @Test
  @Order(3)
  void aManagerThatWasAwayCatchesUpWithBothRotations() throws Exception {
    var oldKey = key();
    var token = cli.ok("swarm", "join-token", "-q", "worker");
    var worker = CLUSTER.addStranger("w1");
    worker.start();
    m3.terminate();
    CLUSTER.awaitReady(2, 2);
    var newKey = cli.ok("swarm", "unlock-key", "--rotate", "-q");
    cli.ok("swarm", "ca", "--rotate", "--detach");
    Await.until(
        "another manager leads", SOON, () -> cli.ok("node", "lead", CLUSTER.follower().name()));
    CLUSTER.joinWith(worker, m1, token).ok();
    assertThat(cli.ok("node", "ls", "--format", "{{.Hostname}} {{.TLSStatus}}"))
        .contains("m3 Needs Rotation");

    m3.start();
    assertThat(new Docker(m3).ok("info", "-f", "{{.Swarm.LocalNodeState}}")).isEqualTo("locked");
    assertThat(m3.cli().fails("node", "ls")).contains("needs to be unlocked");
    assertThat(m3.cli().fails("swarm", "init")).contains("already part of a swarm");
    assertThat(unlock(m3, "nonsense")).isEqualTo(400);
    assertThat(unlock(m3, newKey)).isEqualTo(401);
    assertThat(unlock(m3, oldKey)).isEqualTo(200);

    var root = cli.ok("swarm", "ca", "--wait");
    Await.until(
        "m3 has the new key and root",
        SOON,
        () -> assertThat(identity(m3).trustRoot().strip()).isEqualTo(root));
    var newToken = JoinToken.parse(cli.ok("swarm", "join-token", "-q", "worker"));
    assertThat(newToken.isFor(root + "\n")).isTrue();

    // New connections, Raft's too, have only the new root to go by.
    m3.kill();
    m3.start();
    assertThat(unlock(m3, newKey)).isEqualTo(200);
    Await.until("m3 leads", SOON, () -> m3.cli().ok("node", "lead", "m3"));
    CLUSTER.awaitReady(4, 3);
  }

  @Test
  @Order(4)
  void theLockFollowsTheRoleAndTheSetting() throws Exception {
    cli.ok("node", "demote", "m2");
    Await.until("m2 needs no key", SOON, () -> assertThat(store(m2).isLocked()).isFalse());
    var keys = m2.data().resolve("data-keys");
    Await.until("m2 has deleted its state", SOON, () -> assertThat(keys).doesNotExist());
    Files.writeString(keys, "left by a crash");
    cli.ok("node", "update", "--label-add", "n=last", "m2");
    Await.until("m2 finishes its demotion", SOON, () -> assertThat(keys).doesNotExist());

    cli.ok("swarm", "update", "--autolock=false");
    assertThat(store(m1).isLocked()).isFalse();
    assertThat(cli.fails("swarm", "unlock-key", "--rotate")).contains("autolock is not turned on");
    assertThat(docker.ok("swarm", "update", "--autolock")).contains(key());
    requireSealed(m1);
  }

  @Test
  @Order(5)
  void aManagerWithoutItsKeyCanOnlyLeave() throws Exception {
    m1.kill();
    m1.start();
    assertThat(cli.fails("swarm", "init", "--force-new-cluster")).contains("is locked");
    assertThat(cli.fails("swarm", "leave")).contains("encrypted and locked");
    cli.ok("swarm", "leave", "--force");
    assertThat(m1.data().resolve("identity.pem")).doesNotExist();
  }

  private String key() {
    return cli.ok("swarm", "unlock-key", "-q");
  }

  private static IdentityStore store(TestNode node) {
    return new IdentityStore(node.data().resolve("identity.pem"));
  }

  private NodeIdentity identity(TestNode manager) throws IOException {
    var store = store(manager);
    store.unlock(new UnlockKey(key()));
    return store.load().orElseThrow();
  }

  private static void requireSealed(TestNode manager) throws IOException {
    assertThat(DataFiles.containing(manager.data(), "PRIVATE KEY")).isEmpty();
    assertThat(DataFiles.named(manager.data(), "wrapping")).isEmpty();
  }

  private static int unlock(TestNode manager, String key) throws IOException {
    var body = new JsonObject();
    body.addProperty("UnlockKey", key);
    try (var client = manager.client()) {
      client.post("/swarm/unlock", body);
      return 200;
    } catch (ApiException e) {
      return e.status();
    }
  }

  private static Status.Code ask(ManagedChannel channel) {
    try {
      var _ =
          CertificateAuthorityGrpc.newBlockingStub(channel)
              .getRootCertificate(GetRootCertificateRequest.getDefaultInstance());
      return Status.Code.OK;
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode();
    }
  }
}
