package dev.skein.cli.dev;

import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.Program;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// The demo: a service with three replicas, called through every node, then scaled. Prints its
/// commands as a user would type them.
record DevDemo(CommandContext context, DevCluster cluster) {

  static final int PORT = 8080;

  private static final String SERVICE = "web";
  private static final List<Integer> WEB_PORTS = List.of(80, 8080, 8000, 3000);
  private static final int SECONDS = 60;
  private static final int CALL_TIMEOUT_MS = 5_000;

  /// @param image what the service runs; null for processes of `skein whoami`
  void run(@Nullable String image) throws IOException {
    var node = cluster.reachable();
    var host = node.host();
    var port = image == null ? Optional.of(80) : webPort(node, image);
    var create =
        new ArrayList<>(List.of("service", "create", "--name", SERVICE, "--replicas", "3"));
    port.ifPresent(target -> create.addAll(List.of("--publish", PORT + ":" + target)));
    create.addAll(image == null ? List.of("--process", "--", "skein", "whoami") : List.of(image));
    skein(host, create.toArray(String[]::new));
    skein(host, "service", "ps", SERVICE);
    if (port.isPresent()) {
      context.announce(
          "Every node answers on port " + PORT + ", whether a replica runs there or not:");
      callThroughEachNode();
    } else {
      context.announce(
          "The image exposes none of the ports " + WEB_PORTS + ", so it is not called.");
    }
    skein(host, "service", "scale", SERVICE + "=5");
    skein(host, "service", "ls");
    if (port.isPresent()) {
      callThroughEachNode();
    }
  }

  /// Pulls the image, and finds the port on which it probably serves HTTP.
  private Optional<Integer> webPort(DevNode node, String image) throws IOException {
    skein(node.host(), "image", "pull", image);
    try (var client = node.client()) {
      var exposed =
          Json.object(
              client.object(RequestTarget.of("/images", image).path("/json").toString()),
              "Config.ExposedPorts");
      return WEB_PORTS.stream().filter(port -> exposed.has(port + "/tcp")).findFirst();
    }
  }

  private void skein(String host, String... words) throws IOException {
    context.announce("$ skein " + String.join(" ", words));
    var line = new ArrayList<>(List.of("--host", host));
    line.addAll(List.of(words));
    var code = new Program(context).run(line);
    if (code != 0) {
      throw new FailureException("the demonstration ended early: the command above failed");
    }
    context.announce("");
  }

  private void callThroughEachNode() throws IOException {
    for (var node : cluster.nodes()) {
      var url = "http://%s:%d/".formatted(node.address(), PORT);
      cluster.await(
          SECONDS,
          url + " does not answer",
          () -> {
            var answer = call(url);
            if (!answer.isEmpty()) {
              context.announce("  %s (%s): %s".formatted(url, node.name(), answer));
            }
            return !answer.isEmpty();
          });
    }
    context.announce("");
  }

  /// The first lines of the service's answer, joined into one; empty without an answer.
  private static String call(String url) {
    try {
      var connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
      connection.setConnectTimeout(CALL_TIMEOUT_MS);
      connection.setReadTimeout(CALL_TIMEOUT_MS);
      // A reused connection would stay with its replica, and never show the new ones.
      connection.setRequestProperty("Connection", "close");
      if (connection.getResponseCode() != HttpURLConnection.HTTP_OK) {
        return "HTTP status " + connection.getResponseCode();
      }
      try (var body = connection.getInputStream()) {
        var lines = new String(body.readAllBytes(), StandardCharsets.UTF_8).lines();
        return String.join(", ", lines.takeWhile(line -> !line.isBlank()).limit(4).toList());
      } finally {
        connection.disconnect();
      }
    } catch (IOException e) {
      return "";
    }
  }
}
