package dev.skein.api;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.Empty;
import dev.skein.api.access.Authenticator;
import dev.skein.api.access.Authenticator.End;
import dev.skein.api.http.ApiException;
import dev.skein.common.time.Times;
import dev.skein.manager.access.admission.TokenAdmission;
import dev.skein.manager.access.token.TokenService;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.backup.query.RestoredTokens;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.model.access.Principals;
import dev.skein.model.access.TokenCredential;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.TokensGrpc;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Logins on a follower whose replica lags until the follower asks the real leader's service.
@Timeout(120)
final class AuthenticatorTest {
  private static final String ADDRESS = "192.0.2.1";

  private final SecureRandom random = new SecureRandom();
  private final InMemoryStore store = new InMemoryStore();
  private final FakeNode follower = new FakeNode();
  private final FakeMonitor monitor = new FakeMonitor();
  private volatile Instant now = Instant.parse("2026-01-02T03:04:05Z");
  private final AtomicInteger refusedUses = new AtomicInteger();
  private volatile boolean refusesUses;
  private Server leader;
  private ManagedChannel channel;
  private Authenticator logins;

  @BeforeEach
  void start() throws Exception {
    InstantSource clock = () -> now;
    var mutations =
        new MutationExecutor(store, new Admission(List::of, random), clock, Runnable::run);
    var name = InProcessServerBuilder.generateName();
    leader =
        InProcessServerBuilder.forName(name)
            .addService(new TokenService(store, mutations, random, clock))
            .intercept(replicating())
            .intercept(CallerInterceptor.forLocalCalls(FakeNode.ID).resolving(store, clock))
            .build()
            .start();
    channel = InProcessChannelBuilder.forName(name).build();
    logins = new Authenticator(follower, channel, monitor, clock);
    var alice = User.newBuilder().setId("u");
    alice.getSpecBuilder().setName("alice").setRole(UserRole.USER_ROLE_VIEWER);
    commit(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build()));
    commit(ChangeSets.create(Kinds.USER, alice.build()));
    follower.replica = store.state();
  }

  private ServerInterceptor replicating() {
    return new ServerInterceptor() {
      @Override
      public <Q, R> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        if (refusesUses && "RecordUse".equals(call.getMethodDescriptor().getBareMethodName())) {
          call.close(Status.UNAVAILABLE, new Metadata());
          refusedUses.incrementAndGet();
          return new ServerCall.Listener<>() {};
        }
        // A token's use is stored in the background, so the index may rise during the call.
        return next.startCall(
            new SimpleForwardingServerCall<>(call) {
              @Override
              public void sendMessage(R response) {
                replicate();
                super.sendMessage(response);
              }
            },
            headers);
      }
    };
  }

  private synchronized void replicate() {
    follower.replica = store.state();
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    leader.shutdownNow();
  }

  @Test
  void aNewTokenAndItsRevocationCountAtOnce() throws Exception {
    var token = token();
    var alice = login(token);
    assertThat(alice.getUser()).isEqualTo("alice");

    commit(ChangeSets.remove(Kinds.TOKEN, token.id()));

    assertThat(refusal(token.text(), ADDRESS)).hasMessageContaining("unknown or was revoked");
    var stub =
        TokensGrpc.newBlockingV2Stub(channel).withInterceptors(Principals.vouching(() -> alice));
    assertThat(
            catchThrowableOfType(
                StatusException.class, () -> stub.getIndex(Empty.getDefaultInstance())))
        .hasMessageContaining("UNAUTHENTICATED");
  }

  @Test
  void theUseOfATokenIsStoredOnceADay() throws Exception {
    var token = token();
    var first = now;
    awaitStoredUse(token);

    now = first.plus(Duration.ofHours(23));
    login(token);
    // This write takes the same path, and begins later.
    awaitStoredUse(token());
    assertThat(lastUse(token)).isEqualTo(first);

    now = first.plus(Duration.ofDays(1));
    awaitStoredUse(token);
  }

  @Test
  void aUseThatCannotBeStoredIsTriedAgainAMinuteLater() throws Exception {
    var token = token();
    refusesUses = true;
    while (refusedUses.get() == 0) {
      login(token);
    }
    refusesUses = false;
    for (var i = 0; i < 20; i++) {
      login(token);
      // This write takes the same path, and begins later.
      awaitStoredUse(token());
    }
    assertThat(lastUse(token)).isEqualTo(Instant.EPOCH);

    now = now.plus(Duration.ofMinutes(1));
    awaitStoredUse(token);
  }

  private void awaitStoredUse(TokenCredential token) throws Exception {
    do {
      login(token);
    } while (!lastUse(token).equals(now));
  }

  private Instant lastUse(TokenCredential token) {
    var stored = requireNonNull(store.state().objects(Kinds.TOKEN).get(token.id()));
    return Times.instant(stored.getLastUsedAt());
  }

  @Test
  void aRestoredTokenIsRefusedWithTheCommandThatConfirmsIt() throws Exception {
    var token = token();
    RestoredTokens.changes(store.state(), false).forEach(this::commit);

    assertThat(refusal(token.text(), ADDRESS))
        .hasMessageContaining("skein token confirm " + token.id());

    new TokenAdmission.Confirm(token.id()).decide(store.state()).changes().forEach(this::commit);
    assertThat(login(token).getUser()).isEqualTo("alice");
  }

  @Test
  void aRefusalNamesItsCauseAndNeverTheSecret() throws Exception {
    var token = token();
    var guessed = TokenCredential.create(token.id(), random);
    assertThat(refusal(token.text().substring(0, 60), ADDRESS)).hasMessageContaining("no token");
    assertThat(refusal(guessed.text(), ADDRESS)).hasMessageContaining("unknown");
    assertThat(
            catchThrowableOfType(
                ApiException.class,
                () -> logins.authenticate(token.text(), TokenKind.TOKEN_KIND_SESSION, ADDRESS)))
        .hasMessage("this is a token, not a session");
    now = now.plus(Duration.ofDays(90));
    assertThat(refusal(token.text(), ADDRESS))
        .hasMessageContaining("expired at 2026-04-02T03:04:05Z");

    var alice = "user=alice token=" + token.id();
    assertThat(monitor.records)
        .map(record -> record.getUser() + ": " + record.getReason())
        .containsExactly(
            "anonymous: malformed",
            "anonymous: unknown",
            alice + ": wrong kind",
            alice + ": expired");
  }

  @Test
  void failuresAreLimitedForEachNetworkAndLockNobodyOut() throws Exception {
    for (var i = 0; i < 10; i++) {
      assertThat(refusal("guess", ADDRESS).httpStatus()).isEqualTo(401);
      assertThat(refusal("guess", "2001:db8::" + i).httpStatus()).isEqualTo(401);
    }
    assertThat(refusal("guess", ADDRESS)).hasMessageContainingAll("too many", "no token");
    assertThat(refusal("guess", ADDRESS).headers()).containsKey("Retry-After");
    assertThat(refusal("guess", "2001:db8::ff").httpStatus()).isEqualTo(429);
    assertThat(refusal("guess", "192.0.2.2").httpStatus()).isEqualTo(401);
    assertThat(login(token()).getUser()).isEqualTo("alice");
    assertThat(refusal("guess", ADDRESS).httpStatus()).isEqualTo(429);

    now = now.plusSeconds(60);
    assertThat(refusal("guess", ADDRESS).httpStatus()).isEqualTo(401);
  }

  @Test
  void streamsEndWithTheirTokenOrTheirRights() throws Exception {
    var revoked = token();
    var first = stream(revoked);
    var second = stream(token());
    follower.store = store;

    commit(ChangeSets.remove(Kinds.TOKEN, revoked.id()));
    assertThat(first.get()).isEqualTo(End.ENDED);
    assertThat(second).isNotDone();

    var alice = requireNonNull(store.state().objects(Kinds.USER).get("u")).toBuilder();
    alice.getSpecBuilder().addStacks("shop");
    commit(ChangeSets.update(Kinds.USER, alice.build()));
    assertThat(second.get()).isEqualTo(End.CHANGED);

    var third = stream(token());
    now = now.plus(Duration.ofDays(90));
    assertThat(third.get()).isEqualTo(End.ENDED);
  }

  @Test
  void aManagerWithoutALeaderAcceptsNoTokenAndEndsItsStreams() throws Exception {
    var token = token();
    var stream = stream(token);
    leader.shutdownNow();

    assertThat(refusal(token.text(), ADDRESS).httpStatus()).isEqualTo(503);
    now = now.plusSeconds(16);
    assertThat(stream.get()).isEqualTo(End.UNSURE);

    follower.replica = null;
    assertThat(refusal(token.text(), ADDRESS)).hasMessageContaining("ask a manager");
  }

  @Test
  void noTokenIsAcceptedUnderALeaderThatKnowsNone() throws Exception {
    var token = token();
    follower.replica = store.state();
    stop();
    var name = InProcessServerBuilder.generateName();
    leader = InProcessServerBuilder.forName(name).build().start();
    channel = InProcessChannelBuilder.forName(name).build();
    logins = new Authenticator(follower, channel, monitor, () -> now);

    assertThat(refusal(token.text(), ADDRESS).httpStatus()).isEqualTo(503);
  }

  /// Ends when its listener is told.
  private CompletableFuture<End> stream(TokenCredential token) throws InterruptedException {
    var end = new CompletableFuture<End>();
    var _ = logins.watch(login(token), end::complete);
    return end;
  }

  private TokenCredential token() throws Exception {
    var credential = TokenCredential.create(new IdSource(random).next(), random);
    var request = CreateTokenRequest.newBuilder().setUser("alice").build();
    new TokenAdmission.Create(request, credential, now)
        .decide(store.state())
        .changes()
        .forEach(this::commit);
    return credential;
  }

  private Principal login(TokenCredential token) throws InterruptedException {
    return logins.authenticate(token.text(), TokenKind.TOKEN_KIND_API, ADDRESS);
  }

  private ApiException refusal(String text, String address) {
    return catchThrowableOfType(
        ApiException.class, () -> logins.authenticate(text, TokenKind.TOKEN_KIND_API, address));
  }

  private void commit(Change change) {
    store.commit(ChangeSets.of(now, change));
  }
}
