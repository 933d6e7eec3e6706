package dev.skein.node.identity;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.rpc.auth.NodeStreamRevoker;
import dev.skein.manager.rpc.auth.ReplicatedRoster;
import dev.skein.manager.session.exec.ExecBroker;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditTrailGrpc;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecInput;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRelayGrpc;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.JoinRaftRequest;
import dev.skein.proto.v1.MembershipGrpc;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Nodes whose certificates outlast their roles, over real TLS on loopback.
@Timeout(120)
class FormerMemberTest {
  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");

  /// The status of a call that has reached one of the empty services.
  private static final String ADMITTED = "UNIMPLEMENTED";

  private static final String UNLISTED = "UNAVAILABLE: node m2 is not known here as a manager";

  private final TestAuthority authority = new TestAuthority("c1", NOW);
  private final InMemoryStore store = new InMemoryStore();
  private final AtomicBoolean leads = new AtomicBoolean(true);
  private final ReplicatedRoster roster =
      new ReplicatedRoster(store, leads::get, () -> false, store::state);
  private final NodeStreamRevoker streams = new NodeStreamRevoker(store, roster);
  private final CompletableFuture<String> invitation = new CompletableFuture<>();
  private final List<ManagedChannel> channels = new ArrayList<>();
  private volatile Instant now = NOW;
  private Server server;

  private record Copy(
      BlockingClientCall<?, ExecOutput> client, BlockingClientCall<ExecOutput, ExecInput> node) {
    void assertFlows() throws Exception {
      var output = ExecOutput.newBuilder().setStdout(ByteString.copyFromUtf8("x")).build();
      node.write(output);
      assertThat(client.read()).isEqualTo(output);
    }
  }

  @BeforeEach
  void start() throws IOException {
    add("m2", NodeRole.NODE_ROLE_MANAGER);
    add("m3", NodeRole.NODE_ROLE_MANAGER);
    var broker =
        new ExecBroker(
            store::state,
            (_, sent) ->
                CompletableFuture.completedFuture(invitation.complete(sent.getExecInvitation())),
            (_, _, copy) -> copy);
    broker.begin();
    var tls = new NodeTls(authority.manager("m1"), () -> NOW);
    server =
        NettyServerBuilder.forAddress(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), tls.serverCredentials())
            .addService(broker)
            .addService(broker.relay())
            .addService(new Echo())
            .addService(new AuditTrailGrpc.AuditTrailImplBase() {})
            .addService(new MembershipGrpc.MembershipImplBase() {})
            .intercept(streams)
            .intercept(CallerInterceptor.forRemoteCalls(roster, () -> now))
            .build()
            .start();
  }

  @AfterEach
  void stop() {
    channels.forEach(ManagedChannel::shutdownNow);
    server.shutdownNow();
    streams.close();
  }

  @Test
  void aRemovedNodeLosesItsOpenStreams() throws Exception {
    var copy = copyFromM3ToM2();
    demote("m3");
    copy.assertFlows();

    remove("m3");

    assertThatThrownBy(() -> copy.client().read(30, SECONDS)).hasMessageContaining("node broke");
    assertThatThrownBy(() -> copy.node().read()).hasMessageContaining("m3 is not a member");
  }

  @Test
  void aDemotedManagerLosesTheStreamsOfAManager() throws Exception {
    var copy = copyFromM3ToM2();

    demote("m2");

    assertThatThrownBy(() -> copy.client().read(30, SECONDS))
        .hasMessageContaining("no longer a manager");
    assertThat(copy.node().read()).isNull();
  }

  @Test
  void aFollowerRefusesADemotedOrRemovedManager() {
    leads.set(false);
    var manager = channel(authority.manager("m2"));
    var claim = CallerInterceptor.onBehalfOf(new Caller("m3", NodeRole.NODE_ROLE_MANAGER));
    var forwarding =
        ClientInterceptors.intercept(manager, MetadataUtils.newAttachHeadersInterceptor(claim));
    assertAuditRead(manager, ADMITTED);
    assertThat(Echo.call(forwarding)).startsWith("m3");

    for (var change : List.<Runnable>of(() -> demote("m2"), () -> remove("m2"))) {
      change.run();
      assertAuditRead(manager, UNLISTED);
      assertThatThrownBy(() -> Echo.call(forwarding)).hasMessageContaining(UNLISTED);
    }
  }

  @Test
  void aForwardedRenewalNeverCountsAsTheForwardersOwn() {
    add("w1", NodeRole.NODE_ROLE_WORKER);
    var manager = channel(authority.manager("m2"));
    assertRenewalOfW1(manager, "w1 asks");

    for (var change : List.<Runnable>of(() -> demote("m2"), () -> remove("m2"))) {
      change.run();
      assertRenewalOfW1(manager, "ABORTED: node m2 can't forward");
    }
    // The connection of a promoted node may still have its former certificate.
    assertRenewalOfW1(channel(authority.worker("m3")), "ABORTED: node m3 can't forward");

    var expiring = channel(authority.manager("m3"));
    now = NOW.plus(TestAuthority.EXPIRY).plusSeconds(1);
    assertRenewalOfW1(expiring, "ABORTED: node m3 can't forward");
  }

  private static void assertRenewalOfW1(Channel forwarder, String outcome) {
    var claim = CallerInterceptor.onBehalfOf(new Caller("w1", NodeRole.NODE_ROLE_WORKER));
    var authority =
        CertificateAuthorityGrpc.newBlockingV2Stub(forwarder)
            .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(claim));
    assertThatThrownBy(
            () -> authority.issueCertificate(IssueCertificateRequest.getDefaultInstance()))
        .hasMessageContaining(outcome);
  }

  @Test
  void aFollowerThatLagsLetsNewNodesJoinAndServesThemOnceItHasCaughtUp() {
    leads.set(false);
    var manager = channel(authority.manager("m4"));
    assertThat(Echo.call(channel(authority.worker("w9")))).startsWith("w9");
    assertThatThrownBy(() ->
            MembershipGrpc.newBlockingV2Stub(manager)
                .joinRaft(JoinRaftRequest.getDefaultInstance()))
        .hasMessageContaining(ADMITTED);
    assertAuditRead(manager, "try again");

    add("m4", NodeRole.NODE_ROLE_MANAGER);

    assertAuditRead(manager, ADMITTED);
  }

  @Test
  void beforeItsFirstLeaderAManagerJudgesByItsWholeLog() {
    remove("m3");
    var cold = new ReplicatedRoster(new InMemoryStore(), () -> false, () -> true, store::state);

    assertThat(cold.listsAsManager("m2")).isTrue();
    assertThat(cold.listsAsManager("m3")).isFalse();
  }

  @Test
  void aWorkerMakesNoCallOfAManager() {
    add("w1", NodeRole.NODE_ROLE_WORKER);
    var worker = channel(authority.worker("w1"));
    assertAuditRead(worker, "a worker may not call");
    assertThatThrownBy(
            () -> ExecGrpc.newBlockingV2Stub(worker).run(ExecRun.getDefaultInstance()).read())
        .hasMessageContaining("a worker may not call");
  }

  private Copy copyFromM3ToM2() throws Exception {
    var run = ExecRun.newBuilder().setId("id").setCopy(CopyRequest.newBuilder().setNode("m3"));
    var relay = ExecRelayGrpc.newBlockingV2Stub(channel(authority.manager("m3")));
    var client = ExecGrpc.newBlockingV2Stub(channel(authority.manager("m2"))).run(run.build());
    var copy = new Copy(client, relay.serve());
    copy.node().write(ExecOutput.newBuilder().setInvitation(invitation.get()).build());
    assertThat(copy.node().read().hasRun()).isTrue();
    copy.assertFlows();
    return copy;
  }

  private static void assertAuditRead(Channel channel, String outcome) {
    assertThatThrownBy(
            () -> AuditTrailGrpc.newBlockingV2Stub(channel).read(AuditQuery.getDefaultInstance()))
        .hasMessageContaining(outcome);
  }

  private Channel channel(NodeIdentity identity) {
    var credentials = new NodeTls(identity, () -> NOW).channelCredentials();
    var channel = Grpc.newChannelBuilder("127.0.0.1:" + server.getPort(), credentials).build();
    channels.add(channel);
    Echo.callPatiently(channel);
    return channel;
  }

  private void add(String id, NodeRole role) {
    var node = Node.newBuilder().setId(id);
    node.getSpecBuilder().setRole(role);
    node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    store.commit(ChangeSets.of(NOW, ChangeSets.create(node.build())));
  }

  private void demote(String id) {
    var node = requireNonNull(store.state().node(id)).toBuilder();
    node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_WORKER);
    store.commit(ChangeSets.of(NOW, ChangeSets.update(node.build())));
  }

  private void remove(String id) {
    store.commit(ChangeSets.of(NOW, ChangeSets.remove(Kinds.NODE, id)));
  }
}
