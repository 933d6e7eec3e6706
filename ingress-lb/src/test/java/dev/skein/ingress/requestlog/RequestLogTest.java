package dev.skein.ingress.requestlog;

import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.ingress.requestlog.RequestLine.Field;
import dev.skein.ingress.requestlog.RequestLogFiles.Segment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

final class RequestLogTest {
  private static final RequestLogLimits SMALL =
      new RequestLogLimits(1_000, 10_000, 15_000, 3_000, LineQueue.CHUNK_BYTES, 100);

  @TempDir Path directory;
  private RequestLogFiles files;
  private RequestLog log;
  private Instant now = Instant.parse("2027-01-10T03:00:00Z");
  private long room = Long.MAX_VALUE;
  private Runnable diskAccess = () -> {};

  @BeforeEach
  void open() {
    files = new RequestLogFiles(directory.resolve(RequestLogFiles.NAME));
    restart(RequestLogLimits.DEFAULT);
  }

  private void restart(RequestLogLimits limits) {
    log =
        new RequestLog(
            directory,
            () -> now,
            limits,
            () -> {
              diskAccess.run();
              return room;
            });
  }

  private void add(LogDestination destination, Instant time, String path) {
    var line = new RequestLine();
    line.begin(destination, time);
    line.text(Field.PATH, path);
    line.end();
    log.add(line);
  }

  private void add(String service, String path) {
    now = now.plusMillis(1);
    add(new LogDestination(service, false), now, path);
  }

  private void write(String service, int lines) {
    for (int i = 0; i < lines; i++) {
      add(service, "/" + i);
      log.flush();
    }
  }

  private void export(String path) {
    add(new LogDestination("web", true), now, path);
    log.flush();
  }

  /// Also checks what the layout promises about times.
  private List<JsonObject> lines(String service) throws IOException {
    var lines = new ArrayList<JsonObject>();
    var latest = new HashMap<String, Instant>();
    for (var segment : files.segments(service)) {
      for (var text : Files.readAllLines(segment.path())) {
        assertThat(text).matches("\\{\"time\":\"[^\"]{27}\",[ -~]*");
        var line = JsonParser.parseString(text).getAsJsonObject();
        var time = Instant.parse(line.get("time").getAsString());
        assertThat(time)
            .isBetween(segment.first(), segment.last())
            .isAfterOrEqualTo(latest.getOrDefault(segment.writer(), time));
        latest.put(segment.writer(), time);
        lines.add(line);
      }
    }
    return lines;
  }

  private List<String> paths(String service) throws IOException {
    return lines(service).stream()
        .map(line ->
            line.has("path") ? line.get("path").getAsString() : "gap " + line.get("dropped"))
        .toList();
  }

  private long bytes(String service) throws IOException {
    return files.segments(service).stream().mapToLong(Segment::bytes).sum();
  }

  @Test
  void anyTextSurvivesAndNoLineIsTooLong() {
    var random = new Random(1);
    var line = new RequestLine();
    for (int i = 0; i < 300; i++) {
      var text = new StringBuilder();
      random
          .ints(random.nextInt(1_500), 0, i % 2 == 0 ? 128 : 0xD000)
          .forEach(text::appendCodePoint);
      long micros = random.nextLong(1L << (1 + i % 40));
      line.begin(new LogDestination("web", false), now);
      List.of(Field.METHOD, Field.PATH, Field.USER_AGENT)
          .forEach(it -> line.text(it, text.toString()));
      line.millis(Field.DURATION, micros * 1_000);
      line.end();

      var json = JsonParser.parseString(line.toString()).getAsJsonObject();
      assertThat(json.get("path").getAsString())
          .isEqualTo(text.length() > 1_024 ? text.substring(0, 1_024) + "..." : text.toString());
      assertThat(json.get("duration_ms").getAsDouble()).isEqualTo(micros / 1e3);
      assertThat(line.toString())
          .matches("[ -~]*")
          .hasSizeLessThan(RequestLogFormat.LINE_BYTES_MAX);
    }
  }

  @Test
  void theLinesOfConcurrentEventLoopsAllArriveInOrder() throws Exception {
    var loops = new ArrayList<Thread>();
    for (var name : List.of("/a", "/b", "/c")) {
      var destination = new LogDestination("web", false);
      Runnable work =
          () ->
              IntStream.range(0, 10_000)
                  .forEach(i -> add(destination, now.plusNanos(i * 1_000L), name + i));
      loops.add(Thread.ofPlatform().start(work));
    }
    while (loops.stream().anyMatch(Thread::isAlive)) {
      log.flush();
    }
    log.flush();

    var paths = paths("web");
    assertThat(paths).hasSize(30_000);
    assertThat(paths.stream().filter(path -> path.startsWith("/b")).toList())
        .isEqualTo(IntStream.range(0, 10_000).mapToObj(i -> "/b" + i).toList());
  }

  @Test
  void timesStayTrueWhenTheClockJumps() throws IOException {
    var start = now;
    for (int hours : new int[] {0, 5, 10, 2, 30}) {
      add(new LogDestination("web", false), start.plus(Duration.ofHours(hours)), "/" + hours);
    }
    log.flush();

    assertThat(lines("web"))
        .hasSize(5)
        .allSatisfy(line -> {
          long hours =
              Duration.between(start, Instant.parse(line.get("time").getAsString())).toHours();
          assertThat(line.get("path").getAsString()).isEqualTo("/" + hours);
        });
  }

  @Test
  void aBusyServiceLosesOnlyItsOwnOldestRequests() throws IOException {
    restart(SMALL);
    write("quiet", 3);
    write("busy", 500);

    assertThat(bytes("busy")).isBetween(8_500L, 10_000L);
    assertThat(paths("busy")).endsWith("/499").doesNotContain("/0");
    assertThat(paths("quiet")).hasSize(3);
    assertThat(files.evictedUntil("busy")).isNotNull();
    assertThat(files.evictedUntil("quiet")).isNull();
  }

  @Test
  void aFullNodeTakesFromTheBiggestUserEvenAfterARestart() throws IOException {
    restart(SMALL);
    write("quiet", 3);
    write("big", 500);
    restart(SMALL);
    write("growing", 130);

    assertThat(bytes("quiet") + bytes("big") + bytes("growing")).isBetween(13_500L, 15_000L);
    assertThat(paths("quiet")).hasSize(3);
    assertThat(paths("growing")).hasSize(130);
  }

  @Test
  void withinTheDiskReserveTheLogNeitherGrowsNorEmpties() throws IOException {
    restart(SMALL);
    write("web", 100);
    long before = bytes("web");
    room = -1;
    write("web", 300);

    assertThat(bytes("web")).isBetween(before - 1_100, before + 100);
    assertThat(paths("web")).endsWith("/299");
  }

  @Test
  void linesThatOverflowTheQueueBecomeAGap() throws IOException {
    restart(new RequestLogLimits(1 << 20, 1 << 20, 1 << 20, 0, LineQueue.CHUNK_BYTES, 0));
    IntStream.range(0, 1_000).forEach(i -> add("web", "/" + i));
    log.flush();
    write("web", 1);

    assertThat(paths("web")).hasSize(514).endsWith("/511", "gap 488", "/0");
    assertThat(lines("web").get(512).get("since").getAsString())
        .isEqualTo("2027-01-10T03:00:00.513000Z");
  }

  @Test
  void linesThatCannotBeWrittenBecomeAGapOnceTheDiskWorks() throws IOException {
    Files.createFile(files.directory());
    write("web", 3);
    assertThat(log.flush()).isFalse();

    Files.delete(files.directory());
    write("web", 1);
    assertThat(log.flush()).isTrue();
    assertThat(paths("web")).containsExactly("gap 3", "/0");
  }

  @Test
  @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void aStalledWriteBlocksNoRequest() throws Exception {
    restart(new RequestLogLimits(1 << 20, 1 << 20, 1 << 20, 0, LineQueue.CHUNK_BYTES, 1 << 20));
    var stalled = new CompletableFuture<Void>();
    var resumed = new CompletableFuture<Void>();
    diskAccess =
        () -> {
          stalled.complete(null);
          resumed.join();
        };
    var writer = Thread.ofPlatform().daemon().start(log::flush);
    stalled.get();
    IntStream.range(0, 1_000).forEach(i -> add("web", "/" + i));
    resumed.complete(null);
    writer.join();
    log.flush();

    assertThat(paths("web")).endsWith("/511", "gap 488");
  }

  @Test
  void aDeletedSegmentGetsASuccessor() throws IOException {
    write("web", 1);
    Files.delete(files.segments("web").getFirst().path());
    write("web", 2);
    assertThat(paths("web")).containsExactly("/0", "/1");
  }

  @Test
  void noLineIsGluedToOneThatACrashHasTorn() throws IOException {
    export("/before");
    var torn = files.segments("web").getFirst().path();
    Files.writeString(torn, "{\"ti", APPEND);
    Files.writeString(directory.resolve("access.log"), "{\"ti", APPEND);
    restart(RequestLogLimits.DEFAULT);
    export("/after");

    assertThat(torn).content().endsWith("{\"ti");
    assertThat(files.segments("web")).hasSize(2);
    assertThat(Files.readAllLines(directory.resolve("access.log"))).hasSize(3).contains("{\"ti");
  }

  @Test
  void accessLogHasOnlyTheRoutesThatSetItAndRotates() throws IOException {
    restart(SMALL);
    List.of("/a", "/b", "/c").forEach(this::export);
    write("web", 1);

    assertThat(directory.resolve("access.log.1")).content().contains("/a", "/b");
    assertThat(directory.resolve("access.log")).content().hasLineCount(1).contains("/c");
    assertThat(paths("web")).containsExactlyInAnyOrder("/a", "/b", "/c", "/0");
  }

  @Test
  void onlyTheOwnerCanReadTheLog() throws IOException {
    export("/");
    try (var all = Files.walk(directory)) {
      assertThat(all.skip(1).toList())
          .hasSize(4)
          .allSatisfy(each ->
              assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(each)))
                  .endsWith("------"));
    }
  }

  @Test
  void oldRequestsExpireAndThenTheDirectoryOfARemovedService() throws IOException {
    write("removed", 1);
    write("web", 1);
    now = now.plus(Duration.ofDays(1));
    write("web", 2);
    Files.setLastModifiedTime(files.directory().resolve("removed"), FileTime.from(now));

    RequestLogExpiry.run(files, now.plus(Duration.ofDays(7)));
    assertThat(paths("web")).containsExactly("/0", "/1");
    assertThat(files.serviceIds()).containsExactly("web");
  }

  @Test
  void symbolicLinksAreNoPartOfTheLog() throws IOException {
    write("web", 1);
    var segment = files.segments("web").getFirst();
    Files.createSymbolicLink(files.directory().resolve("link"), files.directory().resolve("web"));
    Files.createSymbolicLink(files.segment("web", now, "link"), segment.path());

    assertThat(files.serviceIds()).containsExactly("web");
    assertThat(files.segments("link")).isEmpty();
    assertThat(files.segments("../requests/web")).isEmpty();
    assertThat(files.segments("web")).containsExactly(segment);
  }
}
