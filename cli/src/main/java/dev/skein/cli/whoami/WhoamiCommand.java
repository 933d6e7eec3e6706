package dev.skein.cli.whoami;

import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// `skein whoami`
public final class WhoamiCommand {
  private static final int PORT_DEFAULT = 8080;

  /// The time to end without a stop grace period, in milliseconds.
  private static final long END_MS = 10_000;

  private static final long FOREVER_NANOS = Long.MAX_VALUE;

  private WhoamiCommand() {}

  /// Divides the time before the process is killed. A tenth stays in reserve.
  ///
  /// @param quietMs how long connections may stay without a request, in milliseconds
  /// @param busyMs how long requests in flight may then take, in milliseconds
  private record DrainTimes(long quietMs, long busyMs) {
    /// For a task with this stop grace period, in milliseconds.
    static DrainTimes within(long graceMs) {
      return new DrainTimes(graceMs * 7 / 10, graceMs * 2 / 10);
    }

    /// Waits only for requests in flight.
    static DrainTimes soon(long graceMs) {
      return new DrainTimes(0, graceMs * 9 / 10);
    }
  }

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Run a sample HTTP server that responds with its node, service, slot, task,"
                + " version and the request. Add '?format=json' for JSON.\n\n"
                + "  /health          returns ok, or 503 while unhealthy\n"
                + "  /sick            makes the server permanently unhealthy\n"
                + "  /slow?ms=100     responds after a delay (at most 60000 ms)\n"
                + "  /cpu?ms=100      responds after using CPU time (at most 60000 ms)\n"
                + "  /exit?code=1     exits the process\n\n"
                + "On SIGTERM, the server adds \"Connection: close\" to responses and exits"
                + " with code 0 once all connections are closed. As a task, it keeps idle"
                + " connections open for most of the stop grace period ($SKEIN_STOP_GRACE_MS);"
                + " otherwise it closes them immediately.\n\n"
                + "To show your cluster user, run 'skein user whoami'.")
        .flags(
            Flag.of(
                "port",
                "port",
                "Port to listen on; falls back to $PORT, then 8080",
                WhoamiCommand::port),
            Flag.string(
                "address", "ip", "Address to listen on; falls back to $SKEIN_ADDR, then 0.0.0.0"),
            Flag.duration("unhealthy-for", "Report unhealthy for this long after startup"),
            Flag.bool("udp", "Echo each UDP datagram with the task name"))
        .examples(
            "skein whoami --port 8080",
            "skein service create --name web --process --publish 8080 -- skein whoami",
            "skein service create --process --publish 8080 --health-http /health -- skein whoami"
                + " --unhealthy-for 10s")
        .does(WhoamiCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    AtomicInteger code = new AtomicInteger(ExitCode.SUCCESS);
    CompletableFuture<DrainTimes> asked = new CompletableFuture<>();
    String grace = context.environment().get("SKEIN_STOP_GRACE_MS");
    long endMs = grace == null ? END_MS : Long.parseLong(grace);
    context.interrupts().arm(TimeUnit.MILLISECONDS.toNanos(endMs));
    InetSocketAddress address = address(context, arguments);
    try (WhoamiServer server =
        new WhoamiServer(
            TaskIdentity.of(context.environment()),
            address,
            arguments.is("udp"),
            context::nanoTime,
            status -> {
              code.set(status);
              asked.complete(DrainTimes.soon(endMs));
            })) {
      Long unhealthy = arguments.get("unhealthy-for", Long.class);
      if (unhealthy != null) {
        server.unhealthyFor(unhealthy);
      }
      context.announce("whoami listens at " + server.address());
      Thread signals =
          Thread.ofPlatform()
              .daemon()
              .name("signals")
              .start(() -> {
                if (context.interrupts().await(FOREVER_NANOS)) {
                  asked.complete(grace == null ? DrainTimes.soon(endMs) : DrainTimes.within(endMs));
                }
              });
      Thread drain =
          Thread.ofPlatform().daemon().name("drain").start(() -> drainWhenAsked(asked, server));
      server.serve();
      drain.join();
      signals.interrupt();
    } catch (java.net.BindException e) {
      throw new FailureException("cannot listen at " + address + ": " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return code.get();
  }

  private static void drainWhenAsked(CompletableFuture<DrainTimes> asked, WhoamiServer server) {
    DrainTimes times = asked.join();
    try {
      server.drain(times.quietMs, times.busyMs);
    } catch (InterruptedException | IOException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static InetSocketAddress address(CommandContext context, Arguments arguments)
      throws IOException {
    Integer port = arguments.get("port", Integer.class);
    if (port == null) {
      port = fromEnvironment(context.environment().get("PORT"));
    }
    String fallback = context.environment().getOrDefault("SKEIN_ADDR", "0.0.0.0");
    String host = arguments.text("address", fallback);
    return new InetSocketAddress(InetAddress.getByName(host), port);
  }

  private static int fromEnvironment(@Nullable String text) {
    if (text == null || text.isEmpty()) {
      return PORT_DEFAULT;
    }
    try {
      return port(text);
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "invalid PORT \"" + text + "\" in the environment: " + e.getMessage());
    }
  }

  private static Integer port(String text) {
    try {
      int port = Integer.parseInt(text);
      if (port >= 0 && port <= 65535) {
        return port;
      }
    } catch (NumberFormatException e) {
      // Reported below.
    }
    throw new IllegalArgumentException("must be a number from 0 to 65535");
  }
}
