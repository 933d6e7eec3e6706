package dev.skein.worker.agent.log.forward;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.requestlog.RequestLogFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class UnsentRequestsTest {
  private static final Instant NOW = Instant.parse("2027-01-10T03:00:00Z");

  private RequestLogFiles files;
  private UnsentRequests unsent;

  @BeforeEach
  void open(@TempDir Path directory) throws IOException {
    files = new RequestLogFiles(directory.resolve("requests"));
    Files.createDirectories(files.directory().resolve("web"));
    Files.writeString(directory.resolve("positions"), "damaged\n");
    unsent = new UnsentRequests(files, directory.resolve("positions"), () -> NOW);
  }

  private Path append(int second, String text) throws IOException {
    var segment = files.segment("web", NOW.plusSeconds(second), "x1");
    return Files.writeString(segment, text, CREATE, APPEND);
  }

  private List<String> takeAll() throws IOException {
    var texts = new ArrayList<String>();
    for (var next = unsent.waiting(); !next.isEmpty(); next = unsent.waiting()) {
      unsent.take(next.getFirst(), 1).forEach(line -> texts.add(line.text()));
    }
    return texts;
  }

  @Test
  void linesAreSentAgainUntilTheyAreConfirmed() throws IOException {
    var lines = IntStream.range(0, 20_000).mapToObj(Integer::toString).toList();
    append(0, String.join("\n", lines) + "\n");
    assertThat(takeAll()).isEqualTo(lines);
    unsent.rewind();
    assertThat(takeAll()).isEqualTo(lines);
    unsent.confirm();
    unsent.rewind();
    assertThat(takeAll()).isEmpty();
  }

  @Test
  void anIncompleteLineWaitsButHoldsUpNoLaterSegment() throws IOException {
    append(0, "one\ntw");
    assertThat(takeAll()).containsExactly("one");
    append(0, "o\ntorn" + "\0".repeat(100_000));
    append(1, "three\n");
    assertThat(takeAll()).containsExactly("two", "three");
  }

  @Test
  void theReceiverLearnsOfASegmentThatWasDeletedBeforeItWasSent() throws IOException {
    append(0, "one\n");
    takeAll();
    Files.delete(append(0, "lost\n"));
    append(1, "three\n");
    assertThat(takeAll()).containsExactly(UnsentRequests.MISSING, "three");
  }
}
