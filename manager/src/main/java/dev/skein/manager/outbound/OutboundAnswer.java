package dev.skein.manager.outbound;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import javax.net.ssl.SSLSession;

/// An answer that was read to its end, in the JDK's form, which acme4j needs. Immutable.
public final class OutboundAnswer implements HttpResponse<InputStream> {
  private final HttpRequest request;
  private final int status;
  private final HttpHeaders headers;
  private final byte[] content;

  OutboundAnswer(HttpRequest request, int status, HttpHeaders headers, byte[] content) {
    this.request = request;
    this.status = status;
    this.headers = headers;
    this.content = content;
  }

  /// The body in UTF-8.
  public String text() {
    return new String(content, StandardCharsets.UTF_8);
  }

  @Override
  public InputStream body() {
    return new ByteArrayInputStream(content);
  }

  @Override
  public int statusCode() {
    return status;
  }

  @Override
  public HttpHeaders headers() {
    return headers;
  }

  @Override
  public HttpRequest request() {
    return request;
  }

  @Override
  public URI uri() {
    return request.uri();
  }

  @Override
  public Optional<HttpResponse<InputStream>> previousResponse() {
    return Optional.empty();
  }

  @Override
  public Optional<SSLSession> sslSession() {
    return Optional.empty();
  }

  @Override
  public HttpClient.Version version() {
    return HttpClient.Version.HTTP_1_1;
  }
}
