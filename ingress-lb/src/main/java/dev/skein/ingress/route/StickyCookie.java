package dev.skein.ingress.route;

import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.Route;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponse;
import java.util.HashMap;
import java.util.Map;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;

/// The cookie that keeps a client with its replica. Its value is a digest of the task's id, so all
/// nodes read it alike and it reveals nothing. Immutable.
final class StickyCookie {
  private static final int VALUE_LENGTH = 24;

  private final String start;
  private final String attributes;
  private final Map<String, String> taskByValue = new HashMap<>();

  StickyCookie(MeshService service, Route route) {
    start = route.getStickyCookie() + "=";
    var path = route.getPath().isEmpty() ? "/" : route.getPath();
    attributes = "; Path=" + path + "; HttpOnly; SameSite=Lax";
    for (var endpoint : service.getEndpointsList()) {
      taskByValue.put(value(endpoint.getTaskId()), endpoint.getTaskId());
    }
  }

  /// The task that the request asks for. Other routes of the host may use the same name.
  @Nullable String task(HttpHeaders headers) {
    for (var header : headers.getAll(HttpHeaderNames.COOKIE)) {
      for (var pair : header.split(";", -1)) {
        var cookie = pair.strip();
        var task =
            cookie.startsWith(start) ? taskByValue.get(cookie.substring(start.length())) : null;
        if (task != null) {
          return task;
        }
      }
    }
    return null;
  }

  void set(HttpResponse response, String taskId, boolean secure) {
    var cookie = start + value(taskId) + attributes + (secure ? "; Secure" : "");
    response.headers().add("Set-Cookie", cookie);
  }

  private static String value(String taskId) {
    return DigestUtils.sha256Hex(taskId).substring(0, VALUE_LENGTH);
  }
}
