package dev.skein.manager.route.acme;

import dev.skein.common.net.OutboundProxies;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.outbound.OutboundAnswer;
import dev.skein.manager.outbound.OutboundHttp;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.proto.v1.AcmeConfig;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URL;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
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
final class AcmeClient {
  private static final int ANSWER_SECONDS = 20;
  private static final int ANSWER_BYTES = 64 << 10;
  private static final int REDIRECTS_MAX = 5;
  private static final Set<Integer> REDIRECTS = Set.of(301, 302, 303, 307, 308);

  final AcmeConfig config;
  private final OutboundProxies proxies;
  private @Nullable OutboundHttp http;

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
      exchange = new Exchange(http());
      return call.in(new Session(directory, exchange));
    } catch (AcmeException | IOException | RuntimeException e) {
      throw exchange == null ? new AcmeFailure(Kind.UNAVAILABLE, text(e)) : exchange.failure(e);
    }
  }

  private synchronized OutboundHttp http() throws IOException {
    if (http == null) {
      var tls = SslContextBuilder.forClient().sslProvider(SslProvider.JDK);
      if (!config.getCaRoot().isEmpty()) {
        tls.trustManager(Pem.certificates(config.getCaRoot()));
      }
      var context = ((JdkSslContext) tls.build()).context();
      http = new OutboundHttp(proxies, context, Duration.ofSeconds(ANSWER_SECONDS), ANSWER_BYTES);
    }
    return http;
  }

  /// Follows redirects as a browser does, but never from HTTPS to HTTP.
  private static OutboundAnswer send(OutboundHttp http, HttpRequest request)
      throws IOException, InterruptedException, TimeoutException {
    var answer = http.send(request);
    for (var i = 0; i < REDIRECTS_MAX && REDIRECTS.contains(answer.statusCode()); i++) {
      var from = answer.uri();
      var to = answer.headers().firstValue("Location").map(from::resolve).orElse(null);
      if (to == null || !List.of("https", from.getScheme()).contains(to.getScheme())) {
        break;
      }
      var next = HttpRequest.newBuilder(answer.request(), (_, _) -> true).uri(to);
      var losesBody = answer.statusCode() < 307 && answer.request().method().equals("POST");
      answer = http.send((losesBody ? next.GET() : next).build());
    }
    return answer;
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
    private final OutboundHttp client;
    private int status;
    private boolean signed;
    private @Nullable Instant retryAt;

    Exchange(OutboundHttp client) {
      this.client = client;
    }

    /// The library's own client would start a thread for each session.
    @Override
    public @Nullable HttpClient createHttpClient(NetworkSettings settings) {
      return null;
    }

    @Override
    public Connection connect(URI server, NetworkSettings settings, HttpClient unused) {
      return new DefaultConnection(createHttpConnector(settings, unused)) {
        @Override
        protected void sendRequest(Session session, URL url, Consumer<HttpRequest.Builder> body)
            throws IOException {
          var request = httpConnector.createRequestBuilder(url);
          body.accept(request);
          status = 0;
          try {
            lastResponse = AcmeClient.send(client, request.build());
          } catch (TimeoutException e) {
            throw new IOException("no answer within " + ANSWER_SECONDS + " seconds");
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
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
        } else if (e instanceof ConnectException || e instanceof UnknownHostException) {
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
