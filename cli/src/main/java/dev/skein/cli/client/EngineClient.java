package dev.skein.cli.client;

import static java.util.Objects.requireNonNull;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.protobuf.Message;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.HttpTransport.ResponseHandler;
import dev.skein.cli.format.Json;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.Loss;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.Reader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A client for the daemon's API: Docker's Engine API, and Skein's own below `/skein/`. It keeps
/// one connection and sends one request at a time.
///
/// Not thread-safe. Every call throws [ApiException] if the daemon refuses, [UnreachableException]
/// if no daemon answers, [OldDaemonException] if its release is not supported, and
/// [UnknownOutcomeException] if a change may have been made without an answer.
public final class EngineClient implements Closeable, TypedClient {
  /// Maximum time for an answer other than a stream, in seconds. The daemon's own deadlines are
  /// shorter; this one catches a stopped or hanging daemon.
  public static final int ANSWER_TIMEOUT_SECONDS = 60;

  /// Maximum attempts at a change. One of several conflicting changes always succeeds, so up to
  /// this many commands can change an object at once.
  private static final int CHANGE_ATTEMPTS_MAX = 100;

  private static final String JSON = "application/json";

  private final DaemonConnector connector;
  private final HttpTransport transport;
  private int timeoutSeconds;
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
    this.transport = new HttpTransport(connector);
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

  /// Asks `guard` just before each request that may change something.
  public void guardChanges(ChangeGuard guard) {
    transport.guardChanges(guard);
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
    return transport.index();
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

  /// Accepts the losses that the command line names.
  public void accept(Predicate<Loss> isNamed) {
    if (consent != null) {
      consent.accept(isNamed);
    }
  }

  /// Notes warnings that the user has accepted, so that nobody asks about them again.
  public void told(List<String> warnings) {
    if (consent != null) {
      consent.told(warnings);
    }
  }

  /// Fetches an object.
  public JsonObject object(String target) throws IOException {
    return requireObject(target, call("GET", target, null));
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
    return ApiException.unlessMissing(() -> delete(target)).isPresent();
  }

  /// Fetches a list; a null answer counts as empty.
  public JsonArray list(String target) throws IOException {
    JsonArray list = new JsonArray();
    each(target, list::add);
    return list;
  }

  @Override
  public void each(String target, Json.Each<JsonElement> reader) throws IOException {
    ResponseHandler<Boolean> isList = response -> Json.elements(text(response), reader);
    if (!execute("GET", target, null, isList)) {
      throw unexpected(target);
    }
  }

  @Override
  @SuppressWarnings("unchecked") // A message's parser makes that message.
  public <M extends Message> M get(String target, M prototype) throws IOException {
    return transport.execute(
        request("GET", target, null, ProtoJson.BINARY + ", " + JSON),
        timeoutSeconds,
        response ->
            response.contentType().equals(ProtoJson.BINARY)
                ? (M) prototype.getParserForType().parseFrom(response.readBytes())
                : TypedClient.read(Json.parse(response.readText()), prototype));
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
  public HttpResponse stream(String target) throws IOException {
    return stream("GET", target);
  }

  /// As [#stream(String)], with another method.
  public HttpResponse stream(String method, String target) throws IOException {
    return transport.stream(request(method, target, null, JSON), timeoutSeconds);
  }

  /// Sends a POST after which the connection carries bytes both ways, until this client is closed.
  public Duplex duplex(String target) throws IOException {
    return new Duplex(stream("POST", target).body(), transport.sending());
  }

  /// Opens a connection on which the caller speaks HTTP itself, until this client is closed.
  public Duplex raw() throws IOException {
    close();
    HttpConnection opened = transport.connect();
    return new Duplex(opened.receiving(), opened.sending());
  }

  /// Sends a POST that changes nothing, and copies the answer to `to`.
  public void download(String target, JsonElement body, OutputStream to) throws IOException {
    var _ = transfer(request("POST", target, body, JSON), answer -> answer.body().transferTo(to));
  }

  /// Sends a POST, and reads the JSON in each line of its answer. The time limit does not end a
  /// call while lines come.
  public void lines(String target, @Nullable JsonElement body, Json.Each<JsonElement> reader)
      throws IOException {
    ResponseHandler<Boolean> handler =
        response -> {
          var lines = new BufferedReader(text(response));
          for (String line; (line = lines.readLine()) != null; transport.extendTimeout()) {
            reader.accept(Json.parse(line));
          }
          return true;
        };
    var _ = execute("POST", target, body, handler);
  }

  /// Sends a POST, then `content` on the upgraded connection. The daemon answers there with an
  /// object, which has a `message` if it refuses.
  public JsonObject upload(String target, JsonElement body, InputStream content)
      throws IOException {
    ResponseHandler<JsonElement> handler =
        response -> {
          try (OutputStream sent = transport.sending()) {
            content.transferTo(sent);
          } catch (IOException e) {
            // The daemon may have refused after the first bytes; its answer says why.
          }
          String text = response.readText();
          if (text.isEmpty()) {
            throw new IOException("it was closed without an answer");
          }
          return Json.parse(text);
        };
    JsonObject object = requireObject(target, execute("POST", target, body, handler));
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
    var request = new HttpRequest(method, target, header("Accept", JSON), null, content);
    return transfer(request, HttpResponse::readText);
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

  /// A connection's two directions, each for a thread of its own.
  ///
  /// @param sent closing it tells the daemon that nothing more comes
  public record Duplex(InputStream received, OutputStream sent) {}

  private JsonElement call(String method, String target, @Nullable JsonElement body)
      throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        JsonElement answer = execute(method, target, body, EngineClient::json);
        if (consent != null) {
          consent.dropTold(answer);
        }
        return answer;
      } catch (ApiException e) {
        if (consent == null || attempt == CHANGE_ATTEMPTS_MAX || !consent.accepts(e.losses())) {
          throw e;
        }
        // The daemon may have closed the idle connection while the user was reading.
        close();
      }
    }
  }

  private <T> T execute(
      String method, String target, @Nullable JsonElement body, ResponseHandler<T> handler)
      throws IOException {
    return transport.execute(request(method, target, body, JSON), timeoutSeconds, handler);
  }

  /// Executes a request that copies data, where a disk can fail as well as the connection.
  private <T> T transfer(HttpRequest request, ResponseHandler<T> handler) throws IOException {
    try {
      return transport.execute(request, timeoutSeconds, handler);
    } catch (UnknownOutcomeException e) {
      String cause = requireNonNull(e.getCause()).getMessage();
      throw new IOException(
          "the transfer broke off: " + Objects.toString(cause, "it took too long"), e);
    }
  }

  /// @param accept the media types that the caller understands
  private HttpRequest request(
      String method, String target, @Nullable JsonElement body, String accept) {
    String headers =
        header("Accept", accept)
            + header("X-Registry-Auth", registryAuth)
            + header(Consent.HEADER, consent == null ? "" : consent.header());
    return new HttpRequest(method, target, headers, body, null);
  }

  private static String header(String name, String value) {
    return value.isEmpty() ? "" : name + ": " + value + "\r\n";
  }

  private static Reader text(HttpResponse response) {
    return new InputStreamReader(response.body(), StandardCharsets.UTF_8);
  }

  private static JsonElement json(HttpResponse response) throws IOException, Json.SyntaxException {
    String text = response.readText();
    return text.isBlank() ? JsonNull.INSTANCE : Json.parse(text);
  }

  private JsonObject requireObject(String target, JsonElement answer) throws UnreachableException {
    if (answer instanceof JsonObject object) {
      return object;
    }
    throw unexpected(target);
  }

  private UnreachableException unexpected(String target) {
    return new UnreachableException(
        "The answer from " + endpoint() + " to " + target + " is not what a Skein daemon sends.",
        null);
  }

  /// Closes the connection; the next call opens another.
  @Override
  public void close() throws IOException {
    transport.close();
  }
}
