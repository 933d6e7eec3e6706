package dev.skein.host.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class SubprocessTest {
  private static final Duration LONG = Duration.ofMinutes(1);
  private static final int KILLED = 137;

  /// This text is larger than a pipe's buffer.
  private static final String LARGE = "x".repeat(1 << 20);

  private static Process shell(String script) throws IOException {
    return new ProcessBuilder("sh", "-c", script).start();
  }

  @Test
  void allThreePipesAreServedAtOnce() throws Exception {
    var process = shell("head -c 200000 /dev/zero >&2; cat; exit 3");
    var result = Subprocess.of(process).input(LARGE).await(LONG);
    assertThat(result.exitCode()).isEqualTo(3);
    assertThat(result.output()).isEqualTo(LARGE);
    assertThat(result.errors()).hasSize(200_000);
  }

  @Test
  void outputBeyondTheLimitIsDropped() throws Exception {
    var result = Subprocess.of(shell("cat")).input(LARGE).outputLimit(3).await();
    assertThat(result.succeeded()).isTrue();
    assertThat(result.output()).isEqualTo("xxx");
  }

  @Test
  void aProcessIsKilledAtTheTimeLimit() throws Exception {
    var process = shell("exec sleep 600");
    assertThat(Subprocess.of(process).await(Duration.ofMillis(1)).timedOut()).isTrue();
    assertThat(process.waitFor()).isEqualTo(KILLED);
  }

  @Test
  void anInterruptEndsABoundedWaitAndItsProcess() throws Exception {
    var process = shell("exec sleep 600");
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> Subprocess.of(process).await(LONG))
        .isInstanceOf(InterruptedException.class);
    assertThat(process.waitFor()).isEqualTo(KILLED);
  }

  @Test
  void anUnboundedWaitOutlastsAnInterruptAndKeepsIt() throws Exception {
    var process = shell("cat; echo done");
    Thread.currentThread().interrupt();
    var result = Subprocess.of(process).await();
    assertThat(Thread.interrupted()).isTrue();
    assertThat(result.output()).isEqualTo("done\n");
  }

  @Test
  void failuresQuoteTheProgram() {
    var command = List.of("sh", "-c", "printf 'a\\nb\\nc\\n' >&2; exit 1");
    assertThatThrownBy(() -> Programs.run("tool", command, LARGE)).hasMessage("tool: a; b");
    assertThatThrownBy(() -> Programs.runToEnd("cannot", command)).hasMessage("cannot: a");
    assertThatThrownBy(() -> Programs.runToEnd("cannot", List.of("false")))
        .hasMessage("cannot: no answer");
  }

  @Test
  void inputThatAProgramDidNotTakeIsAFailure() {
    assertThatThrownBy(() -> Programs.run("tool", List.of("true"), LARGE))
        .hasMessageStartingWith("tool: java.io.IOException");
  }
}
