package dev.skein.manager.service.cron;

import com.cronutils.model.Cron;
import com.cronutils.model.definition.CronDefinition;
import com.cronutils.model.definition.CronDefinitionBuilder;
import com.cronutils.model.field.CronFieldName;
import com.cronutils.model.time.ExecutionTime;
import com.cronutils.parser.CronParser;
import dev.skein.model.service.ManualJobs;
import dev.skein.proto.v1.Schedule;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The due times of a cron expression in a time zone, in whole seconds. As in cron, if both a day
/// of the month and a day of the week are given, either may match. [DaylightSavingRules] describes
/// the effect of clock changes. Thread-safe.
public final class CronSchedule {
  /// Maximum characters of an expression.
  public static final int EXPRESSION_CHARACTERS = 256;

  private static final CronDefinition DEFINITION =
      CronDefinitionBuilder.defineCron()
          .withSeconds()
          .withValidRange(0, 59)
          .and()
          .withMinutes()
          .withValidRange(0, 59)
          .and()
          .withHours()
          .withValidRange(0, 23)
          .and()
          .withDayOfMonth()
          .withValidRange(1, 31)
          .and()
          .withMonth()
          .withValidRange(1, 12)
          .and()
          .withDayOfWeek()
          .withValidRange(0, 7)
          .withMondayDoWValue(1)
          .withIntMapping(7, 0)
          .and()
          .instance();

  private static final Map<String, String> NICKNAMES =
      Map.of(
          "@hourly", "0 0 * * * *",
          "@daily", "0 0 0 * * *",
          "@midnight", "0 0 0 * * *",
          "@weekly", "0 0 0 * * 0",
          "@monthly", "0 0 0 1 * *",
          "@yearly", "0 0 0 1 1 *",
          "@annually", "0 0 0 1 1 *");

  private static final List<String> FIELDS =
      List.of("second", "minute", "hour", "day of the month", "month", "day of the week");
  private static final List<String> RANGES =
      List.of("0-59", "0-59", "0-23", "1-31", "1-12 or JAN-DEC", "0-7 or SUN-SAT");
  private static final Pattern SPACES = Pattern.compile("\\s+");
  private static final Pattern ALL_HOURS = Pattern.compile("(?:^|,)(?:\\*|0-23)");
  private static final Pattern NUMBERS = Pattern.compile("(\\d{1,9})-(\\d{1,9})(/.*)?");

  private static final int KNOWN_MAX = 1_000;

  // The cache of parsed schedules. Parsing takes a hundred times as long as finding a due time.
  private static final Map<Key, CronSchedule> KNOWN = new ConcurrentHashMap<>();

  private final DaylightSavingRules times;
  private volatile Gap latest = new Gap(Instant.MAX, Instant.MAX);

  private record Key(String expression, String timezone) {}

  /// A time span without due times, and the due time at its end.
  private record Gap(Instant from, Instant due) {
    boolean holds(Instant time) {
      return !time.isBefore(from) && time.isBefore(due);
    }
  }

  private CronSchedule(DaylightSavingRules times) {
    this.times = times;
  }

  /// Parses a job's schedule.
  ///
  /// @throws CronException if it is invalid or never due
  public static CronSchedule of(Schedule schedule) throws CronException {
    var key = new Key(schedule.getExpression(), schedule.getTimezone());
    var known = KNOWN.get(key);
    if (known == null) {
      known = of(key.expression, key.timezone);
      if (KNOWN.size() >= KNOWN_MAX) {
        KNOWN.clear();
      }
      KNOWN.put(key, known);
    }
    return known;
  }

  /// Returns null for the schedule of a manual job, and for one that another version of Skein
  /// admitted and this one can't parse.
  public static @Nullable CronSchedule orNull(Schedule schedule) {
    if (schedule.getExpression().equals(ManualJobs.EXPRESSION)) {
      return null;
    }
    try {
      return of(schedule);
    } catch (CronException notUnderstood) {
      return null;
    }
  }

  /// Parses an expression of five fields, or of six that begin with the second, or a nickname like
  /// `@daily`.
  ///
  /// @param timezone for example `Europe/Berlin`; empty for UTC
  /// @throws CronException if either is invalid, or the schedule is never due
  public static CronSchedule of(String expression, String timezone) throws CronException {
    var zone = zone(timezone);
    var cron = parse(expression);
    var schedule =
        new CronSchedule(
            new DaylightSavingRules(
                ExecutionTime.forCron(cron), zone.getRules(), isForAllHours(cron)));
    if (schedule.next(Instant.EPOCH) == null) {
      throw new CronException(
          "schedule \"%s\" never comes: no such month has such a day"
              .formatted(expression.strip()));
    }
    return schedule;
  }

  private static boolean isForAllHours(Cron cron) {
    return ALL_HOURS.matcher(cron.retrieve(CronFieldName.HOUR).getExpression().asString()).find();
  }

  private static ZoneId zone(String timezone) throws CronException {
    if (timezone.isEmpty()) {
      return ZoneOffset.UTC;
    }
    try {
      return ZoneId.of(timezone);
    } catch (DateTimeException unknown) {
      throw new CronException(
          "unknown time zone \"%s\": use one such as Europe/Berlin or UTC".formatted(timezone));
    }
  }

  private static Cron parse(String given) throws CronException {
    var expression = given.strip();
    if (expression.isEmpty()) {
      throw new CronException("the schedule's expression is empty: use one such as */5 * * * *");
    }
    if (expression.length() > EXPRESSION_CHARACTERS) {
      throw new CronException(
          "the schedule's expression of %d characters exceeds the limit of %d"
              .formatted(expression.length(), EXPRESSION_CHARACTERS));
    }
    if (expression.startsWith("@")) {
      var meaning = NICKNAMES.get(expression);
      if (meaning == null) {
        throw new CronException(
            "unknown schedule \"%s\": use @hourly, @daily, @weekly, @monthly or @yearly"
                .formatted(expression));
      }
      expression = meaning;
    }
    var fields = SPACES.split(expression, -1);
    if (fields.length != 5 && fields.length != 6) {
      throw new CronException(
          "schedule \"%s\" has %d fields: it needs 5 (minute, hour, day of the month, month, day of"
                  .formatted(expression, fields.length)
              + " the week), or 6 with the second first");
    }
    var parser = new CronParser(DEFINITION);
    var first = FIELDS.size() - fields.length;
    for (var i = 0; i < fields.length; i++) {
      check(fields[i], first + i, expression, parser);
    }
    return parser.parse((first == 1 ? "0 " : "") + expression);
  }

  /// Checks a single field, so that the error can name it.
  private static void check(String text, int field, String expression, CronParser parser)
      throws CronException {
    var alone = new String[] {"*", "*", "*", "*", "*", "*"};
    alone[field] = text;
    try {
      parser.parse(String.join(" ", alone)).validate();
    } catch (IllegalArgumentException wrong) {
      throw wrong(text, field, expression, reason(wrong));
    }
    for (var part : text.split(",", -1)) {
      var range = NUMBERS.matcher(part);
      if (range.matches() && Long.parseLong(range.group(1)) > Long.parseLong(range.group(2))) {
        throw wrong(text, field, expression, "the range " + part + " ends before it begins");
      }
    }
  }

  private static String reason(IllegalArgumentException wrong) {
    var cause = wrong.getCause() == null ? wrong : wrong.getCause();
    var message = String.valueOf(cause.getMessage());
    var range = message.indexOf(" not in range");
    return range < 0 ? "it is malformed" : message.substring(0, range) + " is out of range";
  }

  private static CronException wrong(String text, int field, String expression, String reason) {
    return new CronException(
        "\"%s\", the %s of schedule \"%s\", is wrong: %s; it may be *, or %s, with lists, ranges and"
                .formatted(text, FIELDS.get(field), expression, reason, RANGES.get(field))
            + " steps such as 1,5-10,*/2");
  }

  /// The first due time after `after`; null if there is none.
  public @Nullable Instant next(Instant after) {
    var gap = latest;
    if (gap.holds(after)) {
      return gap.due;
    }
    var next = times.next(after);
    if (next != null) {
      latest = new Gap(after, next);
    }
    return next;
  }

  /// The last due time after `after` and no later than `until`; null if there is none.
  public @Nullable Instant last(Instant after, Instant until) {
    var next = next(after);
    if (next == null || next.isAfter(until)) {
      return null;
    }
    var last = times.last(until);
    return last == null || last.isBefore(next) ? next : last;
  }
}
