package dev.skein.worker.agent.log.request;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.re2j.Pattern;
import dev.skein.common.time.Times;
import dev.skein.ingress.requestlog.RequestLogFormat;
import dev.skein.model.log.LogSearches;
import dev.skein.model.log.RequestFilters;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.LogPattern;
import dev.skein.proto.v1.LoggedRequest;
import dev.skein.proto.v1.RequestFilter;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Applies a filter to the lines of the request log. Most lines are rejected by their bytes, and
/// only the rest are parsed. Text from a client can't imitate a field, because its quotes are
/// escaped. Immutable.
final class RequestMatcher {
  private static final BytePattern STATUS = new BytePattern(",\"status\":");
  private static final BytePattern DURATION = new BytePattern(",\"duration_ms\":");
  private static final BytePattern GAP = new BytePattern(RequestLogFormat.GAP_INFIX);

  /// Characters that stand for themselves in both JSON and patterns, and dots.
  private static final Pattern PLAIN = Pattern.compile("[A-Za-z0-9/_:. -]+");

  private static final int STATUSES = 1_000;

  /// Requests that the proxy could not log.
  record Gap(Instant since, Instant until, long dropped) {}

  private final RequestFilter filter;
  private final BitSet statuses = new BitSet(STATUSES);
  private final double slowerMs;
  private final @Nullable Pattern pattern;

  /// Texts that every matching line contains, the rarest first.
  private final List<BytePattern> required = new ArrayList<>();

  /// @throws IllegalArgumentException for an invalid pattern
  RequestMatcher(RequestFilter filter, LogPattern grep) {
    this.filter = filter;
    filter.getStatusesList().stream()
        .filter(status -> status >= 0 && status < STATUSES)
        .forEach(statuses::set);
    slowerMs = filter.getSlower().getSeconds() * 1e3 + filter.getSlower().getNanos() / 1e6;
    pattern = grep.getText().isEmpty() ? null : LogSearches.compile(grep);
    requireText(filter.getRequestId());
    if (!grep.getIgnoreCase() && PLAIN.matches(grep.getText())) {
      Stream.of(grep.getText().split("\\.", -1))
          .max(Comparator.comparingInt(String::length))
          .ifPresent(this::requireText);
    }
    // The path is part of the request's path or of its route.
    requireText(filter.getPath());
    if (!Routes.isWildcard(filter.getHost())) {
      required.add(new BytePattern(",\"host\":\"" + filter.getHost() + "\""));
    }
  }

  private void requireText(String text) {
    if (PLAIN.matches(text)) {
      required.add(new BytePattern(text));
    }
  }

  /// Returns false if the bytes of the current line show that it doesn't match.
  boolean mayMatch(Lines line) {
    if (filter.getStatusesCount() > 0 && !hasStatus(integerAfter(STATUS, line))) {
      return false;
    }
    if (slowerMs > 0 && integerAfter(DURATION, line) + 1 < slowerMs) {
      return false;
    }
    for (var i = 0; i < required.size(); i++) {
      if (required.get(i).endIn(line.bytes, line.from + Lines.TIME_END, line.to) < 0) {
        return false;
      }
    }
    return true;
  }

  private boolean hasStatus(long status) {
    return status >= 0 && status < STATUSES && statuses.get((int) status);
  }

  /// Returns the integer part of a field, or -1 if the line has no such field.
  private static long integerAfter(BytePattern name, Lines line) {
    var at = name.endIn(line.bytes, line.from + Lines.TIME_END, line.to);
    if (at < 0) {
      return -1;
    }
    var number = 0L;
    for (; line.bytes[at] >= '0' && line.bytes[at] <= '9'; at++) {
      number = number * 10 + line.bytes[at] - '0';
    }
    return number;
  }

  /// Parses a line for which [#mayMatch] is true. Returns null unless it is a matching request.
  @Nullable LoggedRequest match(String line, Instant time) {
    var json = parse(line);
    if (json == null || !json.has("status")) {
      return null;
    }
    var request =
        LoggedRequest.newBuilder()
            .setTime(Times.timestamp(time))
            .setRequestId(text(json, "request_id"))
            .setClient(text(json, "client"))
            .setScheme(text(json, "scheme"))
            .setMethod(text(json, "method"))
            .setHost(text(json, "host"))
            .setPath(text(json, "path"))
            .setStatus((int) number(json, "status"))
            .setBytes((long) number(json, "bytes"))
            .setDurationMs(number(json, "duration_ms"))
            .setRoute(text(json, "route"))
            .setStack(text(json, "stack"))
            .setService(text(json, "service"))
            .setTask(text(json, "task"))
            .setCommit(text(json, "commit"))
            .setCause(text(json, "cause"))
            .setDetail(text(json, "detail"))
            .setUserAgent(text(json, "user_agent"))
            .build();
    var matches =
        RequestFilters.matchesAddress(filter, request)
            && RequestFilters.matchesStack(filter, request.getStack())
            && request.getDurationMs() >= slowerMs
            && (filter.getRequestId().isEmpty()
                || filter.getRequestId().equals(request.getRequestId()))
            && matchesPattern(json);
    return matches ? request : null;
  }

  private boolean matchesPattern(JsonObject json) {
    var grep = pattern;
    return grep == null
        || json.keySet().stream()
            .filter(name -> !name.equals("time"))
            .anyMatch(name -> grep.matcher(text(json, name)).find());
  }

  /// Returns the gap that the current line reports, or null if it is no such line.
  static @Nullable Gap gap(Lines line) {
    var from = line.from + Lines.TIME_END;
    var to = from + RequestLogFormat.GAP_INFIX.length();
    if (to > line.to || GAP.endIn(line.bytes, from, to) < 0) {
      return null;
    }
    var json = parse(text(line));
    var time = line.time();
    try {
      return json == null || time == null
          ? null
          : new Gap(Instant.parse(text(json, "since")), time, (long) number(json, "dropped"));
    } catch (DateTimeException _) {
      return null;
    }
  }

  static String text(Lines line) {
    return new String(line.bytes, line.from, line.to - line.from, UTF_8);
  }

  private static @Nullable JsonObject parse(String line) {
    try {
      return JsonParser.parseString(line) instanceof JsonObject object ? object : null;
    } catch (JsonParseException _) {
      return null;
    }
  }

  private static String text(JsonObject json, String name) {
    return json.get(name) instanceof JsonPrimitive value && value.isString()
        ? value.getAsString()
        : "";
  }

  /// Returns 0 for anything but a finite number that is not negative.
  private static double number(JsonObject json, String name) {
    JsonElement field = json.get(name);
    var number = field instanceof JsonPrimitive value && value.isNumber() ? value.getAsDouble() : 0;
    return Double.isFinite(number) ? Math.max(0, number) : 0;
  }
}
