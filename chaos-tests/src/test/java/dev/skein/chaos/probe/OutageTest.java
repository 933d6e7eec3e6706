package dev.skein.chaos.probe;

import static dev.skein.chaos.probe.Reply.Kind.BAD;
import static dev.skein.chaos.probe.Reply.Kind.GOOD;
import static dev.skein.chaos.probe.Reply.Kind.UNSEEN;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class OutageTest {

  private static final long MILLI = 1_000_000;

  private static RequestResult visit(long begin, long end, Reply.Kind kind) {
    return new RequestResult(
        begin * MILLI, end * MILLI, kind, "w1", kind == GOOD ? "" : "status 503");
  }

  /// Ten visitors a second for twenty seconds.
  private static List<RequestResult> visits(LongFunction<RequestResult> byArrival) {
    return LongStream.range(0, 200).mapToObj(i -> byArrival.apply(i * 100)).toList();
  }

  private static Outage between(List<RequestResult> visits, long from, long until) {
    return Outage.of("shop", visits, Duration.ofMillis(100), true, from * MILLI, until * MILLI);
  }

  private static Outage whole(LongFunction<RequestResult> byArrival) {
    return between(visits(byArrival), 0, 20_000);
  }

  @Test
  void refusedRequestsAreAnOutageUntilTheNextAnswer() {
    var outage = whole(at -> visit(at, at + 10, at >= 5_000 && at < 8_000 ? BAD : GOOD));
    assertThat(outage.total()).hasMillis(3_010);
    assertThat(outage.failed()).isEqualTo(30);
    assertThat(outage.requests()).isEqualTo(200);
    assertThat(outage.precision()).hasMillis(100);
    assertThat(outage.why()).isEqualTo("status 503 through w1");
  }

  @Test
  void oneErrorIsAnOutageIfADrillsRequestsAreASecondOrMoreApart() {
    var slow = List.of(visit(0, 700, GOOD), visit(2_100, 2_110, BAD), visit(4_200, 4_900, GOOD));
    var interval = Duration.ofMillis(2_100);
    assertThat(Outage.of("shop", slow, interval, true, 0, 6_000 * MILLI).total()).hasMillis(2_800);
    assertThat(Outage.of("shop", slow, interval, false, 0, 6_000 * MILLI).gaps()).isEmpty();
    var jitter = List.of(visit(0, 0, GOOD), visit(1_001, 1_001, BAD), visit(2_000, 2_000, GOOD));
    assertThat(Outage.of("db", jitter, Duration.ofSeconds(1), true, 0, 3_000 * MILLI).total())
        .hasSeconds(1);
  }

  @Test
  void aStallIsAnOutageAlthoughNoRequestFails() {
    var outage = whole(at -> visit(at, at >= 5_000 && at < 9_000 ? 9_000 : at + 10, GOOD));
    assertThat(outage.total()).hasSeconds(4);
    assertThat(outage.failed()).isZero();
  }

  @Test
  void failuresBetweenAnswersAreNoOutage() {
    var outage = whole(at -> visit(at, at + 10, at % 200 == 0 ? GOOD : BAD));
    assertThat(outage.gaps()).isEmpty();
    assertThat(outage.failed()).isEqualTo(100);
  }

  @Test
  void anOutageWithoutAnEndLastsUntilThePeriodsEnd() {
    assertThat(whole(at -> visit(at, at + 10, at < 15_000 ? GOOD : BAD)).total()).hasSeconds(5);
  }

  @Test
  void twoPeriodsShareAnOutageAcrossTheirBorder() {
    var all = visits(at -> visit(at, at, at >= 9_500 && at < 13_000 ? BAD : GOOD));
    assertThat(between(all, 0, 10_000).total()).hasMillis(500);
    assertThat(between(all, 10_000, 20_000).total()).hasSeconds(3);
  }

  private static Outage commands(LongFunction<RequestResult> byArrival) {
    var visits = LongStream.range(0, 20).mapToObj(i -> byArrival.apply(i * 1_000)).toList();
    return Outage.ofCommands("db", visits, Duration.ofSeconds(1), true, 0, 20_000 * MILLI);
  }

  @Test
  void commandsThatWaitForTheManagersObserveNothingMeanwhile() {
    var late = commands(at -> visit(at, at >= 5_000 && at < 9_000 ? 9_300 : at + 300, GOOD));
    assertThat(late.gaps()).isEmpty();
    assertThat(late.unobserved()).hasSeconds(5);
    var unknown = commands(at -> visit(at, at + 300, at >= 5_000 && at < 9_000 ? UNSEEN : GOOD));
    assertThat(unknown.unobserved()).hasSeconds(5);

    assertThat(commands(at -> visit(at, at + 900, GOOD)).unobserved()).isZero();
    var hung = commands(at -> at == 5_000 ? visit(at, at + 5_000, BAD) : visit(at, at + 300, GOOD));
    assertThat(hung.unobserved()).isZero();
  }

  @Test
  void timeInWhichNothingCouldBeObservedIsNoOutage() {
    var blind = whole(at -> visit(at, at + 10, at >= 5_000 && at < 9_000 ? UNSEEN : GOOD));
    assertThat(blind.gaps()).isEmpty();
    assertThat(blind.requests()).isEqualTo(160);
    assertThat(blind.precision()).hasMillis(4_100);
    var once =
        whole(at ->
            visit(at, at, at == 5_000 ? BAD : at / 1_000 == 5 || at / 1_000 == 6 ? UNSEEN : GOOD));
    assertThat(once.gaps()).isEmpty();
    var paused = List.of(visit(0, 10, GOOD), visit(6_000, 6_010, GOOD));
    assertThat(between(paused, 0, 7_000).gaps()).isEmpty();
  }
}
