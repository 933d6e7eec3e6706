package dev.skein.api.access;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.common.time.Times;
import dev.skein.model.access.Principals;
import dev.skein.model.access.TokenCredential;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tokens;
import io.grpc.Channel;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Identifies the holder of a token, link or session. A manager accepts none of these unless it can
/// prove with the leader that it knows all revocations. Thread-safe.
public final class Authenticator {
  private static final String BEARER = "Bearer";

  /// The reason why a principal's access ends.
  public enum End {
    ENDED("the login has expired or was revoked"),
    CHANGED("the user's rights have changed"),
    UNSURE("this manager can't reach the leader");

    private final String reason;

    End(String reason) {
      this.reason = reason;
    }

    public String reason() {
      return reason;
    }
  }

  /// A subscription that [#watch] returns.
  @FunctionalInterface
  public interface Subscription extends AutoCloseable {
    @Override
    void close();
  }

  private final LocalNode node;
  private final DaemonMonitor monitor;
  private final InstantSource clock;
  private final ConfirmedReplica localState;
  private final FailedLoginLimiter failures;
  private final StreamRevoker open;
  private final TokenUseRecorder uses;

  /// @param control connects to the leader
  public Authenticator(
      LocalNode node, Channel control, DaemonMonitor monitor, InstantSource clock) {
    this.node = node;
    this.monitor = monitor;
    this.clock = clock;
    localState = new ConfirmedReplica(node, control, clock);
    failures = new FailedLoginLimiter(clock);
    open = new StreamRevoker(node, localState, clock);
    uses = new TokenUseRecorder(control);
  }

  /// Returns the token in an `Authorization` header, or null if it is absent or of another scheme.
  public static @Nullable String bearer(String authorization) {
    var words = authorization.strip().split("\\s+", 2);
    return words[0].equalsIgnoreCase(BEARER) ? (words.length == 2 ? words[1] : "") : null;
  }

  /// Returns the user whose token the header has, "" for an admin, or null unless this manager
  /// knows the token. Doesn't block, and is not a login.
  public @Nullable String holder(String authorization) {
    var text = bearer(authorization);
    var credential = text == null ? null : TokenCredential.parse(text);
    var state = node.replica();
    var principal =
        credential != null && state != null && opened(state, credential) != null
            ? Tokens.principal(state, credential.id(), clock.instant())
            : null;
    if (principal == null) {
      return null;
    }
    return Principals.has(principal, UserRole.USER_ROLE_ADMIN) ? "" : principal.getUser();
  }

  /// Checks a client's credential. Blocks. The limit of failures never refuses a valid secret, so
  /// an attacker at the same address locks nobody out.
  ///
  /// @param address the client's
  /// @throws ApiException 401, 429 after too many failures, or 503 if this manager can't tell
  public Principal authenticate(String text, TokenKind kind, String address)
      throws InterruptedException {
    return authenticate(text, List.of(kind), address);
  }

  Principal authenticate(String text, List<TokenKind> kinds, String address)
      throws InterruptedException {
    var credential = TokenCredential.parse(text);
    var anonymous = Principals.NOBODY;
    if (credential == null) {
      throw refusal(
          anonymous,
          address,
          "malformed",
          "this is no token: give all of what \"skein token create\" has printed");
    }
    var state = localState.latest();
    var token = opened(state, credential);
    var now = clock.instant();
    if (token != null && Tokens.isExpired(token, now)) {
      var holder = Principal.newBuilder().setUser(token.getUser()).setTokenId(token.getId());
      var end = Times.instant(token.getExpiresAt()).truncatedTo(ChronoUnit.SECONDS);
      throw refusal(
          holder.build(),
          address,
          "expired",
          "the %s expired at %s: get a new one".formatted(noun(token.getKind()), end));
    }
    if (token != null && token.getSuspended()) {
      throw refusal(
          Principal.newBuilder().setUser(token.getUser()).setTokenId(token.getId()).build(),
          address,
          "unconfirmed",
          ("the cluster has returned to an earlier state, which may lack this token's revocation:"
                  + " an admin must run \"skein token confirm %s\" on a manager")
              .formatted(token.getId()));
    }
    var principal = token == null ? null : Tokens.principal(state, token.getId(), now);
    if (token == null || principal == null) {
      throw refusal(
          anonymous,
          address,
          "unknown",
          kinds.contains(TokenKind.TOKEN_KIND_LINK)
              ? "this link or token is unknown, used up or revoked: get a new one"
              : "the %s is unknown or was revoked: get a new one"
                  .formatted(noun(kinds.getFirst())));
    }
    if (!kinds.contains(token.getKind())) {
      throw refusal(
          principal,
          address,
          "wrong kind",
          "this is a %s, not a %s".formatted(noun(token.getKind()), noun(kinds.getFirst())));
    }
    uses.record(state, token, principal, now);
    return principal;
  }

  /// Returns the admin who holds a session according to this manager's own state, or else null. The
  /// leader has not confirmed the answer. A daemon that has never reached a leader knows no
  /// sessions, because its disk may lack a revocation that it knew before its restart. A local
  /// cluster's tabs move between managers, so there the state alone counts.
  public @Nullable Principal unconfirmedAdmin(String session) {
    var credential = TokenCredential.parse(session);
    var state = node.replica();
    var token = credential == null || state == null ? null : opened(state, credential);
    if (state == null
        || token == null
        || token.getKind() != TokenKind.TOKEN_KIND_SESSION
        || (localState.provenAt().equals(Instant.EPOCH) && !monitor.pulse().getLocalCluster())) {
      return null;
    }
    var principal = Tokens.principal(state, token.getId(), clock.instant());
    return principal != null && principal.getRole() == UserRole.USER_ROLE_ADMIN ? principal : null;
  }

  /// Tells a listener once when the access of a token's principal ends, until the subscription is
  /// closed. The listener must not block.
  public Subscription watch(Principal principal, Consumer<End> listener) {
    return open.add(principal, listener);
  }

  private static @Nullable Token opened(ClusterState state, TokenCredential credential) {
    var token = state.objects(Kinds.TOKEN).get(credential.id());
    return token != null && credential.fits(token) ? token : null;
  }

  private static String noun(TokenKind kind) {
    return switch (kind) {
      case TOKEN_KIND_LINK -> "link";
      case TOKEN_KIND_SESSION -> "session";
      case TOKEN_KIND_CODE -> "code";
      default -> "token";
    };
  }

  ApiException refusal(Principal who, String address, String reason, String message) {
    failures.add(address, message);
    monitor.recordFailedCall(
        AuditRecord.newBuilder()
            .setUser(Principals.audited(who))
            .setFrom(address)
            .setAction("login")
            .setOutcome(AuditOutcome.AUDIT_OUTCOME_REFUSED)
            .setReason(reason));
    return ApiException.unauthorized(message);
  }
}
