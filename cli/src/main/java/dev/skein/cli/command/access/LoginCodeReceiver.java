package dev.skein.cli.command.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.command.dashboard.DashboardCommand;
import dev.skein.cli.framework.CommandContext;
import dev.skein.model.access.ApiToken;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/// Gets the code that the dashboard makes when the user confirms a login: from the browser on a
/// loopback port, or else from standard input.
final class LoginCodeReceiver {
  private static final int WAIT_MINUTES = 10;
  private static final int REQUEST_BYTES_MAX = 64 << 10;

  /// Browsers open connections in advance, and may never use them.
  private static final int REQUEST_WAIT_MS = 2000;

  private static final String RECEIVED =
      """
      HTTP/1.0 200 OK\r
      Content-Type: text/plain\r
      \r
      Close this tab, and return to the terminal.
      """;

  private LoginCodeReceiver() {}

  /// @param opens whether to open a browser, if this machine has one
  static ApiToken await(CommandContext context, String host, String challenge, boolean opens)
      throws IOException {
    var address = "https://" + host + "/#/login?challenge=" + challenge;
    try (var server = new ServerSocket(0, 0, InetAddress.ofLiteral("127.0.0.1"))) {
      var withPort = address + "&port=" + server.getLocalPort();
      if (opens && DashboardCommand.open(context, URI.create(withPort))) {
        context.announce("Confirm in a browser on this machine:\n" + withPort);
        return within(() -> accept(server, challenge));
      }
    }
    context.announce("Open this address in a browser, and paste the code here:\n" + address);
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    return within(() -> String.valueOf(input.readLine()));
  }

  /// Ignores requests without the challenge, so that no website can slip in another cluster's code.
  private static String accept(ServerSocket server, String challenge) throws IOException {
    var expected = "GET /" + challenge + "/";
    var bytes = new byte[REQUEST_BYTES_MAX];
    while (true) {
      var socket = server.accept();
      try (socket) {
        socket.setSoTimeout(REQUEST_WAIT_MS);
        var length = Math.max(0, socket.getInputStream().read(bytes));
        var request = new String(bytes, 0, length, UTF_8);
        if (request.startsWith(expected)) {
          socket.getOutputStream().write(RECEIVED.getBytes(UTF_8));
          return request.substring(expected.length()).split(" ", 2)[0];
        }
      } catch (IOException _) {
        // The browser's request may be on the next connection.
      }
    }
  }

  private static ApiToken within(Callable<String> source) throws IOException {
    var text = new FutureTask<>(source);
    Thread.ofPlatform().daemon().start(text);
    try {
      return ApiToken.parse(text.get(WAIT_MINUTES, TimeUnit.MINUTES));
    } catch (IllegalArgumentException e) {
      throw new IOException("this is not the whole code that the page shows: begin again");
    } catch (TimeoutException e) {
      throw new IOException("no code came from the page within " + WAIT_MINUTES + " minutes");
    } catch (ExecutionException | InterruptedException e) {
      throw new IOException("the page's code could not be read: " + e.getMessage(), e);
    }
  }
}
