package dev.skein.host.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/// Finds and runs the system's programs, without a shell. Thread-safe.
public final class Programs {

  private static final Duration PATIENCE = Duration.ofSeconds(60);

  /// Reading a pipe blocks a platform thread even when a virtual thread does it.
  private static final ExecutorService PIPES =
      Executors.newCachedThreadPool(Thread.ofPlatform().name("pipe-", 0).daemon().factory());

  private Programs() {}

  /// A program's file, in `PATH` or the system's directories.
  public static Optional<Path> find(String name) {
    return find(name, System.getenv().getOrDefault("PATH", "") + ":/usr/sbin:/sbin:/usr/bin:/bin");
  }

  /// A program's file in the absolute directories of a search path.
  public static Optional<Path> find(String name, String path) {
    return Stream.of(path.split(":"))
        .filter(directory -> directory.startsWith("/"))
        .map(directory -> Path.of(directory).resolve(name))
        .filter(file -> Files.isRegularFile(file) && Files.isExecutable(file))
        .findFirst();
  }

  public static String require(String name) throws IOException {
    return find(name).orElseThrow(() -> new IOException(name + " is not installed")).toString();
  }

  /// Runs a command to its end and returns its output.
  ///
  /// @param name what errors call the program
  public static String run(String name, List<String> command, String input) throws IOException {
    var builder = new ProcessBuilder(OomScore.OWN.unprotected(command));
    builder.environment().put("LC_ALL", "C");
    var process = builder.start();
    try {
      var output = text(process.getInputStream()::readAllBytes);
      var errors = text(process.getErrorStream()::readAllBytes);
      var written = PIPES.submit(() -> write(process, input));
      if (!process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS)) {
        throw new IOException("%s did not end within %d s".formatted(name, PATIENCE.toSeconds()));
      }
      if (process.exitValue() != 0) {
        throw new IOException(
            name + ": " + String.join("; ", errors.get().lines().limit(2).toList()));
      }
      written.get();
      return output.get();
    } catch (ExecutionException e) {
      throw new IOException(name + ": " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException(name + " was interrupted");
    } finally {
      process.destroyForcibly();
    }
  }

  private static Future<String> text(Callable<byte[]> read) {
    return PIPES.submit(() -> new String(read.call(), UTF_8));
  }

  private static Process write(Process process, String input) throws IOException {
    try (var pipe = process.getOutputStream()) {
      pipe.write(input.getBytes(UTF_8));
    }
    return process;
  }
}
