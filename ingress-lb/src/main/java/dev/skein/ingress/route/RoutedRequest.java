package dev.skein.ingress.route;

import com.google.gson.JsonObject;
import dev.skein.common.text.UserText;
import dev.skein.model.route.RedirectTarget;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Route;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.NetUtil;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// One request on its route.
public final class RoutedRequest<T> {
  private static final int LOGGED_LENGTH_MAX = 1024;

  final CompiledRoute<T> rule;
  final ForwardedHeaders from;
  final HostHeader authority;

  /// The path as the client wrote it, without the query.
  final String path;

  /// The cookies that the authenticator has set; null unless the response must still get them.
  @Nullable List<String> authCookies;

  /// The value of the route's `user-header`, once the client has shown its password.
  @Nullable String user;

  private final HttpRequest request;
  private final long beganNanos;

  /// The client's `Origin`, if the route changes headers.
  private final @Nullable String origin;

  private boolean getsMaintenancePage;
  private @Nullable String preferredTask;

  RoutedRequest(
      CompiledRoute<T> rule,
      HttpRequest request,
      ForwardedHeaders from,
      HostHeader authority,
      String path,
      long beganNanos) {
    this.rule = rule;
    this.request = request;
    this.from = from;
    this.authority = authority;
    this.path = path;
    this.beganNanos = beganNanos;
    origin = rule.headers == null ? null : request.headers().get(HttpHeaderNames.ORIGIN);
  }

  public T target() {
    return rule.target;
  }

  public Route route() {
    return rule.route;
  }

  /// The id of the task that the sticky cookie names.
  public @Nullable String preferredTask() {
    return preferredTask;
  }

  /// Applies the route's settings to a task's final response.
  public void answering(HttpResponse response, String taskId) {
    setHeaders(response, false);
    if (rule.cookie != null && !taskId.equals(preferredTask)) {
      rule.cookie.set(response, taskId, from.secure());
    }
  }

  /// Gives a final response the route's headers and the authenticator's cookies.
  public void setHeaders(HttpResponse response, boolean isOwnError) {
    if (rule.headers != null) {
      rule.headers.toResponse(response.headers(), origin, from.secure(), isOwnError);
    }
    if (authCookies != null) {
      response.headers().add("Set-Cookie", authCookies);
    }
  }

  public boolean getsMaintenancePage() {
    return getsMaintenancePage;
  }

  /// The JSON for the access log, without a line end.
  ///
  /// @param status 0 if the client left before an answer
  /// @param taskId the replica that answered or failed; null if the request had none
  /// @param cause a word for the failure, and `detail` its explanation; null without a failure
  public String logLine(
      Instant now,
      int status,
      long bytesToClient,
      @Nullable String taskId,
      @Nullable String cause,
      @Nullable String detail,
      long nanos) {
    var line = new JsonObject();
    line.addProperty("time", now.toString());
    line.addProperty("client", NetUtil.toAddressString(from.address()));
    line.addProperty("scheme", from.secure() ? "https" : "http");
    line.addProperty("method", shortened(request.method().name()));
    line.addProperty("host", authority.host());
    line.addProperty("path", shortened(path));
    line.addProperty("status", status);
    line.addProperty("bytes", bytesToClient);
    line.addProperty("duration_ms", Math.round((nanos - beganNanos) / 1e3) / 1e3);
    line.addProperty("route", rule.address);
    line.addProperty("service", rule.serviceName);
    line.addProperty("task", taskId);
    if (cause != null) {
      line.addProperty("cause", cause);
      line.addProperty("detail", detail);
    }
    line.addProperty("user_agent", shortened(request.headers().get("User-Agent", "")));
    return UserText.oneLine(line.toString());
  }

  private static String shortened(String text) {
    return text.length() <= LOGGED_LENGTH_MAX ? text : text.substring(0, LOGGED_LENGTH_MAX) + "...";
  }

  /// Rewrites the request for a replica.
  RequestDecision<T> forward(ClientState client) {
    var prefix = rule.route.getStripPrefix() ? rule.route.getPath() : "";
    if (!prefix.isEmpty()) {
      var rest = request.uri().substring(RequestPath.endOfPrefix(path, prefix));
      request.setUri(rest.startsWith("/") ? rest : "/" + rest);
    }
    if (!rule.route.getBasicAuthSecret().isEmpty()) {
      request.headers().remove(HttpHeaderNames.AUTHORIZATION);
    }
    if (rule.cookie != null) {
      preferredTask = rule.cookie.task(request.headers());
    }
    from.write(request.headers(), client, authority, prefix);
    if (rule.headers != null) {
      rule.headers.toRequest(request.headers());
    }
    if (user != null) {
      request.headers().set(rule.route.getUserHeader(), user);
    }
    if (rule.route.getCompress()) {
      CompressedTags.restore(request.headers());
    }
    return new RequestDecision.Forward<>(this);
  }

  /// The location always names its host, so that no path such as `//other.test` can choose one.
  RequestDecision<T> redirect(RedirectTarget to) {
    var scheme = !to.scheme().isEmpty() ? to.scheme() : from.secure() ? "https" : "http";
    var host = to.host().isEmpty() ? authority.host() : to.host();
    var port = to.scheme().isEmpty() && to.port().isEmpty() ? authority.port() : to.port();
    var rest = path.substring(RequestPath.endOfPrefix(path, rule.route.getPath()));
    var query = path.isEmpty() ? "" : request.uri().substring(path.length());
    int status = rule.route.getRedirect().getStatus();
    var answer = answer(HttpResponseStatus.valueOf(status == 0 ? Routes.REDIRECT_STATUS : status));
    var site = scheme + "://" + host + (port.isEmpty() ? "" : ":" + port);
    answer.response().headers().set("Location", site + to.pathWith(rest) + query);
    return answer;
  }

  /// Sends the client to the route's path with a final slash. No valid path begins with two
  /// slashes.
  RequestDecision<T> addSlash() {
    var answer = answer(HttpResponseStatus.PERMANENT_REDIRECT);
    answer
        .response()
        .headers()
        .set("Location", path + "/" + request.uri().substring(path.length()));
    return answer;
  }

  RequestDecision<T> maintenance(MaintenancePages pages) {
    getsMaintenancePage = true;
    return new RequestDecision.Answer<>(
        HttpResponseStatus.SERVICE_UNAVAILABLE, pages.answer(rule.route, request), this);
  }

  RequestDecision.Answer<T> answer(HttpResponseStatus status) {
    var response = ErrorPages.error(status, request);
    if (status.equals(HttpResponseStatus.UNAUTHORIZED)) {
      var realm = authority.host() + rule.route.getPath().replace("\"", "");
      response
          .headers()
          .set("WWW-Authenticate", "Basic realm=\"" + realm + "\", charset=\"UTF-8\"");
    } else if (status.equals(HttpResponseStatus.TOO_MANY_REQUESTS)) {
      // Every rate admits at least one request a second.
      response.headers().set("Retry-After", "1");
    }
    return new RequestDecision.Answer<>(status, response, this);
  }
}
