package dev.skein.manager.alert.send;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.manager.outbound.OutboundAnswer;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Optional;

/// Reads what a receiver's refusal asks of the sender. Only numbers and times are taken from it,
/// because its words may quote the channel's secret URL. Pure.
final class ReceiverAdvice {
  /// A wrong answer must not silence a channel for longer.
  static final Duration PAUSE_MAX = Duration.ofHours(1);

  private ReceiverAdvice() {}

  /// The id that Telegram has given a group which became a supergroup.
  static Optional<String> newChat(OutboundAnswer answer) {
    return parameter(answer, "migrate_to_chat_id").filter(id -> id.matches("-?[0-9]{1,19}"));
  }

  /// The pause that `Retry-After` or Telegram's `retry_after` demands; zero for none.
  static Duration pause(OutboundAnswer answer) {
    var headers = answer.headers();
    return headers
        .firstValue("Retry-After")
        .or(() -> parameter(answer, "retry_after"))
        .map(asked -> pause(asked, headers.firstValue("Date").orElse("")))
        .orElse(Duration.ZERO);
  }

  /// @param asked seconds, or a time
  /// @param date the answer's own time, because the receiver's clock may differ from ours
  static Duration pause(String asked, String date) {
    try {
      var seconds =
          asked.matches("[0-9]{1,18}(\\.[0-9]{1,18})?")
              ? (long) Math.ceil(Double.parseDouble(asked))
              : Duration.between(time(date), time(asked)).toSeconds();
      return Duration.ofSeconds(Math.clamp(seconds, 0, PAUSE_MAX.toSeconds()));
    } catch (DateTimeParseException e) {
      return Duration.ZERO;
    }
  }

  private static Instant time(String text) {
    return DateTimeFormatter.RFC_1123_DATE_TIME.parse(text, Instant::from);
  }

  private static Optional<String> parameter(OutboundAnswer answer, String name) {
    try {
      return JsonParser.parseString(answer.text()) instanceof JsonObject body
              && body.get("parameters") instanceof JsonObject parameters
              && parameters.get(name) instanceof JsonPrimitive value
          ? Optional.of(value.getAsString())
          : Optional.empty();
    } catch (JsonParseException e) {
      return Optional.empty();
    }
  }
}
