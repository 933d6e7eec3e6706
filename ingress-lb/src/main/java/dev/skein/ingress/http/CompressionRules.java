package dev.skein.ingress.http;

import dev.skein.ingress.route.CompressedTags;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import java.util.List;
import java.util.regex.Pattern;

/// Which responses of a route with `compress` get gzip, and what that changes in their heads.
final class CompressionRules {
  /// A smaller body fits into one packet anyway.
  private static final long BODY_BYTES_MIN = 1024;

  private static final Pattern TEXTUAL =
      Pattern.compile(
          "(?i)(?!text/event-stream|application/grpc)(text/[^;]+|[^;]+\\+(json|xml)"
              + "|application/(json|x-ndjson|xml|yaml|(x-)?javascript|wasm))\\s*(;|$)");

  /// These headers describe the bytes as the replica sends them.
  private static final List<String> FIXING =
      List.of("Content-Encoding", "Content-Digest", "Repr-Digest", "Digest", "Content-MD5");

  private static final Pattern ZERO_WEIGHT = Pattern.compile("(?i)\\s*q\\s*=\\s*0(\\.0*)?\\s*");

  private CompressionRules() {}

  /// Whether a client that accepts gzip would get this response compressed.
  static boolean isCompressible(HttpRequest request, HttpResponse response) {
    var headers = response.headers();
    return !HopByHopRules.hasNoBody(request, response)
        && !response.status().equals(HttpResponseStatus.PARTIAL_CONTENT)
        && HttpUtil.getContentLength(response, Long.MAX_VALUE) >= BODY_BYTES_MIN
        && TEXTUAL.matcher(headers.get(HttpHeaderNames.CONTENT_TYPE, "")).lookingAt()
        && FIXING.stream().noneMatch(headers::contains)
        && !headers.containsValue(HttpHeaderNames.CACHE_CONTROL, "no-transform", true);
  }

  /// Reads `Accept-Encoding` (RFC 9110, 12.5.3). The name `gzip` wins over `*`.
  static boolean acceptsGzip(HttpRequest request) {
    boolean any = false;
    var values = request.headers().getAll(HttpHeaderNames.ACCEPT_ENCODING);
    for (var element : String.join(",", values).split(",", -1)) {
      var parts = element.split(";", 2);
      var coding = parts[0].strip();
      boolean accepted = parts.length == 1 || !ZERO_WEIGHT.matcher(parts[1]).matches();
      if (coding.equalsIgnoreCase("gzip")) {
        return accepted;
      }
      any |= accepted && coding.equals("*");
    }
    return any;
  }

  /// Tells caches that other clients may get other bytes.
  static void markVarying(HttpResponse response) {
    if (!response.headers().containsValue(HttpHeaderNames.VARY, "Accept-Encoding", true)) {
      response.headers().add("Vary", "Accept-Encoding");
    }
  }

  static void markCompressed(HttpResponse response) {
    var headers = response.headers();
    headers.remove(HttpHeaderNames.CONTENT_LENGTH).remove(HttpHeaderNames.ACCEPT_RANGES);
    headers.set("Content-Encoding", "gzip");
    var tag = headers.get(HttpHeaderNames.ETAG);
    if (tag != null && !tag.startsWith("W/")) {
      headers.set("ETag", CompressedTags.of(tag));
    }
  }
}
