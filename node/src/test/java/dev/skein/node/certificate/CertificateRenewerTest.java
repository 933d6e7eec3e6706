package dev.skein.node.certificate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.Bootstrap;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.identity.IdentityStore;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.identity.NodeTls;
import dev.skein.node.identity.TestAuthority;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.IssueCertificateResponse;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStateMachine;
import dev.skein.state.StoreException;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftListener;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.seal.DataKeyFile;
import dev.skein.state.seal.Keyring;
import dev.skein.state.seal.WrappingKey;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Certificates that went out of date while nobody could renew them.
final class CertificateRenewerTest {

  private static final Instant ISSUED = Instant.parse("2026-03-01T12:00:00Z");
  private static final Instant LATER = ISSUED.plus(Duration.ofDays(400));
  private static final int WAIT_SECONDS = 60;

  private final SecureRandom random = new SecureRandom();
  private final TestAuthority authority = new TestAuthority("c1", ISSUED);
  private final BlockingQueue<NodeIdentity> renewed = new LinkedBlockingQueue<>();
  private final ClusterStateMachine machine = new ClusterStateMachine();
  private final BlockingQueue<String> wrongNode = new LinkedBlockingQueue<>();
  @TempDir private Path directory;
  private volatile boolean leaderKnown;
  private volatile Instant leadersTime = LATER;
  private Server leader;
  private ManagedChannel channel;

  @BeforeEach
  void start() throws Exception {
    var name = InProcessServerBuilder.generateName();
    leader = InProcessServerBuilder.forName(name).addService(new Leader()).build().start();
    channel = InProcessChannelBuilder.forName(name).build();
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    leader.shutdownNow();
  }

  @Test
  void aManagerGoesOnWithItsOwnCertificateUntilALeaderRenewsIt() throws Exception {
    machine.apply(1, List.of(founding(managerNode()).toByteArray()));
    var expired = authority.manager("m1");
    var store = new IdentityStore(directory.resolve("identity.pem"));
    store.save(expired);
    var tls = new NodeTls(expired, () -> LATER);
    try (var renewer = renewer(tls, store, machine.state())) {
      renewer.start();

      assertThat(next().objection(LATER)).isNull();
      assertThat(store.load()).contains(expired);

      leaderKnown = true;
      var official = next();
      assertThat(official).isEqualTo(tls.identity());
      assertThat(store.load()).contains(official);
    }
  }

  @Test
  void aCertificateFromTheFutureIsRenewedAtOnce() throws Exception {
    var worker =
        authority.issue("m1", NodeRole.NODE_ROLE_WORKER, "c1", LATER.plus(Duration.ofDays(3650)));
    leaderKnown = true;
    var tls = new NodeTls(worker, () -> LATER);
    try (var renewer =
        renewer(tls, new IdentityStore(directory.resolve("i")), ClusterState.empty())) {
      renewer.start();

      assertThat(next().objection(LATER)).isNull();
    }
  }

  @Test
  void aCertificateOfAnotherNodeIsRejectedAndTheRenewalRepeated() throws Exception {
    wrongNode.add("m2");
    leaderKnown = true;
    var tls = new NodeTls(authority.worker("m1"), () -> LATER);
    try (var renewer =
        renewer(tls, new IdentityStore(directory.resolve("i")), ClusterState.empty())) {
      renewer.start();

      assertThat(next().subject().nodeId()).isEqualTo("m1");
      assertThat(wrongNode).isEmpty();
    }
  }

  @Test
  void aManagerWhoseClockIsBehindTheLeadersPausesBetweenItsRequests() throws Exception {
    machine.apply(1, List.of(founding(managerNode()).toByteArray()));
    leadersTime = LATER.plus(Duration.ofDays(1));
    leaderKnown = true;
    var tls = new NodeTls(authority.manager("m1"), () -> LATER);
    var store = new IdentityStore(directory.resolve("identity.pem"));
    var start = System.nanoTime();
    try (var renewer = renewer(tls, store, machine.state())) {
      renewer.start();

      // Its own and the leader's in turn: the fifth comes after two pauses.
      for (var i = 0; i < 5; i++) {
        assertThat(next()).isNotNull();
      }
    }
    assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofSeconds(1));
  }

  @Test
  void aCertificateThatArrivesAfterTheNodeHasLeftIsNotWritten() throws Exception {
    var file = directory.resolve("identity.pem");
    var expired = authority.issue("m1", NodeRole.NODE_ROLE_WORKER, "c1", ISSUED);
    var asking = new CompletableFuture<Thread>();
    var left = new CompletableFuture<Channel>();
    Supplier<Channel> late =
        () -> {
          asking.complete(Thread.currentThread());
          var reached = left.join();
          // As if the answer had come just before the interrupt.
          var _ = Thread.interrupted();
          return reached;
        };
    var tls = new NodeTls(expired, () -> LATER);
    var own = own(ClusterState.empty());
    var renewer =
        new CertificateRenewer(
            tls, new IdentityStore(file), late, own, renewed::add, () -> LATER, random);
    renewer.start();
    var thread = asking.get(WAIT_SECONDS, TimeUnit.SECONDS);

    renewer.close();
    left.complete(channel);

    assertThat(thread.join(Duration.ofSeconds(WAIT_SECONDS))).isTrue();
    assertThat(file).doesNotExist();
  }

  @Test
  void theRootsKeyIsReadFromTheDiskOfAManagerThatHasHeardOfNoLeader() throws Exception {
    var files = new DaemonFiles(directory);
    var keyring = Keyring.generate(random);
    DataKeyFile.save(
        files.keys(), keyring, WrappingKey.localFile(files.wrappingKey(), random), random);
    store(files, keyring);

    var own = own(ClusterState.empty());

    assertThat(own.issue(authority.manager("m1")).orElseThrow().objection(LATER)).isNull();
  }

  @Test
  void onlyWhoIsAManagerByTheLastKnownStateMakesOne() throws Exception {
    machine.apply(
        1, List.of(founding(managerNode().toBuilder().clearManagerStatus().build()).toByteArray()));

    assertThat(own(machine.state()).issue(authority.manager("m1"))).isEmpty();
    assertThat(own(machine.state()).issue(authority.manager("removed"))).isEmpty();
    assertThat(own(machine.state()).issue(authority.worker("m1"))).isEmpty();
  }

  private NodeIdentity next() throws InterruptedException {
    var identity = renewed.poll(WAIT_SECONDS, TimeUnit.SECONDS);
    assertThat(identity).as("a renewed identity").isNotNull();
    return identity;
  }

  private CertificateRenewer renewer(NodeTls tls, IdentityStore store, ClusterState state) {
    return new CertificateRenewer(
        tls,
        store,
        () -> {
          if (!leaderKnown) {
            throw new IllegalStateException("no leader");
          }
          return channel;
        },
        own(state),
        renewed::add,
        () -> LATER,
        random);
  }

  private SelfIssuer own(ClusterState state) {
    var record = NodeRecord.newBuilder().setNodeId("m1").setRaftId("r1").build();
    return new SelfIssuer(
        new DaemonFiles(directory), () -> record, () -> state, () -> LATER, random);
  }

  private static Node managerNode() {
    return Node.newBuilder()
        .setId("m1")
        .setSpec(NodeSpec.newBuilder().setRole(NodeRole.NODE_ROLE_MANAGER))
        .setManagerStatus(ManagerStatus.newBuilder().setRaftId("r1"))
        .build();
  }

  private ChangeSet founding(Node node) {
    return Bootstrap.create(
        Cluster.newBuilder().setId("c1").build(), authority.root, node, ISSUED, random);
  }

  /// Has a member store the first entry, and stops it.
  private void store(DaemonFiles files, Keyring keyring) throws Exception {
    int port;
    try (var free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    var self = new RaftMember("r1", "127.0.0.1", port);
    var config =
        new RaftConfig(
            "c1",
            self,
            "127.0.0.1",
            files.raft(),
            List.of(self),
            RaftTiming.DEFAULT,
            null,
            RaftConfig.SNAPSHOT_ENTRIES);
    try (var raft =
        new RaftNode(config, machine, keyring, new RaftListener() {}, random, System::nanoTime)) {
      raft.start();
      var stored = false;
      while (!stored) {
        try {
          raft.propose(founding(managerNode()).toByteArray()).get(WAIT_SECONDS, TimeUnit.SECONDS);
          stored = true;
        } catch (ExecutionException e) {
          assertThat(e).hasCauseInstanceOf(StoreException.class);
        }
      }
    }
  }

  /// Renews whoever asks as the next of `wrongNode`, or else as the node `m1`.
  private final class Leader extends CertificateAuthorityGrpc.CertificateAuthorityImplBase {
    @Override
    public void issueCertificate(
        IssueCertificateRequest request, StreamObserver<IssueCertificateResponse> observer) {
      var id = Objects.requireNonNullElse(wrongNode.poll(), "m1");
      var subject = new NodeSubject(id, NodeRole.NODE_ROLE_MANAGER, "c1");
      observer.onNext(
          IssueCertificateResponse.newBuilder()
              .setCertificate(
                  RootAuthority.of(authority.root, random)
                      .issue(request.getCsr(), subject, leadersTime, TestAuthority.EXPIRY))
              .setTrustRoot(authority.root.getCertificate())
              .build());
      observer.onCompleted();
    }
  }
}
