package dev.skein.manager.access.admission;

import static dev.skein.manager.rpc.Rejection.exhausted;
import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.access.TokenCredential;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tokens;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/// Validates changes to tokens, links and sessions.
public final class TokenAdmission {
  static final int API_TOKENS_MAX = 100;
  static final int LINKS_MAX = 16;
  static final int SESSIONS_MAX = 64;
  static final int LOGINS_MAX = 16;

  private static final Duration LIFETIME = Duration.ofDays(90);
  private static final Duration LIFETIME_MAX = Duration.ofDays(3650);
  private static final Duration LINK_LIFETIME = Duration.ofMinutes(10);
  private static final Duration SESSION_LIFETIME = Duration.ofHours(12);

  /// How long an expired API token stays listed, so that its holder learns why it is refused.
  private static final Duration KEPT = Duration.ofDays(7);

  private static final int DESCRIPTION_CHARS = 256;

  private TokenAdmission() {}

  /// A change to the caller's own login.
  public interface ForEveryUser extends Mutation.WithRules {
    @Override
    default UserRole role() {
      return UserRole.USER_ROLE_VIEWER;
    }
  }

  /// Creates an API token for programs.
  public record Create(CreateTokenRequest request, TokenCredential credential, Instant now)
      implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var lifetime = request.hasLifetime() ? Times.duration(request.getLifetime()) : LIFETIME;
      if (lifetime.isNegative() || lifetime.compareTo(LIFETIME_MAX) > 0) {
        throw invalid("a token expires within %d days from now, or never", LIFETIME_MAX.toDays());
      }
      if (request.getDescription().length() > DESCRIPTION_CHARS) {
        throw invalid("a token's description may have at most %d characters", DESCRIPTION_CHARS);
      }
      var token = owned(state, request.getUser()).setKind(TokenKind.TOKEN_KIND_API);
      if (!lifetime.isZero()) {
        token.setExpiresAt(Times.timestamp(now.plus(lifetime)));
      }
      if (siblings(state, token).size() >= API_TOKENS_MAX) {
        throw exhausted(
            "user %s has the limit of %d tokens: remove some first",
            token.getUser(), API_TOKENS_MAX);
      }
      return added(state, token.setDescription(request.getDescription()), credential, List.of());
    }
  }

  /// Creates a link for the caller, or for a named user.
  public record CreateLink(String user, Principal caller, TokenCredential credential, Instant now)
      implements Mutation.WithRules {
    /// A caller without a token creates a link without a user, which has admin rights.
    @Override
    public UserRole role() {
      return isOwn() && !caller.getTokenId().isEmpty()
          ? UserRole.USER_ROLE_VIEWER
          : UserRole.USER_ROLE_ADMIN;
    }

    private boolean isOwn() {
      return user.isEmpty() || user.equals(caller.getUser());
    }

    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var link = Token.newBuilder().setUser(caller.getUser());
      if (!caller.getTokenId().isEmpty()) {
        var shown = shown(state, caller, now);
        if (shown.getKind() != TokenKind.TOKEN_KIND_API) {
          throw invalid("a session can't make a link: run \"skein dashboard\"");
        }
        link.setUserId(shown.getUserId()).setParentId(shown.getId());
        if (isOwn()) {
          inheritPerson(link, shown);
        }
      }
      if (!isOwn()) {
        link.mergeFrom(owned(state, user).build());
      }
      link.setKind(TokenKind.TOKEN_KIND_LINK);
      limit(state, link, now.plus(LINK_LIFETIME));
      return added(state, link, credential, evicted(state, link, LINKS_MAX));
    }
  }

  /// Creates a session for a person who has signed in at the provider.
  ///
  /// @param holder from [SignOnRules#holder]
  public record SignOn(Token holder, TokenCredential credential, Instant now)
      implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var session = holder.toBuilder().setKind(TokenKind.TOKEN_KIND_SESSION);
      limit(state, session, now.plus(SESSION_LIFETIME));
      return added(state, session, credential, evicted(state, session, SESSIONS_MAX));
    }
  }

  /// Trades the caller's link or API token for a session. If a link is traded twice, the second
  /// trade conflicts with the link's removal.
  public record BeginSession(Principal caller, TokenCredential credential, Instant now)
      implements ForEveryUser {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var shown = shown(state, caller, now);
      var session = sameHolder(shown).setKind(TokenKind.TOKEN_KIND_SESSION);
      var removed = new ArrayList<>(evicted(state, session, SESSIONS_MAX));
      switch (shown.getKind()) {
        case TOKEN_KIND_API -> session.setParentId(shown.getId());
        case TOKEN_KIND_LINK -> {
          session.setParentId(shown.getParentId());
          removed.add(shown);
        }
        default -> throw invalid("a session can't be prolonged: log in again");
      }
      limit(state, session, now.plus(SESSION_LIFETIME));
      return added(state, session, credential, removed);
    }
  }

  /// Creates a code for `skein login --sso`. As in PKCE, it is useless without the command's
  /// secret.
  public record CreateCode(String challenge, Principal caller, TokenCredential made, Instant now)
      implements ForEveryUser {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      if (!challenge.matches("[0-9a-f]{64}")) {
        throw invalid("the address is cut short: open all of what the command has printed");
      }
      var session = shown(state, caller, now);
      if (session.getKind() != TokenKind.TOKEN_KIND_SESSION || session.getUserId().isEmpty()) {
        throw invalid("only a user's session can log a command in: log out, and sign in as a user");
      }
      var code = sameHolder(session).setKind(TokenKind.TOKEN_KIND_CODE).setChallenge(challenge);
      limit(state, code.setParentId(session.getId()), now.plus(LINK_LIFETIME));
      return added(state, code, made, evicted(state, code, LOGINS_MAX));
    }
  }

  /// Trades the caller's code, once, for an API token that ends with the code's session.
  public record RedeemCode(String verifier, Principal caller, TokenCredential made, Instant now)
      implements ForEveryUser {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var code = shown(state, caller, now);
      // Only a code has a challenge.
      if (!code.getChallenge().equals(Sha256.hex(verifier.getBytes(StandardCharsets.UTF_8)))) {
        throw invalid("the code was made for another run of \"skein login --sso\": begin again");
      }
      var token = sameHolder(code).setKind(TokenKind.TOKEN_KIND_API).setFromLogin(true);
      limit(state, token.setParentId(code.getParentId()), now.plus(SESSION_LIFETIME));
      var removed = new ArrayList<>(evicted(state, token, LOGINS_MAX));
      removed.add(code);
      return added(state, token.setDescription("skein login --sso"), made, removed);
    }
  }

  /// Removes the caller's session, or the token of a command's login.
  public record EndSession(Principal caller, Instant now) implements ForEveryUser {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var shown = shown(state, caller, now);
      if (shown.getKind() != TokenKind.TOKEN_KIND_SESSION && !shown.getFromLogin()) {
        throw invalid("only a session can log out");
      }
      return new Remove(caller.getTokenId()).decide(state);
    }
  }

  /// Records that the caller's token is in use.
  public record RecordUse(Principal caller, Instant now) implements ForEveryUser {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var used = shown(state, caller, now).toBuilder().setLastUsedAt(Times.timestamp(now)).build();
      return new AdmissionResult(
          used.getId(), List.of(ChangeSets.update(Kinds.TOKEN, used)), List.of());
    }
  }

  /// Removes a token with its links and sessions.
  public record Remove(String ref) implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var id = ObjectLookup.object(state, Kinds.TOKEN, ref).getId();
      var changes =
          removal(state, each -> id.equals(each.getId()) || id.equals(each.getParentId()));
      return new AdmissionResult(id, changes, List.of());
    }
  }

  /// Records that an admin wants to keep a token which a restore has marked.
  public record Confirm(String ref) implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var token = ObjectLookup.object(state, Kinds.TOKEN, ref);
      var change =
          ChangeSets.update(
              Kinds.TOKEN, token.toBuilder().clearUnconfirmed().clearSuspended().build());
      return new AdmissionResult(token.getId(), List.of(change), List.of());
    }
  }

  /// Returns the changes that remove obsolete tokens.
  public static List<Change> sweep(ClusterState state, Instant now) {
    return removal(
        state,
        token ->
            Tokens.isOrphan(state, token)
                || Tokens.isExpired(
                    token, token.getKind() == TokenKind.TOKEN_KIND_API ? now.minus(KEPT) : now));
  }

  static List<Change> removal(ClusterState state, Predicate<Token> goes) {
    return state.objects(Kinds.TOKEN).values().stream()
        .filter(goes)
        .map(token -> ChangeSets.remove(Kinds.TOKEN, token.getId()))
        .toList();
  }

  private static Token.Builder owned(ClusterState state, String ref) throws Rejection {
    var user = ObjectLookup.object(state, Kinds.USER, ref);
    return Token.newBuilder().setUserId(user.getId()).setUser(user.getSpec().getName());
  }

  private static Token shown(ClusterState state, Principal caller, Instant now) throws Rejection {
    var token = state.objects(Kinds.TOKEN).get(caller.getTokenId());
    if (token == null || Tokens.principal(state, token.getId(), now) == null) {
      throw Rejection.precondition("the token or link was used, has expired or was revoked");
    }
    return token;
  }

  private static Token.Builder sameHolder(Token shown) {
    var token = Token.newBuilder().setUser(shown.getUser()).setUserId(shown.getUserId());
    inheritPerson(token, shown);
    return token;
  }

  private static void inheritPerson(Token.Builder token, Token shown) {
    if (shown.hasPerson()) {
      token.setPerson(shown.getPerson());
    }
  }

  /// Makes a token expire at `end`, or with its parent if that is earlier.
  private static void limit(ClusterState state, Token.Builder token, Instant end) {
    var parent = state.objects(Kinds.TOKEN).get(token.getParentId());
    token.setExpiresAt(
        parent != null && Tokens.isExpired(parent, end)
            ? parent.getExpiresAt()
            : Times.timestamp(end));
  }

  /// Returns the user's tokens of the same kind, newest first. Admins without a user count as one
  /// user, and each person of a user counts alone.
  private static List<Token> siblings(ClusterState state, Token.Builder token) {
    return state.objects(Kinds.TOKEN).values().stream()
        .filter(each -> each.getKind() == token.getKind())
        .filter(each -> each.getFromLogin() == token.getFromLogin())
        .filter(each -> each.getUserId().equals(token.getUserId()))
        .filter(each -> each.getPerson().getSubject().equals(token.getPerson().getSubject()))
        .sorted(Comparator.comparingLong(each -> -each.getVersion().getIndex()))
        .toList();
  }

  /// Returns the oldest tokens, which are evicted so that forgotten logins lock nobody out.
  private static List<Token> evicted(ClusterState state, Token.Builder token, int max) {
    return siblings(state, token).stream().skip(max - 1).toList();
  }

  private static AdmissionResult added(
      ClusterState state, Token.Builder token, TokenCredential credential, List<Token> removed)
      throws Rejection {
    if (state.objects(Kinds.TOKEN).size() - removed.size() >= Kinds.TOKEN.limit()) {
      throw exhausted(
          "the cluster has its limit of %d tokens, links and sessions: remove some first",
          Kinds.TOKEN.limit());
    }
    token.setId(credential.id()).setHash(credential.hash());
    var changes = new ArrayList<>(List.of(ChangeSets.create(Kinds.TOKEN, token.build())));
    removed.forEach(
        old -> changes.add(ChangeSets.remove(Kinds.TOKEN, old.getId(), old.getVersion())));
    return new AdmissionResult(credential.id(), changes, List.of());
  }
}
