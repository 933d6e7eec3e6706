package dev.skein.worker.image.registry;

import dev.skein.common.net.OutboundProxies;
import java.io.EOFException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketException;
import java.net.URI;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.util.Map;
import java.util.logging.Level;
import java.util.logging.Logger;
import javax.net.ssl.SSLException;
import org.apache.hc.client5.http.ConnectTimeoutException;
import org.apache.hc.client5.http.DnsResolver;
import org.apache.hc.client5.http.classic.methods.HttpUriRequestBase;
import org.apache.hc.client5.http.config.ConnectionConfig;
import org.apache.hc.client5.http.config.RequestConfig;
import org.apache.hc.client5.http.config.TlsConfig;
import org.apache.hc.client5.http.impl.classic.CloseableHttpClient;
import org.apache.hc.client5.http.impl.classic.HttpClients;
import org.apache.hc.client5.http.impl.io.ManagedHttpClientConnectionFactory;
import org.apache.hc.client5.http.impl.io.PoolingHttpClientConnectionManagerBuilder;
import org.apache.hc.client5.http.impl.routing.DefaultRoutePlanner;
import org.apache.hc.client5.http.protocol.HttpClientContext;
import org.apache.hc.client5.http.ssl.DefaultClientTlsStrategy;
import org.apache.hc.client5.http.ssl.HostnameVerificationPolicy;
import org.apache.hc.client5.http.ssl.NoopHostnameVerifier;
import org.apache.hc.client5.http.ssl.TlsSocketStrategy;
import org.apache.hc.core5.http.ConnectionClosedException;
import org.apache.hc.core5.http.ContentType;
import org.apache.hc.core5.http.HttpException;
import org.apache.hc.core5.http.HttpHost;
import org.apache.hc.core5.http.NoHttpResponseException;
import org.apache.hc.core5.http.TruncatedChunkException;
import org.apache.hc.core5.http.config.Http1Config;
import org.apache.hc.core5.http.io.SocketConfig;
import org.apache.hc.core5.http.io.entity.StringEntity;
import org.apache.hc.core5.http.protocol.HttpContext;
import org.apache.hc.core5.io.CloseMode;
import org.apache.hc.core5.ssl.SSLContexts;
import org.apache.hc.core5.util.Timeout;
import org.jspecify.annotations.Nullable;

/// Sends single HTTP requests with one host's TLS settings. It tries every address of a name, and
/// leaves redirects, logins and retries to its callers. Thread-safe.
final class RegistryTransport implements AutoCloseable {
  /// The limit for each address. A lookup that a user waits for can still try a second address.
  private static final Timeout CONNECT_LIMIT = Timeout.ofSeconds(8);

  private static final Timeout SILENCE_LIMIT = Timeout.ofSeconds(60);
  private static final int HEADER_BYTES_MAX = 32 << 10;
  private static final int HEADERS_MAX = 200;

  /// The library's debug log quotes the headers with logins. This field holds the logger, because
  /// the JDK forgets the level of an unreferenced logger.
  private static final Logger LIBRARY = Logger.getLogger("org.apache.hc");

  static {
    LIBRARY.setLevel(Level.SEVERE);
  }

  private final CloseableHttpClient client;

  RegistryTransport(RegistryHost host, OutboundProxies proxies, DnsResolver resolver) {
    var limits =
        Http1Config.custom().setMaxLineLength(HEADER_BYTES_MAX).setMaxHeaderCount(HEADERS_MAX);
    var connections =
        PoolingHttpClientConnectionManagerBuilder.create()
            .setDnsResolver(resolver)
            .setConnectionFactory(
                ManagedHttpClientConnectionFactory.builder().http1Config(limits.build()).build())
            .setDefaultSocketConfig(SocketConfig.custom().setSoTimeout(SILENCE_LIMIT).build())
            .setDefaultConnectionConfig(
                ConnectionConfig.custom().setConnectTimeout(CONNECT_LIMIT).build())
            .setDefaultTlsConfig(TlsConfig.custom().setHandshakeTimeout(SILENCE_LIMIT).build())
            // The TLS context is made when needed, so that plain HTTP loads no authorities.
            .setTlsSocketStrategy((socket, name, port, settings, context) ->
                tls(host).upgrade(socket, name, port, settings, context));
    client =
        HttpClients.custom()
            .setConnectionManager(connections.build())
            .setRoutePlanner(new Routes(proxies))
            .setUserAgent("skein")
            .setDefaultRequestConfig(
                RequestConfig.custom()
                    .setResponseTimeout(SILENCE_LIMIT)
                    .setAuthenticationEnabled(false)
                    .setProtocolUpgradeEnabled(false)
                    .build())
            .disableAuthCaching()
            .disableAutomaticRetries()
            .disableConnectionState()
            .disableContentCompression()
            .disableCookieManagement()
            .disableRedirectHandling()
            .build();
  }

  private static TlsSocketStrategy tls(RegistryHost host) {
    return new DefaultClientTlsStrategy(
        host.tls() == null ? SSLContexts.createDefault() : host.tls(),
        // The JDK checks the name, or nobody does.
        host.verified() ? HostnameVerificationPolicy.BUILTIN : HostnameVerificationPolicy.CLIENT,
        NoopHostnameVerifier.INSTANCE);
  }

  private static final class Routes extends DefaultRoutePlanner {
    private final OutboundProxies proxies;

    Routes(OutboundProxies proxies) {
      super(null);
      this.proxies = proxies;
    }

    @Override
    protected @Nullable HttpHost determineProxy(HttpHost target, HttpContext context)
        throws HttpException {
      try {
        var proxy = proxies.to(target.getSchemeName(), target.getHostName(), target.getPort());
        return proxy == null ? null : new HttpHost(proxy.getHostString(), proxy.getPort());
      } catch (IOException e) {
        throw new HttpException(e.getMessage(), e);
      }
    }
  }

  /// @param form the request's body, or ""
  RegistryResponse send(String method, URI to, Map<String, String> headers, String form)
      throws IOException {
    var request = new HttpUriRequestBase(method, to);
    headers.forEach(request::setHeader);
    if (!form.isEmpty()) {
      request.setEntity(new StringEntity(form, ContentType.APPLICATION_FORM_URLENCODED));
    }
    var context = HttpClientContext.create();
    try {
      var answer = new RegistryResponse(to, request, client.executeOpen(null, request, context));
      if (to.getScheme().equalsIgnoreCase("https") && context.getSSLSession() == null) {
        // The library returns a proxy's refusal of the tunnel, which is not the server's answer.
        answer.close();
        throw new IOException("the proxy answered " + answer.status());
      }
      return answer;
    } catch (IOException e) {
      throw new IOException("%s can't be reached: %s".formatted(to.getAuthority(), reason(e)), e);
    }
  }

  private static String reason(IOException failure) {
    var said = String.valueOf(failure.getMessage());
    return switch (failure) {
      case UnknownHostException _ -> "no such host";
      case ConnectException _, ConnectTimeoutException _ -> said.replaceFirst(".* failed: ", "");
      case SSLException e when e.getCause() instanceof CertificateException ->
          "its certificate is not trusted, has expired or bears another name; a private authority"
              + " belongs into certs.d/HOST/hosts.toml";
      case SSLException _ -> said + "; if it speaks plain HTTP, say so in certs.d/HOST/hosts.toml";
      default -> said;
    };
  }

  /// Whether the other side hung up before its answer was complete.
  static boolean isBrokenOff(@Nullable Throwable failure) {
    return switch (failure) {
      case null -> false;
      case NoHttpResponseException _,
          ConnectionClosedException _,
          TruncatedChunkException _,
          EOFException _ ->
          true;
      case SocketException e ->
          String.valueOf(e.getMessage()).matches("Connection reset.*|Broken pipe.*");
      default -> isBrokenOff(failure.getCause());
    };
  }

  @Override
  public void close() {
    client.close(CloseMode.GRACEFUL);
  }
}
