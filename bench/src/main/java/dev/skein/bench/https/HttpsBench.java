package dev.skein.bench.https;

import dev.skein.bench.Figures;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.RealTime;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Compares a real daemon's HTTP proxy with HAProxy, nginx, Caddy and Traefik, and measures it with
/// many routes and many idle connections. `bench/run` gives it a network namespace.
///
/// Arguments: parts (all), peers (all), rounds (5), seconds for each measurement (2), seconds of
/// load that warm Skein up (30, which is also the most).
@RealTime
public final class HttpsBench {
  static final String UNLOGGED = "unlogged";

  private static final List<String> PARTS =
      List.of("plain", "tls", "h2", "handshake", "bulk", "routes", "change", "idle", "cold", "log");
  private static final int WARM_UP_SECONDS_MAX = 30;
  private static final int COLD_SECONDS = 10;
  private static final int IDLE_CONNECTIONS = 10_000;
  private static final int IDLE_FROM_EACH_ADDRESS = 50;
  private static final int IDLE_WARM_UP_SECONDS = 5;

  private final List<String> parts;
  private final List<String> peers;
  private final int rounds;
  private final int seconds;
  private final int warmUp;
  private boolean failed;

  private HttpsBench(String[] args) {
    parts = choose(args, 0, PARTS);
    peers = choose(args, 1, List.of("haproxy", "nginx", "caddy", "traefik"));
    rounds = args.length > 2 ? Integer.parseInt(args[2]) : 5;
    seconds = args.length > 3 ? Integer.parseInt(args[3]) : 2;
    warmUp = args.length > 4 ? Integer.parseInt(args[4]) : WARM_UP_SECONDS_MAX;
  }

  private static List<String> choose(String[] args, int position, List<String> all) {
    if (args.length <= position || args[position].equals("all")) {
      return all;
    }
    var chosen = List.of(args[position].split(","));
    if (!all.containsAll(chosen)) {
      throw new IllegalArgumentException(chosen + " is not `all` or some of " + all);
    }
    return chosen;
  }

  /// Runs the chosen parts. The exit code is 1 if a request failed.
  public static void main(String[] args) throws IOException {
    var bench = new HttpsBench(args);
    Figures.printHost();
    Namespace.HOST.ip(List.of("link set lo up"));
    // A connection for each request would otherwise use up the local ports.
    Namespace.HOST.sysctl("net.ipv4.tcp_max_tw_buckets", "1000");
    bench.rates();
    if (bench.parts.contains("change")) {
      try (var site = new HttpsTestbed(3)) {
        site.startSkein(HttpsTestbed.ALL_PROCESSORS);
        var routes = new ManyRoutes(site);
        routes.timeChanges(false);
        routes.timeChanges(true);
      }
    }
    if (bench.parts.contains("idle")) {
      idle(Load.PLAIN);
      idle(Load.TLS);
    }
    if (bench.parts.contains("cold")) {
      bench.cold(Load.TLS);
      bench.cold(Load.H2);
    }
    if (bench.parts.contains("log")) {
      bench.requestLog();
    }
    System.exit(bench.failed ? 1 : 0);
  }

  private void rates() throws IOException {
    var withRoutes = parts.contains("routes") ? List.of(Load.TLS, Load.HANDSHAKE) : List.of();
    var loads =
        Stream.of(Load.values())
            .filter(
                load -> withRoutes.contains(load) || parts.contains(LetterCase.lower(load.name())))
            .toList();
    if (loads.isEmpty()) {
      return;
    }
    try (var site = new HttpsTestbed(1)) {
      var proxies = start(site);
      var skein = proxies.getFirst();
      if (loads.contains(Load.HANDSHAKE)) {
        Load.HANDSHAKE.measure(site, HttpsTestbed.WITNESS, 1);
      }
      // In turns, because each new kind of request makes the JVM compile shared code again.
      for (int turn = 0; turn < Math.min(warmUp, WARM_UP_SECONDS_MAX); turn++) {
        compare(site, loads.get(turn % loads.size()), List.of(skein), 1, 1);
      }
      var results = new ArrayList<Comparison>();
      for (var load : loads) {
        compare(site, load, proxies, rounds, seconds)
            .map(Comparison::print)
            .ifPresent(results::add);
      }
      proxies.forEach(proxy -> printMemory(proxy.name() + " after load", proxy));
      if (!withRoutes.isEmpty()) {
        var _ = new ManyRoutes(site);
        var pair = proxies.stream().limit(2).toList();
        results.removeIf(result -> !withRoutes.contains(result.load()));
        for (var before : results) {
          compare(site, before.load(), pair, rounds, seconds)
              .ifPresent(after -> after.printAgainst(before));
        }
        printMemory("skein with 5,000 routes", skein);
      }
    }
  }

  /// Compares two routes of one proxy: one with the default, and one without the request log.
  private void requestLog() throws IOException {
    var loads = List.of(Load.PLAIN, Load.TLS, Load.H2);
    try (var site = new HttpsTestbed(1)) {
      var skein = site.startSkein(HttpsTestbed.PROXY_PROCESSOR);
      var routes =
          List.of(
              site.addRoute(skein, "logged", "/yes", ""),
              site.addRoute(skein, UNLOGGED, "/not", ",access-log=false"));
      for (int turn = 0; turn < Math.min(warmUp, WARM_UP_SECONDS_MAX) / 2; turn++) {
        compare(site, loads.get(turn % loads.size()), routes, 1, 1);
      }
      for (var load : loads) {
        compare(site, load, routes, rounds, seconds).ifPresent(Comparison::print);
      }
    }
  }

  /// Empty if a request fails.
  private Optional<Comparison> compare(
      HttpsTestbed site, Load load, List<Proxy> proxies, int rounds, int seconds) {
    try {
      return Optional.of(Comparison.of(site, load, proxies, rounds, seconds));
    } catch (IOException e) {
      failed = true;
      Figures.print(load.name(), "FAILED: " + e.getMessage());
      return Optional.empty();
    }
  }

  /// Starts Skein's proxy, which is the first of the result, and the peers.
  private List<Proxy> start(HttpsTestbed site) throws IOException {
    var proxies = new ArrayList<>(List.of(site.startSkein(HttpsTestbed.PROXY_PROCESSOR)));
    for (var peer : peers) {
      if (Programs.find(peer).isPresent()) {
        proxies.add(site.start(peer));
      } else {
        Figures.print(peer, "skipped: it is not in PATH");
      }
    }
    if (proxies.size() == 1) {
      throw new IOException("there is no peer to compare with");
    }
    return proxies;
  }

  /// A new proxy under unbroken load, so that its compiler has to share the processor.
  private void cold(Load load) throws IOException {
    var ratios = new ArrayList<Double>();
    for (int round = 0; round < rounds; round++) {
      try (var site = new HttpsTestbed(1)) {
        var skein = site.startSkein(HttpsTestbed.PROXY_PROCESSOR);
        var peer = site.start("haproxy");
        double before = load.measure(site, peer, seconds).rate();
        load.apply(site, skein, COLD_SECONDS);
        double own = load.measure(site, skein, seconds).rate();
        ratios.add(2 * own / (before + load.measure(site, peer, seconds).rate()));
      }
    }
    double median = Figures.median(ratios);
    Figures.print(
        "%s after %d s of full load".formatted(load, COLD_SECONDS),
        "%.2f x haproxy  target 0.7 x: %s".formatted(median, Comparison.verdict(median >= 0.7)));
  }

  /// Takes a new proxy, because memory that an earlier part has freed would hide the growth.
  private static void idle(Load load) throws IOException {
    var sockets = new ArrayList<Socket>();
    try (var site = new HttpsTestbed(1)) {
      var skein = site.startSkein(HttpsTestbed.PROXY_PROCESSOR);
      var visitor = site.visitor();
      load.measure(site, skein, IDLE_WARM_UP_SECONDS);
      double before = skein.megabytes();
      for (int i = 0; i < IDLE_CONNECTIONS; i++) {
        var from = "127.1.0." + (1 + i / IDLE_FROM_EACH_ADDRESS);
        sockets.add(visitor.connect(from, skein.address(), HttpsTestbed.HOST, load == Load.TLS));
        use(sockets.getLast());
      }
      double added = skein.megabytes() - before;
      for (var socket : sockets) {
        use(socket);
        socket.close();
      }
      Figures.print(
          "10,000 idle connections, " + load,
          "add %.0f MB to %.0f MB  target 100 MB: %s"
              .formatted(added, before, Comparison.verdict(added < 100)));
    }
  }

  private static void use(Socket socket) throws IOException {
    if (!HttpsClient.ask(socket, HttpsTestbed.HOST, "/")) {
      throw new IOException("the proxy refused or closed an idle connection");
    }
  }

  private static void printMemory(String what, Proxy proxy) {
    Figures.print("memory of " + what, "%.0f MB".formatted(proxy.megabytes()));
  }
}
