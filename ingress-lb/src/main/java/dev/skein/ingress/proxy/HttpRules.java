package dev.skein.ingress.proxy;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpStatusClass;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// What a proxy must check and change in HTTP/1.1 messages (RFC 9110, 7.6; RFC 9112, 6).
///
/// Every message is parsed and written anew. One whose length could be read in two ways is refused,
/// so that no request can hide in another's body.
final class HttpRules {
  private static final int LINE_BYTES_MAX = 16 * 1024;
  private static final int HEADER_BYTES_MAX = 64 * 1024;
  private static final int CHUNK_BYTES_MAX = 64 * 1024;

  /// Headers that stay even if `Connection` names them.
  private static final Set<String> KEPT =
      Set.of("content-length", "transfer-encoding", "host", "upgrade");

  /// CGI and its heirs read these as the headers with hyphens.
  private static final List<String> LOOKALIKES =
      List.of(
          "Content_Length",
          "Transfer_Encoding",
          "X_Forwarded_For",
          "X-Forwarded_For",
          "X_Forwarded-For");

  /// RFC 9110, 9.2.2.
  private static final Set<HttpMethod> IDEMPOTENT =
      Set.of(
          HttpMethod.GET,
          HttpMethod.HEAD,
          HttpMethod.OPTIONS,
          HttpMethod.TRACE,
          HttpMethod.PUT,
          HttpMethod.DELETE);

  private HttpRules() {}

  static HttpDecoderConfig limits() {
    return new HttpDecoderConfig()
        .setMaxInitialLineLength(LINE_BYTES_MAX)
        .setMaxHeaderSize(HEADER_BYTES_MAX)
        .setMaxChunkSize(CHUNK_BYTES_MAX);
  }

  /// Whether the request may go to a replica.
  static boolean isValid(HttpRequest request) {
    int hosts = request.headers().getAll("Host").size();
    return hasClearLength(request)
        && (hosts == 1 || (hosts == 0 && !isHttp11(request)))
        && !request.method().equals(HttpMethod.CONNECT)
        && request.uri().chars().allMatch(each -> each > ' ' && each <= '~')
        // An early draft of WebSocket, for which Netty reads a body that no header announces.
        && !request.headers().contains("Sec-WebSocket-Key1");
  }

  /// Whether the answer may go to a client. Netty reads any number as a status.
  static boolean isValid(HttpResponse response) {
    int status = response.status().code();
    return hasClearLength(response) && status >= 100 && status <= 999;
  }

  static boolean hasClearLength(HttpMessage message) {
    var codings = message.headers().getAll("Transfer-Encoding");
    return message.protocolVersion().majorVersion() == 1
        && (codings.isEmpty()
            || (isHttp11(message)
                && String.join(",", codings).equalsIgnoreCase("chunked")
                && !HttpUtil.isContentLengthSet(message)));
  }

  static boolean isHttp11(HttpMessage message) {
    return message.protocolVersion().equals(HttpVersion.HTTP_1_1);
  }

  /// Whether the request can be sent a second time: it is idempotent and has no body.
  static boolean isRepeatable(HttpRequest request) {
    return IDEMPOTENT.contains(request.method())
        && !HttpUtil.isTransferEncodingChunked(request)
        && HttpUtil.getContentLength(request, 0L) == 0;
  }

  static boolean isUpgrade(HttpMessage message) {
    return message.headers().contains("Upgrade")
        && message.headers().containsValue("Connection", "upgrade", true);
  }

  static boolean isInterim(HttpResponse response) {
    return response.status().codeClass() == HttpStatusClass.INFORMATIONAL;
  }

  static boolean hasNoBody(@Nullable HttpRequest request, HttpResponse response) {
    return (request != null && request.method().equals(HttpMethod.HEAD))
        || isInterim(response)
        || response.status().equals(HttpResponseStatus.NO_CONTENT)
        || response.status().equals(HttpResponseStatus.NOT_MODIFIED);
  }

  /// Removes the headers that concern only the connection on which the message came.
  static void removeHopHeaders(HttpMessage message) {
    var headers = message.headers();
    // With HTTP/2 the client would stay with one replica and write its own `X-Forwarded-For`.
    boolean upgrade =
        isUpgrade(message)
            && !String.join(",", headers.getAll("Upgrade"))
                .toLowerCase(Locale.ROOT)
                .contains("h2c");
    for (var name : String.join(",", headers.getAll("Connection")).split(",", -1)) {
      if (!KEPT.contains(name.strip().toLowerCase(Locale.ROOT))) {
        headers.remove(name.strip());
      }
    }
    headers.remove("Connection").remove("Keep-Alive").remove("Proxy-Connection");
    if (upgrade) {
      headers.set("Connection", "Upgrade");
    } else {
      headers.remove("Upgrade");
    }
  }

  /// Removes the headers that a replica could take for those that the mesh vouches for.
  static void removeLookalikes(HttpRequest request) {
    LOOKALIKES.forEach(request.headers()::remove);
  }

  /// Appends the client to `X-Forwarded-For`.
  static void addClient(HttpRequest request, InetAddress client) {
    var hops = new ArrayList<>(request.headers().getAll("X-Forwarded-For"));
    hops.add(NetUtil.toAddressString(client));
    request.headers().set("X-Forwarded-For", String.join(", ", hops));
  }

  /// The mesh's own answer, the last on its connection.
  static FullHttpResponse error(HttpResponseStatus status) {
    var response =
        new DefaultFullHttpResponse(
            HttpVersion.HTTP_1_1, status, Unpooled.copiedBuffer(status + "\n", US_ASCII));
    response.headers().set("Content-Type", "text/plain");
    HttpUtil.setContentLength(response, response.content().readableBytes());
    HttpUtil.setKeepAlive(response, false);
    return response;
  }
}
