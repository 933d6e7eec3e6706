package dev.skein.manager.access.signon;

import com.nimbusds.oauth2.sdk.http.HTTPRequest;
import com.nimbusds.oauth2.sdk.http.HTTPResponse;
import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.common.net.OutboundProxies;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.outbound.OutboundHttp;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sends Nimbus's requests. Unlike Nimbus's own client, it bounds the time and the size of a whole
/// answer. It follows no redirect, and keeps no thread between two requests. Thread-safe.
record ProviderConnection(String roots, SSLContext tls, OutboundProxies proxies) {
  private static final Logger LOG = LoggerFactory.getLogger(ProviderConnection.class);
  private static final int ANSWER_SECONDS = 5;
  private static final int ANSWER_BYTES = 256 << 10;

  /// @param roots PEM, or empty for the system's
  static ProviderConnection trusting(String roots, Map<String, String> environment)
      throws IOException, GeneralSecurityException {
    var trusted =
        roots.isEmpty()
            ? SystemAuthorities.read(SystemAuthorities.bundle(environment), LOG::warn)
            : Pem.certificates(roots);
    var tls = SslContextBuilder.forClient().sslProvider(SslProvider.JDK).trustManager(trusted);
    return new ProviderConnection(
        roots, ((JdkSslContext) tls.build()).context(), new OutboundProxies(environment));
  }

  HTTPResponse send(HTTPRequest asked) throws IOException, InterruptedException {
    var uri = asked.getURI();
    var body = BodyPublishers.ofString(Objects.requireNonNullElse(asked.getBody(), ""));
    var request = HttpRequest.newBuilder(uri).method(asked.getMethod().name(), body);
    asked.getHeaderMap().forEach((name, values) -> request.header(name, values.getFirst()));
    var http = new OutboundHttp(proxies, tls, Duration.ofSeconds(ANSWER_SECONDS), ANSWER_BYTES);
    try {
      var answer = http.send(request.build());
      var response = new HTTPResponse(answer.statusCode());
      answer.headers().map().forEach((name, values) -> response.setHeader(name, values.getFirst()));
      response.setBody(answer.text());
      return response;
    } catch (TimeoutException e) {
      throw new IOException("%s gives no answer within %d seconds".formatted(uri, ANSWER_SECONDS));
    } catch (ConnectException | UnknownHostException e) {
      throw new IOException("the leader can't connect to " + uri, e);
    } catch (SSLHandshakeException e) {
      throw new IOException(
          "TLS with %s fails; a private authority needs --oidc-ca-root: %s"
              .formatted(uri.getHost(), e.getMessage()),
          e);
    } catch (IOException e) {
      throw new IOException("the answer of %s is unusable: %s".formatted(uri, e.getMessage()), e);
    }
  }
}
