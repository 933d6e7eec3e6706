package dev.skein.api.access;

import com.google.protobuf.Empty;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.CreatedToken;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.SignOnAttempt;
import dev.skein.proto.v1.SignOnGrpc;
import dev.skein.proto.v1.SignOnResult;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.TokensGrpc;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// Logs browsers in and out, and records both in the audit log. Blocks. Thread-safe.
///
/// @param control connects to the leader
public record SessionLogin(
    Authenticator logins,
    Channel control,
    DaemonMonitor monitor,
    UserRateLimiter allowance,
    LeaderlessLogins leaderless) {
  private static final long PATIENCE_SECONDS = 15;

  /// Trades a link's code or an API token for a session. Refuses as [Authenticator] does.
  public CreatedToken begin(String code, String address)
      throws StatusException, InterruptedException {
    var traded =
        leaderless.trade(code, TokenKind.TOKEN_KIND_LINK, admin -> beginFor(admin, address));
    if (traded != null) {
      return traded;
    }
    var kinds = List.of(TokenKind.TOKEN_KIND_LINK, TokenKind.TOKEN_KIND_API);
    var principal = logins.authenticate(code, kinds, address);
    allowance.take(principal);
    var session = leader(principal).beginSession(Empty.getDefaultInstance());
    monitor.record(
        done("login", principal, address).setId(session.getId()).setIndex(session.getIndex()));
    return session;
  }

  /// Trades the provider's code for a session. Refuses as [Authenticator] does.
  public CreatedToken finishSignOn(SignOnAttempt attempt, String address) throws StatusException {
    SignOnResult result;
    try {
      result = signOn().finish(attempt);
    } catch (StatusException e) {
      if (e.getStatus().getCode() != Status.Code.FAILED_PRECONDITION) {
        throw e;
      }
      var message = ErrorResponses.message(e.getStatus());
      throw logins.refusal(Principals.NOBODY, address, "sign-on failed", message);
    }
    var person = result.getPrincipal();
    if (!result.hasSession()) {
      throw logins.refusal(person, address, "no user", result.getRefusal());
    }
    allowance.take(person);
    var session = result.getSession();
    monitor.record(
        done("login", person, address).setId(session.getId()).setIndex(session.getIndex()));
    return session;
  }

  /// For one call to the leader, with time for its four requests to the provider.
  public SignOnGrpc.SignOnBlockingV2Stub signOn() {
    return SignOnGrpc.newBlockingV2Stub(control)
        .withDeadlineAfter(2 * PATIENCE_SECONDS, TimeUnit.SECONDS);
  }

  /// Trades a session of [LeaderlessLogins] for a session that the cluster stores.
  public CreatedToken renew(String text, String address)
      throws StatusException, InterruptedException {
    if (leaderless.isLeaderless()) {
      throw ApiException.unavailable("this manager hears no leader");
    }
    var traded =
        leaderless.trade(text, TokenKind.TOKEN_KIND_SESSION, admin -> beginFor(admin, address));
    if (traded == null) {
      throw ApiException.unauthorized("the session has ended");
    }
    return traded;
  }

  private CreatedToken beginFor(Principal admin, String address)
      throws StatusException, InterruptedException {
    if (leaderless.isLeaderless()) {
      var session = leaderless.create(admin.getUser(), TokenKind.TOKEN_KIND_SESSION);
      monitor.record(done("login", admin, address).setId(session.getId()));
      return session;
    }
    var link = CreateTokenRequest.newBuilder().setKind(TokenKind.TOKEN_KIND_LINK).build();
    return begin(leader(admin).create(link).getToken(), address);
  }

  public void end(String text, String address) throws StatusException, InterruptedException {
    var admin = leaderless.take(text, TokenKind.TOKEN_KIND_SESSION);
    if (admin != null) {
      monitor.record(done("logout", admin, address));
      return;
    }
    var session = logins.authenticate(text, TokenKind.TOKEN_KIND_SESSION, address);
    var index = leader(session).endSession(Empty.getDefaultInstance()).getIndex();
    monitor.record(done("logout", session, address).setId(session.getTokenId()).setIndex(index));
  }

  private TokensGrpc.TokensBlockingV2Stub leader(Principal principal) {
    return TokensGrpc.newBlockingV2Stub(control)
        .withInterceptors(Principals.vouching(() -> principal))
        .withDeadlineAfter(PATIENCE_SECONDS, TimeUnit.SECONDS);
  }

  private static AuditRecord.Builder done(String action, Principal principal, String address) {
    return AuditRecord.newBuilder()
        .setUser(Principals.audited(principal))
        .setFrom(address)
        .setAction(action)
        .setOutcome(AuditOutcome.AUDIT_OUTCOME_DONE);
  }
}
