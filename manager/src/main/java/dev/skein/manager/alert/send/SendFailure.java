package dev.skein.manager.alert.send;

import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;

/// Why a receiver has not taken a message. The reason is in Skein's own words, and the failure has
/// no cause, because receivers and libraries quote the channel's secret URL.
public final class SendFailure extends IOException {
  private final Duration pause;

  SendFailure(String reason) {
    this(reason, Duration.ZERO);
  }

  private SendFailure(String reason, Duration pause) {
    super(reason);
    this.pause = pause;
  }

  /// How long the receiver wants no further attempt.
  public Duration pause() {
    return pause;
  }

  public static SendFailure ofHttp(int status, Duration pause) {
    var meaning =
        switch (status) {
          case 401, 403 -> "it refuses the URL's token or login";
          case 404, 410 -> "the URL is wrong, or was revoked";
          case 407 -> "the proxy wants a login";
          case 429 -> "it gets too many messages";
          default ->
              switch (status / 100) {
                case 3 -> "redirects are not followed, so give the final URL";
                case 4 -> "check the channel's format and the URL's options";
                default -> "it does not work at present";
              };
        };
    return new SendFailure("the receiver answers with HTTP " + status + ": " + meaning, pause);
  }

  /// Explains an exception by the types of its causes.
  static SendFailure of(Throwable thrown) {
    var chain = Stream.iterate(thrown, Objects::nonNull, Throwable::getCause).limit(20).toList();
    for (var each : chain) {
      if (each instanceof SendFailure explained) {
        return explained;
      }
    }
    return new SendFailure(reason(chain));
  }

  private static String reason(List<Throwable> chain) {
    if (has(chain, UnknownHostException.class)) {
      return "the host's name is not found";
    }
    if (has(chain, ConnectException.class) || has(chain, NoRouteToHostException.class)) {
      return "cannot connect: check the host, the port and the firewall";
    }
    if (has(chain, CertificateExpiredException.class)) {
      return "the receiver's certificate has expired";
    }
    if (has(chain, CertificateException.class)) {
      return "the receiver's certificate is for another name, or its authority is not among the"
          + " system's on this manager";
    }
    if (has(chain, SSLException.class)) {
      return "TLS has failed: check that the port speaks it";
    }
    var type = chain.getLast().getClass().getSimpleName();
    return "the connection broke, or the port speaks another protocol (" + type + ")";
  }

  private static boolean has(List<Throwable> chain, Class<?> type) {
    return chain.stream().anyMatch(type::isInstance);
  }
}
