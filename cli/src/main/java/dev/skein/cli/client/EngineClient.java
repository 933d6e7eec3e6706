package dev.skein.cli.client;

import static java.util.Objects.requireNonNull;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.protobuf.Message;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.Json;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// A client for the daemon's API: Docker's Engine API, and Skein's own below `/skein/`. It keeps
/// one connection and sends one request at a time.
///
/// Not thread-safe. Every call throws [ApiException] if the daemon refuses, [UnreachableException]
/// if no daemon answers, and [UnknownOutcomeException] if a change may have been made without an
/// answer.
public final class EngineClient implements Closeable, TypedClient {
  /// Maximum time for an answer other than a stream, in seconds. The daemon's own deadlines are
  /// shorter; this one catches a stopped or hanging daemon.
  public static final int ANSWER_TIMEOUT_SECONDS = 60;

  /// Maximum size of an answer in memory, in bytes.
  public static final int ANSWER_BYTES_MAX = 256 * 1024 * 1024;

  /// Maximum attempts at a change. One of several conflicting changes always succeeds, so up to
  /// this many commands can change an object at once.
  public static final int CHANGE_ATTEMPTS_MAX = 100;

  /// The HTTP status if the managers' answer to a change was lost: it may have been made.
  private static final int IN_DOUBT = 504;

  private static final String JSON = "application/json";

  private final DaemonConnector connector;
  private final AtomicLong linesRead = new AtomicLong();
  private int timeoutSeconds;
  private volatile @Nullable HttpConnection connection;
  private long index;
  private String registryAuth = "";
  private @Nullable LossConsent consent;

  /// @param tls the client's certificate and trusted authorities for a TCP endpoint; null for plain
  ///   TCP and for Unix endpoints
  public EngineClient(DaemonAddress endpoint, @Nullable TlsFiles tls) {
    this(endpoint, tls, ANSWER_TIMEOUT_SECONDS);
  }

  /// As the other constructor, with a time limit.
  ///
  /// @param timeoutSeconds maximum time for an answer, from 1
  public EngineClient(DaemonAddress endpoint, @Nullable TlsFiles tls, int timeoutSeconds) {
    this.connector = new DaemonConnector(endpoint, tls);
    this.timeoutSeconds = timeoutSeconds;
  }

  /// Shows a token with all further requests; null for none.
  public EngineClient with(@Nullable ApiLogin given) {
    connector.use(given);
    return this;
  }

  /// Tries these managers while the daemon can't be reached; null for none.
  public EngineClient orElse(@Nullable ContextManagers managers) {
    connector.use(managers);
    return this;
  }

  /// Throws if another manager answers in place of the context's host.
  public void requireOwnHost() throws UnreachableException {
    connector.requireOwnHost();
  }

  /// The daemon's address.
  public DaemonAddress endpoint() {
    return connector.endpoint();
  }

  /// The Raft index of the last answer: of the change made or the state read; 0 without one.
  public long index() {
    return index;
  }

  /// Sends a login for a registry with all further requests.
  public void useRegistryAuth(JsonObject login) {
    registryAuth =
        Base64.getUrlEncoder().encodeToString(Json.write(login).getBytes(StandardCharsets.UTF_8));
  }

  /// Lets all further changes cause only the losses that the user accepts.
  public void require(LossConsent given) {
    consent = given;
  }

  /// Notes warnings that the user has accepted, so that nobody asks about them again.
  public void told(List<String> warnings) {
    if (consent != null) {
      consent.told(warnings);
    }
  }

  /// Fetches an object.
  public JsonObject object(String target) throws IOException {
    JsonElement answer = call("GET", target, null);
    if (!answer.isJsonObject()) {
      throw unexpected(target);
    }
    return answer.getAsJsonObject();
  }

  /// Fetches an object below a path by its name or id.
  public JsonObject object(String path, String name) throws IOException {
    return object(RequestTarget.of(path, name).toString());
  }

  /// The names of a list's objects, by id.
  ///
  /// @param path where an object has its name
  public Map<String, String> names(String target, String path) throws IOException {
    Map<String, String> names = new LinkedHashMap<>();
    each(target, object -> names.put(Json.text(object, "ID"), Json.text(object, path)));
    return names;
  }

  /// Fetches an object; empty if it does not exist.
  public Optional<JsonObject> find(String target) throws IOException {
    return ApiException.unlessMissing(() -> object(target));
  }

  /// Sends a DELETE; false if the object does not exist.
  public boolean deleteIfPresent(String target) throws IOException {
    return ApiException.unlessMissing(() -> call("DELETE", target, null)).isPresent();
  }

  /// Fetches a list; a null answer counts as empty.
  public JsonArray list(String target) throws IOException {
    JsonArray list = new JsonArray();
    each(target, list::add);
    return list;
  }

  @Override
  public void each(String target, Json.Each<JsonElement> reader) throws IOException {
    boolean isList =
        exchange(
            "GET",
            target,
            null,
            response ->
                Json.elements(
                    new InputStreamReader(response.body(), StandardCharsets.UTF_8), reader));
    if (!isList) {
      throw unexpected(target);
    }
  }

  @Override
  @SuppressWarnings("unchecked") // A message's parser makes that message.
  public <M extends Message> M get(String target, M prototype) throws IOException {
    Reading<M> reading =
        response ->
            response.contentType().equals(ProtoJson.BINARY)
                ? (M) prototype.getParserForType().parseFrom(readBytes(response))
                : TypedClient.read(Json.parse(readText(response)), prototype);
    return exchange(
        "GET", target, null, request("GET", target, null, ProtoJson.BINARY + ", " + JSON), reading);
  }

  @Override
  public JsonElement post(String target, @Nullable JsonElement body) throws IOException {
    return call("POST", target, body);
  }

  /// Sends a DELETE, and returns the answer.
  public JsonElement delete(String target) throws IOException {
    return call("DELETE", target, null);
  }

  /// Reads an object, changes it and writes it with the version that was read.
  @FunctionalInterface
  public interface Change<T> {
    T attempt() throws IOException;
  }

  /// Changes an object, starting again if somebody else changes it between reading and writing.
  public <T> T change(Change<T> change) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        return change.attempt();
      } catch (ApiException e) {
        if (!e.isOutOfSequence() || attempt == CHANGE_ATTEMPTS_MAX) {
          throw e;
        }
      }
    }
  }

  /// Opens a stream that lasts until the daemon ends it or this client is closed.
  public Stream stream(String target) throws IOException {
    return stream("GET", target);
  }

  /// As [#stream(String)], with another method.
  public Stream stream(String method, String target) throws IOException {
    HttpConnection.Response response = send(method, target, request(method, target, null, JSON));
    if (response.status() >= 400) {
      throw refusal(response);
    }
    return new Stream(response.contentType(), response.body());
  }

  /// Sends a POST after which the connection carries bytes both ways, until this client is closed.
  public Duplex duplex(String target) throws IOException {
    return new Duplex(stream("POST", target).body(), requireNonNull(connection).sending());
  }

  /// Opens a connection on which the caller speaks HTTP itself, until this client is closed.
  public Duplex raw() throws IOException {
    close();
    HttpConnection opened = connector.connect();
    connection = opened;
    return new Duplex(opened.receiving(), opened.sending());
  }

  /// Sends a POST that changes nothing, and copies the answer to `to`.
  public void download(String target, JsonElement body, OutputStream to) throws IOException {
    try {
      var _ = exchange("POST", target, body, response -> response.body().transferTo(to));
    } catch (UnknownOutcomeException e) {
      throw brokeOff(e);
    }
  }

  /// Sends a POST, and reads the JSON in each line of its answer. The time limit does not end a
  /// call while lines come.
  public void lines(String target, @Nullable JsonElement body, Json.Each<JsonElement> reader)
      throws IOException {
    Reading<Long> reading =
        response -> {
          var text = new InputStreamReader(response.body(), StandardCharsets.UTF_8);
          var lines = new BufferedReader(text);
          for (String line; (line = lines.readLine()) != null; linesRead.incrementAndGet()) {
            reader.accept(Json.parse(line));
          }
          return linesRead.get();
        };
    var _ = exchange("POST", target, body, reading);
  }

  /// Sends a POST, then `content` on the upgraded connection. The daemon answers there with an
  /// object, which has a `message` if it refuses.
  public JsonObject upload(String target, JsonElement body, InputStream content)
      throws IOException {
    JsonElement answer =
        exchange(
            "POST",
            target,
            body,
            response -> {
              try (OutputStream sent = requireNonNull(connection).sending()) {
                content.transferTo(sent);
              } catch (IOException e) {
                // The daemon may have refused after the first bytes; its answer says why.
              }
              String text = readText(response);
              if (text.isEmpty()) {
                throw new IOException("it was closed without an answer");
              }
              return Json.parse(text);
            });
    if (!(answer instanceof JsonObject object)) {
      throw unexpected(target);
    }
    if (object.has("message")) {
      throw new ApiException(400, Json.text(object, "message"));
    }
    return object;
  }

  /// Writes a request's body.
  @FunctionalInterface
  public interface Content {
    void writeTo(OutputStream out) throws IOException;
  }

  /// Sends a body of any size, and returns the answer's text. The time limit does not end a call
  /// while its bytes flow.
  public String transmit(String method, String target, Content content) throws IOException {
    try {
      return exchange(
          method,
          target,
          null,
          current -> current.exchange(method, target, JSON, content),
          EngineClient::readText);
    } catch (UnknownOutcomeException e) {
      throw brokeOff(e);
    }
  }

  /// Makes calls whose answers may take at least this long.
  public <T> T patiently(int seconds, Change<T> calls) throws IOException {
    int usual = timeoutSeconds;
    timeoutSeconds = Math.max(usual, seconds);
    try {
      return calls.attempt();
    } finally {
      timeoutSeconds = usual;
    }
  }

  /// The cause may be a disk as well as the connection.
  private static IOException brokeOff(UnknownOutcomeException e) {
    Throwable cause = requireNonNull(e.getCause());
    return new IOException(
        "the transfer broke off: " + Objects.toString(cause.getMessage(), "it took too long"), e);
  }

  /// A connection's two directions, each for a thread of its own.
  ///
  /// @param sent closing it tells the daemon that nothing more comes
  public record Duplex(InputStream received, OutputStream sent) {}

  /// An answer that is read while the daemon writes it.
  ///
  /// @param contentType the header's value; may be empty
  /// @param body ends when the daemon ends the stream
  public record Stream(String contentType, InputStream body) {}

  private JsonElement call(String method, String target, @Nullable JsonElement body)
      throws IOException {
    LossConsent given = consent;
    if (given == null) {
      return callOnce(method, target, body);
    }
    for (int attempt = 1; ; attempt++) {
      try {
        JsonElement answer = callOnce(method, target, body);
        given.dropTold(answer);
        return answer;
      } catch (ApiException e) {
        if (attempt == CHANGE_ATTEMPTS_MAX || !given.accepts(e.losses())) {
          throw e;
        }
        // The daemon may have closed the idle connection while the user was reading.
        close();
      }
    }
  }

  private JsonElement callOnce(String method, String target, @Nullable JsonElement body)
      throws IOException {
    return exchange(
        method,
        target,
        body,
        response -> {
          String text = readText(response);
          return text.isBlank() ? JsonNull.INSTANCE : Json.parse(text);
        });
  }

  /// Reads an answer's whole body.
  @FunctionalInterface
  private interface Reading<T> {
    T read(HttpConnection.Response response) throws IOException, Json.SyntaxException;
  }

  private <T> T exchange(
      String method, String target, @Nullable JsonElement body, Reading<T> reading)
      throws IOException {
    return exchange(method, target, body, request(method, target, body, JSON), reading);
  }

  /// Sends a request and reads the head of its answer.
  @FunctionalInterface
  private interface Request {
    HttpConnection.Response send(HttpConnection connection) throws IOException;

    /// Whether its body can be written again.
    default boolean isRepeatable() {
      return false;
    }
  }

  /// @param accept the media types that the caller understands
  private Request request(String method, String target, @Nullable JsonElement body, String accept) {
    byte[] json = body == null ? null : Json.write(body).getBytes(StandardCharsets.UTF_8);
    String losses = consent == null ? "" : consent.header();
    return new Request() {
      @Override
      public HttpConnection.Response send(HttpConnection current) throws IOException {
        return current.exchange(method, target, accept, registryAuth, losses, json);
      }

      @Override
      public boolean isRepeatable() {
        return true;
      }
    };
  }

  private <T> T exchange(
      String method, String target, @Nullable JsonElement body, Request request, Reading<T> reading)
      throws IOException {
    index = 0;
    CountDownLatch answered = new CountDownLatch(1);
    Watch watch = new Watch(this, answered, timeoutSeconds);
    watch.start();
    try {
      HttpConnection.Response response = send(method, target, request);
      if (response.status() >= 400) {
        ApiException refusal = refusal(response);
        throw refusal.status() == IN_DOUBT && !method.equals("GET")
            ? new UnknownOutcomeException(refusal.getMessage() + ".", target, body, refusal)
            : refusal;
      }
      T answer = reading.read(response);
      index = response.index();
      if (!response.keepAlive()) {
        close();
      }
      answered.countDown();
      connector.answered();
      return answer;
    } catch (Json.SyntaxException e) {
      close();
      throw lost(
          "The answer from " + endpoint() + " is not JSON. Is this a Skein daemon?",
          method,
          target,
          body,
          e);
    } catch (ApiException | UnreachableException | UnknownOutcomeException e) {
      throw e;
    } catch (IOException e) {
      throw lost(
          watch.fired
              ? "The daemon at %s did not answer within %d s. It may be stopped or overloaded: look at its log."
                  .formatted(endpoint(), timeoutSeconds)
              : "The connection to the daemon at "
                  + endpoint()
                  + " broke: "
                  + e.getMessage()
                  + "."
                  + connector.plainTcpAdvice(),
          method,
          target,
          body,
          e);
    } finally {
      answered.countDown();
    }
  }

  /// Without an answer, the daemon may still have received the request.
  private static IOException lost(
      String message, String method, String target, @Nullable JsonElement body, Exception cause) {
    return method.equals("GET")
        ? new UnreachableException(message, cause)
        : new UnknownOutcomeException(message, target, body, cause);
  }

  private HttpConnection.Response send(String method, String target, Request request)
      throws IOException {
    HttpConnection first = connectionFor(method, target);
    try {
      return send(first, request);
    } catch (UnreachableException e) {
      // Here it proves that no daemon got the request: ssh has found none behind its login.
      if (!request.isRepeatable() || !connector.moveOn()) {
        throw e;
      }
      return send(connectionFor(method, target), request);
    }
  }

  private HttpConnection connectionFor(String method, String target) throws UnreachableException {
    HttpConnection current = connection;
    if (current == null) {
      current = connector.connect();
      connection = current;
    }
    if (endpoint() instanceof DaemonAddress.Ssh && ContextManagers.changesNode(method, target)) {
      requireOwnHost();
    }
    return current;
  }

  private HttpConnection.Response send(HttpConnection current, Request request) throws IOException {
    try {
      return request.send(current);
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private ApiException refusal(HttpConnection.Response response) throws IOException {
    String text = readText(response);
    if (!response.keepAlive()) {
      close();
    }
    String message = text.strip();
    String unknownField = "";
    JsonArray losses = new JsonArray();
    try {
      JsonElement parsed = Json.parse(text);
      String given = Json.text(parsed, "message");
      if (!given.isEmpty()) {
        message = given;
      }
      if (Json.text(parsed, "code").equals("unknown-field")) {
        unknownField = Json.text(parsed, "field");
      }
      losses = Json.array(parsed, "review.Losses");
    } catch (Json.SyntaxException e) {
      // A proxy may answer without JSON: show its text as it is.
    }
    if (response.status() == 401) {
      message = connector.explainUnauthorized(message);
    }
    return new ApiException(
        response.status(),
        message.isEmpty() ? "HTTP status " + response.status() : message,
        unknownField,
        losses);
  }

  private static String readText(HttpConnection.Response response) throws IOException {
    return new String(readBytes(response), StandardCharsets.UTF_8);
  }

  private static byte[] readBytes(HttpConnection.Response response) throws IOException {
    byte[] bytes = response.body().readNBytes(ANSWER_BYTES_MAX);
    if (bytes.length == ANSWER_BYTES_MAX) {
      throw new IOException("the answer is larger than " + ANSWER_BYTES_MAX + " bytes");
    }
    return bytes;
  }

  private UnreachableException unexpected(String target) {
    return new UnreachableException(
        "The answer from " + endpoint() + " to " + target + " is not what a Skein daemon sends.",
        null);
  }

  /// Closes the connection; the next call opens another.
  @Override
  public void close() throws IOException {
    HttpConnection current = connection;
    connection = null;
    if (current != null) {
      current.close();
    }
  }

  /// Closes the connection of a call without a timely answer: a blocking read on a Unix socket has
  /// no timeout.
  private static final class Watch implements Runnable {
    private final EngineClient client;
    private final CountDownLatch answered;
    private final int seconds;
    private volatile boolean fired;

    Watch(EngineClient client, CountDownLatch answered, int seconds) {
      this.client = client;
      this.answered = answered;
      this.seconds = seconds;
    }

    void start() {
      Thread thread = new Thread(null, this, "answer-deadline", 64 * 1024);
      thread.setDaemon(true);
      thread.start();
    }

    @Override
    public void run() {
      try {
        long progress = client.linesRead.get();
        // Repeated, because at first there may be no connection yet.
        while (!answered.await(seconds, TimeUnit.SECONDS)) {
          HttpConnection current = client.connection;
          if (current != null && current.progress() + client.linesRead.get() != progress) {
            progress = current.progress() + client.linesRead.get();
            continue;
          }
          fired = true;
          if (current != null) {
            current.close();
          }
        }
      } catch (InterruptedException | IOException e) {
        // The call has ended already.
      }
    }
  }
}
