package dev.skein.cli.command.route;

import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.LoggedRequest;
import dev.skein.template.Template;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/// Formats a logged request as one line. What clients sent can't command a terminal.
final class RequestFormat {
  private static final int DURATION_WIDTH = 7;

  private final boolean isJson;
  private final @Nullable Template template;
  private final String host;
  private final DateTimeFormatter times;

  /// @param format `json`, a Go template, or empty for the default
  /// @param host is left out of the paths
  RequestFormat(String format, String host, ZoneId zone) {
    isJson = format.equals("json");
    template = isJson || format.isEmpty() ? null : Template.parse(Listing.unescape(format), false);
    this.host = host;
    times = DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSSXXX", Locale.ROOT).withZone(zone);
  }

  String line(LoggedRequest request) {
    if (isJson) {
      return UserText.oneLine(Json.write(ProtoJson.toJson(request)));
    }
    if (template != null) {
      return UserText.lines(Listing.line(template, ProtoJson.toJson(request)));
    }
    var duration = duration(request.getDurationMs());
    var task = HumanUnits.shortId(request.getTask());
    var line =
        new StringJoiner(" ")
            .add(times.format(Times.instant(request.getTime())))
            .add(request.getStatus() == 0 ? "  0" : String.valueOf(request.getStatus()))
            .add(" ".repeat(Math.max(0, DURATION_WIDTH - duration.length())) + duration)
            .add(word(request.getMethod()))
            .add(
                word((request.getHost().equals(host) ? "" : request.getHost()) + request.getPath()))
            .add(word(request.getClient()))
            .add(word(task.isEmpty() ? "" : request.getReplica() + "." + task))
            .add(word(request.getCommit()))
            .add(word(request.getRequestId()));
    if (!request.getCause().isEmpty()) {
      line.add("(" + request.getCause() + ": " + request.getDetail() + ")");
    } else if (request.getStatus() == 0) {
      line.add("(the client disconnected)");
    }
    return UserText.oneLine(line.toString());
  }

  /// Keeps the number of columns constant.
  private static String word(String text) {
    return text.isEmpty() ? "-" : text.replace(" ", "%20");
  }

  private static String duration(double millis) {
    var tenths = Math.round(millis * 10);
    if (tenths < 10_000) {
      return tenths / 10 + "." + tenths % 10 + "ms";
    }
    var hundredths = Math.round(millis / 10);
    return hundredths / 100 + (hundredths % 100 < 10 ? ".0" : ".") + hundredths % 100 + "s";
  }
}
