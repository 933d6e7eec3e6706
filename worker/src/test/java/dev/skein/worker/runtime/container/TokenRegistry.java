package dev.skein.worker.runtime.container;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.skein.worker.sandbox.PrivateRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/// Stands before a registry as the large ones do: it wants a token, breaks off the first download
/// of each layer, and sends further ones to where the files are.
public final class TokenRegistry implements AutoCloseable {

  private static final int PORTION_BYTES = 1_500_000;

  private final PrivateRegistry registry;
  private final HttpServer server;
  private final Set<String> begun = ConcurrentHashMap.newKeySet();

  /// How often somebody has asked for a token.
  public final AtomicInteger tokens = new AtomicInteger();

  /// The parameters of the last request for a token.
  public volatile String asked = "";

  /// Expires when a download breaks off.
  private volatile String valid = "token";

  public TokenRegistry(PrivateRegistry registry) throws IOException {
    this.registry = registry;
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/token", this::token);
    server.createContext("/v2/", this::answer);
    server.start();
  }

  public String host() {
    return "127.0.0.1:" + server.getAddress().getPort();
  }

  private void token(HttpExchange exchange) throws IOException {
    tokens.incrementAndGet();
    var form =
        URLDecoder.decode(
            new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8),
            StandardCharsets.UTF_8);
    asked = form.isEmpty() ? exchange.getRequestURI().getQuery() : form;
    var right = asked.startsWith("service=test&scope=repository:busybox:pull");
    var body = ("{\"token\": \"" + valid + "\"}").getBytes(StandardCharsets.UTF_8);
    exchange.sendResponseHeaders(right ? 200 : 400, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  private void answer(HttpExchange exchange) throws IOException {
    var path = exchange.getRequestURI().toString();
    var there = "http://" + registry.host() + path;
    if (!("Bearer " + valid).equals(exchange.getRequestHeaders().getFirst("Authorization"))) {
      exchange
          .getResponseHeaders()
          .add(
              "WWW-Authenticate",
              "Bearer realm=\"http://%s/token\",service=\"test\",scope=\"repository:busybox:pull\""
                  .formatted(host()));
      exchange.sendResponseHeaders(401, -1);
    } else if (path.contains("/blobs/") && begun.add(path)) {
      valid = "token" + begun.size();
      var connection = URI.create(there).toURL().openConnection();
      exchange.sendResponseHeaders(200, connection.getContentLengthLong());
      try (var file = connection.getInputStream()) {
        // Small ones come as a whole.
        exchange.getResponseBody().write(file.readNBytes(PORTION_BYTES));
        exchange.getResponseBody().flush();
      }
    } else {
      exchange.getResponseHeaders().add("Location", there);
      exchange.sendResponseHeaders(307, -1);
    }
    exchange.close();
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
