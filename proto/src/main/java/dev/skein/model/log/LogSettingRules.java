package dev.skein.model.log;

import static dev.skein.common.text.InputChecks.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.LogSettings;
import java.io.ByteArrayInputStream;
import java.net.URI;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;

/// The defaults and rules of the cluster's settings for logs. An invalid value causes an
/// [IllegalArgumentException].
public final class LogSettingRules {

  private static final Duration KEEP_FOR = Duration.ofDays(7);
  private static final long KEEP_BYTES = 1L << 30;
  private static final int PORT_MAX = 65_535;
  private static final Pattern RECEIVER =
      Pattern.compile("(tcp|tls)://([A-Za-z0-9.-]{1,253}|\\[[0-9A-Fa-f:.]{2,45}]):[0-9]{1,5}");

  private LogSettingRules() {}

  public static Duration keepFor(LogSettings settings) {
    return settings.hasKeepFor() ? Times.duration(settings.getKeepFor()) : KEEP_FOR;
  }

  public static long keepBytes(LogSettings settings) {
    return settings.hasKeepBytes() ? settings.getKeepBytes() : KEEP_BYTES;
  }

  /// Checks all but the duration.
  public static void check(LogSettings settings) {
    require(keepBytes(settings) >= 0, "the size of kept logs is negative");
    var tls = !settings.getForward().isEmpty() && isTls(receiver(settings));
    if (!settings.getForwardCa().isEmpty()) {
      require(tls, "a CA needs a receiver at tls://HOST:PORT");
      require(
          !settings.getForwardCa().contains("PRIVATE KEY"),
          "the CA's file holds a private key: give only the certificate");
      require(!roots(settings).isEmpty(), "the CA's file holds no certificate");
    }
  }

  /// The receiver's address. An error does not quote it, because a wrong one may have a password.
  public static URI receiver(LogSettings settings) {
    var text = settings.getForward();
    var address = RECEIVER.matcher(text).matches() ? URI.create(text) : null;
    if (address == null || address.getPort() < 1 || address.getPort() > PORT_MAX) {
      throw new IllegalArgumentException(
          "the receiver must be tcp://HOST:PORT or tls://HOST:PORT, as in"
              + " tls://logs.example.com:6514");
    }
    return address;
  }

  public static boolean isTls(URI receiver) {
    return "tls".equals(receiver.getScheme());
  }

  /// The root certificates for the receiver; empty for the system's.
  public static List<Certificate> roots(LogSettings settings) {
    try {
      var pem = new ByteArrayInputStream(settings.getForwardCa().getBytes(UTF_8));
      return List.copyOf(CertificateFactory.getInstance("X.509").generateCertificates(pem));
    } catch (CertificateException e) {
      throw new IllegalArgumentException("the CA's file holds no certificate in PEM format", e);
    }
  }
}
