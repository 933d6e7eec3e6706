package dev.skein.api.dashboard;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.skein.api.access.Authenticator;
import dev.skein.api.access.SessionLogin;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.Request;
import dev.skein.api.http.RequestHead;
import dev.skein.api.http.Responder;
import dev.skein.api.http.Response;
import dev.skein.api.http.WebSocket;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.CreatedToken;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.SignOnAttempt;
import dev.skein.proto.v1.TokenKind;
import io.netty.handler.codec.http.cookie.ServerCookieDecoder;
import java.io.IOException;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// Logs browsers in and out, and admits their tabs. A session's text is split into a cookie, which
/// no script can read, and a key, which no other port of the same host gets. Thread-safe.
final class BrowserSessions {
  private static final int KEY_CHARS = 32;
  private static final int TABS_MAX = 100;
  private static final int ENDED = 4401;
  private static final int RENEW = 4426;
  private static final int TOO_MANY = 4429;
  private static final int INVALID = 1008;
  private static final int CHANGED = 1012;
  private static final int UNSURE = 1013;

  private final SessionLogin sessions;
  private final LocalNode node;
  private final SharedWatches watches;
  private final InstantSource clock;
  private final Map<String, Integer> tabsByUser = new ConcurrentHashMap<>();

  BrowserSessions(
      SessionLogin sessions, LocalNode node, SharedWatches watches, InstantSource clock) {
    this.sessions = sessions;
    this.node = node;
    this.watches = watches;
    this.clock = clock;
  }

  Response logIn(RequestHead head, String cookie, ByteString body) throws Exception {
    var from = ClientIdentity.current().from();
    var key = head.header("X-Skein-Key");
    var session =
        key.isEmpty()
            ? sessions.begin(UserText.pasted(DashboardCall.text(Request.json(body), "Code")), from)
            : sessions.renew(session(head, cookie, key), from);
    return loggedIn(head, cookie, session);
  }

  /// Tells the login screen whether the cluster has single sign-on.
  Response offer() {
    var answer = new JsonObject();
    answer.addProperty("SignOn", hasSignOn());
    return new Response.Json(200, answer);
  }

  boolean hasSignOn() {
    var state = node.replica();
    var cluster = state == null ? null : state.cluster();
    return cluster != null && cluster.getSpec().hasOidc();
  }

  /// Begins a sign-in at the provider, or finishes it if the attempt has a code.
  Response signOn(RequestHead head, String cookie, ByteString body) throws Exception {
    var attempt = ProtoJson.fromJson(Request.json(body), SignOnAttempt.getDefaultInstance(), false);
    if (!attempt.getRedirect().startsWith(head.header("Origin") + "/")) {
      throw ApiException.badRequest("the redirect address must be that of the page");
    }
    return attempt.getCode().isEmpty()
        ? new Response.Json(200, ProtoJson.toJson(sessions.signOn().begin(attempt)))
        : loggedIn(head, cookie, sessions.finishSignOn(attempt, ClientIdentity.current().from()));
  }

  private Response loggedIn(RequestHead head, String cookie, CreatedToken session) {
    var text = session.getToken();
    var half = text.length() - KEY_CHARS;
    var seconds = session.getExpiresAt().getSeconds() - clock.instant().getEpochSecond();
    var answer = new JsonObject();
    answer.addProperty("Key", text.substring(half));
    return withCookie(head, cookie + "=" + text.substring(0, half), seconds, answer);
  }

  Response logOut(RequestHead head, String cookie) throws Exception {
    sessions.end(
        session(head, cookie, head.header("X-Skein-Key")), ClientIdentity.current().from());
    return withCookie(head, cookie + "=", 0, new JsonObject());
  }

  private static Response withCookie(RequestHead head, String pair, long seconds, JsonObject body) {
    var cookie = pair + "; Path=/; HttpOnly; SameSite=Strict; Max-Age=" + seconds;
    return new Response.Text(
        200,
        body + "\n",
        Map.of(
            "Content-Type",
            ReplyFormat.JSON,
            "Set-Cookie",
            cookie + (head.isSecure() ? "; Secure" : "")));
  }

  private static String session(RequestHead head, String name, String key) {
    for (var cookie : ServerCookieDecoder.STRICT.decodeAll(head.header("Cookie"))) {
      if (cookie.name().equals(name) && key.length() == KEY_CHARS) {
        return cookie.value() + key;
      }
    }
    throw new ApiException(401, "not logged in: run \"skein dashboard\" for a link");
  }

  /// Serves a tab from its first message to its end.
  void hold(WebSocket socket, RequestHead head, String cookie, Responder api)
      throws IOException, InterruptedException {
    try {
      var first = socket.receive();
      if (first != null) {
        admit(socket, session(head, cookie, DashboardCall.text(Request.json(first), "Key")), api);
      }
    } catch (ApiException e) {
      var code =
          switch (e.httpStatus()) {
            case 400 -> INVALID;
            case 401 -> ENDED;
            case 429 -> TOO_MANY;
            default -> UNSURE;
          };
      socket.close(code, e.getMessage());
    }
  }

  private void admit(WebSocket socket, String session, Responder api)
      throws IOException, InterruptedException {
    var leaderless = new LeaderlessSession(session, sessions, api);
    var admin = leaderless.admin();
    if (admin == null) {
      // The check of the session would wait for an election, and the page would hear nothing.
      var problem = watches.raftProblem();
      if (problem != null) {
        throw ApiException.unavailable(problem);
      }
      if (sessions.leaderless().holder(session, TokenKind.TOKEN_KIND_SESSION) != null) {
        socket.close(RENEW, "there is a leader again");
        return;
      }
      var from = ClientIdentity.current().from();
      var principal = sessions.logins().authenticate(session, TokenKind.TOKEN_KIND_SESSION, from);
      try (var _ =
          sessions.logins().watch(principal, end -> socket.close(code(end), end.reason()))) {
        serve(socket, principal, api, watches);
      }
    } else {
      try (var _ = leaderless.watch(() -> socket.close(CHANGED, "there is a leader again"))) {
        // The tab gets its own watches, so that it neither gets other tabs' responses nor gives
        // them refusals.
        serve(socket, admin, leaderless, watches.unshared());
      }
    }
  }

  private void serve(WebSocket socket, Principal principal, Responder api, SharedWatches shared)
      throws IOException, InterruptedException {
    int tabs = tabsByUser.merge(principal.getUser(), 1, Integer::sum);
    try {
      if (tabs > TABS_MAX) {
        throw new ApiException(429, "a user may have " + TABS_MAX + " tabs open: close some");
      }
      var welcome = new JsonObject();
      welcome.add("Principal", ProtoJson.toJson(principal));
      welcome.addProperty("Node", node.description().getHostname());
      welcome.addProperty("Leaderless", api instanceof LeaderlessSession);
      socket.send(ByteString.copyFromUtf8(welcome.toString()));
      new DashboardSocket(socket, principal, api, shared).serve();
    } finally {
      tabsByUser.computeIfPresent(principal.getUser(), (_, open) -> open == 1 ? null : open - 1);
    }
  }

  private static int code(Authenticator.End end) {
    return switch (end) {
      case ENDED -> ENDED;
      case CHANGED -> CHANGED;
      case UNSURE -> UNSURE;
    };
  }
}
