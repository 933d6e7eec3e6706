package dev.skein.manager.alert.send;

import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.common.net.OutboundProxies;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertMessage;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sends messages over HTTP and SMTP. It keeps no thread and no connection between two messages,
/// and reads the system's authorities anew for each. Thread-safe.
public final class ChannelSender implements AlertSender {
  private static final Logger LOG = LoggerFactory.getLogger(ChannelSender.class);

  /// For a whole attempt, from the name's lookup to the receiver's answer.
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private final Map<String, String> environment;
  private final Duration timeout;

  /// @param environment the daemon's variables, which name the proxies and the authorities
  public ChannelSender(Map<String, String> environment) {
    this(environment, TIMEOUT);
  }

  ChannelSender(Map<String, String> environment, Duration timeout) {
    this.environment = environment;
    this.timeout = timeout;
  }

  @Override
  public void send(AlertChannelSpec channel, AlertMessage message)
      throws IOException, InterruptedException {
    var _ =
        bounded(
            () -> {
              deliver(ChannelAddress.parse(channel.getAddress(), channel.getFormat()), message);
              return message;
            });
  }

  /// Sends any HTTP request within the same limit. No error quotes the request.
  public <T> HttpResponse<T> exchange(HttpRequest request, HttpResponse.BodyHandler<T> body)
      throws IOException, InterruptedException {
    return bounded(() -> call(request, body));
  }

  private <T> T bounded(Callable<T> work) throws IOException, InterruptedException {
    // An interrupt closes the socket that a virtual thread waits for, however the receiver
    // trickles.
    var attempt = new FutureTask<>(work);
    Thread.ofVirtual().name("alert-channel").start(attempt);
    try {
      return attempt.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw new SendFailure("no answer within " + timeout.toSeconds() + " seconds");
    } catch (ExecutionException e) {
      throw SendFailure.of(e);
    } finally {
      attempt.cancel(true);
    }
  }

  private void deliver(ChannelAddress address, AlertMessage message)
      throws IOException, GeneralSecurityException, InterruptedException {
    if (address.format() == AlertFormat.ALERT_FORMAT_MAIL) {
      var settings = MailSettings.of(address.uri(), address.login(), address.options());
      MailSender.send(settings, message, tls());
      return;
    }
    var answer = call(WebhookRequests.of(address, message), BodyHandlers.ofInputStream());
    // The body is never read: it may be endless, and may quote the URL.
    answer.body().close();
    if (answer.statusCode() / 100 != 2) {
      throw SendFailure.ofHttp(answer.statusCode());
    }
  }

  private <T> HttpResponse<T> call(HttpRequest request, HttpResponse.BodyHandler<T> body)
      throws IOException, GeneralSecurityException, InterruptedException {
    var client =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .followRedirects(HttpClient.Redirect.NEVER)
            .proxy(proxy(request.uri()));
    if (request.uri().getScheme().equals("https")) {
      client.sslContext(tls());
    }
    var http = client.build();
    try {
      return http.send(request, body);
    } finally {
      http.shutdownNow();
    }
  }

  private ProxySelector proxy(URI uri) throws SendFailure {
    try {
      var proxies = new OutboundProxies(environment);
      return ProxySelector.of(proxies.to(uri.getScheme(), uri.getHost(), uri.getPort()));
    } catch (IOException malformed) {
      throw new SendFailure(String.valueOf(malformed.getMessage()));
    }
  }

  private SSLContext tls() throws IOException, GeneralSecurityException {
    var trusted = SystemAuthorities.read(SystemAuthorities.bundle(environment), LOG::warn);
    var tls = SslContextBuilder.forClient().sslProvider(SslProvider.JDK).trustManager(trusted);
    return ((JdkSslContext) tls.build()).context();
  }
}
