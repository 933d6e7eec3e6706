package dev.skein.manager.access.signon;

import com.nimbusds.oauth2.sdk.http.HTTPRequest;
import com.nimbusds.oauth2.sdk.http.HTTPResponse;
import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.common.net.OutboundProxies;
import dev.skein.manager.member.ca.Pem;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.ConnectException;
import java.net.ProxySelector;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.security.GeneralSecurityException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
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
    var http =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .proxy(ProxySelector.of(proxies.to(uri.getScheme(), uri.getHost(), uri.getPort())))
            .sslContext(tls)
            .build();
    try {
      var answer =
          http.sendAsync(
                  request.build(), BodyHandlers.limiting(BodyHandlers.ofString(), ANSWER_BYTES))
              .get(ANSWER_SECONDS, TimeUnit.SECONDS);
      var response = new HTTPResponse(answer.statusCode());
      answer.headers().map().forEach((name, values) -> response.setHeader(name, values.getFirst()));
      response.setBody(answer.body());
      return response;
    } catch (TimeoutException e) {
      throw new IOException("%s gives no answer within %d seconds".formatted(uri, ANSWER_SECONDS));
    } catch (ExecutionException e) {
      throw new IOException(
          switch (e.getCause()) {
            case ConnectException _ -> "the leader can't connect to " + uri;
            case SSLHandshakeException failed ->
                "TLS with %s fails; a private authority needs --oidc-ca-root: %s"
                    .formatted(uri.getHost(), failed.getMessage());
            case null, default -> "the answer of %s is unusable: %s".formatted(uri, e.getMessage());
          },
          e);
    } finally {
      http.shutdownNow();
    }
  }
}
