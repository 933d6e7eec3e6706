package dev.skein.worker.runtime.log;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Wait;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.proto.v1.LogPattern;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class TaskLogTest {
  private static final DriverConfig NO_OPTIONS = DriverConfig.getDefaultInstance();

  private static final LogOptions FOLLOW =
      new LogOptions(true, -1, null, null, LogOptions.ALL.streams(), Map.of(), false, null);

  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final LogPolicy SMALL = new LogPolicy(64 * 1024, 3);
  private static final Instant START = Instant.parse("2030-01-01T00:00:00Z");

  @TempDir Path directory;
  private final AtomicReference<Instant> now = new AtomicReference<>(START);
  private Path log;
  private Path times;
  private LogRotator keeper;

  @BeforeEach
  void open() throws Exception {
    log = Files.createDirectory(directory.resolve("log"));
    times = Files.createDirectory(directory.resolve("times"));
    keeper = new LogRotator(SMALL, now::get);
  }

  @AfterEach
  void close() {
    keeper.close();
  }

  /// With the usual policy instead of [#SMALL].
  private void keepMore() throws IOException {
    keeper.close();
    keeper = new LogRotator(LogPolicy.DEFAULT, now::get);
  }

  private void write(LogStream stream, String text) throws IOException {
    Files.writeString(
        log.resolve(stream.fileName()), text, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
  }

  /// Writes and notes at a time.
  private void write(TaskLog taskLog, int second, LogStream stream, String text)
      throws IOException {
    now.set(START.plusSeconds(second));
    write(stream, text);
    taskLog.observe();
  }

  private static List<LogEntry> read(TaskLog taskLog, LogOptions options) throws Exception {
    var entries = new ArrayList<LogEntry>();
    try (var reader = taskLog.read(options)) {
      for (var entry = reader.next(); entry != null; entry = reader.next()) {
        entries.add(entry);
      }
    }
    return entries;
  }

  private static List<String> lines(TaskLog taskLog, LogOptions options) throws Exception {
    return read(taskLog, options).stream().map(LogEntry::line).toList();
  }

  private TaskLog threeLinesOfEach() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "out1\n");
    write(taskLog, 2, LogStream.STDERR, "err1\n");
    write(taskLog, 3, LogStream.STDERR, "err2\n");
    write(taskLog, 4, LogStream.STDOUT, "out2\n");
    write(taskLog, 5, LogStream.STDOUT, "out3\n");
    write(taskLog, 6, LogStream.STDERR, "err3\n");
    return taskLog;
  }

  private static LogOptions search(
      String pattern, int tail, @Nullable Instant until, boolean follow) {
    var filter =
        new LineFilter(LogPattern.newBuilder().setText(pattern).setIgnoreCase(true).build());
    return new LogOptions(
        follow, tail, null, until, LogOptions.ALL.streams(), Map.of(), false, filter);
  }

  @Test
  void theTailOfASearchCountsOnlyItsLines() throws Exception {
    var taskLog = threeLinesOfEach();
    write(taskLog, 7, LogStream.STDOUT, "noise\n".repeat(5_000));

    assertThat(lines(taskLog, search("^OUT|1$", -1, null, false)))
        .containsExactly("out1", "err1", "out2", "out3");
    assertThat(lines(taskLog, search("[12]", 3, null, false)))
        .containsExactly("err1", "err2", "out2");
    assertThat(lines(taskLog, search("", 2, START.plusSeconds(4), false)))
        .containsExactly("err2", "out2");
    assertThat(lines(taskLog, search("nowhere", 2, null, false))).isEmpty();
    assertThat(lines(taskLog, search("out", 0, null, false))).isEmpty();
  }

  @Test
  void aLongLineMatchesAsAWhole() throws Exception {
    keepMore();
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    var acrossParts = "x".repeat(LogEntry.PART_BYTES_MAX - 3) + "needle" + "x".repeat(40_000);
    var acrossPieces =
        "y".repeat(LogEntry.UNFINISHED_BYTES_MAX - 3) + "needle" + "x".repeat(1 << 21);
    write(
        taskLog,
        1,
        LogStream.STDOUT,
        acrossParts + "\n" + "z".repeat(50_000) + "\n" + acrossPieces + "\nend\n");

    assertThat(
            String.join("", lines(taskLog, search("needle", -1, null, false)))
                .equals(acrossParts + acrossPieces))
        .isTrue();
    assertThat(String.join("", lines(taskLog, search("^x", 1, null, false))).equals(acrossParts))
        .isTrue();
  }

  @Test
  void aFollowerWithoutMatchesLetsTheLogShrink() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    var options = search("needle", -1, null, true);
    try (var reader = taskLog.read(options)) {
      var match = new FutureTask<>(reader::next);
      Thread.ofVirtual().start(match);
      write(taskLog, 1, LogStream.STDOUT, "noise\n".repeat(200_000));
      await(() ->
          options.filter().examined() >= 1_200_000 && taskLog.diskBytes() <= SMALL.maxBytes());
      write(taskLog, 2, LogStream.STDOUT, "a needle\n");
      assertThat(match.get().line()).isEqualTo("a needle");
    }
  }

  @Test
  void anAttachedReaderGetsEveryByteBeyondTheLimit() throws Exception {
    write(LogStream.STDOUT, "");
    write(LogStream.STDERR, "");
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    var text = "0123456789\n".repeat(100_000);
    var read = new StringBuilder();
    try (var reader = new RawLogReader(taskLog, Map.of())) {
      write(taskLog, 1, LogStream.STDOUT, text);
      for (var chunk = reader.next(false); chunk != null; chunk = reader.next(false)) {
        read.append(chunk.bytes().toStringUtf8());
      }
    }
    assertThat(read.toString()).isEqualTo(text);
    write(taskLog, 2, LogStream.STDOUT, "more\n");
    assertThat(read(taskLog, LogOptions.ALL)).hasSizeLessThan(50_000);
  }

  @Test
  void linesOfBothStreamsComeInTheOrderOfArrivalWithTheirTimes() throws Exception {
    var entries = read(threeLinesOfEach(), LogOptions.ALL);
    assertThat(entries)
        .extracting(LogEntry::line)
        .containsExactly("out1", "err1", "err2", "out2", "out3", "err3");
    assertThat(entries)
        .extracting(entry -> Duration.between(START, entry.at()).toSeconds())
        .containsExactly(1L, 2L, 3L, 4L, 5L, 6L);
    assertThat(entries.get(1).stream()).isEqualTo(LogStream.STDERR);
  }

  @Test
  void tailCountsTheLastLinesOfBothStreams() throws Exception {
    var taskLog = threeLinesOfEach();
    assertThat(lines(taskLog, tail(0))).isEmpty();
    assertThat(lines(taskLog, tail(1))).containsExactly("err3");
    assertThat(lines(taskLog, tail(3))).containsExactly("out2", "out3", "err3");
    assertThat(lines(taskLog, tail(6))).hasSize(6);
    assertThat(lines(taskLog, tail(100))).hasSize(6);
    assertThat(lines(taskLog, tail(2).only(LogStream.STDOUT))).containsExactly("out2", "out3");
  }

  @Test
  void tailCountsALastLineWithoutAnEnd() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "a\nb\nc");
    assertThat(lines(taskLog, LogOptions.ALL)).containsExactly("a", "b", "c");
    assertThat(lines(taskLog, tail(1))).containsExactly("c");
    keeper.end(taskLog);
    assertThat(lines(taskLog, LogOptions.ALL)).containsExactly("a", "b", "c");
    assertThat(lines(taskLog, tail(2))).containsExactly("b", "c");
    assertThat(lines(taskLog, tail(1))).containsExactly("c");
  }

  @Test
  void sinceAndUntilIncludeTheirOwnMoment() throws Exception {
    var taskLog = threeLinesOfEach();
    var options =
        new LogOptions(
            false,
            -1,
            START.plusSeconds(3),
            START.plusSeconds(5),
            LogOptions.ALL.streams(),
            Map.of(),
            false,
            null);
    assertThat(lines(taskLog, options)).containsExactly("err2", "out2", "out3");
  }

  @Test
  void aLineThatComesWhileTheTimeIsTakenIsNotDatedBeforeItWasWritten() throws Exception {
    var stream = new LogStreamFile(log.resolve("stdout"), times.resolve("stdout"), SMALL);
    write(LogStream.STDOUT, "first\n");
    stream.observe(() -> {
      try {
        write(LogStream.STDOUT, "second\n");
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      return START.plusSeconds(1);
    });
    stream.observe(() -> START.plusSeconds(2));
    assertThat(read(keeper.ended(log, times), LogOptions.ALL))
        .extracting(entry -> Duration.between(START, entry.at()).toSeconds())
        .containsExactly(1L, 2L);
  }

  @Test
  void longLinesAreSplitBetweenCharacters() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    // Three bytes each, so that 16 KiB is not a whole number of them.
    var line = "€".repeat(20_000);
    write(taskLog, 1, LogStream.STDOUT, line + "\nshort\n");
    var exact = "x".repeat(LogEntry.PART_BYTES_MAX);
    write(taskLog, 2, LogStream.STDOUT, exact + "\n");
    keeper.end(taskLog);

    var entries = read(taskLog, LogOptions.ALL);
    assertThat(entries.getFirst().line()).hasSize(LogEntry.PART_BYTES_MAX / 3);
    var joined = new StringBuilder();
    for (var entry : entries.subList(0, 4)) {
      assertThat(entry.line().getBytes(StandardCharsets.UTF_8).length)
          .isLessThanOrEqualTo(LogEntry.PART_BYTES_MAX);
      joined.append(entry.line());
    }
    assertThat(joined.toString()).isEqualTo(line);
    assertThat(entries)
        .extracting(LogEntry::partial)
        .containsExactly(true, true, true, false, false, false);
    assertThat(entries.get(4).line()).isEqualTo("short");
    assertThat(entries.get(5).line()).isEqualTo(exact);
  }

  @Test
  void aLineOfAnyLengthIsGivenBackByteForByteAndInOnePiece() throws Exception {
    keepMore();
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    var line = new byte[3_000_000];
    new java.util.Random(5).nextBytes(line);
    for (var i = 0; i < line.length; i++) {
      // Carriage returns and what is no text, but no newline.
      line[i] = line[i] == '\n' ? (byte) '\r' : line[i];
    }
    // The other stream writes between the line's parts.
    var half = line.length / 2;
    now.set(START.plusSeconds(1));
    Files.write(log.resolve("stdout"), java.util.Arrays.copyOf(line, half));
    taskLog.observe();
    write(taskLog, 2, LogStream.STDERR, "between\n");
    now.set(START.plusSeconds(3));
    try (var out = Files.newOutputStream(log.resolve("stdout"), StandardOpenOption.APPEND)) {
      out.write(line, half, line.length - half);
      out.write('\n');
    }
    taskLog.observe();

    var entries = read(taskLog, LogOptions.ALL);
    assertThat(entries.getFirst().line()).isEqualTo("between");
    var parts = entries.subList(1, entries.size());
    assertThat(parts).allMatch(part -> part.at().equals(START.plusSeconds(3)));
    assertThat(parts).filteredOn(part -> !part.partial()).containsExactly(parts.getLast());
    var whole = ByteString.copyFrom(parts.stream().map(LogEntry::bytes).toList());
    assertThat(whole.equals(ByteString.copyFrom(line))).isTrue();

    var last = read(taskLog, tail(1));
    assertThat(last).isEqualTo(parts);
  }

  @Test
  void aLineWithoutAnEndIsGivenOutWhenItIsVeryLong() throws Exception {
    keepMore();
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "x".repeat(LogEntry.UNFINISHED_BYTES_MAX - 1));
    write(taskLog, 2, LogStream.STDOUT, "xyz");
    var entries = new ArrayList<LogEntry>();
    try (var reader = taskLog.read(FOLLOW)) {
      do {
        entries.addAll(reader.nextEntries());
      } while (entries.getLast().partial());
    }

    assertThat(entries.stream().mapToInt(entry -> entry.bytes().size()).sum())
        .isEqualTo(LogEntry.UNFINISHED_BYTES_MAX);
    assertThat(entries.getLast().partial()).isFalse();
  }

  @Test
  void aFollowerSeesLinesAsTheyComeAndEndsWithTheTask() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(LogStream.STDOUT, "first\n");
    var seen = new ConcurrentLinkedQueue<String>();
    var reading =
        CompletableFuture.runAsync(() -> {
          try (var reader = taskLog.read(FOLLOW)) {
            for (var entry = reader.next(); entry != null; entry = reader.next()) {
              seen.add(entry.line());
            }
          } catch (IOException | InterruptedException e) {
            throw new AssertionError(e);
          }
        });
    await(() -> seen.size() == 1);
    write(LogStream.STDERR, "second\nthi");
    await(() -> seen.size() == 2);
    write(LogStream.STDERR, "rd\nunfinished");
    await(() -> seen.size() == 3);
    assertThat(reading).isNotDone();
    keeper.end(taskLog);
    reading.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
    assertThat(seen).containsExactly("first", "second", "third", "unfinished");
  }

  @Test
  void closingAReaderEndsItsWait() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    var reader = taskLog.read(FOLLOW);
    var last =
        CompletableFuture.supplyAsync(() -> {
          try {
            return String.valueOf(reader.next());
          } catch (IOException | InterruptedException e) {
            throw new AssertionError(e);
          }
        });
    reader.close();
    assertThat(last.get(LIMIT.toSeconds(), TimeUnit.SECONDS)).isEqualTo("null");
  }

  @Test
  void aLogThatIsWrittenAllTheTimeStaysBoundedAndLosesNothingRecent() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    var file = log.resolve("stdout");
    // An independent process that keeps its descriptor, as a task does. It writes 600 lines for
    // each
    // that it reads, so that a slow machine does not write more than it looks at.
    var script =
        "i=0; while read -r upto; do while [ $i -lt $upto ]; do echo \"line $i\"; i=$((i+1)); done;"
            + " echo >&2; done";
    var writer =
        new ProcessBuilder("sh", "-c", script)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(file.toFile()))
            .start();
    try (var wanted = writer.outputWriter();
        var written = writer.errorReader()) {
      for (var upto = 600; upto <= 60_000; upto += 600) {
        wanted.write(upto + "\n");
        wanted.flush();
        taskLog.observe();
        assertThat(written.readLine()).isNotNull();
        taskLog.observe();
        assertThat(blocks(file)).isLessThanOrEqualTo(SMALL.maxBytes() + 8192);
      }
    }
    keeper.end(taskLog);

    var lines = lines(taskLog, LogOptions.ALL);
    var first = Integer.parseInt(lines.getFirst().substring(5));
    assertThat(first).isPositive();
    assertThat(lines).hasSize(60_000 - first);
    assertThat(lines.getLast()).isEqualTo("line 59999");
    assertThat(lines.get(1)).isEqualTo("line " + (first + 1));
    assertThat(Files.size(times.resolve("stdout"))).isLessThan(LogTimeIndex.MAX_PAIRS * 16L);

    var reopened = new LogRotator(SMALL, InstantSource.system());
    assertThat(lines(reopened.ended(log, times), LogOptions.ALL)).isEqualTo(lines);
    reopened.close();
  }

  /// What the file takes on disk, in bytes.
  private static long blocks(Path file) throws Exception {
    var du = new ProcessBuilder("stat", "-c", "%b", file.toString()).start();
    return Long.parseLong(du.inputReader().readLine()) * 512;
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aSlowReaderGetsEveryLineAndThenTheLogShrinks(boolean follow) throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    var burst = ("x".repeat(99) + "\n").repeat(1_500);
    write(taskLog, 1, LogStream.STDOUT, burst);
    var lines = new ArrayList<String>();
    try (var reader = taskLog.read(follow ? FOLLOW : LogOptions.ALL)) {
      write(taskLog, 2, LogStream.STDOUT, burst.repeat(9));
      keeper.end(taskLog);
      for (var all = reader.nextEntries(); !all.isEmpty(); all = reader.nextEntries()) {
        all.forEach(entry -> lines.add(entry.line()));
      }
    }
    assertThat(lines).hasSize(follow ? 15_000 : 1_500).containsOnly("x".repeat(99));
    assertThat(blocks(log.resolve("stdout"))).isLessThanOrEqualTo(SMALL.maxBytes());
  }

  @Test
  void aFollowerThatIsTooFarBehindIsToldOfTheGap() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "first\n");
    try (var reader = taskLog.read(FOLLOW)) {
      assertThat(reader.next()).extracting(LogEntry::line).isEqualTo("first");
      try (var file = FileChannel.open(log.resolve("stdout"), StandardOpenOption.WRITE)) {
        var kept = "kept\n".repeat(40_000).getBytes(StandardCharsets.UTF_8);
        file.write(ByteBuffer.wrap(kept), LogCursor.HELD_BYTES_MAX);
      }
      taskLog.observe();
      assertThat(reader.next()).extracting(LogEntry::line).isEqualTo(LogCursor.GAP);
      assertThat(reader.next()).extracting(LogEntry::line).isEqualTo("kept");
    }
  }

  @Test
  void aReaderContinuesAmongLinesOfTheSameTimeOrIsToldOfTheGap() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "a\nb\nc\n");
    var afterA = Map.of(LogStream.STDOUT, read(taskLog, LogOptions.ALL).getFirst().end());
    assertThat(lines(taskLog, tail(0).from(afterA))).containsExactly("b", "c");
    write(taskLog, 2, LogStream.STDOUT, "later\n".repeat(50_000));
    assertThat(lines(taskLog, LogOptions.ALL.from(afterA))).startsWith(LogCursor.GAP, "later");
  }

  @Test
  void aFollowerMayAskForALineThatStaysUnfinished() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "Password:");
    var options =
        new LogOptions(true, -1, null, null, Set.of(LogStream.STDOUT), Map.of(), true, null);
    try (var reader = taskLog.read(options)) {
      now.set(now.get().plus(LogReader.UNFINISHED_AFTER));
      assertThat(reader.next()).extracting(LogEntry::line).isEqualTo("Password:");
      write(taskLog, 3, LogStream.STDOUT, "\nwelcome\n");
      assertThat(reader.next()).extracting(LogEntry::line).isEqualTo("welcome");
    }
  }

  @Test
  void aLogThatSomeoneTruncatedIsReadFromItsNewStart() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "old line\n");
    Files.write(log.resolve("stdout"), new byte[0]);
    taskLog.observe();
    write(taskLog, 2, LogStream.STDOUT, "new\n");
    assertThat(lines(taskLog, LogOptions.ALL)).containsExactly("new");
  }

  @Test
  void aFileThatIsTruncatedWhileALongLineIsReadEndsTheReading() throws Exception {
    keepMore();
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    write(taskLog, 1, LogStream.STDOUT, "x".repeat(200_000) + "\n");
    try (var reader = taskLog.read(LogOptions.ALL)) {
      assertThat(reader.next()).isNotNull();
      Files.write(log.resolve(LogStream.STDOUT.fileName()), new byte[0]);
      var parts = 0;
      while (parts < 100 && reader.next() != null) {
        parts++;
      }
      assertThat(parts).isLessThan(20);
    }
  }

  @Test
  void timesSurviveAnotherKeeperAndATornNote() throws Exception {
    var taskLog = threeLinesOfEach();
    var entries = read(taskLog, LogOptions.ALL);
    keeper.end(taskLog);
    Files.write(times.resolve("stdout"), new byte[] {1, 2, 3}, StandardOpenOption.APPEND);
    assertThat(read(keeper.ended(log, times), LogOptions.ALL)).isEqualTo(entries);
  }

  @Test
  void oldTimesBecomeCoarserBeyondTheIndexLimit() throws Exception {
    var stream = new LogStreamFile(log.resolve("stdout"), times.resolve("stdout"), SMALL);
    for (var i = 0; i < LogTimeIndex.MAX_PAIRS + 10; i++) {
      write(LogStream.STDOUT, "\n");
      now.set(START.plusSeconds(i));
      stream.observe(now::get);
    }
    assertThat(Files.size(times.resolve("stdout"))).isLessThan(LogTimeIndex.MAX_PAIRS * 16L);
    var entries = read(keeper.ended(log, times), LogOptions.ALL);
    assertThat(entries).hasSize(LogTimeIndex.MAX_PAIRS + 10);
    for (var i = 0; i < entries.size(); i++) {
      assertThat(entries.get(i).at()).isBetween(START.plusSeconds(i), START.plusSeconds(i + 1));
    }
  }

  @Test
  void theKeeperNotesTimesByItself() throws Exception {
    var taskLog = keeper.follow(log, times, NO_OPTIONS);
    now.set(START.plusSeconds(9));
    write(LogStream.STDERR, "noticed\n");
    await(() -> Files.size(times.resolve("stderr")) == 32);
    now.set(START.plusSeconds(99));
    assertThat(read(taskLog, LogOptions.ALL))
        .extracting(LogEntry::at)
        .containsExactly(START.plusSeconds(9));
  }

  private static void await(Wait.Condition<IOException> condition) throws IOException {
    assertThat(Wait.upTo(LIMIT).until(condition)).as("within " + LIMIT).isTrue();
  }

  private static LogOptions tail(int lines) {
    return new LogOptions(
        false, lines, null, null, LogOptions.ALL.streams(), Map.of(), false, null);
  }
}
