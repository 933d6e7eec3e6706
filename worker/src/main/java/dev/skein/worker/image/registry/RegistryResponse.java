package dev.skein.worker.image.registry;

import com.google.gson.JsonParser;
import dev.skein.common.text.UserText;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.hc.client5.http.auth.AuthChallenge;
import org.apache.hc.client5.http.auth.ChallengeType;
import org.apache.hc.client5.http.impl.auth.AuthChallengeParser;
import org.apache.hc.client5.http.utils.DateUtils;
import org.apache.hc.core5.concurrent.Cancellable;
import org.apache.hc.core5.http.ClassicHttpResponse;
import org.apache.hc.core5.http.ParseException;
import org.apache.hc.core5.http.message.ParserCursor;
import org.jspecify.annotations.Nullable;

/// A server's answer, whose body is to be read and closed.
///
/// @param from the address that was asked; its query may be secret
record RegistryResponse(URI from, Cancellable request, ClassicHttpResponse response)
    implements AutoCloseable {

  /// The number of redirects that are followed, as in containerd.
  static final int REDIRECTS_MAX = 10;

  private static final int ERROR_BYTES_MAX = 4096;

  int status() {
    return response.getCode();
  }

  boolean isDenied() {
    return status() == 401 || status() == 403;
  }

  /// The header's value, or "".
  String header(String name) {
    var header = response.getLastHeader(name);
    return header == null ? "" : header.getValue();
  }

  /// Closing the stream closes the answer.
  InputStream body() throws IOException {
    var entity = response.getEntity();
    return new FilterInputStream(
        entity == null ? InputStream.nullInputStream() : entity.getContent()) {
      private long left = entity == null ? -1 : entity.getContentLength();

      @Override
      public int read(byte[] bytes, int offset, int length) throws IOException {
        var count = in.read(bytes, offset, length);
        left -= Math.max(0, count);
        // The library frees the connection only for a reader that has seen the end.
        if (count > 0 && left == 0) {
          var _ = in.read();
        }
        return count;
      }

      @Override
      public void close() {
        RegistryResponse.this.close();
      }
    };
  }

  /// The whole body, which must be small.
  byte[] document(int bytesMax) throws IOException {
    byte[] bytes;
    try (var body = body()) {
      bytes = body.readNBytes(bytesMax + 1);
    } catch (IOException e) {
      throw new IOException(from.getAuthority() + " broke off its answer: " + e.getMessage(), e);
    }
    if (bytes.length > bytesMax) {
      throw new IOException(
          "%s%s is longer than the limit of %d bytes"
              .formatted(from.getAuthority(), from.getRawPath(), bytesMax));
    }
    return bytes;
  }

  /// The parameters of the first challenge of a scheme, among all `WWW-Authenticate` headers.
  Optional<Map<String, String>> challenge(String scheme) {
    var challenges = new ArrayList<AuthChallenge>();
    for (var header : response.getHeaders("WWW-Authenticate")) {
      var text = header.getValue();
      try {
        challenges.addAll(
            AuthChallengeParser.INSTANCE.parse(
                ChallengeType.TARGET, text, new ParserCursor(0, text.length())));
      } catch (ParseException e) {
        // Another header may have a valid challenge.
      }
    }
    return challenges.stream()
        .filter(challenge -> challenge.getSchemeName().equalsIgnoreCase(scheme))
        .findFirst()
        .map(RegistryResponse::parameters);
  }

  private static Map<String, String> parameters(AuthChallenge challenge) {
    var parameters = new TreeMap<String, String>(String.CASE_INSENSITIVE_ORDER);
    if (challenge.getParams() != null) {
      challenge.getParams().stream()
          .filter(each -> each.getValue() != null)
          .forEach(each -> parameters.put(each.getName(), each.getValue()));
    }
    return parameters;
  }

  /// Returns the target of a redirect and closes the answer. Returns null for other answers.
  ///
  /// @param followed how many redirects led here
  @Nullable URI redirect(int followed) throws IOException {
    if (status() != 307 && status() != 308 && (status() < 301 || status() > 303)) {
      return null;
    }
    discard();
    if (followed == REDIRECTS_MAX) {
      throw new IOException(
          "%s redirects more than %d times".formatted(from.getAuthority(), REDIRECTS_MAX));
    }
    return link(header("Location"), "redirects");
  }

  /// An address that the answer names. It must not lead from HTTPS to plain HTTP.
  ///
  /// @param use what the server does with it, for messages
  URI link(String text, String use) throws IOException {
    URI to;
    try {
      to = from.resolve(new URI(text.replace(" ", "%20")));
    } catch (URISyntaxException e) {
      // The exception quotes the address.
      to = null;
    }
    if (to == null || text.isEmpty() || to.getAuthority() == null || to.getUserInfo() != null) {
      throw new IOException("%s %s to a malformed address".formatted(from.getAuthority(), use));
    }
    if (!to.getScheme().equalsIgnoreCase("https")
        && !to.getScheme().equalsIgnoreCase(from.getScheme())) {
      throw new IOException(
          "%s %s to %s://%s, which is unsafe"
              .formatted(from.getAuthority(), use, to.getScheme(), to.getAuthority()));
    }
    return to;
  }

  /// Whether two addresses have one host and port. A step from HTTP to HTTPS stays on the server.
  static boolean isSameServer(URI first, URI next) {
    return server(first).equals(server(next))
        && (next.getScheme().equalsIgnoreCase("https")
            || next.getScheme().equalsIgnoreCase(first.getScheme()));
  }

  private static String server(URI address) {
    var usualPort = address.getScheme().equalsIgnoreCase("https") ? ":443$" : ":80$";
    return address.getAuthority().toLowerCase(Locale.ROOT).replaceFirst(usualPort, "");
  }

  /// The pause that the server asks for, or null. A date counts by the server's own clock.
  @Nullable Duration retryAfter() {
    var text = header("Retry-After");
    if (text.matches("\\d{1,12}")) {
      return Duration.ofSeconds(Long.parseLong(text));
    }
    var then = DateUtils.parseStandardDate(text);
    var now = DateUtils.parseStandardDate(header("Date"));
    return then == null || now == null || then.isBefore(now) ? null : Duration.between(now, then);
  }

  /// Closes the answer, and returns the error that a registry names in it as ` (…)`, or "".
  String complaint() {
    try (var body = body()) {
      var text = new String(body.readNBytes(ERROR_BYTES_MAX), StandardCharsets.UTF_8);
      var errors = JsonParser.parseString(text).getAsJsonObject().getAsJsonArray("errors");
      var message = errors.get(0).getAsJsonObject().get("message").getAsString();
      return " (" + UserText.oneLine(message) + ")";
    } catch (IOException | RuntimeException e) {
      // The body is not a registry's error document.
      return "";
    }
  }

  /// Closes the answer. If it is short, its connection serves the next request.
  void discard() {
    var _ = complaint();
  }

  /// Drops the connection unless the body was read to its end. The library's own `close` would read
  /// all the rest, which may be gigabytes.
  @Override
  public void close() {
    request.cancel();
  }
}
