package dev.skein.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CarrierThreadsTest {
  private static final int WRITERS = 100;

  /// In a JVM of its own, because the scheduler is shared with all other tests.
  @Test
  void virtualThreadsGoOnWhileManyWritesHang(@TempDir Path directory) throws Exception {
    var pipe = directory.resolve("pipe").toString();
    assertThat(new ProcessBuilder("mkfifo", pipe).start().waitFor()).isZero();
    var daemon =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Djdk.virtualThreadScheduler.parallelism=8",
                "-cp",
                System.getProperty("java.class.path"),
                Writers.class.getName(),
                pipe)
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("out").toFile())
            .start();
    try {
      assertThat(daemon.waitFor(60, TimeUnit.SECONDS)).as("every writer got a carrier").isTrue();
      assertThat(daemon.exitValue()).as(Files.readString(directory.resolve("out"))).isZero();
    } finally {
      daemon.destroyForcibly();
    }
  }

  /// Opening a named pipe that nobody reads blocks in the kernel, as a frozen disk does.
  static final class Writers {
    private Writers() {}

    public static void main(String[] arguments) throws Exception {
      try (var _ = CarrierThreads.watch()) {
        var threads = Executors.newVirtualThreadPerTaskExecutor();
        var begun = new CountDownLatch(WRITERS);
        for (var i = 0; i < WRITERS; i++) {
          var _ =
              threads.submit(() -> {
                begun.countDown();
                return Files.writeString(Path.of(arguments[0]), "x");
              });
        }
        begun.await();
        threads.submit(() -> {}).get();
      }
    }
  }
}
