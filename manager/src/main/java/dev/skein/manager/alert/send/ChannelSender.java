package dev.skein.manager.alert.send;

import dev.skein.common.crypto.SystemAuthorities;
import dev.skein.common.net.OutboundProxies;
import dev.skein.manager.outbound.OutboundAnswer;
import dev.skein.manager.outbound.OutboundHttp;
import dev.skein.manager.outbound.ServerAddresses;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertMessage;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.InetAddress;
import java.net.http.HttpRequest;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntPredicate;
import javax.net.ssl.SSLContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sends messages over HTTP and SMTP. It keeps no thread and no connection between two messages,
/// and reads the system's authorities anew for each. Thread-safe.
public final class ChannelSender implements AlertSender {
  private static final Logger LOG = LoggerFactory.getLogger(ChannelSender.class);

  /// For a whole attempt, from the name's lookup to the receiver's answer.
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  private static final int ANSWER_BYTES = 256 << 10;

  private final Map<String, String> environment;
  private final Duration timeout;
  private final ServerAddresses.Lookup lookup;

  /// @param environment the daemon's variables, which name the proxies and the authorities
  public ChannelSender(Map<String, String> environment) {
    this(environment, TIMEOUT, InetAddress::getAllByName);
  }

  ChannelSender(Map<String, String> environment, Duration timeout, ServerAddresses.Lookup lookup) {
    this.environment = environment;
    this.timeout = timeout;
    this.lookup = lookup;
  }

  @Override
  public void send(AlertChannelSpec channel, AlertMessage message)
      throws IOException, InterruptedException {
    var _ =
        bounded(() -> {
          deliver(ChannelAddress.parse(channel.getAddress(), channel.getFormat()), message);
          return message;
        });
  }

  /// Sends any HTTP request within the same limit. No error quotes the request.
  ///
  /// @param readsBody whether the body of an answer with this status is read
  public OutboundAnswer exchange(HttpRequest request, IntPredicate readsBody)
      throws IOException, InterruptedException {
    return bounded(() -> call(request, readsBody));
  }

  private <T> T bounded(Callable<T> work) throws IOException, InterruptedException {
    // An interrupt closes the socket that a virtual thread waits for, however the receiver
    // trickles.
    var attempt = new FutureTask<>(work);
    Thread.ofVirtual().name("alert-channel").start(attempt);
    try {
      return attempt.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw silence();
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
      var addresses = ServerAddresses.of(settings.host(), lookup);
      try (var socket = MailSocket.connect(settings.host(), settings.port(), addresses, timeout)) {
        MailSender.send(socket, settings, message, tls());
      }
      return;
    }
    // Other bodies are never read: they may be endless, and may quote the URL.
    var isTelegram = address.format() == AlertFormat.ALERT_FORMAT_TELEGRAM;
    IntPredicate readsBody = status -> isTelegram && (status == 400 || status == 429);
    var answer = call(WebhookRequests.of(address, message), readsBody);
    var newChat = ReceiverAdvice.newChat(answer);
    if (newChat.isPresent()) {
      LOG.info("a Telegram group has become a supergroup with the chat_id {}", newChat.get());
      answer = call(WebhookRequests.toChat(newChat.get(), address, message), readsBody);
    }
    if (answer.statusCode() / 100 != 2) {
      throw SendFailure.ofHttp(answer.statusCode(), ReceiverAdvice.pause(answer));
    }
  }

  private OutboundAnswer call(HttpRequest request, IntPredicate readsBody)
      throws IOException, GeneralSecurityException, InterruptedException {
    var uri = request.uri();
    var proxies = new OutboundProxies(environment);
    try {
      var _ = proxies.to(uri.getScheme(), uri.getHost(), uri.getPort());
    } catch (IOException malformed) {
      throw new SendFailure(String.valueOf(malformed.getMessage()));
    }
    var tls = uri.getScheme().equals("https") ? tls() : null;
    try {
      return new OutboundHttp(proxies, tls, timeout, ANSWER_BYTES, lookup).send(request, readsBody);
    } catch (TimeoutException e) {
      throw silence();
    }
  }

  private SendFailure silence() {
    return new SendFailure("no answer within " + timeout.toSeconds() + " seconds");
  }

  private SSLContext tls() throws IOException, GeneralSecurityException {
    var trusted = SystemAuthorities.read(SystemAuthorities.bundle(environment), LOG::warn);
    var tls = SslContextBuilder.forClient().sslProvider(SslProvider.JDK).trustManager(trusted);
    return ((JdkSslContext) tls.build()).context();
  }
}
