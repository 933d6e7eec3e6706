package dev.skein.manager.service.cron;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.Schedule;
import dev.skein.proto.v1.ScheduleConcurrency;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CronScheduleTest {
  private static List<String> first(int count, String expression, String zone, String after)
      throws CronException {
    var schedule = CronSchedule.of(expression, zone);
    var times = new ArrayList<String>();
    var time = Instant.parse(after);
    while (times.size() < count) {
      var next = schedule.next(time);
      if (next == null) {
        break;
      }
      times.add(next.toString());
      time = next;
    }
    return times;
  }

  @Test
  void fiveFieldsAreMinutesAndSixBeginWithTheSecond() throws CronException {
    assertThat(first(3, "*/20 * * * *", "", "2026-01-01T00:00:00Z"))
        .containsExactly("2026-01-01T00:20:00Z", "2026-01-01T00:40:00Z", "2026-01-01T01:00:00Z");
    assertThat(first(2, " */2  * * * * * ", "UTC", "2026-01-01T00:00:00.5Z"))
        .containsExactly("2026-01-01T00:00:02Z", "2026-01-01T00:00:04Z");
    assertThat(first(2, "0 9-17/8 * JAN MON,WED", "", "2026-01-01T00:00:00Z"))
        .containsExactly("2026-01-05T09:00:00Z", "2026-01-05T17:00:00Z");
    assertThat(first(1, "0 0 * * 7", "", "2026-01-01T00:00:00Z"))
        .isEqualTo(first(1, "@weekly", "", "2026-01-01T00:00:00Z"))
        .containsExactly("2026-01-04T00:00:00Z");
  }

  @Test
  void aDayOfTheMonthAndOneOfTheWeekHoldEachOnItsOwn() throws CronException {
    assertThat(first(3, "0 12 2 * 1", "", "2026-01-01T00:00:00Z"))
        .containsExactly("2026-01-02T12:00:00Z", "2026-01-05T12:00:00Z", "2026-01-12T12:00:00Z");
  }

  /// Clocks in Berlin leave 02:00 to 03:00 out on 2026-03-29 and show it twice on 2026-10-25; those
  /// of Lord Howe change by half an hour at 02:00, those of Beirut at midnight.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          30 2 * * *     | Europe/Berlin       | 2026-03-28T12:00 | 03-29T01:00 03-30T00:30
          0,30 2 * * *   | Europe/Berlin       | 2026-03-28T12:00 | 03-29T01:00 03-30T00:00 03-30T00:30
          0 2,3 * * *    | Europe/Berlin       | 2026-03-28T12:00 | 03-29T01:00 03-30T00:00 03-30T01:00
          15 * * * *     | Europe/Berlin       | 2026-03-29T00:00 | 03-29T00:15 03-29T01:15
          0 */2 * * *    | Europe/Berlin       | 2026-03-28T22:00 | 03-28T23:00 03-29T02:00
          30 2 * * *     | Europe/Berlin       | 2026-10-24T12:00 | 10-25T00:30 10-26T01:30
          0,30 2 * * *   | Europe/Berlin       | 2026-10-24T12:00 | 10-25T00:00 10-25T00:30 10-26T01:00
          */30 2 * * *   | Europe/Berlin       | 2026-10-25T00:45 | 10-26T01:00 10-26T01:30
          */30 * * * *   | Europe/Berlin       | 2026-10-25T00:10 | 10-25T00:30 10-25T01:00 10-25T01:30 10-25T02:00
          0 0-23/2 * * * | Europe/Berlin       | 2026-10-24T23:00 | 10-25T00:00 10-25T01:00 10-25T03:00
          15 2 * * *     | Australia/Lord_Howe | 2026-10-03T12:00 | 10-03T15:30 10-04T15:15
          45 1 * * *     | Australia/Lord_Howe | 2026-04-04T12:00 | 04-04T14:45 04-05T15:15
          @daily         | Asia/Beirut         | 2026-03-28T12:00 | 03-28T22:00 03-29T21:00
          @hourly        | Asia/Beirut         | 2026-10-24T20:10 | 10-24T21:00 10-24T22:00
          30 23 * * *    | Asia/Beirut         | 2026-10-24T12:00 | 10-24T20:30 10-25T21:30
          """)
  void aFixedTimeComesOnceADayAndWhatIsForAllHoursGoesByTheClock(
      String expression, String zone, String after, String due) throws CronException {
    var expected =
        Stream.of(due.split(" ")).map(each -> after.substring(0, 5) + each + ":00Z").toList();
    assertThat(first(expected.size(), expression, zone, after + ":00Z")).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "Europe/Berlin, 2026-03-28",
    "Europe/Berlin, 2026-10-24",
    "Australia/Lord_Howe, 2026-04-03",
    "Australia/Lord_Howe, 2026-10-02",
    "Asia/Beirut, 2026-03-27",
    "Asia/Beirut, 2026-10-23"
  })
  void whatComesLastIsWhatCameNextBefore(String zone, String day) throws CronException {
    for (var expression : List.of("0,30 2 * * *", "*/20 1-3 * * *", "15 * * * *", "0 */2 * * *")) {
      var schedule = CronSchedule.of(expression, zone);
      var time = Instant.parse(day + "T12:00:00Z");
      var end = time.plus(Duration.ofDays(2));
      while (time.isBefore(end)) {
        var next = Objects.requireNonNull(schedule.next(time));
        assertThat(next).isAfter(time);
        var following = Objects.requireNonNull(schedule.next(next));
        assertThat(schedule.last(time, following.minusMillis(1)))
            .as("%s before %s", expression, following)
            .isEqualTo(next);
        time = next;
      }
    }
  }

  @Test
  void aLeapDayComesEveryFourYears() throws CronException {
    assertThat(first(2, "0 0 29 2 *", "Europe/Berlin", "2026-01-01T00:00:00Z"))
        .containsExactly("2028-02-28T23:00:00Z", "2032-02-28T23:00:00Z");
    assertThat(first(2, "0 * 29 2 *", "Europe/Berlin", "2026-01-01T00:00:00Z"))
        .containsExactly("2028-02-28T23:00:00Z", "2028-02-29T00:00:00Z");
  }

  @Test
  void theLastDueTimeIsAfterOneTimeAndNotAfterTheOther() throws CronException {
    var schedule = CronSchedule.of("*/5 * * * *", "");
    var base = Instant.parse("2026-01-01T00:00:00Z");
    assertThat(schedule.last(base, base.plusSeconds(299))).isNull();
    assertThat(schedule.last(base, base.plusSeconds(300))).isEqualTo(base.plusSeconds(300));
    assertThat(schedule.last(base, base.plusSeconds(300).plusNanos(1)))
        .isEqualTo(base.plusSeconds(300));
    assertThat(schedule.last(base, base.plusSeconds(86_700))).isEqualTo(base.plusSeconds(86_700));
    assertThat(schedule.last(base.plusSeconds(900), base)).isNull();
  }

  @Test
  void whatItWasAskedBeforeChangesNoAnswer() throws CronException {
    for (var expression : List.of("30 2 * * *", "*/20 1-3 * * *", "0 0 1 1 *", "15,45 * * * * *")) {
      var asked = CronSchedule.of(expression, "Europe/Berlin");
      for (var start : List.of("2026-03-28T23:00:00Z", "2026-10-24T23:00:00Z")) {
        // Forward, and back again.
        for (var step = -20; step <= 20; step++) {
          var time = Instant.parse(start).plusSeconds(Math.abs(step) * 751L);
          assertThat(asked.next(time))
              .as(expression + " after " + time)
              .isEqualTo(CronSchedule.of(expression, "Europe/Berlin").next(time));
        }
      }
    }
  }

  @Test
  void aScheduleIsReadOnce() throws CronException {
    var schedule = Schedule.newBuilder().setExpression("7 * * * *").setTimezone("Europe/Berlin");
    assertThat(CronSchedule.of(schedule.build()))
        .isSameAs(
            CronSchedule.of(
                schedule.setConcurrency(ScheduleConcurrency.SCHEDULE_CONCURRENCY_REPLACE).build()))
        .isNotSameAs(CronSchedule.of(schedule.clearTimezone().build()));
  }

  @Test
  void whatIsWrongIsPointedAt() {
    assertWrong(
        "61 * * * *", "\"61\", the minute of schedule \"61 * * * *\"", "Value 61 is out of");
    assertWrong("0 x * * *", "\"x\", the hour of", "malformed");
    assertWrong("0 0 8-6 * *", "\"8-6\", the day of the month", "ends before it begins");
    assertWrong("0 0 * 13 *", "\"13\", the month", "1-12");
    assertWrong("0 0 * * 1,,2", "\"1,,2\", the day of the week");
    assertWrong("70 0 0 * * *", "\"70\", the second");
    assertWrong("*/0 * * * *", "the minute", "Period 0");
    assertWrong("* * *", "has 3 fields", "needs 5");
    assertWrong("  ", "is empty");
    assertWrong("@reboot", "unknown schedule \"@reboot\"", "@daily");
    assertWrong("0 0 30 2 *", "never comes");
    assertWrong("0 0 31 4,6 *", "never comes");
    assertWrong("1,".repeat(200) + "1 * * * *", "exceeds the limit of 256");
    assertThatThrownBy(() -> CronSchedule.of("* * * * *", "Europe/Bern"))
        .hasMessage("unknown time zone \"Europe/Bern\": use one such as Europe/Berlin or UTC");
  }

  private static void assertWrong(String expression, String... parts) {
    assertThatThrownBy(() -> CronSchedule.of(expression, ""))
        .isInstanceOf(CronException.class)
        .message()
        .contains(parts);
  }
}
