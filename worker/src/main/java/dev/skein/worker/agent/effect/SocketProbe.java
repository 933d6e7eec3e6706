package dev.skein.worker.agent.effect;

import dev.skein.host.net.Namespace;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.runtime.CommandResult;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Probes a port by TCP or HTTP. The timeout covers the whole probe, so a peer that sends single
/// bytes can't prolong it. Thread-safe.
record SocketProbe(Namespace from, LongSupplier nanoTime) {

  private static final Pattern STATUS_LINE = Pattern.compile("HTTP/1\\.[01] ([0-9]{3})(?: .*)?");
  private static final int HEALTHY_FROM = 200;
  private static final int HEALTHY_BELOW = 400;

  /// Healthy when the port accepts a connection.
  TaskEvent.Probed tcp(InetSocketAddress target, Duration timeout) {
    var deadline = nanoTime.getAsLong() + timeout.toNanos();
    try (var socket = from.call(() -> SocketChannel.open().socket())) {
      socket.connect(target, left(deadline));
      return new TaskEvent.Probed(true, "");
    } catch (IOException e) {
      return failed("tcp " + target.getPort(), timeout, e);
    }
  }

  /// Healthy when a GET returns a status from 200 to 399, as in Kubernetes.
  ///
  /// @param host the host of a route to this port, or null. If that host gets a status from 400 to
  ///   499, the address is asked too, since many servers have the path only at their default site.
  TaskEvent.Probed http(
      InetSocketAddress target, @Nullable String host, String path, Duration timeout) {
    var deadline = nanoTime.getAsLong() + timeout.toNanos();
    var what = "GET " + path + (host == null ? "" : " for " + host);
    var address = NetUtil.toSocketAddressString(target);
    try {
      var answer = get(target, host == null ? address : host, path, deadline);
      var isRefused = host != null && status(answer) / 100 == 4;
      return isRefused && isHealthyAt(target, address, path, deadline)
          ? new TaskEvent.Probed(true, "")
          : judged(what, answer);
    } catch (IOException e) {
      return failed(what, timeout, e);
    }
  }

  private boolean isHealthyAt(InetSocketAddress target, String host, String path, long deadline) {
    try {
      return isHealthy(status(get(target, host, path, deadline)));
    } catch (IOException e) {
      // The first answer tells the user more.
      return false;
    }
  }

  private String get(InetSocketAddress target, String host, String path, long deadline)
      throws IOException {
    try (var socket = from.call(() -> SocketChannel.open().socket())) {
      socket.connect(target, left(deadline));
      var request =
          "GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: skein-health\r\nAccept: */*\r\n"
                  .formatted(path, host)
              + "Connection: close\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      return answer(socket, deadline);
    }
  }

  /// Reads at most [CommandResult#OUTPUT_BYTES_MAX] of the answer. Stops at a healthy status line;
  /// otherwise reads on until the deadline, for the user.
  private String answer(Socket socket, long deadline) throws IOException {
    var answer = new byte[CommandResult.OUTPUT_BYTES_MAX];
    var length = 0;
    var text = "";
    while (length < answer.length && !isHealthy(status(text))) {
      try {
        socket.setSoTimeout(left(deadline));
        var count = socket.getInputStream().read(answer, length, answer.length - length);
        if (count < 0) {
          break;
        }
        length += count;
        text = new String(answer, 0, length, StandardCharsets.UTF_8);
      } catch (SocketTimeoutException e) {
        if (status(text) < 0) {
          throw e;
        }
        break;
      }
    }
    return text;
  }

  private static boolean isHealthy(int status) {
    return status >= HEALTHY_FROM && status < HEALTHY_BELOW;
  }

  /// The status of an answer; -1 when its first line is incomplete or not HTTP.
  private static int status(String answer) {
    var end = answer.indexOf('\n');
    var status = STATUS_LINE.matcher(end < 0 ? "" : answer.substring(0, end).stripTrailing());
    return status.matches() ? Integer.parseInt(status.group(1)) : -1;
  }

  private static TaskEvent.Probed judged(String what, String answer) {
    var code = status(answer);
    if (code < 0) {
      var line = answer.lines().findFirst().orElse("");
      return new TaskEvent.Probed(false, what + ": no HTTP answer, but \"" + line + "\"");
    }
    if (isHealthy(code)) {
      return new TaskEvent.Probed(true, "");
    }
    var head = answer.indexOf("\r\n\r\n");
    var body = head < 0 ? "" : answer.substring(head).strip();
    return new TaskEvent.Probed(
        false, what + ": status " + code + (body.isEmpty() ? "" : ": " + body));
  }

  private static TaskEvent.Probed failed(String what, Duration timeout, IOException e) {
    var why =
        e instanceof SocketTimeoutException
            ? "no answer within " + HealthProber.text(timeout)
            : String.valueOf(e.getMessage());
    return new TaskEvent.Probed(false, what + ": " + why);
  }

  private int left(long deadline) throws SocketTimeoutException {
    var millis = TimeUnit.NANOSECONDS.toMillis(deadline - nanoTime.getAsLong());
    if (millis <= 0) {
      throw new SocketTimeoutException();
    }
    return Math.toIntExact(Math.min(millis, Integer.MAX_VALUE));
  }
}
