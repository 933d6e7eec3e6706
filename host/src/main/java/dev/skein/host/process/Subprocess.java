package dev.skein.host.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Takes a started process to its end: writes its input, collects its output and bounds the wait.
/// The caller starts the process, and so chooses its environment, its redirections and its
/// [DaemonPriority]. [Programs] has the short forms.
public final class Subprocess {
  /// Reading a pipe blocks a platform thread even when a virtual thread does it.
  private static final Executor PIPES =
      Executors.newCachedThreadPool(Thread.ofPlatform().name("pipe-", 0).daemon().factory());

  private final Process process;
  private String input = "";
  private int outputBytesMax = Integer.MAX_VALUE;

  /// The outcome of a process. A redirected stream is empty here.
  ///
  /// @param exitCode -1 after a timeout
  /// @param inputFailure why the input could not be written, or null
  public record Result(
      int exitCode, String output, String errors, @Nullable IOException inputFailure) {
    public boolean succeeded() {
      return exitCode == 0;
    }

    public boolean timedOut() {
      return exitCode < 0;
    }

    /// Returns the first line of the output, or `otherwise` if there is no output.
    public String firstLine(String otherwise) {
      return output.lines().findFirst().orElse(otherwise);
    }
  }

  private Subprocess(Process process) {
    this.process = process;
  }

  public static Subprocess of(Process process) {
    return new Subprocess(process);
  }

  /// Sets the standard input, which is otherwise empty.
  public Subprocess input(String text) {
    input = text;
    return this;
  }

  /// Keeps only the first bytes of the output and of the errors. The rest is read and dropped.
  public Subprocess outputLimit(int bytes) {
    outputBytesMax = bytes;
    return this;
  }

  /// Waits for the end, however long it takes. An interrupt neither ends the wait nor is lost.
  public Result await() throws IOException {
    var streams = new Streams();
    try {
      streams.done.join();
      return streams.result(process.onExit().join().exitValue());
    } catch (CompletionException e) {
      process.destroyForcibly();
      throw new IOException(e.getMessage(), e);
    }
  }

  /// Waits for the end, and kills the process at the limit. The result then has the output so far.
  ///
  /// @throws InterruptedException after killing the process
  public Result await(Duration limit) throws IOException, InterruptedException {
    var streams = new Streams();
    try {
      if (!process.waitFor(limit)) {
        return streams.result(-1);
      }
      // A child of the process may have inherited the pipes, and keep them open.
      streams.done.completeOnTimeout(null, limit.toNanos(), TimeUnit.NANOSECONDS).get();
      return streams.result(process.exitValue());
    } catch (ExecutionException e) {
      throw new IOException(e.getMessage(), e);
    } finally {
      process.destroyForcibly();
    }
  }

  /// Serves the three pipes at once, since a process may block on any of them.
  private final class Streams {
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();
    private volatile @Nullable IOException inputFailure;
    private final CompletableFuture<Void> done =
        CompletableFuture.allOf(
            CompletableFuture.runAsync(() -> read(process.getInputStream(), output), PIPES),
            CompletableFuture.runAsync(() -> read(process.getErrorStream(), errors), PIPES),
            CompletableFuture.runAsync(this::write, PIPES));

    private void read(InputStream pipe, ByteArrayOutputStream kept) {
      try (pipe) {
        var buffer = new byte[8192];
        for (int count; (count = pipe.read(buffer)) >= 0; ) {
          kept.write(buffer, 0, Math.min(count, outputBytesMax - kept.size()));
        }
      } catch (IOException e) {
        throw new CompletionException(e);
      }
    }

    private void write() {
      try (var pipe = process.getOutputStream()) {
        if (!input.isEmpty()) {
          pipe.write(input.getBytes(UTF_8));
        }
      } catch (IOException e) {
        inputFailure = e;
      }
    }

    private Result result(int exitCode) {
      return new Result(exitCode, output.toString(UTF_8), errors.toString(UTF_8), inputFailure);
    }
  }
}
