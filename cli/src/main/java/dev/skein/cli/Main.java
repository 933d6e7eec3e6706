package dev.skein.cli;

import dev.skein.cli.client.SshChannel;
import dev.skein.cli.command.Program;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Interrupts;
import dev.skein.cli.resident.Resident;
import dev.skein.common.time.RealTime;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/// The program's entry point: connects the real streams, clocks and signals and runs the command.
@RealTime
public final class Main {
  private static final int BUFFER_BYTES = 8192;

  private Main() {}

  /// Runs a command and ends the process with its exit code.
  public static void main(String[] words) {
    ProcessInterrupts interrupts = new ProcessInterrupts();
    CommandContext context =
        CommandContext.real(
            stream(FileDescriptor.out),
            stream(FileDescriptor.err),
            System.getenv(),
            interrupts,
            // The launcher checks for a terminal; in Java this takes several milliseconds.
            Boolean.getBoolean("skein.terminal"));
    int code = new Program(context).run(List.of(words));
    // A pipe's reader that has had enough is no error.
    if (code == ExitCode.SUCCESS
        && context.out().checkError()
        && Files.isRegularFile(Path.of("/dev/stdout"))) {
      context.err().println("skein: cannot write the output: is the disk full?");
      context.err().flush();
      code = ExitCode.FAILURE;
    }
    if (code == ExitCode.SUCCESS
        && context.shareable()
        && Boolean.getBoolean("skein.resident.missing")) {
      Resident.start(System.getenv("SKEIN_LAUNCHER"));
    }
    SshChannel.logOut();
    interrupts.exit(code);
  }

  private static PrintStream stream(FileDescriptor descriptor) {
    return new PrintStream(
        new java.io.BufferedOutputStream(new FileOutputStream(descriptor), BUFFER_BYTES),
        false,
        StandardCharsets.UTF_8);
  }

  /// Handles `^C` once armed: the shutdown hook wakes the command and waits for its last output.
  @RealTime
  private static final class ProcessInterrupts implements Interrupts {
    private static final long LOOK_AGAIN_MS = 100;

    private final CountDownLatch interrupted = new CountDownLatch(1);
    private final CountDownLatch finished = new CountDownLatch(1);
    private volatile boolean armed;
    private volatile long lastWordsNanos;
    private volatile long sinceNanos;
    private volatile int code;

    @Override
    public void arm(long nanos) {
      sinceNanos = System.nanoTime();
      lastWordsNanos = nanos;
      if (armed) {
        return;
      }
      armed = true;
      SshChannel.outlastSignals();
      Runtime.getRuntime().addShutdownHook(new Thread(this::onShutdown, "interrupted"));
    }

    private void onShutdown() {
      sinceNanos = System.nanoTime();
      interrupted.countDown();
      try {
        do {
          if (finished.await(LOOK_AGAIN_MS, TimeUnit.MILLISECONDS)) {
            Runtime.getRuntime().halt(code);
          }
        } while (System.nanoTime() - sinceNanos < lastWordsNanos);
        SshChannel.logOut();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }

    @Override
    public boolean await(long nanos) {
      try {
        return interrupted.await(nanos, TimeUnit.NANOSECONDS);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return true;
      }
    }

    void exit(int exitCode) {
      code = exitCode;
      finished.countDown();
      if (Boolean.getBoolean("skein.client") && !armed) {
        // A client has no shutdown hooks to run. An orderly exit loads a logger to report itself,
        // which takes longer than most commands.
        Runtime.getRuntime().halt(exitCode);
      }
      System.exit(exitCode);
    }
  }
}
