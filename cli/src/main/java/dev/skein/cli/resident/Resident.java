package dev.skein.cli.resident;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.common.time.Wait;
import dev.skein.host.process.Subprocess;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/// A client that stays for some minutes and runs its user's short commands: even an empty JVM takes
/// longer to start than Docker's client takes for a whole command.
///
/// It is only a shortcut. If it declines a [ResidentRequest], dies or hangs, the launcher starts a
/// JVM as usual, unless a change may have been sent: see [LauncherChannel].
///
/// `resident.sh` starts it in a private, locked directory. Standard input is the pipe `calls`, with
/// a line for each call. The file `pid` tells launchers that calls are welcome.
public final class Resident {
  /// Maximum number of commands at once; further calls are declined.
  private static final int CALLS_MAX = 8;

  /// Maximum time for running commands to finish when this process is to exit, in seconds.
  private static final int DRAIN_SECONDS = 120;

  private static final Path PID = Path.of("pid");

  private final Semaphore places = new Semaphore(CALLS_MAX);
  private final AtomicInteger idleSeconds = new AtomicInteger();

  private Resident() {}

  /// Starts a resident client without waiting for it. It inherits neither the terminal nor open
  /// files, so it keeps no pipe open and no lock held.
  public static void start(String launcher) {
    try {
      Subprocess.of(launcher, "__resident").detached().noOutput().start();
    } catch (IOException e) {
      // Commands work without it.
    }
  }

  /// Serves until it has been idle for too long, or its program or directory is removed.
  ///
  /// @param args the program's jar, and the maximum idle time in seconds
  public static void main(String[] args) throws IOException {
    new Resident().run(Path.of(args[0]), Integer.parseInt(args[1]));
  }

  private void run(Path jar, int idleSecondsMax) throws IOException {
    Runtime.getRuntime().addShutdownHook(new Thread(this::shutDown));
    Object installed = Files.getAttribute(jar, "fileKey");
    Thread listener = Thread.ofPlatform().daemon().name("calls").start(this::listen);
    Files.writeString(PID, ProcessHandle.current().pid() + "\n");
    while (idleSeconds.getAndIncrement() < idleSecondsMax
        && listener.isAlive()
        && Files.exists(PID)
        && Files.exists(jar)
        && installed.equals(Files.getAttribute(jar, "fileKey"))) {
      Wait.pauseUninterruptibly(Duration.ofSeconds(1));
    }
  }

  private void listen() {
    new BufferedReader(new InputStreamReader(System.in, US_ASCII))
        .lines()
        .forEach(line -> ResidentRequest.parse(line).ifPresent(this::accept));
  }

  private void accept(ResidentRequest call) {
    if (places.tryAcquire()) {
      Thread.ofPlatform().daemon().name("call").start(() -> serve(call));
    } else {
      var _ = call.serve(false);
    }
  }

  private void serve(ResidentRequest call) {
    try {
      if (call.serve(true)) {
        idleSeconds.set(0);
      }
    } finally {
      places.release();
    }
  }

  private void shutDown() {
    // Relative paths, because a successor's directory may have the same name by now.
    try {
      Files.deleteIfExists(PID);
      // A launcher may just have read the file.
      Wait.pauseUninterruptibly(Duration.ofMillis(200));
      var _ = places.tryAcquire(CALLS_MAX, DRAIN_SECONDS, TimeUnit.SECONDS);
      try (var files = Files.newDirectoryStream(Path.of("."), "call*")) {
        for (Path file : files) {
          Files.deleteIfExists(file);
        }
      }
      Files.deleteIfExists(Path.of("").toAbsolutePath());
    } catch (IOException | InterruptedException e) {
      // The next resident client empties the directory.
    }
  }
}
