package dev.skein.chaos.lab;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonParser;
import dev.skein.cli.client.TypedClient;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.proto.v1.AlertMessage;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;

/// An HTTP server that a lab's nodes can reach, with a new alert channel that leads to it. The
/// JDK's server can't listen in another network namespace. Thread-safe.
public final class AlertReceiver implements AutoCloseable {
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final Pattern LENGTH = Pattern.compile("(?im)^content-length: *([0-9]{1,7})\\b");

  /// One request. A heartbeat has an empty message.
  ///
  /// @param nanos when it arrived
  public record Arrival(long nanos, AlertMessage message) {}

  private final Lab lab;
  private final ServerSocket server;
  private final String channel = "lab-" + UUID.randomUUID();
  private final List<Arrival> arrivals = new CopyOnWriteArrayList<>();

  private AlertReceiver(Lab lab, String... options) throws IOException {
    this.lab = lab;
    var address = lab.network().isPresent() ? hubAddress(lab) : InetAddress.getLoopbackAddress();
    server = lab.outside().call(() -> new ServerSocket(0, 0, address));
    Thread.ofPlatform().daemon().name("alert-receiver").start(this::accept);
    var url = "http://%s:%d/".formatted(address.getHostAddress(), server.getLocalPort());
    try {
      lab.skein("alert channel add %s %s".formatted(channel, url), options);
    } catch (IOException e) {
      server.close();
      throw e;
    }
  }

  /// Receives the problems that last for `after`, and their recoveries.
  public static AlertReceiver ofProblems(Lab lab, Duration after) throws IOException {
    return new AlertReceiver(lab, "--format", "json", "--after", after.toMillis() + "ms");
  }

  /// Receives the leader's heartbeats.
  public static AlertReceiver ofHeartbeats(Lab lab) throws IOException {
    return new AlertReceiver(lab, "--format", "heartbeat");
  }

  private static InetAddress hubAddress(Lab lab) throws IOException {
    var line = lab.outside().run("ip", "-4", "-br", "address", "show", NodeIsolation.BRIDGE);
    return InetAddress.ofLiteral(line.strip().split("[ /]+", -1)[2]);
  }

  private void accept() {
    while (!server.isClosed()) {
      try {
        var client = server.accept();
        // A manager may be frozen in the middle of its request.
        Thread.startVirtualThread(() -> serve(client));
      } catch (IOException e) {
        noteUnlessClosed(e);
      }
    }
  }

  private void serve(Socket client) {
    try (client) {
      client.setSoTimeout((int) SOON.toMillis());
      var in = new BufferedInputStream(client.getInputStream());
      var head = new StringBuilder();
      while (head.indexOf("\r\n\r\n") < 0) {
        int next = in.read();
        if (next < 0) {
          throw new EOFException("the request has ended in its head");
        }
        head.append((char) next);
      }
      var length = LENGTH.matcher(head);
      var body = in.readNBytes(length.find() ? Integer.parseInt(length.group(1)) : 0);
      var message = AlertMessage.getDefaultInstance();
      if (body.length > 0) {
        message = TypedClient.read(JsonParser.parseString(new String(body, UTF_8)), message);
      }
      arrivals.add(new Arrival(System.nanoTime(), message));
      client
          .getOutputStream()
          .write("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n".getBytes(US_ASCII));
    } catch (IOException | RuntimeException e) {
      noteUnlessClosed(e);
    }
  }

  private void noteUnlessClosed(Exception failure) {
    if (!server.isClosed()) {
      lab.note("   the receiver has dropped a request: " + failure);
    }
  }

  /// The requests so far, oldest first. A message may arrive twice, with the same id.
  public List<Arrival> arrivals() {
    return List.copyOf(arrivals);
  }

  /// Removes the channel, and stops listening.
  @Override
  public void close() throws IOException {
    try (server) {
      lab.await(
          "the channel is removed",
          SOON,
          () -> {
            lab.ask(client -> client.deleteIfPresent("/skein/v1/alerts/channels/" + channel));
            return true;
          });
    }
  }
}
