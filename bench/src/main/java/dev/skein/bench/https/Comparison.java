package dev.skein.bench.https;

import dev.skein.bench.Figures;
import dev.skein.bench.https.Load.Sample;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/// One row's samples. The proxies take turns within each round, so that a noisy host disturbs all
/// alike.
record Comparison(Load load, SequencedMap<Proxy, List<Sample>> samples) {
  /// @throws IOException if a request fails
  static Comparison of(HttpsTestbed site, Load load, List<Proxy> proxies, int rounds, int seconds)
      throws IOException {
    var samples = new LinkedHashMap<Proxy, List<Sample>>();
    for (int round = 0; round < rounds; round++) {
      for (var proxy : round % 2 == 0 ? proxies : proxies.reversed()) {
        samples
            .computeIfAbsent(proxy, _ -> new ArrayList<>())
            .add(load.measure(site, proxy, seconds));
      }
    }
    return new Comparison(load, samples);
  }

  private double median(Proxy proxy, ToDoubleFunction<Sample> figure) {
    return Figures.median(of(proxy).stream().map(figure::applyAsDouble).toList());
  }

  /// The median of the rounds' ratios.
  private double ratio(Proxy one, Proxy other, ToDoubleFunction<Sample> figure) {
    return Figures.median(
        IntStream.range(0, of(one).size())
            .mapToObj(
                i -> figure.applyAsDouble(of(one).get(i)) / figure.applyAsDouble(of(other).get(i)))
            .toList());
  }

  private List<Sample> of(Proxy proxy) {
    return samples.getOrDefault(proxy, List.of());
  }

  /// Prints the row, whose first proxy is Skein's.
  Comparison print() {
    var skein = samples.firstEntry().getKey();
    var unit = load == Load.BULK ? "MB per s" : "per s";
    IO.println("%-10s %9s  p99 ms  cpu us  busy  skein's rate; by cpu".formatted(load, unit));
    for (var proxy : samples.keySet()) {
      var line =
          "  %-8s %9.0f %7.1f %7.1f %4.0f%%  "
              .formatted(
                  proxy.name(),
                  median(proxy, Sample::rate),
                  median(proxy, Sample::p99Millis),
                  median(proxy, Sample::micros),
                  median(proxy, sample -> sample.rate() * sample.micros() / 1e4));
      var factors =
          factors(
              ratio(skein, proxy, Sample::rate),
              ratio(proxy, skein, Sample::micros),
              target(proxy));
      IO.println(line.replace("NaN", "  -") + (proxy.equals(skein) ? "" : factors));
    }
    return this;
  }

  /// Prints what Skein keeps of its speed with one route. The last proxy has kept its one route,
  /// and so shows how the machine's speed has changed.
  void printAgainst(Comparison before) {
    var skein = samples.firstEntry().getKey();
    var peer = samples.lastEntry().getKey();
    Figures.print(
        load + " with 5,000 routes: rate; by cpu",
        factors(
            ratio(skein, peer, Sample::rate) / before.ratio(skein, peer, Sample::rate),
            ratio(peer, skein, Sample::micros) / before.ratio(peer, skein, Sample::micros),
            0.9));
  }

  private static String factors(double rate, double byProcessor, double target) {
    var both = "%.2f x; %.2f x".formatted(rate, byProcessor);
    return target == 0
        ? both
        : "%s  target %s x: %s; %s"
            .formatted(both, target, verdict(rate >= target), verdict(byProcessor >= target));
  }

  /// The multiple of a peer's rate that Skein should reach; 0 for none.
  private double target(Proxy peer) {
    return switch (peer.name()) {
      case "caddy", "traefik" -> 1.5;
      case HttpsBench.UNLOGGED -> 0.9;
      case "haproxy" -> load == Load.HANDSHAKE || load == Load.BULK ? 0 : 1;
      default -> 0;
    };
  }

  static String verdict(boolean met) {
    return met ? "met" : "missed";
  }
}
