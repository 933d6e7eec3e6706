package dev.skein.worker.check;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Pipe;
import dev.skein.proto.v1.NodeAilment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskCheckTest {
  @TempDir Path directory;

  private final AtomicLong nanos = new AtomicLong();
  private final Semaphore changes = new Semaphore(0);

  private DiskCheck check(Path file) {
    return new DiskCheck(file, nanos::get, changes::release);
  }

  private void awaitChange(DiskCheck check) throws InterruptedException {
    for (var left = 6_000; !changes.tryAcquire(10, TimeUnit.MILLISECONDS); left--) {
      assertThat(left).as("the condition changes").isPositive();
      check.check();
    }
  }

  @Test
  void aWriteThatFailsIsAConditionUntilOneSucceeds() throws Exception {
    var file = Files.createDirectory(directory.resolve("file"));
    var check = check(file);

    awaitChange(check);
    assertThat(check.condition().orElseThrow().getReason())
        .isEqualTo(NodeAilment.NODE_AILMENT_FAILS);
    Files.delete(file);
    awaitChange(check);

    assertThat(check.condition()).isEmpty();
  }

  @Test
  void aWriteThatDoesNotEndIsAConditionOnlyAfterItsDeadline() throws Exception {
    // Opening a FIFO for writing waits for a reader.
    var fifo = Pipe.makeFifo(directory.resolve("file"));
    var check = check(fifo);
    check.check();
    try {
      nanos.set(DiskCheck.HANG.toNanos() - 1);
      check.check();
      assertThat(check.condition()).isEmpty();

      nanos.incrementAndGet();
      check.check();

      assertThat(check.condition().orElseThrow().getReason())
          .isEqualTo(NodeAilment.NODE_AILMENT_HANGS);
    } finally {
      Files.readAllBytes(fifo);
    }
  }
}
