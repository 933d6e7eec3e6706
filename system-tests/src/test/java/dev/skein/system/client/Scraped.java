package dev.skein.system.client;

import dev.skein.cli.client.EngineClient;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/// One answer of a daemon's `/metrics`.
public record Scraped(String text) {
  /// Scrapes the control socket, and closes the client.
  public static Scraped by(EngineClient client) throws IOException {
    try (client;
        var body = client.stream("/metrics").body()) {
      return new Scraped(new String(body.readAllBytes(), StandardCharsets.UTF_8));
    }
  }

  /// The sum of the series that begin with `prefix`; fails if there is none.
  public double sum(String prefix) {
    return text.lines()
        .filter(line -> line.startsWith(prefix))
        .map(line -> Double.valueOf(line.substring(line.lastIndexOf(' '))))
        .reduce(Double::sum)
        .orElseThrow(() -> new AssertionError("no series " + prefix));
  }
}
