package dev.skein.bench.requests;

import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.common.time.RealTime;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import dev.skein.ingress.requestlog.LogDestination;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.requestlog.RequestLine.Field;
import dev.skein.ingress.requestlog.RequestLogFiles;
import dev.skein.ingress.requestlog.RequestLogFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/// Times `skein route logs` on three nodes at two sizes that differ tenfold, beside `grep` and `jq`
/// on the same files. Fails if a search finds other than the expected number of requests.
///
/// Arguments: requests of the smaller size (100000), rounds (5).
@RealTime
public final class RequestSearchBench {
  private static final String HOST = "shop.example.com";
  private static final int SEGMENT_BYTES = 4 << 20;
  private static final Duration INTERVAL = Duration.ofMillis(10);

  /// @param peer a pipeline that reads the lines of all nodes
  private record Query(String name, String options, String peer, int matches) {}

  private RequestSearchBench() {}

  /// Prints the medians of each query at both sizes, and how they grow.
  public static void main(String[] args) throws Exception {
    var small = args.length > 0 ? Integer.parseInt(args[0]) : 100_000;
    var rounds = args.length > 1 ? Integer.parseInt(args[1]) : 5;
    Figures.printHost();
    try (var cluster = LocalCluster.start(1, 2)) {
      var before = measure(cluster, small, rounds);
      var after = measure(cluster, 10 * small, rounds);
      before.forEach((name, millis) ->
          Figures.print(
              "growth, " + name,
              "%.1f times for 10 times the requests"
                  .formatted(after.getOrDefault(name, 0.0) / millis)));
    }
    Figures.print("load at the end", Figures.load());
  }

  private static Map<String, Double> measure(LocalCluster cluster, int count, int rounds)
      throws IOException {
    var start = Instant.now().minus(INTERVAL.multipliedBy(count)).truncatedTo(ChronoUnit.SECONDS);
    var logs =
        cluster.nodes().stream()
            .map(node -> node.data().resolve("worker/proxy/log").resolve(RequestLogFiles.NAME))
            .map(RequestLogFiles::new)
            .toList();
    for (var node = 0; node < logs.size(); node++) {
      write(logs.get(node), start, count, node, logs.size());
    }
    var skein =
        "'%s' -H '%s' route logs %s "
            .formatted(LocalCluster.launcher(), cluster.leader().host(), HOST);
    var files =
        logs.stream().map(log -> "'" + log.directory() + "'/*/*").collect(Collectors.joining(" "));
    var medians = new LinkedHashMap<String, Double>();
    for (var query : queries(start, count)) {
      var own = new ArrayList<Double>();
      var peer = new ArrayList<Double>();
      for (var round = 0; round < rounds; round++) {
        own.add(millis(skein + query.options, query.matches));
        peer.add(millis(query.peer.replace("FILES", files), query.matches));
      }
      medians.put(query.name, Figures.median(own));
      Figures.print(
          "%,d requests, %s".formatted(count, query.name),
          "skein %.0f ms (first %.0f ms), peer %.0f ms, ratio %.2f"
              .formatted(
                  Figures.median(own),
                  own.getFirst(),
                  Figures.median(peer),
                  Figures.median(peer) / Figures.median(own)));
    }
    return medians;
  }

  private static List<Query> queries(Instant start, int count) {
    var since = start.plus(INTERVAL.multipliedBy(count / 2));
    var until = since.plus(INTERVAL.multipliedBy(99));
    var slow = "--since " + start + " --status 5xx --slower 1s";
    var select = "jq -c 'select(.status >= 500 and .duration_ms >= 1000)'";
    return List.of(
        new Query("slow 5xx, jq", slow, select + " FILES", 1),
        new Query("slow 5xx, grep and jq", slow, "grep -h '\"status\":5' FILES | " + select, 1),
        new Query("one ID, grep", "--id " + id(7), "grep -hF " + id(7) + " FILES", 1),
        new Query(
            "one second, awk",
            "--since %s --until %s".formatted(since, until),
            "awk -F'\"' '$4 >= \"%s\" && $4 <= \"%s\"' FILES"
                .formatted(RequestLogFormat.time(since), RequestLogFormat.time(until)),
            100),
        new Query(
            "all 404 (1 %), grep and sort",
            "--tail all --status 404",
            "grep -h '\"status\":404' FILES | sort",
            Math.ceilDiv(count, 100)));
  }

  private static String id(int request) {
    return "%032x".formatted(request * 0x9E3779B97F4A7C15L);
  }

  /// Replaces a node's log with its share of the requests. Of each thousand, ten get a 404, one
  /// fails quickly and one is slow. Only one request is both slow and failed.
  private static void write(RequestLogFiles log, Instant start, int count, int node, int nodes)
      throws IOException {
    FileTree.delete(log.directory());
    Files.createDirectories(log.directory().resolve("shop"));
    var line = new RequestLine();
    var segment = new StringBuilder();
    var first = start;
    for (var i = node; i < count; i += nodes) {
      var time = start.plus(INTERVAL.multipliedBy(i));
      first = segment.isEmpty() ? time : first;
      var isWanted = i == count / 300 * 100 + 3;
      line.begin(new LogDestination("shop", false), time);
      line.text(Field.CLIENT, "203.0.113." + i % 250);
      line.text(Field.SCHEME, "https");
      line.text(Field.METHOD, "GET");
      line.text(Field.HOST, HOST);
      line.text(Field.PATH, "/products/" + i % 5_000);
      line.number(Field.STATUS, isWanted || i % 1_000 == 1 ? 500 : i % 100 == 0 ? 404 : 200);
      line.number(Field.BYTES, 2_000 + i % 9_000);
      line.millis(Field.DURATION, isWanted || i % 1_000 == 2 ? 1_500_000_000L : i % 90 * 333_333L);
      line.text(Field.ROUTE, HOST);
      line.text(Field.SERVICE, "shop_web");
      line.text(Field.STACK, "shop");
      line.text(Field.TASK, "2g23vdzjy0ivk3v8q0d1x7m2" + i % 3);
      line.text(Field.USER_AGENT, "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Firefox/140.0");
      line.text(Field.REQUEST_ID, id(i));
      line.text(Field.COMMIT, "3f2a9c1d");
      line.end();
      segment.append(line).append('\n');
      if (segment.length() >= SEGMENT_BYTES || i + nodes >= count) {
        Files.writeString(log.segment("shop", first, "bench"), segment);
        segment.setLength(0);
      }
    }
  }

  private static double millis(String command, int expectedLines) throws IOException {
    var began = System.nanoTime();
    var lines = Programs.output("env", "LC_ALL=C", "sh", "-c", command + " | wc -l").strip();
    var millis = (System.nanoTime() - began) / 1e6;
    if (!lines.equals(String.valueOf(expectedLines))) {
      throw new IOException("%s printed %s lines, not %d".formatted(command, lines, expectedLines));
    }
    return millis;
  }
}
