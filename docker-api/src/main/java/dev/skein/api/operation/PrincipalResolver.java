package dev.skein.api.operation;

import dev.skein.api.access.Authenticator;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.PathPattern;
import dev.skein.api.http.Request;
import dev.skein.api.http.RequestHead;
import dev.skein.api.http.Response;
import dev.skein.api.http.StreamedBody;
import dev.skein.common.text.LetterCase;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.TokenKind;
import io.grpc.Context;
import java.util.List;
import java.util.concurrent.Callable;

/// Identifies a request's caller, before [AccessGate] checks their access. Ends the caller's
/// streams and uploads when their token or their rights end. Thread-safe.
public record PrincipalResolver(LocalNode node, Authenticator logins) {
  /// The principal that [AccessGate#as] sets.
  static final Context.Key<Principal> GIVEN = Context.key("given-principal");

  /// The length limit of a user, since a certificate's subject has none and gRPC limits header
  /// sizes.
  private static final int USER_CHARS_MAX = 1024;

  /// Returns the same endpoints, with this resolver in front of them.
  public List<PathPattern> before(List<PathPattern> routes) {
    return routes.stream()
        .map(route -> new PathPattern(route.method(), route.segments(), http -> admit(route, http)))
        .toList();
  }

  /// Answers with the request's principal as [Principals#CURRENT].
  private Response admit(PathPattern route, Request http) throws Exception {
    var given = GIVEN.get();
    var principal = given != null ? given : identify(route);
    var context = Context.current().withValue(Principals.CURRENT, principal);
    var isWatched = given == null && !principal.getTokenId().isEmpty();
    var isUpload = StreamedBody.isCurrent();
    // A complete response is delivered even if the request has revoked its own token.
    var response = call(context, isWatched && isUpload, () -> route.handler().handle(http));
    return within(context, isWatched, response);
  }

  private Principal identify(PathPattern route) throws InterruptedException {
    var client = ClientIdentity.current();
    if (route.segments().equals(List.of("_ping"))) {
      return Principals.NOBODY;
    }
    var token = Authenticator.bearer(RequestHead.current().header("Authorization"));
    if (token != null && (client.trust() != ClientIdentity.Trust.ADMIN || isMeantForSkein(token))) {
      var isRedeeming = route.segments().equals(List.of("skein", "v1", "login", "redeem"));
      var kind = isRedeeming ? TokenKind.TOKEN_KIND_CODE : TokenKind.TOKEN_KIND_API;
      return logins.authenticate(token, kind, client.from());
    }
    if (client.trust() != ClientIdentity.Trust.ADMIN) {
      throw ApiException.unauthorized(
          "this needs a token: set SKEIN_TOKEN, or send the header \"Authorization: Bearer TOKEN\"."
              + " An admin makes one with \"skein token create USER\"");
    }
    var user = client.user();
    return Principal.newBuilder()
        .setUser(user.substring(0, Math.min(user.length(), USER_CHARS_MAX)))
        .setRole(node.roleOf(user))
        .build();
  }

  /// A proxy in front of the socket may pass on a token of its own.
  private static boolean isMeantForSkein(String token) {
    return token.isEmpty() || LetterCase.lower(token).contains("skein");
  }

  /// A stream is written after its handler has returned, and so needs the context again.
  private Response within(Context context, boolean isWatched, Response response) {
    return switch (response) {
      case Response.Indexed(var answer, var index) -> within(context, isWatched, answer).at(index);
      case Response.Stream(var type, var headers, var body) ->
          new Response.Stream(
              type,
              headers,
              sink ->
                  call(
                      context,
                      isWatched,
                      () -> {
                        body.writeTo(sink);
                        return response;
                      }));
      case Response.Upgraded(var type, var dialogue) ->
          new Response.Upgraded(
              type,
              (source, sink) ->
                  call(
                      context,
                      isWatched,
                      () -> {
                        dialogue.hold(source, sink);
                        return response;
                      }));
      default -> response;
    };
  }

  /// @param isWatched whether the connection is closed when the principal's token or rights end
  private Response call(Context context, boolean isWatched, Callable<Response> work)
      throws Exception {
    var hangUp = ClientIdentity.hangUp();
    try (var _ =
        isWatched ? logins.watch(Principals.CURRENT.get(context), _ -> hangUp.run()) : null) {
      return context.call(work);
    }
  }
}
