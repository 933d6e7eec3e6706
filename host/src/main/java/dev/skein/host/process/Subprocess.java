package dev.skein.host.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Starts a program, with its environment, streams, priority and session, and can run it to its end
/// within a time limit. No other class may start a process. [Programs] has the short forms.
///
/// By default the process inherits the environment and the priority, and its streams are pipes.
public final class Subprocess {
  private final ProcessBuilder builder = new ProcessBuilder();
  private final List<String> command;
  private Priority priority = Priority.INHERITED;
  private List<String> wrapper = List.of();
  private boolean isTied;
  private String input = "";
  private int outputBytesMax = Integer.MAX_VALUE;
  private Charset charset = UTF_8;

  /// What a process keeps of the daemon's [DaemonPriority] and [OomScore].
  public enum Priority {
    /// Both, for the daemon's guards and watchdogs.
    INHERITED,
    /// The share of the processor, for a short command that the daemon waits for.
    URGENT,
    /// The protection from the out-of-memory killer.
    PROTECTED,
    /// Neither, for tasks and for bulk work.
    ORDINARY
  }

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

  private Subprocess(List<String> command) {
    this.command = new ArrayList<>(command);
  }

  public static Subprocess of(List<String> command) {
    return new Subprocess(command);
  }

  public static Subprocess of(String... command) {
    return of(List.of(command));
  }

  /// The program and its arguments, which the caller may change.
  public List<String> command() {
    return command;
  }

  /// Appends arguments.
  public Subprocess arguments(List<String> words) {
    command.addAll(words);
    return this;
  }

  public Subprocess directory(Path directory) {
    builder.directory(directory.toFile());
    return this;
  }

  /// The variables, which the caller may change.
  public Map<String, String> environment() {
    return builder.environment();
  }

  public Subprocess env(String name, String value) {
    environment().put(name, value);
    return this;
  }

  public Subprocess env(Map<String, String> variables) {
    environment().putAll(variables);
    return this;
  }

  /// Removes all variables but these.
  public Subprocess clearEnv(String... kept) {
    environment().keySet().retainAll(List.of(kept));
    return this;
  }

  public Subprocess stdin(Redirect source) {
    builder.redirectInput(source);
    return this;
  }

  public Subprocess stdout(Redirect target) {
    builder.redirectOutput(target);
    return this;
  }

  public Subprocess stderr(Redirect target) {
    builder.redirectErrorStream(false).redirectError(target);
    return this;
  }

  /// Sends the errors where the output goes.
  public Subprocess mergeErrors() {
    builder.redirectErrorStream(true);
    return this;
  }

  public Subprocess noInput() {
    return stdin(Redirect.from(Redirect.DISCARD.file()));
  }

  /// Discards the output and the errors.
  public Subprocess noOutput() {
    return stdout(Redirect.DISCARD).mergeErrors();
  }

  /// Appends the output and the errors to a file.
  public Subprocess logTo(Path file) {
    return stdout(Redirect.appendTo(file.toFile())).mergeErrors();
  }

  public Subprocess inheritStreams() {
    builder.inheritIO();
    return this;
  }

  public Subprocess priority(Priority priority) {
    this.priority = priority;
    return this;
  }

  /// Gives the process a session of its own: no signal to this process's group reaches it. Needs
  /// Linux.
  public Subprocess detached() {
    if (!isTied) {
      wrapper = List.of("setsid");
    }
    return this;
  }

  /// Makes it a detached process of ordinary priority that gets the signal when this one dies.
  public Subprocess tied(Signal signal) {
    isTied = true;
    wrapper = List.of("setsid", "setpriv", "--pdeathsig=" + signal.name(), "--");
    return priority(Priority.ORDINARY);
  }

  /// Sets the standard input of a run, which is otherwise empty.
  public Subprocess input(String text) {
    input = text;
    return this;
  }

  /// Keeps only the first bytes of a run's output and errors. The rest is read and dropped.
  public Subprocess outputLimit(int bytes) {
    outputBytesMax = bytes;
    return this;
  }

  /// Sets the encoding of a run's input and output, which is otherwise UTF-8.
  public Subprocess charset(Charset charset) {
    this.charset = charset;
    return this;
  }

  /// Starts a process that is long-lived, or whose caller streams its data and supervises it.
  public Process start() throws IOException {
    return priority == Priority.ORDINARY || priority == Priority.PROTECTED
        ? DaemonPriority.startOrdinary(prepared(), isTied)
        : prepared().start();
  }

  /// Starts this process and another one that reads its output, both at the inherited priority.
  public List<Process> startPipedTo(Subprocess reader) throws IOException {
    return ProcessBuilder.startPipeline(List.of(prepared(), reader.prepared()));
  }

  private ProcessBuilder prepared() throws IOException {
    var words = new ArrayList<>(wrapper);
    if (!words.isEmpty()) {
      words.set(0, Programs.require(words.getFirst()));
    }
    words.addAll(command);
    var isProtected = priority == Priority.INHERITED || priority == Priority.PROTECTED;
    return builder.command(isProtected ? words : OomScore.OWN.unprotected(words));
  }

  /// Runs the process, and kills it at the limit. The result then has the output so far.
  ///
  /// @throws InterruptedException after killing the process
  public Result run(Duration limit) throws IOException, InterruptedException {
    var run = new Run(start());
    try {
      run.done.completeOnTimeout(null, limit.toNanos(), TimeUnit.NANOSECONDS).get();
      return run.result();
    } catch (ExecutionException e) {
      throw new IOException(e.getMessage(), e);
    } finally {
      run.process.destroyForcibly();
    }
  }

  /// As [#run], but an interrupt neither ends the run nor is lost.
  public Result runUninterruptibly(Duration limit) throws IOException {
    var run = new Run(start());
    run.done.completeOnTimeout(null, limit.toNanos(), TimeUnit.NANOSECONDS);
    return run.join();
  }

  /// As [#runUninterruptibly] without a limit, for a program that asks the user or whose time grows
  /// with the data.
  public Result runToEnd() throws IOException {
    return new Run(start()).join();
  }

  /// Serves the three pipes at once, since a process may block on any of them.
  private final class Run {
    /// Reading a pipe blocks a platform thread even when a virtual thread does it.
    private static final Executor PIPES =
        Executors.newCachedThreadPool(Thread.ofPlatform().name("pipe-", 0).daemon().factory());

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();
    private final Process process;
    private final CompletableFuture<Void> done;
    private volatile @Nullable IOException inputFailure;

    Run(Process process) {
      this.process = process;
      done =
          CompletableFuture.allOf(
              CompletableFuture.runAsync(() -> read(process.getInputStream(), output), PIPES),
              CompletableFuture.runAsync(() -> read(process.getErrorStream(), errors), PIPES),
              CompletableFuture.runAsync(this::writeAndAwaitExit, PIPES));
    }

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

    private void writeAndAwaitExit() {
      try (var pipe = process.getOutputStream()) {
        if (!input.isEmpty()) {
          pipe.write(input.getBytes(charset));
        }
      } catch (IOException e) {
        inputFailure = e;
      }
      try {
        process.waitFor();
      } catch (InterruptedException e) {
        throw new CompletionException(e);
      }
    }

    Result join() throws IOException {
      try {
        done.join();
        return result();
      } catch (CompletionException e) {
        throw new IOException(e.getMessage(), e);
      } finally {
        process.destroyForcibly();
      }
    }

    /// A process may have ended in time, although a child of it keeps the pipes open.
    Result result() {
      var exitCode = process.isAlive() ? -1 : process.exitValue();
      return new Result(exitCode, output.toString(charset), errors.toString(charset), inputFailure);
    }
  }
}
