package dev.skein.system.client;

import com.google.gson.JsonArray;
import com.google.gson.JsonParser;
import dev.skein.cli.format.Json;
import dev.skein.testcluster.TestNode;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// A real Prometheus that scrapes daemons every second.
public final class Prometheus implements AutoCloseable {
  /// Where the daemons serve their metrics.
  public static final int METRICS_PORT = 9323;

  /// Not the usual one, which Debian's own service takes on every address.
  private static final int PORT = 9324;

  private final String host;
  private final Process process;

  /// Starts it at the first node's address, with its files in that node's directory.
  public Prometheus(List<TestNode> nodes, Path rules) throws IOException {
    host = nodes.getFirst().address();
    var directory = Files.createDirectory(nodes.getFirst().directory().resolve("prometheus"));
    Files.writeString(
        directory.resolve("prometheus.yml"),
        """
        global: {scrape_interval: 1s, evaluation_interval: 1s}
        rule_files: ['%s']
        scrape_configs: [{job_name: skein, static_configs: [{targets: %s}]}]
        """
            .formatted(
                rules,
                nodes.stream()
                    .map(node -> "'" + node.address() + ":" + METRICS_PORT + "'")
                    .toList()));
    process =
        new ProcessBuilder(
                "prometheus",
                "--config.file=prometheus.yml",
                "--storage.tsdb.path=data",
                "--web.listen-address=" + host + ":" + PORT)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("log").toFile())
            .start();
  }

  /// The series that an expression yields now.
  public JsonArray query(String expression) throws IOException {
    return Json.array(
        JsonParser.parseString(
            get("query?query=" + URLEncoder.encode(expression, StandardCharsets.UTF_8))),
        "data.result");
  }

  /// An answer of its API.
  public String get(String path) throws IOException {
    return Http.get(host, PORT, "/api/v1/" + path);
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
