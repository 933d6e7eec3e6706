package dev.skein.ingress.route;

import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.requestlog.RequestLine.Field;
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
  final CompiledRoute<T> rule;
  final ForwardedHeaders from;
  final HostHeader authority;

  /// The path as the client wrote it, without the query.
  final String path;

  /// The cookies that the authenticator has set; null unless the response must still get them.
  @Nullable List<String> authCookies;

  /// The value of the route's `user-header`, once the client has shown its password.
  @Nullable String user;

  /// The value of `X-Request-Id`; null if the route logs no requests.
  @Nullable String id;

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

  /// Gives a final response the route's headers, the authenticator's cookies, and the request's ID
  /// unless it has its own.
  public void setHeaders(HttpResponse response, boolean isOwnError) {
    if (id != null && !response.headers().contains(RequestIds.HEADER)) {
      response.headers().set(RequestIds.HEADER, id);
    }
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

  /// Whether the route logs its requests, which also gives them IDs.
  public boolean isLogged() {
    return !rule.route.getNoRequestLog();
  }

  /// How a request has ended.
  ///
  /// @param status 0 if the client left before an answer
  /// @param taskId the replica that answered or failed; null if the request had none
  /// @param commit of that task; null if it is unknown
  /// @param cause a word for the failure, and `detail` its explanation; null without a failure
  public record Outcome(
      int status,
      long bytesToClient,
      @Nullable String taskId,
      @Nullable String commit,
      @Nullable String cause,
      @Nullable String detail) {}

  /// Replaces the contents of `line` with this request.
  public void describe(
      RequestLine line, ClientState client, Outcome outcome, Instant now, long nanos) {
    line.begin(rule.logDestination, now);
    line.text(
        Field.CLIENT, from.trusted() ? NetUtil.toAddressString(from.address()) : client.peerText);
    line.text(Field.SCHEME, from.secure() ? "https" : "http");
    line.text(Field.METHOD, request.method().name());
    line.text(Field.HOST, authority.host());
    line.text(Field.PATH, path);
    line.number(Field.STATUS, outcome.status);
    line.number(Field.BYTES, outcome.bytesToClient);
    line.millis(Field.DURATION, nanos - beganNanos);
    line.text(Field.ROUTE, rule.address);
    line.text(Field.SERVICE, rule.serviceName);
    line.text(Field.STACK, rule.stack);
    line.text(Field.TASK, outcome.taskId);
    if (outcome.cause != null) {
      line.text(Field.CAUSE, outcome.cause);
      line.text(Field.DETAIL, outcome.detail);
    }
    line.text(Field.USER_AGENT, request.headers().get(HttpHeaderNames.USER_AGENT, ""));
    line.text(Field.REQUEST_ID, id);
    line.text(Field.COMMIT, outcome.commit);
    line.end();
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
