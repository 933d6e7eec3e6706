package dev.skein.bench.mesh;

import dev.skein.bench.Figures;
import dev.skein.bench.mesh.Testbed.Route;
import dev.skein.common.time.RealTime;
import dev.skein.host.net.Namespace;
import dev.skein.ingress.EndpointTable;
import dev.skein.ingress.IngressMesh;
import dev.skein.ingress.PublishedPort;
import dev.skein.proto.v1.Protocol;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.function.IntFunction;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Compares the kernel's mesh, the proxy, HAProxy in TCP mode and nginx's stream module with a
/// direct connection. They take turns within each round, so that a noisy host disturbs all alike.
/// Then times the change of one endpoint. Needs root and Debian's `conntrack`, `haproxy`, `nginx`,
/// `libnginx-mod-stream` and `wrk`.
///
/// Arguments: rounds (7), seconds for each measurement (3), services of ten replicas (1,000).
@RealTime
public final class MeshBench {
  private enum Load {
    KEEP_ALIVE,
    CONNECTION_PER_REQUEST,
    KILOBYTES_64,
    BULK
  }

  /// One measurement.
  ///
  /// @param rate requests, or megabytes for bulk, a second
  /// @param p99Micros 0 for bulk
  /// @param cpuMicros the whole machine's processor time for each: the kernel's path has no process
  private record Sample(double rate, double p99Micros, double cpuMicros) {}

  private static final int WARM_UP_ROUNDS = 2;
  private static final int REPLICAS = 10;
  private static final int CHANGES = 200;

  /// `USER_HZ` is 100 for `/proc`.

  private static final Pattern RESULT =
      Pattern.compile("(?s) 99%\\s+([0-9.]+)(us|ms|s).*Requests/sec:\\s+([0-9.]+)");

  private static final Pattern ERRORS = Pattern.compile("Socket errors:.*|Non-2xx.*");

  private MeshBench() {}

  /// Runs the comparison.
  ///
  /// @throws IOException when a program is missing or a process fails
  public static void main(String[] args) throws IOException {
    int rounds = args.length > 0 ? Integer.parseInt(args[0]) : 7;
    int seconds = args.length > 1 ? Integer.parseInt(args[1]) : 3;
    int services = args.length > 2 ? Integer.parseInt(args[2]) : 1_000;
    Figures.printHost();
    try (var testbed = new Testbed()) {
      var mesh = testbed.start();
      if (rounds > 0) {
        for (var load : Load.values()) {
          compare(testbed.client, load, rounds, seconds);
        }
      }
      change(mesh, services);
    }
  }

  private static void compare(Namespace client, Load load, int rounds, int seconds)
      throws IOException {
    var routes =
        Stream.of(Route.values())
            .filter(route -> load != Load.BULK || route != Route.USERLAND_HTTP)
            .toList();
    for (var route : routes) {
      if (route == Route.USERLAND || route == Route.USERLAND_HTTP) {
        // Until the proxy's code is compiled, its processor time is mostly the compiler's.
        sample(client, load, route, WARM_UP_ROUNDS * seconds);
      }
    }
    var samples = new EnumMap<Route, List<Sample>>(Route.class);
    for (int round = 0; round < rounds; round++) {
      for (var route : routes) {
        samples
            .computeIfAbsent(route, _ -> new ArrayList<>())
            .add(sample(client, load, route, seconds));
      }
    }
    System.out.printf(
        "%-24s %9s %9s %10s %13s %8s%n",
        load, "per s", "/ direct", "/ haproxy", "added p99 us", "cpu us");
    var direct = samples.getOrDefault(Route.DIRECT, List.of());
    var haproxy = samples.getOrDefault(Route.HAPROXY, List.of());
    samples.forEach((route, own) ->
        System.out.printf(
            "  %-22s %9.0f %9.2f %10.2f %13.0f %8.1f%n",
            route,
            median(rounds, i -> own.get(i).rate()),
            median(rounds, i -> own.get(i).rate() / direct.get(i).rate()),
            median(rounds, i -> own.get(i).rate() / haproxy.get(i).rate()),
            median(rounds, i -> own.get(i).p99Micros() - direct.get(i).p99Micros()),
            median(rounds, i -> own.get(i).cpuMicros())));
    var bare = samples.getOrDefault(Route.BARE_VXLAN, List.of());
    var across = samples.getOrDefault(Route.KERNEL_OTHER_NODE, List.of());
    System.out.printf(
        "  KERNEL_OTHER_NODE / BARE_VXLAN: %.2f%n",
        median(rounds, i -> across.get(i).rate() / bare.get(i).rate()));
  }

  private static double median(int rounds, IntFunction<Double> ofRound) {
    return Figures.median(IntStream.range(0, rounds).mapToObj(ofRound).toList());
  }

  private static Sample sample(Namespace client, Load load, Route route, int seconds)
      throws IOException {
    double before = Figures.busyMicros();
    if (load == Load.BULK) {
      double rate =
          BulkSource.megabytesPerSecond(
              client, new InetSocketAddress(route.host, route.port + 1), seconds);
      return new Sample(rate, 0, (Figures.busyMicros() - before) / (rate * seconds));
    }
    var output =
        client.run(
            "wrk",
            "-t1",
            "-c32",
            "--latency",
            "-d" + seconds + "s",
            "-H",
            "Connection: " + (load == Load.CONNECTION_PER_REQUEST ? "close" : "keep-alive"),
            "http://" + route.host + ":" + route.port + (load == Load.KILOBYTES_64 ? "/64k" : "/"));
    ERRORS
        .matcher(output)
        .results()
        .forEach(errors -> System.out.println(load + " by " + route + ": " + errors.group()));
    var result = RESULT.matcher(output);
    if (!result.find()) {
      throw new IOException("wrk gave no rate:\n" + output);
    }
    double rate = Double.parseDouble(result.group(3));
    double unit =
        switch (result.group(2)) {
          case "us" -> 1;
          case "ms" -> 1e3;
          default -> 1e6;
        };
    return new Sample(
        rate,
        Double.parseDouble(result.group(1)) * unit,
        (Figures.busyMicros() - before) / (rate * seconds));
  }

  /// Times `apply`, which returns when proxy and kernel have the change. The first half warms up.
  private static void change(IngressMesh mesh, int services) {
    var ports = new ArrayList<>(IntStream.range(0, services).mapToObj(i -> service(i, 0)).toList());
    mesh.apply(new EndpointTable(ports));
    var millis = new ArrayList<Double>();
    for (int i = 0; i < 2 * CHANGES; i++) {
      ports.set(i % services, service(i % services, i / services + 1));
      var table = new EndpointTable(ports);
      long start = System.nanoTime();
      mesh.apply(table);
      millis.add((System.nanoTime() - start) / 1e6);
    }
    Figures.printTimes(
        "one change at %d services x %d".formatted(services, REPLICAS),
        millis.subList(CHANGES, millis.size()));
  }

  private static PublishedPort service(int number, int firstReplica) {
    return new PublishedPort(
        "s" + number,
        1_000 + number,
        Protocol.PROTOCOL_TCP,
        IntStream.range(firstReplica, firstReplica + REPLICAS)
            .mapToObj(i -> Testbed.endpoint(number + "." + i, Route.KERNEL.host, 20_000 + i))
            .toList());
  }
}
