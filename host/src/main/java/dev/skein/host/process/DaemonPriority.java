package dev.skein.host.process;

import dev.skein.common.time.Wait;
import dev.skein.host.libc.Libc;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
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

  /// Each step of `nice` takes a fifth of the weight: three leave a half, and eight a sixth.
  private static final int SECOND_STEPS = 3;

  private static final int TASK_STEPS = 8;

  /// Without root, a machine changes the priority of only ten sessions a second.
  private static final Wait SESSION_TURN =
      Wait.upTo(Duration.ofMinutes(1)).every(Duration.ofMillis(100));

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

  /// Starts a process with an ordinary share of the processor.
  ///
  /// @param isTied whether it has a parent-death signal
  static Process startOrdinary(ProcessBuilder builder, boolean isTied) throws IOException {
    return isTied || raised ? startOn(isTied ? PARENT : STARTERS, builder) : builder.start();
  }

  private static Thread starter(Runnable work) {
    return Thread.ofPlatform()
        .daemon()
        .name("process-starter")
        .unstarted(() -> {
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

  /// The words before a command of ordinary priority that give it half the weight of the daemon's
  /// threads, which is at least three times that of a task's.
  public static List<String> beforeTasks() throws IOException {
    return nice(raised ? FIRST + SECOND_STEPS : SECOND_STEPS);
  }

  /// The words before the command of a task without a cgroup. A daemon that may not put itself
  /// first puts its tasks last.
  public static List<String> asTask() throws IOException {
    return raised ? List.of() : nice(TASK_STEPS);
  }

  private static List<String> nice(int steps) throws IOException {
    return List.of(Programs.require("nice"), "-n" + steps);
  }

  /// Lowers the priority of the session that a task without a cgroup is about to begin. A kernel
  /// with autogroups shares the processors between sessions first, whatever their processes'
  /// priorities are. Does not block.
  public static void lowerSession(ProcessId leader) {
    var autogroup = Path.of("/proc/" + leader.pid(), "autogroup");
    Thread.startVirtualThread(() ->
        SESSION_TURN.until(
            () -> !ProcFs.alive(leader) || !Files.exists(autogroup) || lower(leader, autogroup)));
  }

  private static boolean lower(ProcessId leader, Path autogroup) {
    if (ProcFs.stat(leader.pid()).filter(stat -> stat.session() == leader.pid()).isEmpty()) {
      return false;
    }
    try (var file = Files.newByteChannel(autogroup, StandardOpenOption.WRITE)) {
      // The kernel takes no byte if another session has just had its turn.
      return file.write(StandardCharsets.US_ASCII.encode(Integer.toString(TASK_STEPS))) > 0;
    } catch (IOException e) {
      LOG.trace("the session of {} keeps its priority for now", leader, e);
      return false;
    }
  }
}
