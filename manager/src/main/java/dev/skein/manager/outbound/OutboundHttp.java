package dev.skein.manager.outbound;

import dev.skein.common.net.OutboundProxies;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.NoRouteToHostException;
import java.net.SocketException;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodySubscribers;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntPredicate;
import javax.net.ssl.SSLContext;
import org.apache.hc.client5.http.ConnectTimeoutException;
import org.apache.hc.client5.http.SystemDefaultDnsResolver;
import org.apache.hc.client5.http.classic.methods.HttpUriRequestBase;
import org.apache.hc.client5.http.config.ConnectionConfig;
import org.apache.hc.client5.http.config.RequestConfig;
import org.apache.hc.client5.http.config.TlsConfig;
import org.apache.hc.client5.http.impl.classic.CloseableHttpClient;
import org.apache.hc.client5.http.impl.classic.HttpClients;
import org.apache.hc.client5.http.impl.io.ManagedHttpClientConnectionFactory;
import org.apache.hc.client5.http.impl.io.PoolingHttpClientConnectionManagerBuilder;
import org.apache.hc.client5.http.impl.routing.DefaultRoutePlanner;
import org.apache.hc.client5.http.ssl.DefaultClientTlsStrategy;
import org.apache.hc.client5.http.ssl.HostnameVerificationPolicy;
import org.apache.hc.client5.http.ssl.NoopHostnameVerifier;
import org.apache.hc.core5.http.ClassicHttpResponse;
import org.apache.hc.core5.http.HttpHost;
import org.apache.hc.core5.http.config.Http1Config;
import org.apache.hc.core5.http.io.entity.ByteArrayEntity;
import org.apache.hc.core5.http.protocol.HttpContext;
import org.apache.hc.core5.io.CloseMode;
import org.apache.hc.core5.util.Timeout;
import org.jspecify.annotations.Nullable;

/// Sends single HTTP requests, and tries every address of a server, which the JDK's client does
/// not. It follows no redirect, and keeps no thread and no connection between two requests.
/// Thread-safe.
///
/// @param tls null if no request needs it
/// @param limit for a whole request, from the name's lookup to the answer's end
/// @param bytesMax of an answer's body
public record OutboundHttp(
    OutboundProxies proxies,
    @Nullable SSLContext tls,
    Duration limit,
    int bytesMax,
    ServerAddresses.Lookup lookup) {
  private static final int HEADER_BYTES_MAX = 32 << 10;
  private static final int HEADERS_MAX = 128;

  public OutboundHttp(
      OutboundProxies proxies, @Nullable SSLContext tls, Duration limit, int bytesMax) {
    this(proxies, tls, limit, bytesMax, InetAddress::getAllByName);
  }

  /// Sends a request, and reads the whole answer.
  ///
  /// @throws ConnectException if no address accepts the connection
  public OutboundAnswer send(HttpRequest request)
      throws IOException, InterruptedException, TimeoutException {
    return send(request, _ -> true);
  }

  /// Sends a request.
  ///
  /// @param readsBody whether the body of an answer with this status is read
  public OutboundAnswer send(HttpRequest request, IntPredicate readsBody)
      throws IOException, InterruptedException, TimeoutException {
    // An interrupt closes the socket that a virtual thread waits for, however the server trickles.
    var attempt = new FutureTask<>(() -> exchange(request, readsBody));
    Thread.ofVirtual().name("outbound-http").start(attempt);
    try {
      return attempt.get(limit.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw switch (e.getCause()) {
        case IOException failure when isOfConnecting(failure) ->
            new ConnectException(failure.getMessage());
        case IOException failure -> failure;
        case null, default -> new IOException(e.getCause());
      };
    } finally {
      attempt.cancel(true);
    }
  }

  /// The JDK has no type for a network without a route.
  private static boolean isOfConnecting(IOException failure) {
    return failure instanceof ConnectTimeoutException
        || failure instanceof NoRouteToHostException
        || (failure instanceof SocketException
            && String.valueOf(failure.getMessage()).contains("unreachable"));
  }

  private OutboundAnswer exchange(HttpRequest asked, IntPredicate readsBody) throws IOException {
    var request = new HttpUriRequestBase(asked.method(), asked.uri());
    asked
        .headers()
        .map()
        .forEach((name, values) -> values.forEach(it -> request.addHeader(name, it)));
    var body = asked.bodyPublisher().map(OutboundHttp::bytes).orElse(new byte[0]);
    if (body.length > 0 || asked.method().matches("POST|PUT")) {
      request.setEntity(new ByteArrayEntity(body, null));
    }
    var client = client(asked.uri());
    try {
      // Closing the answer would read an endless body.
      var answer = client.executeOpen(null, request, null);
      var content = readsBody.test(answer.getCode()) ? content(answer) : new byte[0];
      return new OutboundAnswer(asked, answer.getCode(), headers(answer), content);
    } finally {
      client.close(CloseMode.IMMEDIATE);
    }
  }

  private byte[] content(ClassicHttpResponse answer) throws IOException {
    var entity = answer.getEntity();
    var content = entity == null ? new byte[0] : entity.getContent().readNBytes(bytesMax + 1);
    if (content.length > bytesMax) {
      throw new IOException("the answer exceeds the limit of " + bytesMax + " bytes");
    }
    return content;
  }

  private static HttpHeaders headers(ClassicHttpResponse answer) {
    var headers = new TreeMap<String, List<String>>(String.CASE_INSENSITIVE_ORDER);
    for (var header : answer.getHeaders()) {
      headers.computeIfAbsent(header.getName(), _ -> new ArrayList<>()).add(header.getValue());
    }
    return HttpHeaders.of(headers, (_, _) -> true);
  }

  private CloseableHttpClient client(URI uri) throws IOException {
    var proxy = proxies.to(uri.getScheme(), uri.getHost(), uri.getPort());
    var addresses =
        ServerAddresses.of(proxy == null ? uri.getHost() : proxy.getHostString(), lookup);
    var limits =
        Http1Config.custom().setMaxLineLength(HEADER_BYTES_MAX).setMaxHeaderCount(HEADERS_MAX);
    var connections =
        PoolingHttpClientConnectionManagerBuilder.create()
            .setDnsResolver(
                new SystemDefaultDnsResolver() {
                  @Override
                  public InetAddress[] resolve(String host) throws UnknownHostException {
                    return addresses.all().toArray(InetAddress[]::new);
                  }
                })
            .setConnectionFactory(
                ManagedHttpClientConnectionFactory.builder().http1Config(limits.build()).build())
            .setDefaultConnectionConfig(
                ConnectionConfig.custom()
                    .setConnectTimeout(Timeout.of(addresses.share(limit)))
                    .build())
            .setDefaultTlsConfig(TlsConfig.custom().setHandshakeTimeout(Timeout.DISABLED).build());
    if (tls != null) {
      // The JDK checks the name.
      connections.setTlsSocketStrategy(
          new DefaultClientTlsStrategy(
              tls, HostnameVerificationPolicy.BUILTIN, NoopHostnameVerifier.INSTANCE));
    }
    return HttpClients.custom()
        .setConnectionManager(connections.build())
        .setRoutePlanner(
            new DefaultRoutePlanner(null) {
              @Override
              protected @Nullable HttpHost determineProxy(HttpHost target, HttpContext context) {
                return proxy == null ? null : new HttpHost(proxy.getHostString(), proxy.getPort());
              }
            })
        .setUserAgent("skein")
        .setDefaultRequestConfig(
            RequestConfig.custom()
                .setAuthenticationEnabled(false)
                .setProtocolUpgradeEnabled(false)
                .build())
        .disableAutomaticRetries()
        .disableContentCompression()
        .disableCookieManagement()
        .disableRedirectHandling()
        .build();
  }

  private static byte[] bytes(HttpRequest.BodyPublisher body) {
    var all = BodySubscribers.ofByteArray();
    body.subscribe(
        new Flow.Subscriber<ByteBuffer>() {
          @Override
          public void onSubscribe(Flow.Subscription subscription) {
            all.onSubscribe(subscription);
          }

          @Override
          public void onNext(ByteBuffer part) {
            all.onNext(List.of(part));
          }

          @Override
          public void onError(Throwable failure) {
            all.onError(failure);
          }

          @Override
          public void onComplete() {
            all.onComplete();
          }
        });
    return all.getBody().toCompletableFuture().join();
  }
}
