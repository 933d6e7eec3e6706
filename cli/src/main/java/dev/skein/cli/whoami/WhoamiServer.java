package dev.skein.cli.whoami;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Iterator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// A small HTTP server that reports which task answered: the sample service for demos, tests and
/// exercises.
///
/// `/` answers with the task and the request, as text or JSON; `/health` with `ok`, or status 503
/// while unhealthy; `/sick` makes it unhealthy for good; `/slow?ms=` answers after a pause,
/// `/cpu?ms=` after using a processor; `/exit?code=` ends the process. A virtual thread serves each
/// connection. Any thread may call [#drain].
///
/// The server never closes a connection while the client may be sending a request. The last answer
/// says `Connection: close`, and the socket stays open for reading until the client closes its
/// side. An earlier close would answer a request in transit with a reset, which can also destroy
/// the last answer.
public final class WhoamiServer implements Closeable {
  /// Maximum duration of `/slow` and `/cpu`, in milliseconds.
  public static final int MS_MAX = 60_000;

  /// Maximum number of simultaneous connections; others wait to be accepted.
  public static final int CONNECTIONS_MAX = 4096;

  private static final int BACKLOG = 1024;
  private static final int DATAGRAM_BYTES_MAX = 65_507;

  /// How long a client may take to close its side after the last answer.
  private static final int LINGER_MS = 5_000;

  private final TaskIdentity identity;
  private final LongSupplier nanoTime;
  private final IntConsumer exit;
  private final ServerSocket listener;
  private final @Nullable DatagramSocket echo;
  private final Semaphore places = new Semaphore(CONNECTIONS_MAX);
  private final Set<Connection> connections = ConcurrentHashMap.newKeySet();
  private volatile boolean draining;
  private volatile boolean ending;
  private volatile boolean sick;
  private volatile long healthyFrom;

  /// Binds the sockets.
  ///
  /// @param address where to listen; port 0 picks a free one
  /// @param udp whether to answer datagrams to the same port too
  /// @param nanoTime monotonic nanoseconds
  /// @param exit ends the process with a code
  /// @throws IOException if the address is unavailable
  public WhoamiServer(
      TaskIdentity identity,
      InetSocketAddress address,
      boolean udp,
      LongSupplier nanoTime,
      IntConsumer exit)
      throws IOException {
    this.identity = identity;
    this.nanoTime = nanoTime;
    this.exit = exit;
    healthyFrom = nanoTime.getAsLong();
    listener = new ServerSocket();
    listener.setReuseAddress(true);
    listener.bind(address, BACKLOG);
    echo =
        udp
            ? new DatagramSocket(
                new InetSocketAddress(address.getAddress(), listener.getLocalPort()))
            : null;
  }

  /// The bound address.
  public InetSocketAddress address() {
    return (InetSocketAddress) listener.getLocalSocketAddress();
  }

  /// Makes the server unhealthy for a time from now. Call before [#serve].
  public void unhealthyFor(long nanos) {
    healthyFrom = nanoTime.getAsLong() + nanos;
  }

  private boolean isHealthy() {
    return !sick && nanoTime.getAsLong() - healthyFrom >= 0;
  }

  /// Serves until [#drain] ends it. Blocks the caller.
  public void serve() throws IOException {
    if (echo != null) {
      DatagramSocket socket = echo;
      Thread.ofPlatform().daemon().name("udp-echo").start(() -> echo(socket));
    }
    while (!listener.isClosed()) {
      try {
        places.acquire();
        Socket socket = listener.accept();
        Connection connection = new Connection(socket);
        connections.add(connection);
        Thread.ofVirtual().start(connection);
      } catch (SocketException e) {
        if (!listener.isClosed()) {
          throw e;
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }

  /// Answers each connection's next request with `Connection: close`, including new connections,
  /// and stops when none is left. Closes quiet connections after `quietMs`, but still answers
  /// requests in flight.
  ///
  /// @param quietMs how long a connection may stay without a request, in milliseconds
  /// @param busyMs how long requests in flight may then take, in milliseconds
  /// @return whether all connections ended in time
  public boolean drain(long quietMs, long busyMs) throws IOException, InterruptedException {
    draining = true;
    long quietUntil = nanoTime.getAsLong() + TimeUnit.MILLISECONDS.toNanos(quietMs);
    awaitEnds(quietUntil);
    listener.close();
    if (echo != null) {
      echo.close();
    }
    ending = true;
    for (Connection connection : connections) {
      connection.endIfQuiet();
    }
    return awaitEnds(quietUntil + TimeUnit.MILLISECONDS.toNanos(busyMs));
  }

  /// Waits until no connection is left, including new ones; false if the deadline passes first.
  private boolean awaitEnds(long deadline) throws InterruptedException {
    for (Iterator<Connection> left = connections.iterator();
        left.hasNext();
        left = connections.iterator()) {
      long nanos = deadline - nanoTime.getAsLong();
      if (!left.next().ended.await(nanos, TimeUnit.NANOSECONDS)) {
        return false;
      }
    }
    return true;
  }

  @Override
  public void close() throws IOException {
    listener.close();
    if (echo != null) {
      echo.close();
    }
    for (Connection connection : connections) {
      connection.socket.close();
    }
  }

  private void echo(DatagramSocket socket) {
    byte[] buffer = new byte[DATAGRAM_BYTES_MAX];
    byte[] label = (identity.label() + " ").getBytes(StandardCharsets.UTF_8);
    while (!socket.isClosed()) {
      try {
        DatagramPacket packet = new DatagramPacket(buffer, buffer.length);
        socket.receive(packet);
        byte[] answer = Arrays.copyOf(label, label.length + packet.getLength());
        System.arraycopy(buffer, 0, answer, label.length, packet.getLength());
        int length = Math.min(answer.length, DATAGRAM_BYTES_MAX);
        socket.send(new DatagramPacket(answer, length, packet.getSocketAddress()));
      } catch (IOException e) {
        if (socket.isClosed()) {
          return;
        }
        // ICMP errors for earlier answers are reported here; they don't concern the next datagram.
      }
    }
  }

  private final class Connection implements Runnable {
    private final Socket socket;
    private final java.util.concurrent.CountDownLatch ended =
        new java.util.concurrent.CountDownLatch(1);
    private volatile boolean busy;

    /// Whether the last answer allowed another request.
    private boolean keepAlive = true;

    Connection(Socket socket) {
      this.socket = socket;
    }

    @Override
    public void run() {
      try (socket) {
        socket.setTcpNoDelay(true);
        InputStream in = new BufferedInputStream(socket.getInputStream());
        OutputStream out = socket.getOutputStream();
        do {
          int first = in.read();
          if (first < 0) {
            return;
          }
          busy = true;
          answer(first, in, out);
          busy = false;
        } while (keepAlive && !ending);
        linger(in);
      } catch (IOException e) {
        // The client is gone.
      } finally {
        connections.remove(this);
        places.release();
        ended.countDown();
      }
    }

    /// Reads until the client closes its side too.
    private void linger(InputStream in) throws IOException {
      socket.shutdownOutput();
      socket.setSoTimeout(LINGER_MS);
      long end = nanoTime.getAsLong() + TimeUnit.MILLISECONDS.toNanos(LINGER_MS);
      byte[] unwanted = new byte[1024];
      while (in.read(unwanted) >= 0 && nanoTime.getAsLong() - end < 0) {
        // Drop requests: the client knows that it got the last answer.
      }
    }

    /// Stops reading requests. A request that has arrived is still answered.
    void endIfQuiet() {
      try {
        if (!busy && socket.getInputStream().available() == 0) {
          socket.shutdownInput();
        }
      } catch (IOException e) {
        // The connection has just ended.
      }
    }

    private void answer(int first, InputStream in, OutputStream out) throws IOException {
      try {
        WhoamiRequest request = WhoamiRequest.read(first, in);
        keepAlive = request.keepAlive();
        route(request, out);
      } catch (WhoamiRequest.MalformedException e) {
        keepAlive = false;
        respond(400, "text/plain", e.getMessage() + "\n", false, out);
      }
    }

    private void route(WhoamiRequest request, OutputStream out)
        throws IOException, WhoamiRequest.MalformedException {
      boolean head = request.method().equals("HEAD");
      switch (request.path()) {
        case "/health" -> {
          var healthy = isHealthy();
          respond(
              healthy ? 200 : 503,
              "text/plain",
              healthy ? "ok\n" : sick ? "sick\n" : "not ready\n",
              head,
              out);
        }
        case "/sick" -> {
          sick = true;
          identify(request, out);
        }
        case "/slow" -> {
          pause(request.number("ms", 1000, MS_MAX));
          identify(request, out);
        }
        case "/cpu" -> {
          burn(request.number("ms", 1000, MS_MAX));
          identify(request, out);
        }
        case "/exit" -> {
          int code = request.number("code", 0, 255);
          keepAlive = false;
          respond(200, "text/plain", "exiting with code " + code + "\n", head, out);
          exit.accept(code);
        }
        default -> identify(request, out);
      }
    }

    private void identify(WhoamiRequest request, OutputStream out) throws IOException {
      boolean head = request.method().equals("HEAD");
      String format = request.query().getOrDefault("format", "");
      boolean json =
          format.equals("json")
              || (format.isEmpty()
                  && request.headers().getOrDefault("accept", "").contains("application/json"));
      if (json) {
        JsonObject body = identity.toJson();
        body.addProperty("Local", local());
        body.addProperty("Remote", remote());
        body.addProperty("Healthy", isHealthy());
        body.addProperty("Method", request.method());
        body.addProperty("Path", request.path());
        JsonObject headers = new JsonObject();
        request.headers().forEach(headers::addProperty);
        body.add("Headers", headers);
        respond(200, "application/json", Json.write(body) + "\n", head, out);
        return;
      }
      StringBuilder text = new StringBuilder(identity.toText());
      text.append("Local: ").append(local()).append('\n');
      text.append("Remote: ").append(remote()).append('\n');
      text.append("Healthy: ").append(isHealthy()).append("\n\n");
      text.append(request.line()).append('\n');
      request.headers().forEach((name, value) -> text.append(name + ": " + value + "\n"));
      respond(200, "text/plain", text.toString(), head, out);
    }

    private String local() {
      return socket.getLocalAddress().getHostAddress() + ":" + socket.getLocalPort();
    }

    private String remote() {
      return socket.getInetAddress().getHostAddress() + ":" + socket.getPort();
    }

    private void burn(int ms) {
      long end = nanoTime.getAsLong() + TimeUnit.MILLISECONDS.toNanos(ms);
      while (nanoTime.getAsLong() - end < 0) {
        Thread.onSpinWait();
      }
    }

    private void pause(int ms) {
      try {
        // Never counted down; an interrupt can end the pause.
        new java.util.concurrent.CountDownLatch(1).await(ms, TimeUnit.MILLISECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    private void respond(int status, String type, String body, boolean head, OutputStream out)
        throws IOException {
      keepAlive = keepAlive && !draining;
      int length = body.getBytes(StandardCharsets.UTF_8).length;
      String reason =
          switch (status) {
            case 200 -> "OK";
            case 503 -> "Service Unavailable";
            default -> "Bad Request";
          };
      String start = "HTTP/1.1 " + status + " " + reason + "\r\nContent-Type: " + type;
      start += "; charset=utf-8\r\nContent-Length: " + length;
      start += "\r\nConnection: " + (keepAlive ? "keep-alive" : "close") + "\r\n\r\n";
      out.write((head ? start : start + body).getBytes(StandardCharsets.UTF_8));
      out.flush();
    }
  }
}
