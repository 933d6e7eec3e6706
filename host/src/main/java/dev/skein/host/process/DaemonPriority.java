package dev.skein.host.process;

import dev.skein.host.libc.Libc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The daemon's share of a busy processor. Tasks may take all that is left, but a leader that gets
/// no time for its heartbeats loses its place. The same goes for memory: see [OomScore].
/// Thread-safe.
public final class DaemonPriority {
  /// On Linux it means one thread.
  private static final int PRIO_PROCESS = 0;

  /// The weight of nine ordinary threads, by the kernel's table `sched_prio_to_weight`.
  private static final int FIRST = -10;

  private static final int ORDINARY = 0;

  private static final Logger LOG = LoggerFactory.getLogger(DaemonPriority.class);

  /// A process has the priority of the thread that starts it.
  private static final ExecutorService STARTERS =
      Executors.newCachedThreadPool(DaemonPriority::starter);

  /// The kernel signals a tied process when the thread that has started it ends. This one stays.
  private static final ExecutorService PARENT =
      Executors.newSingleThreadExecutor(DaemonPriority::starter);

  private static volatile boolean raised;

  private DaemonPriority() {}

  /// Puts this process first: all its threads, and all that they start. Only root may; for others,
  /// and where the administrator has chosen a priority, nothing changes.
  public static void raise() {
    OomScore.OWN.protect();
    try (var threads = Files.newDirectoryStream(Path.of("/proc/self/task"))) {
      if (ProcFs.stat(ProcessHandle.current().pid()).map(ProcessStat::nice).orElse(1) != ORDINARY) {
        return;
      }
      for (var thread : threads) {
        raised |= set(Integer.parseInt(String.valueOf(thread.getFileName())), FIRST);
      }
    } catch (IOException e) {
      LOG.debug("the daemon has the priority of its tasks", e);
    }
  }

  /// Starts a process of ordinary priority, which the kernel does not spare when memory runs out.
  public static Process start(ProcessBuilder builder) throws IOException {
    builder.command(OomScore.OWN.unprotected(builder.command()));
    return raised ? startOn(STARTERS, builder) : builder.start();
  }

  /// As [#start], for a process that gets the signal when this one dies, and has no terminal.
  public static Process startTied(ProcessBuilder builder, Signal signal) throws IOException {
    var command =
        new ArrayList<>(List.of("setsid", "setpriv", "--pdeathsig=" + signal.name(), "--"));
    command.addAll(builder.command());
    return startOn(PARENT, builder.command(OomScore.OWN.unprotected(command)));
  }

  private static Thread starter(Runnable work) {
    return Thread.ofPlatform()
        .daemon()
        .name("process-starter")
        .unstarted(
            () -> {
              if (raised) {
                set(0, ORDINARY);
              }
              work.run();
            });
  }

  private static Process startOn(ExecutorService starter, ProcessBuilder builder)
      throws IOException {
    try {
      // Not to be interrupted: nobody would know of the process.
      return CompletableFuture.supplyAsync(
              () -> {
                try {
                  return builder.start();
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
              },
              starter)
          .join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof UncheckedIOException io ? io.getCause() : new IOException(e);
    }
  }

  /// @param thread its number, 0 for the calling one
  private static boolean set(int thread, int nice) {
    // It fails for a thread that has ended, and without the right.
    return Libc.attempt("setpriority", PRIO_PROCESS, thread, nice) == 0;
  }

  /// Whether [#start] gives a process less priority than this one has.
  public static boolean isRaised() {
    return raised;
  }
}
