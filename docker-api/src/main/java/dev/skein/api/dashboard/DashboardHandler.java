package dev.skein.api.dashboard;

import com.google.protobuf.ByteString;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.RequestHead;
import dev.skein.api.http.Responder;
import dev.skein.api.http.Response;
import dev.skein.api.http.WebSocket;
import dev.skein.common.text.LetterCase;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/// Handles requests on a listener with the page: files, sessions and the WebSocket, and else the
/// API. Refuses requests that another website has made a browser send.
record DashboardHandler(
    Predicate<String> isOwnName, PageFiles files, BrowserSessions browsers, Responder api)
    implements Responder {
  private static final Pattern HOST =
      Pattern.compile("(\\[[0-9a-f:.]+]|[a-z0-9._-]+)(?::([0-9]{1,5}))?");

  @Override
  public Response answer(RequestHead head, ByteString body) throws Exception {
    var path = head.uri().split("\\?", 2)[0];
    var method = head.method();
    var isSession = path.equals("/skein/v1/session");
    var isLive = path.equals("/skein/v1/live");
    if ((isSession && !method.equals("GET")) || isLive || head.headers().contains("Origin")) {
      requireOrigin(head);
    } else if (head.isSecure() && head.headers().contains("Authorization")) {
      // No other website has a token, and programs may reach the listener through any tunnel.
      return api.answer(head, body);
    }
    var cookie = cookieName(head);
    if (isSession && method.equals("GET")) {
      return browsers.offer();
    } else if (isSession && method.equals("POST")) {
      return head.uri().endsWith("?sign-on")
          ? browsers.signOn(head, cookie, body)
          : browsers.logIn(head, cookie, body);
    } else if (isSession && method.equals("DELETE")) {
      return browsers.logOut(head, cookie);
    } else if (isLive) {
      if (!WebSocket.isAskedBy(head)) {
        throw ApiException.badRequest(path + " takes only a WebSocket of version 13");
      }
      return new Response.Socket(socket -> browsers.hold(socket, head, cookie, api));
    }
    var file = method.equals("GET") || method.equals("HEAD") ? files.answer(path, head) : null;
    return file == null ? api.answer(head, body) : file;
  }

  private static void requireOrigin(RequestHead head) {
    var own = (head.isSecure() ? "https://" : "http://") + head.header("Host");
    if (!head.header("Origin").equalsIgnoreCase(own)) {
      throw new ApiException(403, "the header Origin must be " + own);
    }
  }

  /// Checks the host against DNS rebinding. Cookies ignore ports, so the name has the port that the
  /// browser sees: several clusters may share a host name.
  private String cookieName(RequestHead head) {
    var host = HOST.matcher(LetterCase.lower(head.header("Host")));
    if (!host.matches() || !isOwnName.test(host.group(1).replaceAll("[\\[\\]]", ""))) {
      var advice = head.isSecure() ? ": add it with 'skein swarm update --api-name'" : "";
      throw new ApiException(
          403,
          "this listener does not answer to the host \"" + head.header("Host") + "\"" + advice);
    }
    var port = host.group(2) == null ? "" : "-" + host.group(2);
    return (head.isSecure() ? "__Host-skein" : "skein") + port;
  }
}
