package dev.skein.worker.registry;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.model.ImageName;
import dev.skein.model.RegistryAuths;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.registry.Registry.Answer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLException;

/// Asks one host about one repository. It logs in when the host demands it, so an expired token is
/// replaced. Thread-safe.
final class HostClient {
  private static final int TOKEN_BYTES_MAX = 64 << 10;
  private static final Duration CONNECT_LIMIT = Duration.ofSeconds(15);
  private static final Duration SILENCE_LIMIT = Duration.ofSeconds(60);
  private static final int REDIRECTS_MAX = 5;
  private static final int ERROR_BYTES_MAX = 4096;
  private static final String MANIFESTS =
      String.join(
          ",",
          "application/vnd.oci.image.index.v1+json",
          "application/vnd.oci.image.manifest.v1+json",
          "application/vnd.docker.distribution.manifest.list.v2+json",
          "application/vnd.docker.distribution.manifest.v2+json");
  private static final Pattern PARAMETER = Pattern.compile("(\\w+)=\"([^\"]*)\"");

  private final RegistryHost host;
  private final ImageName image;
  private final Proxies proxies;
  private final Supplier<List<RegistryAuth>> logins;
  private volatile String authorization = "";

  /// @param image has no repository if only a login is to be checked
  /// @param logins to try in turn
  HostClient(
      RegistryHost host, ImageName image, Proxies proxies, Supplier<List<RegistryAuth>> logins) {
    this.host = host;
    this.image = image;
    this.proxies = proxies;
    this.logins = logins;
  }

  RegistryHost host() {
    return host;
  }

  /// @param path below the API's root
  /// @param offset the first byte that is wanted
  Answer ask(String method, String path, long offset) throws IOException {
    var at = URI.create(host.api() + path + (host.mirror() ? "?ns=" + encoded(image.host()) : ""));
    var connection = authorized(method, at, offset);
    for (var left = REDIRECTS_MAX; isRedirect(connection) && left > 0; left--) {
      at = redirected(at, connection);
      connection.disconnect();
      connection = authorized(method, at, offset);
    }
    var code = connection.getResponseCode();
    if (code != HttpURLConnection.HTTP_OK && code != HttpURLConnection.HTTP_PARTIAL) {
      throw new RegistryException(code, refusal(connection, code));
    }
    return new Answer(
        connection,
        connection.getInputStream(),
        code == HttpURLConnection.HTTP_PARTIAL ? offset : 0);
  }

  /// The answer to the first login that the host accepts, or its last refusal.
  private HttpURLConnection authorized(String method, URI to, long offset) throws IOException {
    // A host that the registry redirects to must not see the login, but may give tokens to all.
    var own = isOwn(to);
    var connection = send(open(method, to, own ? authorization : "", offset), "");
    var challenge = connection.getHeaderField("WWW-Authenticate");
    if (!isDenied(connection) || challenge == null) {
      return connection;
    }
    for (var login : own ? logins.get() : List.of(RegistryAuths.NONE)) {
      var shown =
          challenge.regionMatches(true, 0, "Bearer ", 0, 7)
              ? bearer(challenge, login)
              : basic(login);
      if (!shown.isEmpty()) {
        connection.disconnect();
        connection = send(open(method, to, shown, offset), "");
        if (!isDenied(connection)) {
          if (own) {
            authorization = shown;
          }
          break;
        }
      }
    }
    return connection;
  }

  private static boolean isDenied(HttpURLConnection connection) throws IOException {
    var code = connection.getResponseCode();
    return code == HttpURLConnection.HTTP_UNAUTHORIZED || code == HttpURLConnection.HTTP_FORBIDDEN;
  }

  private boolean isOwn(URI address) {
    return host.api().getAuthority().equals(address.getAuthority());
  }

  private HttpURLConnection open(String method, URI to, String shown, long offset)
      throws IOException {
    var url = to.toURL();
    var proxy = proxies.to(url);
    var connection =
        (HttpURLConnection) (proxy == null ? url.openConnection() : url.openConnection(proxy));
    connection.setRequestMethod(method);
    connection.setInstanceFollowRedirects(false);
    connection.setConnectTimeout(Math.toIntExact(CONNECT_LIMIT.toMillis()));
    connection.setReadTimeout(Math.toIntExact(SILENCE_LIMIT.toMillis()));
    connection.setRequestProperty(
        "Accept", to.getPath().contains("/manifests/") ? MANIFESTS : "*/*");

    if (connection instanceof HttpsURLConnection secure && host.tls() != null) {
      secure.setSSLSocketFactory(host.tls());
      if (!host.verified()) {
        secure.setHostnameVerifier((_, _) -> true);
      }
    }
    if (isOwn(to)) {
      host.headers().forEach(connection::setRequestProperty);
    }
    if (!shown.isEmpty()) {
      connection.setRequestProperty("Authorization", shown);
    }
    if (offset > 0) {
      connection.setRequestProperty("Range", "bytes=" + offset + "-");
    }
    return connection;
  }

  /// @param form the request's body, or ""
  private static HttpURLConnection send(HttpURLConnection connection, String form)
      throws IOException {
    try {
      if (!form.isEmpty()) {
        connection.setDoOutput(true);
        try (var body = connection.getOutputStream()) {
          body.write(form.getBytes(StandardCharsets.UTF_8));
        }
      }
      connection.connect();
      var _ = connection.getResponseCode();
      return connection;
    } catch (IOException e) {
      throw new IOException(
          "%s can't be reached: %s".formatted(connection.getURL().getAuthority(), reason(e)), e);
    }
  }

  private static String reason(IOException failure) {
    return switch (failure) {
      case UnknownHostException _ -> "no such host";
      case SSLException e when e.getCause() instanceof CertificateException ->
          "its certificate is not trusted, has expired or bears another name; a private authority"
              + " belongs into certs.d/HOST/hosts.toml";
      case SSLException e ->
          e.getMessage() + "; if it speaks plain HTTP, say so in certs.d/HOST/hosts.toml";
      default -> String.valueOf(failure.getMessage());
    };
  }

  private static boolean isRedirect(HttpURLConnection connection) throws IOException {
    return switch (connection.getResponseCode()) {
      case 301, 302, 303, 307, 308 -> true;
      default -> false;
    };
  }

  private static URI redirected(URI from, HttpURLConnection connection) throws IOException {
    var location = connection.getHeaderField("Location");
    var to = location == null ? null : from.resolve(location);
    if (to == null
        || !(to.getScheme().equals("https") || to.getScheme().equals(from.getScheme()))) {
      throw new IOException(
          from.getAuthority() + " redirects to " + location + ", which is unsafe");
    }
    return to;
  }

  /// The header with a token for a login; "" if the login is refused.
  private String bearer(String challenge, RegistryAuth login) throws IOException {
    var token =
        login.getRegistryToken().isEmpty()
            ? token(askForToken(challenge, login))
            : login.getRegistryToken();
    // The JDK would quote a malformed token in its exception.
    return token.matches("\\p{Graph}+") ? "Bearer " + token : "";
  }

  private HttpURLConnection askForToken(String challenge, RegistryAuth login) throws IOException {
    var parameters = new HashMap<String, String>();
    PARAMETER.matcher(challenge).results().forEach(it -> parameters.put(it.group(1), it.group(2)));
    var realm = URI.create(parameters.getOrDefault("realm", ""));
    if (!"https".equals(realm.getScheme()) && !host.api().getScheme().equals(realm.getScheme())) {
      throw new IOException(image.host() + " sends logins to " + realm + ", which is unsafe");
    }
    var query = "service=" + encoded(parameters.getOrDefault("service", ""));
    if (!image.repository().isEmpty()) {
      query +=
          "&scope="
              + encoded(
                  parameters.getOrDefault("scope", "repository:" + image.repository() + ":pull"));
    }
    if (!login.getIdentityToken().isEmpty()) {
      return send(
          open("POST", realm, "", 0),
          query
              + "&client_id=skein&grant_type=refresh_token&refresh_token="
              + encoded(login.getIdentityToken()));
    }
    var from = URI.create(realm + (realm.getQuery() == null ? "?" : "&") + query);
    return send(open("GET", from, basic(login), 0), "");
  }

  private String token(HttpURLConnection connection) throws IOException {
    var code = connection.getResponseCode();
    // OAuth refuses an expired refresh token with 400.
    if (isDenied(connection) || code == HttpURLConnection.HTTP_BAD_REQUEST) {
      connection.disconnect();
      return "";
    }
    if (code != HttpURLConnection.HTTP_OK) {
      throw new IOException(refusal(connection, code));
    }
    try (var body = connection.getInputStream()) {
      if (JsonParser.parseString(
                  new String(body.readNBytes(TOKEN_BYTES_MAX), StandardCharsets.UTF_8))
              instanceof JsonObject json
          && json.get(json.has("token") ? "token" : "access_token")
              instanceof JsonPrimitive token) {
        return token.getAsString();
      }
    } catch (JsonParseException e) {
      // Reported below.
    }
    throw new IOException(connection.getURL().getAuthority() + " answered a login with no token");
  }

  private static String basic(RegistryAuth login) {
    var pair = (login.getUsername() + ":" + login.getPassword()).getBytes(StandardCharsets.UTF_8);
    return login.getUsername().isEmpty() ? "" : "Basic " + Base64.getEncoder().encodeToString(pair);
  }

  private static String encoded(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }

  private String refusal(HttpURLConnection connection, int code) throws IOException {
    var said = "";
    try (var body = connection.getErrorStream()) {
      if (body != null) {
        said = message(new String(body.readNBytes(ERROR_BYTES_MAX), StandardCharsets.UTF_8));
      }
    }
    if (image.repository().isEmpty()) {
      return "%s refuses the login with status %d%s".formatted(image.host(), code, said);
    }
    return switch (code) {
      case HttpURLConnection.HTTP_UNAUTHORIZED, HttpURLConnection.HTTP_FORBIDDEN ->
          "%s does not let this node pull %s%s: there is no such image, or it needs \"skein login\" and --with-registry-auth"
              .formatted(image.host(), image.repository(), said);
      case HttpURLConnection.HTTP_NOT_FOUND ->
          "%s has no %s%s".formatted(image.host(), image, said);
      default -> "%s answered %d%s".formatted(connection.getURL().getAuthority(), code, said);
    };
  }

  /// What the registry says, as ` (…)`.
  private static String message(String body) {
    try {
      var errors = JsonParser.parseString(body).getAsJsonObject().getAsJsonArray("errors");
      return " (" + errors.get(0).getAsJsonObject().get("message").getAsString() + ")";
    } catch (RuntimeException e) {
      // Not the answer of a registry.
      return "";
    }
  }
}
