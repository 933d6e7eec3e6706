package dev.skein.state;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.UserSpec;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// What a token grants in a state. Every manager's API and the leader decide by it.
public final class Tokens {
  private Tokens() {}

  /// The rights of a token's holder; null if it has expired or is suspended, or if it, its parent
  /// or its user is gone, or its person's mapping.
  public static @Nullable Principal principal(ClusterState state, String tokenId, Instant now) {
    var token = state.objects(Kinds.TOKEN).get(tokenId);
    if (token == null || token.getSuspended() || isExpired(token, now) || isOrphan(state, token)) {
      return null;
    }
    var principal = Principal.newBuilder().setUser(token.getUser()).setTokenId(tokenId);
    principal.setPerson(token.getPerson().getName());
    var user = state.objects(Kinds.USER).get(token.getUserId());
    if (user == null) {
      return principal.setRole(UserRole.USER_ROLE_ADMIN).build();
    }
    return principal
        .setRoleValue(user.getSpec().getRoleValue())
        .addAllStacks(user.getSpec().getStacksList())
        .addAllShares(user.getSpec().getSharesList())
        .addAllRouteHosts(user.getSpec().getRouteHostsList())
        .build();
  }

  public static boolean isExpired(Token token, Instant now) {
    return token.hasExpiresAt() && !now.isBefore(Times.instant(token.getExpiresAt()));
  }

  /// Whether the token's use is recorded, so that an alert can precede its expiry. People's logins
  /// are short-lived, and are simply repeated.
  public static boolean isUseTracked(Token token) {
    return token.getKind() == TokenKind.TOKEN_KIND_API
        && token.hasExpiresAt()
        && !token.getFromLogin();
  }

  /// Whether the token was made while its user or its parent was being removed, or its person no
  /// longer signs in as that user.
  public static boolean isOrphan(ClusterState state, Token token) {
    var parent = state.objects(Kinds.TOKEN).get(token.getParentId());
    return isGone(state, Kinds.USER, token.getUserId())
        || isGone(state, Kinds.TOKEN, token.getParentId())
        || (parent != null && isOrphan(state, parent))
        || (token.hasPerson() && !isMapped(state, token));
  }

  private static boolean isMapped(ClusterState state, Token token) {
    var cluster = state.cluster();
    var user = state.objects(Kinds.USER).get(token.getUserId());
    var person = token.getPerson();
    if (cluster == null
        || user == null
        || !cluster.getSpec().getOidc().getIssuer().equals(person.getIssuer())) {
      return false;
    }
    return person.getGroup().isEmpty()
        ? hasAddress(user.getSpec(), person.getEmail())
        : user.getSpec().getSso().getGroupsList().contains(person.getGroup());
  }

  /// Whether the user lists this address or its domain.
  public static boolean hasAddress(UserSpec user, String email) {
    var at = email.lastIndexOf('@');
    var listed = user.getSso().getEmailsList();
    return at > 0 && (listed.contains(email) || listed.contains(email.substring(at)));
  }

  private static boolean isGone(ClusterState state, Kind<?> kind, String id) {
    return !id.isEmpty() && state.objects(kind).get(id) == null;
  }
}
