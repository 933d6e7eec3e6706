package dev.skein.api.json;

import com.google.gson.JsonObject;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import dev.skein.api.http.ApiException;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.Options;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/// Converts messages to the API's JSON and back, driven by their descriptors; the rules are at the
/// top of `options.proto`. Stateless and thread-safe.
public final class ProtoJson {
  /// The media type of protobuf's own format. A client reads it without descriptors, which take
  /// longer to build than a short command takes to run.
  public static final String BINARY = "application/x-protobuf";

  private ProtoJson() {}

  /// A message as JSON. Unset and internal fields are absent.
  public static JsonObject toJson(Message message) {
    try {
      return ProtoJsonWriter.object(
          message.getDescriptorForType(), CodedInputStream.newInstance(message.toByteArray()));
    } catch (IOException malformed) {
      throw new UncheckedIOException(malformed);
    }
  }

  /// Whether a message holds nothing that its JSON leaves out, so that it may be sent as [#BINARY].
  public static boolean showsAllOf(Message message) {
    for (var field : message.getAllFields().entrySet()) {
      var values = field.getValue() instanceof List<?> list ? list : List.of(field.getValue());
      if (field.getKey().getOptions().getExtension(Options.internal)
          || values.stream()
              .anyMatch(value -> value instanceof Message part && !showsAllOf(part))) {
        return false;
      }
    }
    // A newer leader's field may be internal too.
    return message.getUnknownFields().isEmpty();
  }

  /// Reads a message from JSON. Names are case-insensitive, as in Go's decoder. Unknown fields are
  /// accepted if empty (null, false, 0, "", or lists and objects of these), because Docker's
  /// clients send many of them.
  ///
  /// @param ignoresUnknown whether to skip fields unknown to both Skein and Docker, whatever their
  ///   value
  /// @throws ApiException 400 with the field's path if it is unknown or unsupported, has the wrong
  ///   type, or is out of range
  @SuppressWarnings("unchecked") // A message's builder builds that message.
  public static <M extends Message> M fromJson(
      JsonObject json, M prototype, boolean ignoresUnknown) {
    var builder = prototype.newBuilderForType();
    new ProtoJsonReader(ignoresUnknown, false).read(json, builder, "");
    return (M) builder.build();
  }

  /// Reads a daemon's answer, which may be newer than this program. A message that had an unknown
  /// field or enum value gets an unknown field of protobuf's as a mark.
  ///
  /// @throws IllegalArgumentException if a known field has the wrong type
  @SuppressWarnings("unchecked") // A message's builder builds that message.
  public static <M extends Message> M fromAnswer(JsonObject json, M prototype) {
    var builder = prototype.newBuilderForType();
    try {
      new ProtoJsonReader(true, true).read(json, builder, "");
    } catch (ApiException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
    return (M) builder.build();
  }

  /// RFC 3339 in UTC, with as many fraction digits as needed.
  public static String rfc3339(Timestamp time) {
    return Times.instant(time).toString();
  }
}
