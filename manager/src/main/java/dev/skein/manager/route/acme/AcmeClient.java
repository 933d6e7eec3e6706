package dev.skein.manager.route.acme;

import dev.skein.common.net.OutboundProxies;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.proto.v1.AcmeConfig;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.ProxySelector;
import java.net.URI;
import java.net.URL;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpResponse.BodySubscribers;
import java.security.cert.CertificateException;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.shredzone.acme4j.Problem;
import org.shredzone.acme4j.Session;
import org.shredzone.acme4j.connector.Connection;
import org.shredzone.acme4j.connector.DefaultConnection;
import org.shredzone.acme4j.connector.NetworkSettings;
import org.shredzone.acme4j.exception.AcmeException;
import org.shredzone.acme4j.exception.AcmeServerException;
import org.shredzone.acme4j.provider.GenericAcmeProvider;

/// The connections to an ACME directory. Bounds the time and the size of each response, which
/// acme4j does not, and turns every error into an [AcmeFailure]. Thread-safe.
final class AcmeClient implements AutoCloseable {
  private static final int ANSWER_SECONDS = 20;
  private static final BodyHandler<InputStream> BODY =
      BodyHandlers.limiting(
          _ -> BodySubscribers.mapping(BodySubscribers.ofByteArray(), ByteArrayInputStream::new),
          64 * 1024);

  final AcmeConfig config;
  private final OutboundProxies proxies;
  private @Nullable HttpClient http;

  interface Call<T> {
    T in(Session session) throws AcmeException, AcmeFailure, IOException;
  }

  AcmeClient(AcmeConfig config, OutboundProxies proxies) {
    this.config = config;
    this.proxies = proxies;
  }

  /// A session sends one request at a time, so each call has its own session.
  <T> T call(Call<T> call) throws AcmeFailure {
    Exchange exchange = null;
    try {
      var directory = URI.create(config.getDirectory());
      exchange = new Exchange(http(directory));
      return call.in(new Session(directory, exchange));
    } catch (AcmeException | IOException | RuntimeException e) {
      throw exchange == null ? new AcmeFailure(Kind.UNAVAILABLE, text(e)) : exchange.failure(e);
    }
  }

  private synchronized HttpClient http(URI directory) throws IOException {
    if (http == null) {
      var proxy = proxies.to(directory.getScheme(), directory.getHost(), directory.getPort());
      var tls = SslContextBuilder.forClient().sslProvider(SslProvider.JDK);
      if (!config.getCaRoot().isEmpty()) {
        tls.trustManager(Pem.certificates(config.getCaRoot()));
      }
      http =
          HttpClient.newBuilder()
              .version(HttpClient.Version.HTTP_1_1)
              .followRedirects(HttpClient.Redirect.NORMAL)
              .proxy(ProxySelector.of(proxy))
              .sslContext(((JdkSslContext) tls.build()).context())
              .build();
    }
    return http;
  }

  @Override
  public synchronized void close() {
    if (http != null) {
      http.shutdown();
    }
  }

  static String type(Problem problem) {
    return problem
        .asJSON()
        .get("type")
        .map(type -> type.asString())
        .orElse("")
        .replaceAll(".*:", "");
  }

  private static String text(Throwable e) {
    return Objects.requireNonNullElse(e.getMessage(), e.getClass().getSimpleName());
  }

  /// The requests of one call.
  private final class Exchange extends GenericAcmeProvider {
    private final HttpClient client;
    private int status;
    private boolean signed;
    private @Nullable Instant retryAt;

    Exchange(HttpClient client) {
      this.client = client;
    }

    @Override
    public HttpClient createHttpClient(NetworkSettings settings) {
      return client;
    }

    @Override
    public Connection connect(URI server, NetworkSettings settings, HttpClient unused) {
      return new DefaultConnection(createHttpConnector(settings, client)) {
        @Override
        protected void sendRequest(Session session, URL url, Consumer<HttpRequest.Builder> body)
            throws IOException {
          var request = httpConnector.createRequestBuilder(url);
          body.accept(request);
          status = 0;
          var answer = client.sendAsync(request.build(), BODY);
          try {
            lastResponse = answer.get(ANSWER_SECONDS, TimeUnit.SECONDS);
          } catch (ExecutionException e) {
            throw new IOException(e);
          } catch (TimeoutException e) {
            throw new IOException("no answer within " + ANSWER_SECONDS + " seconds");
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
          } finally {
            answer.cancel(true);
          }
          status = lastResponse.statusCode();
          signed = lastResponse.request().method().equals("POST");
          retryAt = getRetryAfter().orElse(null);
        }
      };
    }

    AcmeFailure failure(Exception thrown) {
      var kind = Kind.UNAVAILABLE;
      var detail = "";
      var type = "";
      for (Throwable e = thrown; e != null; e = e.getCause()) {
        detail = text(e);
        if (e instanceof AcmeServerException answered) {
          detail = answered.getProblem().toString();
          type = type(answered.getProblem());
        } else if (e instanceof CertificateException && status == 0) {
          kind = Kind.UNTRUSTED;
        } else if (e instanceof ConnectException) {
          return new AcmeFailure(kind, "cannot connect to " + config.getDirectory());
        }
      }
      if (type.equals("rateLimited") || status == 429) {
        kind = Kind.RATE_LIMITED;
      } else if (type.equals("accountDoesNotExist")
          || (type.equals("unauthorized") && detail.contains("deactivated"))) {
        kind = Kind.NO_ACCOUNT;
      } else if (type.isEmpty()
          ? signed && status == 404
          : status < 500 && !type.equals("badNonce")) {
        kind = Kind.REFUSED;
      }
      return new AcmeFailure(kind, detail, type, status >= 400 ? retryAt : null);
    }
  }
}
