package dev.skein.cli.client;

import dev.skein.cli.format.Json;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/// Sends an [EngineClient]'s requests over one connection, and decides what each failure means for
/// the request. Not thread-safe, but another thread may call `close`.
final class HttpTransport implements Closeable {
  /// The HTTP status if the managers' answer to a change was lost: it may have been made.
  private static final int IN_DOUBT = 504;

  private static final HttpRequest PING = new HttpRequest("GET", "/_ping", "", null, null);

  private final DaemonConnector connector;
  private volatile @Nullable HttpConnection connection;
  private RequestWatchdog watchdog = new RequestWatchdog();
  private ChangeGuard guard = ChangeGuard.NONE;
  private long index;

  /// Reads a response's whole body.
  @FunctionalInterface
  interface ResponseHandler<T> {
    T read(HttpResponse response) throws IOException, Json.SyntaxException;
  }

  HttpTransport(DaemonConnector connector) {
    this.connector = connector;
  }

  void guardChanges(ChangeGuard guard) {
    this.guard = guard;
  }

  long index() {
    return index;
  }

  /// The sending side of the connection that the last request has upgraded.
  OutputStream sending() throws IOException {
    HttpConnection current = connection;
    if (current == null) {
      throw new IOException("it was closed");
    }
    return current.sending();
  }

  /// Returns the connection, which it opens if there is none.
  HttpConnection connect() throws UnreachableException {
    HttpConnection current = connection;
    if (current == null) {
      current = connector.connect();
      connection = current;
    }
    return current;
  }

  /// Gives the current request more time, because it has made progress.
  void extendTimeout() {
    watchdog.extend();
  }

  /// Sends a request and reads its whole response.
  <T> T execute(HttpRequest request, int timeoutSeconds, ResponseHandler<T> handler)
      throws IOException {
    checkReleaseBefore(request, timeoutSeconds);
    index = 0;
    watchdog = new RequestWatchdog();
    watchdog.start(timeoutSeconds, this);
    try {
      HttpResponse response = open(request);
      T result = handler.read(response);
      index = response.index();
      release(response);
      watchdog.stop();
      connector.answered();
      return result;
    } catch (ApiException e) {
      throw e.status() == IN_DOUBT && request.isChange()
          ? lost(request, e.getMessage() + ".", e)
          : e;
    } catch (UnreachableException | UnknownOutcomeException | OldDaemonException e) {
      throw e;
    } catch (IOException | Json.SyntaxException e) {
      close();
      throw lost(request, explain(e, timeoutSeconds), e);
    } finally {
      watchdog.stop();
    }
  }

  private String explain(Exception failure, int timeoutSeconds) {
    DaemonAddress endpoint = connector.endpoint();
    if (failure instanceof Json.SyntaxException) {
      return "The answer from " + endpoint + " is not JSON. Is this a Skein daemon?";
    }
    return watchdog.hasExpired()
        ? "The daemon at %s did not answer within %d s. It may be stopped or overloaded: look at its log."
            .formatted(endpoint, timeoutSeconds)
        : "The connection to the daemon at %s broke: %s.%s"
            .formatted(endpoint, failure.getMessage(), connector.plainTcpAdvice());
  }

  /// Without an answer, the daemon may still have received the request.
  private static IOException lost(HttpRequest request, String message, Exception cause) {
    return request.isChange()
        ? new UnknownOutcomeException(message, request.target(), request.json(), cause)
        : new UnreachableException(message, cause);
  }

  /// Every response tells the daemon's release, but that is too late for a change. So a change is
  /// never the first request on a connection.
  private void checkReleaseBefore(HttpRequest request, int timeoutSeconds) throws IOException {
    if (connection == null && isGuarded(request)) {
      try {
        var _ = execute(PING, timeoutSeconds, HttpResponse::readText);
      } catch (ApiException _) {
        // An error response has the release too, and the change gets its own.
      }
    }
  }

  /// Sends a request, and returns the head of a successful response, whose body has no time limit.
  ///
  /// @param timeoutSeconds applies only to the check of the daemon's release
  HttpResponse stream(HttpRequest request, int timeoutSeconds) throws IOException {
    checkReleaseBefore(request, timeoutSeconds);
    return open(request);
  }

  private HttpResponse open(HttpRequest request) throws IOException {
    HttpConnection first = connectionFor(request);
    HttpResponse response;
    try {
      response = send(first, request);
    } catch (UnreachableException e) {
      // Here it proves that no daemon got the request: ssh has found none behind its login.
      if (request.content() != null || !connector.moveOn()) {
        throw e;
      }
      response = send(connectionFor(request), request);
    }
    if (response.status() >= 400) {
      ApiException refusal = ApiException.parse(response.status(), response.readText());
      release(response);
      if (isGuarded(request) && (refusal.isOutOfSequence() || !refusal.losses().isEmpty())) {
        guard.refused();
      }
      throw response.status() == 401 ? connector.explainUnauthorized(refusal) : refusal;
    }
    return response;
  }

  private HttpConnection connectionFor(HttpRequest request) throws UnreachableException {
    HttpConnection current = connect();
    if (connector.endpoint() instanceof DaemonAddress.Ssh
        && ContextManagers.changesNode(request.method(), request.target())) {
      connector.requireOwnHost();
    }
    // Last, because connecting can take long.
    if (isGuarded(request) && !guard.allow()) {
      throw new UnreachableException("The change was cancelled before it was sent.", null);
    }
    return current;
  }

  private static boolean isGuarded(HttpRequest request) {
    return request.isChange() && !request.isPreview();
  }

  private HttpResponse send(HttpConnection current, HttpRequest request) throws IOException {
    try {
      return current.exchange(request, watchdog);
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private void release(HttpResponse response) throws IOException {
    if (!response.keepAlive()) {
      close();
    }
  }

  @Override
  public void close() throws IOException {
    HttpConnection current = connection;
    connection = null;
    if (current != null) {
      current.close();
    }
  }
}
