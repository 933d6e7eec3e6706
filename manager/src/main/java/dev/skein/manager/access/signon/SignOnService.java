package dev.skein.manager.access.signon;

import com.google.protobuf.Empty;
import dev.skein.manager.access.admission.SignOnRules;
import dev.skein.manager.access.admission.TokenAdmission;
import dev.skein.manager.access.token.TokenService;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.OidcSettings;
import dev.skein.proto.v1.SignOnAttempt;
import dev.skein.proto.v1.SignOnGrpc;
import dev.skein.proto.v1.SignOnResult;
import dev.skein.state.ClusterStore;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/// Signs people in at the OpenID Connect provider. Runs only on the leader. Thread-safe.
public final class SignOnService extends SignOnGrpc.SignOnImplBase {
  /// Anybody who reaches the page can make the leader wait for the provider.
  private static final int CALLS_MAX = 32;

  private interface Step<T> {
    T at(OidcProvider provider) throws Exception;
  }

  private final ClusterStore store;
  private final TokenService tokens;
  private final Map<String, String> environment;
  private final InstantSource clock;
  private final Semaphore calls = new Semaphore(CALLS_MAX);

  /// Kept, because reading the system's authorities is costly.
  private volatile @Nullable ProviderConnection connection;

  /// @param environment the daemon's variables, which name the proxies and the authorities
  public SignOnService(
      ClusterStore store,
      TokenService tokens,
      Map<String, String> environment,
      InstantSource clock) {
    this.store = store;
    this.tokens = tokens;
    this.environment = environment;
    this.clock = clock;
  }

  @Override
  public void check(OidcSettings settings, StreamObserver<Empty> observer) {
    UnaryResponse.to(
        observer,
        () -> {
          SignOnRules.check(settings);
          var _ = SignOnRules.clientSecret(UnaryResponse.await(store.read()), settings);
          return ask(settings, _ -> Empty.getDefaultInstance());
        });
  }

  @Override
  public void begin(SignOnAttempt attempt, StreamObserver<SignOnAttempt> observer) {
    UnaryResponse.to(observer, () -> ask(settings(), at -> at.begin(attempt.getRedirect())));
  }

  @Override
  public void finish(SignOnAttempt attempt, StreamObserver<SignOnResult> observer) {
    UnaryResponse.to(observer, () -> admit(attempt));
  }

  private SignOnResult admit(SignOnAttempt attempt) throws StatusException, InterruptedException {
    var settings = settings();
    var secret = SignOnRules.clientSecret(store.state(), settings);
    var claims = ask(settings, at -> at.finish(attempt, secret));
    var person = claims.person();
    var result = SignOnResult.newBuilder();
    var principal = Principals.NOBODY.toBuilder().setPerson(person.getName());
    var holder =
        SignOnRules.holder(store.state(), person, claims.isMemberOfDomain(), claims.groups());
    if (holder == null) {
      result.setRefusal(SignOnRules.refusal(person, claims.groups(), claims.causes()));
    } else {
      var session = tokens.issue(made -> new TokenAdmission.SignOn(holder, made, clock.instant()));
      result.setSession(session);
      principal.setUser(holder.getUser()).setTokenId(session.getId());
    }
    return result.setPrincipal(principal).build();
  }

  private OidcSettings settings() throws StatusException, InterruptedException {
    var spec = ObjectLookup.cluster(UnaryResponse.await(store.read())).getSpec();
    if (spec.getOidc().getIssuer().isEmpty()) {
      throw Rejection.precondition("this cluster has no single sign-on");
    }
    return spec.getOidc();
  }

  private <T> T ask(OidcSettings settings, Step<T> step) throws Rejection, InterruptedException {
    if (!calls.tryAcquire()) {
      throw Rejection.exhausted("%d sign-ins wait for the provider: try again soon", CALLS_MAX);
    }
    try {
      var http = connection;
      if (http == null || !http.roots().equals(settings.getCaRoot())) {
        http = ProviderConnection.trusting(settings.getCaRoot(), environment);
        connection = http;
      }
      return step.at(OidcProvider.discover(settings, http));
    } catch (InterruptedException e) {
      throw e;
    } catch (Exception e) {
      // Nimbus reports some malformed input with unchecked exceptions.
      throw Rejection.precondition(
          "can't use the provider %s: %.400s",
          settings.getIssuer(), String.valueOf(e.getMessage()));
    } finally {
      calls.release();
    }
  }
}
