package dev.skein.worker.agent.log.request;

import static dev.skein.worker.agent.log.request.TestRequestLog.START;
import static dev.skein.worker.agent.log.request.TestRequestLog.line;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.ingress.requestlog.RequestLogFormat;
import dev.skein.model.log.RequestFilters;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.proto.v1.RequestFilter;
import dev.skein.worker.agent.log.request.TestRequestLog.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
final class RequestSearchTest {
  @TempDir Path directory;
  private TestRequestLog log;
  private RequestSearcher searcher;

  @BeforeEach
  void createLog() throws IOException {
    log = TestRequestLog.in(directory.resolve("log"));
    searcher = new RequestSearcher(log.files());
  }

  private final class Result implements RequestSearch.Output {
    final List<String> ids = new CopyOnWriteArrayList<>();
    final List<LogPosition> positions = new ArrayList<>();
    final List<String> notices = new CopyOnWriteArrayList<>();
    final RequestSearch search;
    volatile boolean cancelled;

    Result(RequestFilter.Builder filter, LogOptions.Builder options) {
      var asked = LogSubscription.newBuilder().setRequests(filter).setOptions(options);
      search = searcher.search(asked.build(), "n1", this);
    }

    @Override
    public void line(LogLine line) {
      ids.add(line.getRequest().getRequestId());
    }

    @Override
    public void position(LogPosition position) {
      positions.add(position);
    }

    @Override
    public void notice(String text) {
      notices.add(text);
    }

    @Override
    public void warning(String text) {
      throw new AssertionError(text);
    }

    @Override
    public boolean isCancelled() {
      return cancelled;
    }

    void await(String id) {
      Wait.upTo(Duration.ofSeconds(60)).require(id, AssertionError::new, () -> ids.contains(id));
    }
  }

  private Result search(RequestFilter.Builder filter, LogOptions.Builder options) {
    var result = new Result(filter, options);
    result.search.run();
    return result;
  }

  private List<String> ids(RequestFilter.Builder filter) {
    return search(filter, all()).ids;
  }

  private static LogOptions.Builder all() {
    return LogOptions.newBuilder().setTail(-1);
  }

  private static LogOptions.Builder between(long sinceMillis, long untilMillis) {
    return all()
        .setSince(Times.timestamp(START.plusMillis(sinceMillis)))
        .setUntil(Times.timestamp(START.plusMillis(untilMillis)));
  }

  private static RequestFilter.Builder shop() {
    return RequestFilters.parseAddress("shop.test");
  }

  @Test
  void anySearchFindsWhatAPlainFilterFinds() throws IOException {
    var random = new Random(1);
    var requests = new ArrayList<Request>();
    var logs = List.of("s1/a", "s1/b", "s2/a");
    for (var name : logs) {
      var time = 0L;
      for (var segment = 0; segment < 2; segment++) {
        var first = ++time;
        var text = new StringBuilder();
        for (var i = 0; i < 1_200; i++, time += random.nextInt(3)) {
          var request = new Request(time, "r%05d".formatted(requests.size()));
          request.on(random.nextInt(4) == 0 ? "blog.test" : "shop.test", "", "shop");
          request.status = List.of(0, 200, 200, 404, 502).get(random.nextInt(5));
          request.durationMicros = 999_000L + random.nextInt(2_000);
          request.agent = ",\"status\":502," + "x".repeat(random.nextInt(400));
          requests.add(request);
          text.append(request.line());
        }
        log.append(name.substring(0, 2), name.substring(3), first, text.toString());
      }
    }
    requests.sort(Comparator.comparingLong(request -> request.millis));
    for (var round = 0; round < 40; round++) {
      var since = random.nextInt(2_400);
      var until = since + random.nextInt(1_500);
      var statuses = List.of(List.of(0), List.of(404, 502), List.<Integer>of()).get(round % 3);
      var slower = random.nextBoolean() ? 0 : 999_000 + random.nextInt(2_000);
      var tail = random.nextBoolean() ? -1 : random.nextInt(900);
      var expected =
          requests.stream()
              .filter(it -> it.host.equals("shop.test") && it.durationMicros >= slower)
              .filter(it -> it.millis >= since && it.millis <= until)
              .filter(it -> statuses.isEmpty() || statuses.contains(it.status))
              .map(it -> it.id)
              .toList();
      var filter = shop().addAllStatuses(statuses);
      filter.setSlower(Times.proto(Duration.ofNanos(slower * 1_000L)));

      assertThat(search(filter, between(since, until).setTail(tail)).ids)
          .as("round %d", round)
          .isEqualTo(
              expected.subList(
                  tail < 0 ? 0 : Math.max(0, expected.size() - tail), expected.size()));
    }
  }

  @Test
  void anAddressSelectsTheRequestsOfAllServicesThatTheCallerMayRead() throws IOException {
    var cart = new Request(1, "cart");
    cart.path = "/cart/7";
    var carton = new Request(2, "carton");
    carton.path = "/carton";
    var encoded = new Request(3, "api").on("shop.test", "/api", "billing");
    encoded.path = "/%61pi/x";
    var preview = new Request(4, "preview").on("*.test", "", "pr-7");
    preview.host = "seven.test";
    log.append("s1", "a", 0, cart.line() + carton.line());
    log.append("s2", "a", 0, encoded.line());
    log.append("s3", "a", 0, preview.line());

    assertThat(ids(shop())).containsExactly("cart", "carton", "api");
    assertThat(ids(shop().setPath("/cart"))).containsExactly("cart");
    assertThat(ids(shop().setPath("/api"))).containsExactly("api");
    assertThat(ids(shop().setRequestId("cart"))).containsExactly("cart");
    assertThat(ids(shop().addStacks("shop"))).containsExactly("cart", "carton");
    assertThat(ids(shop().setHost("*.test"))).containsExactly("preview");
    assertThat(ids(shop().setHost("seven.test").addStacks("pr-*"))).containsExactly("preview");
    assertThat(ids(shop().setHost("eight.test"))).isEmpty();
    var grep = all();
    grep.getPatternBuilder().setText("^/CART/").setIgnoreCase(true);
    assertThat(search(shop(), grep).ids).containsExactly("cart");
    grep.getPatternBuilder().setText("/c.rton").setIgnoreCase(false);
    assertThat(search(shop(), grep).ids).containsExactly("carton");
  }

  @Test
  void aSearchReadsOnlyItsPeriodOrTailAndSkipsOtherRoutes() throws IOException {
    var lines = IntStream.range(0, 30_000).mapToObj(i -> line(i, "r" + i));
    var text = lines.collect(Collectors.joining());
    log.append("s1", "a", 0, text);
    log.append("s2", "a", 0, text.replace("shop.test", "blog.test"));
    assertThat(search(shop(), all().setTail(1)).ids).containsExactly("r29999");

    for (var options : List.of(between(15_000, 15_009), all().setTail(10))) {
      var result = search(shop(), options);
      assertThat(result.ids).hasSize(10);
      assertThat(result.search.bytesRead()).isLessThan(text.length() / 5);
    }
  }

  @Test
  void damagedLinesAndLinksAreSkipped() throws IOException {
    var torn = line(2, "torn");
    var oversized = line(3, "x").replace("curl/8", "x".repeat(RequestLogFormat.LINE_BYTES_MAX));
    var zeros = "\0".repeat(3 * SegmentReader.BLOCK_BYTES) + "\n";
    log.append("s1", "a", 0, line(1, "first") + torn.substring(0, 220) + "\n\n[]\n" + oversized);
    log.append("s1", "a", 0, zeros + line(4, "last") + torn.stripTrailing());
    var outside = TestRequestLog.in(directory.resolve("outside"));
    var secret = outside.append("s2", "a", 0, line(5, "secret"));
    Files.createSymbolicLink(log.files().segment("s1", START, "b"), secret);
    Files.createSymbolicLink(log.files().directory().resolve("s2"), secret.getParent());

    assertThat(ids(shop())).containsExactly("first", "last");
    assertThat(search(shop(), all().setTail(9)).ids).containsExactly("first", "last");
    assertThat(search(shop(), between(4, 9)).ids).containsExactly("last");
  }

  @Test
  void droppedAndDeletedRequestsAreReportedIfTheSearchReachesThem() throws IOException {
    var gap = RequestLogFormat.gap(START.plusSeconds(11), START.plusSeconds(12), 1_200);
    var old = log.append("s1", "a", 0, line(0, "old"));
    log.append("s1", "a", 10_000, line(10_000, "a") + gap + line(13_000, "b") + line(14_000, "c"));
    Files.setLastModifiedTime(old, FileTime.from(START.plusSeconds(9)));
    log.files().evict(old);

    assertThat(search(shop(), all()).notices)
        .containsExactly(
            "could not log 1200 requests between 2027-01-10T03:00:11Z and 2027-01-10T03:00:12Z",
            "has deleted requests up to 2027-01-10T03:00:09Z to stay within its size limit");
    assertThat(search(shop(), between(12_500, 20_000)).notices).isEmpty();
    assertThat(search(shop(), all().setTail(1)).notices).isEmpty();
    assertThat(search(shop(), all().setTail(9)).notices).hasSize(2);
    assertThat(search(shop().addStacks("blog"), all()).notices).isEmpty();
  }

  @Test
  void aGapIsReportedWithoutARequestBesideItAndToASearchThatEndsWithinIt() throws IOException {
    long hour = 3_600_000;
    log.append("s1", "a", 0, line(0, "before"));
    var gap = RequestLogFormat.gap(START.plusMillis(hour), START.plusMillis(9 * hour), 7);
    log.append("s1", "a", 9 * hour, gap);
    log.append("other", "b", 9 * hour, gap);
    var filter = shop().addServiceIds("s1");

    var within = between(2 * hour, 3 * hour);
    for (var options : List.of(all(), all().setTail(5), within, within.clone().setTail(5))) {
      assertThat(search(filter, options).notices)
          .as("%s", options)
          .containsExactly(
              "could not log 7 requests between 2027-01-10T04:00:00Z and 2027-01-10T12:00:00Z");
    }
    assertThat(search(filter, between(0, hour - 1)).notices).isEmpty();
  }

  @Test
  void aFullDiskIsReportedBecauseTheProxyCannotRecordItsGap() throws IOException {
    log.append("s1", "a", 0, line(0, "before"));
    searcher = new RequestSearcher(log.files(), () -> true);

    var result = search(shop(), all());
    assertThat(result.ids).containsExactly("before");
    assertThat(result.notices).singleElement().asString().contains("has a full disk");
  }

  @Test
  void aFollowerGetsEachLineOnceAcrossSegmentsAndWriters() throws Exception {
    var second = line(1, "second");
    var segment = log.append("s1", "a", 0, line(1, "first") + second.substring(0, 50));
    var past = search(shop(), all().setTail(0));
    var follower = new Result(shop(), all().setFollow(true).addAllPositions(past.positions));
    var thread = Thread.startVirtualThread(follower.search::run);
    try {
      log.append("s1", "a", 0, second.substring(50));
      log.append("s1", "a", 5, line(5, "rotated"));
      follower.await("rotated");
      log.append("s1", "b", 6, line(6, "restarted"));
      follower.await("restarted");
      Files.delete(segment);
      log.append("s2", "b", 7, line(7, "redeployed"));
      follower.await("redeployed");
    } finally {
      follower.cancelled = true;
      thread.join();
    }
    assertThat(follower.ids).containsExactly("second", "rotated", "restarted", "redeployed");
    assertThat(follower.notices).isEmpty();
  }
}
