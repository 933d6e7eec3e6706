package dev.skein.bench.https;

import dev.skein.common.time.RealTime;
import java.io.IOException;
import java.util.regex.Pattern;

/// A row of the comparison.
@RealTime
enum Load {
  PLAIN,
  TLS,
  H2,
  HANDSHAKE,
  BULK;

  /// One measurement.
  ///
  /// @param rate requests, or megabytes for bulk, a second
  /// @param micros the proxy's processor time for each of them
  /// @param p99Millis not a number unless `wrk` makes the load
  record Sample(double rate, double micros, double p99Millis) {}

  /// Both generators resume the session when they connect again, so each client connects once.
  private static final int HANDSHAKES_AT_ONCE = 200;

  /// @throws IOException if a request fails
  Sample measure(HttpsTestbed site, Proxy proxy, int seconds) throws IOException {
    double before = proxy.processorSeconds();
    double units = 0;
    double elapsed = 0;
    String output;
    do {
      long start = System.nanoTime();
      output = site.run(command(proxy, seconds));
      elapsed +=
          this == HANDSHAKE
              ? (System.nanoTime() - start) / 1e9
              : number(output, "finished in ([0-9.]+)s");
      double done = number(output, "(\\d+) succeeded");
      if (done == 0 || number(output, "(\\d+) failed") > 0) {
        throw new IOException("requests to " + proxy.name() + " failed:\n" + output);
      }
      units += this == BULK ? number(output, "(\\d+) bytes") / 1e6 : done;
    } while (this == HANDSHAKE && elapsed < seconds);
    double micros = (proxy.processorSeconds() - before) * 1e6;
    proxy.awaitRest();
    double p99 = this == H2 || this == HANDSHAKE ? Double.NaN : number(output, "p99 (\\d+)") / 1e3;
    return new Sample(units / elapsed, micros / units, p99);
  }

  /// Loads a proxy, and does not let it rest afterwards.
  void apply(HttpsTestbed site, Proxy proxy, int seconds) throws IOException {
    site.run(command(proxy, seconds));
  }

  private String command(Proxy proxy, int seconds) {
    var wrk = "wrk -t1 --timeout 10 -d%d -sDIRECTORY/wrk.lua ".formatted(seconds);
    var h2load = "h2load --tls13-ciphers=TLS_AES_128_GCM_SHA256 --connect-to=" + proxy.address();
    return "taskset -c %s env OPENSSL_CONF=DIRECTORY/openssl.cnf PROXY=%s "
            .formatted(HttpsTestbed.LOAD_PROCESSORS, proxy.address())
        + switch (this) {
          case PLAIN -> wrk + "-c64 http://SITE" + proxy.path();
          case TLS -> wrk + "-c64 https://SITE" + proxy.path();
          case H2 ->
              h2load
                  + " --npn-list=h2 -c8 -m8 -D%d https://SITE%s".formatted(seconds, proxy.path());
          case HANDSHAKE ->
              h2load + " --h1 -c%1$d -n%1$d https://SITE/".formatted(HANDSHAKES_AT_ONCE);
          case BULK -> wrk + "-c4 https://SITE/bulk";
        };
  }

  private static double number(String output, String pattern) throws IOException {
    var found = Pattern.compile(pattern).matcher(output);
    if (!found.find()) {
      throw new IOException("the load generator gave no result:\n" + output);
    }
    return Double.parseDouble(found.group(1));
  }
}
