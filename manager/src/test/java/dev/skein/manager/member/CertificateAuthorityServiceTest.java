package dev.skein.manager.member;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.Bootstrap;
import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.GetRootCertificateRequest;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Platform;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// How nodes are let in, on the leader.
class CertificateAuthorityServiceTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  private final SecureRandom random = new SecureRandom();
  private final InMemoryStore store = new InMemoryStore();
  private Server server;
  private ManagedChannel channel;

  @BeforeEach
  void start() throws IOException {
    var first = Node.newBuilder().setId("first").setRole(NodeRole.NODE_ROLE_MANAGER).build();
    store
        .propose(
            Bootstrap.create(
                Cluster.newBuilder().setId("c1").build(),
                RootAuthority.create(NOW, random),
                first,
                NOW,
                random))
        .join();
    serve(store);
  }

  private void serve(InMemoryStore served) throws IOException {
    var name = InProcessServerBuilder.generateName();
    channel = InProcessChannelBuilder.forName(name).directExecutor().build();
    server =
        InProcessServerBuilder.forName(name)
            .directExecutor()
            .addService(
                new CertificateAuthorityService(
                    served, () -> true, channel, InstantSource.fixed(NOW), random))
            .build()
            .start();
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    server.shutdownNow();
  }

  private String join(String csr, boolean manager) {
    return join(csr, manager, "10.0.0.2");
  }

  private String join(String csr, boolean manager, String addr) {
    var tokens = requireNonNull(store.state().cluster()).getJoinTokens();
    return CertificateAuthorityGrpc.newBlockingStub(channel)
        .issueCertificate(
            IssueCertificateRequest.newBuilder()
                .setToken(manager ? tokens.getManager() : tokens.getWorker())
                .setCsr(csr)
                .setHostname("n2")
                .setAddr(addr)
                .build())
        .getNodeId();
  }

  @Test
  void aJoinThatIsRepeatedIsTheSameNode() {
    var keys = CertificateRequest.newKeyPair();
    var id = join(CertificateRequest.create(keys), false);
    assertThat(join(CertificateRequest.create(keys), true)).isEqualTo(id);
    assertThat(store.state().nodes().size()).isEqualTo(2);
    assertThat(requireNonNull(store.state().node(id)).getSpec().getRole())
        .as("as it was asked for the last time")
        .isEqualTo(NodeRole.NODE_ROLE_MANAGER);
    assertThat(join(CertificateRequest.create(CertificateRequest.newKeyPair()), false))
        .isNotEqualTo(id);
  }

  @Test
  void aNodeThatOthersCanNotReachIsToldAtOnceHowToJoin() {
    var csr = CertificateRequest.create(CertificateRequest.newKeyPair());
    assertThatThrownBy(() -> join(csr, false, "127.0.0.1"))
        .hasMessageContaining("join the swarm with --advertise-addr");
    assertThat(store.state().nodes().size()).isEqualTo(1);
  }

  @Test
  void theKeysOfANodeThatHasConnectedLetNobodyInAgain() {
    var csr = CertificateRequest.create(CertificateRequest.newKeyPair());
    var id = join(csr, false);
    var node = requireNonNull(store.state().node(id)).toBuilder();
    node.getDescriptionBuilder().setPlatform(Platform.newBuilder().setOs("linux"));
    store.propose(ChangeSets.of(NOW, ChangeSets.update(node.build()))).join();
    assertThatThrownBy(() -> join(csr, false)).hasMessageContaining("has joined already");
  }

  @Test
  void aManagerWithoutStateSaysSoInATrailerAndInTheReleasedWords() throws IOException {
    stop();
    serve(new InMemoryStore());
    var stub = CertificateAuthorityGrpc.newBlockingStub(channel);
    assertThatThrownBy(
            () -> stub.getRootCertificate(GetRootCertificateRequest.getDefaultInstance()))
        .hasMessage("UNAVAILABLE: this manager does not know the swarm's state yet; try again")
        .extracting(e ->
            requireNonNull(Status.trailersFromThrowable(e))
                .get(CertificateAuthorityService.NO_STATE))
        .isNotNull();
  }
}
