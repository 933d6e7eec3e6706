package dev.skein.manager.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.access.token.TokenService;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.ChangeId;
import dev.skein.manager.rpc.LeaderChannel;
import dev.skein.manager.rpc.LeaderLocator;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.CreateServiceResponse;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RemoveTokenRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackChange;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.TokensGrpc;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import io.grpc.ForwardingServerCall;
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
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The first leader's answers are lost, before or after it has committed the change.
class RepeatedChangeTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final InMemoryStore store = new InMemoryStore();
  private final IdSource ids = new IdSource(new SecureRandom());
  private final AtomicInteger attempts = new AtomicInteger();
  private volatile boolean commitsFirst = true;
  private Server server;
  private ManagedChannel channel;
  private ControlGrpc.ControlBlockingStub client;

  @BeforeEach
  void serve() throws IOException {
    var cluster = Specs.cluster().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM).build();
    store.commit(ChangeSets.of(NOW, ChangeSets.create(cluster)));
    var clock = InstantSource.fixed(NOW);
    var admission = new Admission(List::of, new SecureRandom());
    var mutations = new MutationExecutor(store, admission, clock, threads);
    var service =
        new ControlService(
            store,
            mutations,
            List::of,
            _ -> CompletableFuture.allOf(),
            new EventLog(store, clock),
            (_, _) -> {},
            new ClusterStats(clock),
            new ProblemTracker(store, Map::of, List::of, clock, () -> 0),
            new VolumeQueries(
                (_, _) -> CompletableFuture.completedFuture(false), new IdSource(new Random(1))),
            ids,
            clock,
            threads);
    var name = InProcessServerBuilder.generateName();
    server =
        InProcessServerBuilder.forName(name)
            .executor(threads)
            .addService(service)
            .addService(new TokenService(store, mutations, new SecureRandom(), clock))
            .intercept(ChangeId.reading())
            .intercept(CallerInterceptor.forLocalCalls("m1").resolving(store, clock))
            .intercept(new LostAnswers())
            .build()
            .start();
    channel = InProcessChannelBuilder.forName(name).executor(threads).build();
    var leader =
        new LeaderChannel(new LeaderLocator(() -> channel), threads, () -> System.nanoTime() / 20);
    leader.identifyChanges(store::state, ids::next);
    client = ControlGrpc.newBlockingStub(leader);
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    server.shutdownNow();
    threads.shutdownNow();
  }

  /// Ends every first attempt as a leader that has died would.
  private final class LostAnswers implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      if (attempts.getAndIncrement() % 2 == 1) {
        return next.startCall(call, headers);
      }
      if (!commitsFirst) {
        call.close(Status.UNAVAILABLE, new Metadata());
        return new ServerCall.Listener<>() {};
      }
      return next.startCall(
          new ForwardingServerCall.SimpleForwardingServerCall<>(call) {
            @Override
            public void sendHeaders(Metadata sent) {}

            @Override
            public void sendMessage(R answer) {}

            @Override
            public void close(Status status, Metadata trailers) {
              super.close(Status.UNAVAILABLE, new Metadata());
            }
          },
          headers);
    }
  }

  private static ServiceSpec.Builder spec(String name) {
    var spec = World.replicated(name, 1);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addCommand("sleep");
    return spec;
  }

  private CreateServiceResponse create(String name) {
    return client.createService(CreateServiceRequest.newBuilder().setSpec(spec(name)).build());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aServiceIsCreatedAndRemovedOnce(boolean wasCommitted) {
    commitsFirst = wasCommitted;

    var created = create("web");
    assertThat(store.state().services().keys()).containsExactly(created.getId());
    assertThat(created.getIndex()).isEqualTo(store.state().index());
    var _ = client.removeService(RemoveServiceRequest.newBuilder().setRef("web").build());

    assertThat(store.state().serviceByName("web")).isNull();
    assertThat(attempts).hasValue(4);
  }

  @Test
  void anotherRequestForTheSameNameIsStillRefused() {
    var _ = create("web");

    assertThatThrownBy(() -> create("web")).hasMessageContaining("ALREADY_EXISTS");
  }

  @Test
  void revokingTheCallersOwnTokenIsNotReportedAsRefused() {
    var id = ids.next();
    store.commit(
        ChangeSets.of(
            NOW,
            ChangeSets.create(Kinds.TOKEN, Token.newBuilder().setId(id).setUser("a").build())));
    var caller = Principal.newBuilder().setUser("a").setTokenId(id).build();
    var tokens =
        TokensGrpc.newBlockingStub(client.getChannel())
            .withInterceptors(Principals.vouching(() -> caller));

    assertThatThrownBy(() -> tokens.remove(RemoveTokenRequest.newBuilder().setRef(id).build()))
        .hasMessage("UNKNOWN: the token has expired or was revoked");
    assertThat(store.state().objects(Kinds.TOKEN).get(id)).isNull();

    // No attempt of this request can have made a change.
    attempts.set(1);
    assertThatThrownBy(() -> tokens.remove(RemoveTokenRequest.newBuilder().setRef(id).build()))
        .hasMessageStartingWith("UNAUTHENTICATED");
  }

  @Test
  void aDeploymentIsOneRevisionAndItsAnswerIsKept() {
    var request = DeployStackRequest.newBuilder().setName("shop");
    request.getContentBuilder().addServicesBuilder().setSpec(spec("shop_web"));

    var answer = client.deployStack(request.build());

    assertThat(answer.getRevision()).isEqualTo(1);
    assertThat(answer.getChangesList()).extracting(StackChange::getName).contains("shop_web");
    assertThat(store.state().byName(Kinds.STACK, "shop").getRevisionsCount()).isEqualTo(1);
  }
}
