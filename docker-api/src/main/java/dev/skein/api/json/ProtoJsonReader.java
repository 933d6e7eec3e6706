package dev.skein.api.json;

import static dev.skein.api.http.ApiException.badRequest;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Duration;
import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import com.google.protobuf.UnknownFieldSet;
import dev.skein.api.http.ApiException;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import java.math.BigInteger;
import java.time.DateTimeException;
import java.time.OffsetDateTime;
import java.util.Base64;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The reading half of {@link ProtoJson}: strict, with the offending field's path in errors.
///
/// @param ignoresUnknown see {@link ProtoJson#fromJson}
/// @param isAnswer see {@link ProtoJson#fromAnswer}
record ProtoJsonReader(boolean ignoresUnknown, boolean isAnswer) {
  /// No 64-bit integer has more digits; parsing longer ones would take quadratic time.
  private static final Pattern INTEGER = Pattern.compile("-?[0-9]{1,20}");

  private static final int MAX_SHOWN_CHARS = 64;

  /// Protobuf reserves this field number, so no message has it.
  private static final int UNKNOWN_FIELD = 19_000;

  void read(JsonObject json, Message.Builder builder, String path) {
    var shape = MessageShape.of(builder.getDescriptorForType());
    for (var entry : json.entrySet()) {
      var value = entry.getValue();
      var field = shape.byName().get(LetterCase.lower(entry.getKey()));
      var fieldPath = path.isEmpty() ? entry.getKey() : path + "." + entry.getKey();
      if (isAnswer && (field == null || hasUnknownConstant(field.descriptor(), value))) {
        var mark = UnknownFieldSet.Field.newBuilder().addVarint(1).build();
        builder.setUnknownFields(
            UnknownFieldSet.newBuilder().addField(UNKNOWN_FIELD, mark).build());
      } else if (field == null) {
        refuseUnlessEmpty(builder, entry.getKey(), value, fieldPath);
      } else if (!value.isJsonNull()) {
        readField(field.descriptor(), value, builder, fieldPath);
      }
    }
  }

  private static boolean hasUnknownConstant(FieldDescriptor field, JsonElement value) {
    if (field.getType() != FieldDescriptor.Type.ENUM) {
      return false;
    }
    if (value instanceof JsonArray list) {
      return list.asList().stream().anyMatch(each -> hasUnknownConstant(field, each));
    }
    var text = value.isJsonPrimitive() ? LetterCase.lower(value.getAsString()) : "";
    return !text.isEmpty() && !MessageShape.of(field.getEnumType()).values().containsKey(text);
  }

  private void refuseUnlessEmpty(
      Message.Builder builder, String name, JsonElement value, String path) {
    var message = builder.getDescriptorForType().getFullName();
    if (saysNothing(value) || UnsupportedDockerFields.isDefault(message, name, value)) {
      return;
    }
    var reason = UnsupportedDockerFields.reason(message, name);
    if (reason != null) {
      throw badRequest(path + " is not supported: " + reason);
    }
    if (UnsupportedDockerFields.isKnown(message, name)) {
      throw badRequest(path + " is not supported yet: leave it out (got " + shown(value) + ")");
    }
    if (UnsupportedDockerFields.isOfContainers(builder.getDescriptorForType())) {
      throw badRequest(path + " is not supported: leave it out (got " + shown(value) + ")");
    }
    if (!ignoresUnknown) {
      throw ApiException.ofUnknownField(path);
    }
  }

  private static boolean saysNothing(JsonElement value) {
    return switch (value) {
      case JsonPrimitive primitive when primitive.isBoolean() -> !primitive.getAsBoolean();
      case JsonPrimitive primitive when primitive.isString() -> primitive.getAsString().isEmpty();
      case JsonPrimitive primitive -> isZero(primitive.getAsString());
      case JsonArray array -> array.asList().stream().allMatch(ProtoJsonReader::saysNothing);
      case JsonObject object ->
          object.asMap().values().stream().allMatch(ProtoJsonReader::saysNothing);
      default -> value.isJsonNull();
    };
  }

  private static boolean isZero(String number) {
    // Don't parse: "1e999999999" would be expensive.
    return number.chars().allMatch(c -> c == '0' || c == '.' || c == '-');
  }

  private void readField(
      FieldDescriptor field, JsonElement value, Message.Builder builder, String path) {
    if (field.isMapField()) {
      readMap(field, object(value, path), builder, path);
    } else if (field.isRepeated()) {
      if (!(value instanceof JsonArray array)) {
        throw expected("a list", value, path);
      }
      var index = 0;
      for (var element : array) {
        var elementPath = path + "[" + index++ + "]";
        var read = readValue(field, element, builder, elementPath);
        if (read == null) {
          throw expected("a value", element, elementPath);
        }
        builder.addRepeatedField(field, read);
      }
    } else {
      var read = readValue(field, value, builder, path);
      if (read != null) {
        builder.setField(field, read);
      }
    }
  }

  private void readMap(
      FieldDescriptor field, JsonObject json, Message.Builder builder, String path) {
    var keyField = field.getMessageType().findFieldByName("key");
    var valueField = field.getMessageType().findFieldByName("value");
    for (var entry : json.entrySet()) {
      var entryPath = path + "[" + shortened(entry.getKey()) + "]";
      var pair =
          builder.newBuilderForField(field).setField(keyField, unicode(entry.getKey(), path));
      var value = readValue(valueField, entry.getValue(), pair, entryPath);
      if (value == null) {
        throw expected("a value", entry.getValue(), entryPath);
      }
      builder.addRepeatedField(field, pair.setField(valueField, value).build());
    }
  }

  private @Nullable Object readValue(
      FieldDescriptor field, JsonElement value, Message.Builder builder, String path) {
    return switch (field.getType()) {
      case STRING -> string(value, path);
      case BOOL -> bool(value, path);
      case DOUBLE -> number(value, path);
      case INT32, SINT32, SFIXED32 -> (int) integer(value, path, 31, true);
      case UINT32, FIXED32 -> (int) integer(value, path, 32, false);
      case INT64, SINT64, SFIXED64 -> integer(value, path, 63, true);
      case UINT64, FIXED64 -> integer(value, path, 64, false);
      case BYTES -> bytes(value, path);
      case ENUM -> constant(field, value, path);
      case MESSAGE -> readMessage(field, value, builder, path);
      case FLOAT, GROUP -> throw new AssertionError("no JSON for " + field.getFullName());
    };
  }

  private Object readMessage(
      FieldDescriptor field, JsonElement value, Message.Builder builder, String path) {
    var type = field.getMessageType();
    if (type.equals(Timestamp.getDescriptor())) {
      return timestamp(value, path);
    }
    if (type.equals(Duration.getDescriptor())) {
      return Times.proto(java.time.Duration.ofNanos(integer(value, path, 63, true)));
    }
    var nested = builder.newBuilderForField(field);
    var elements = MessageShape.elements(type);
    if (elements == null) {
      read(object(value, path), nested, path);
    } else if (!value.isJsonNull()) {
      readField(elements.descriptor(), value, nested, path);
    }
    return nested.build();
  }

  private static JsonObject object(JsonElement value, String path) {
    if (value instanceof JsonObject object) {
      return object;
    }
    throw expected("an object", value, path);
  }

  private static String string(JsonElement value, String path) {
    if (value instanceof JsonPrimitive primitive && primitive.isString()) {
      return unicode(primitive.getAsString(), path);
    }
    throw expected("a string", value, path);
  }

  /// JSON can escape half of a surrogate pair, which would be stored as a question mark.
  private static String unicode(String text, String path) {
    for (var i = 0; i < text.length(); ) {
      var point = text.codePointAt(i);
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        throw badRequest(path + ": invalid Unicode: half of a surrogate pair");
      }
      i += Character.charCount(point);
    }
    return text;
  }

  private static boolean bool(JsonElement value, String path) {
    if (value instanceof JsonPrimitive primitive && primitive.isBoolean()) {
      return primitive.getAsBoolean();
    }
    throw expected("true or false", value, path);
  }

  private static double number(JsonElement value, String path) {
    if (value instanceof JsonPrimitive primitive && primitive.isNumber()) {
      var number = primitive.getAsDouble();
      if (Double.isFinite(number)) {
        return number;
      }
    }
    throw expected("a number", value, path);
  }

  private static long integer(JsonElement value, String path, int bits, boolean signed) {
    var number = bigInteger(value, path);
    if (number.bitLength() > bits || (!signed && number.signum() < 0)) {
      throw badRequest(path + ": " + number + " is out of range, expected " + range(bits, signed));
    }
    return number.longValue();
  }

  private static String range(int bits, boolean signed) {
    var power = BigInteger.TWO.pow(bits);
    return (signed ? power.negate() : BigInteger.ZERO) + " to " + power.subtract(BigInteger.ONE);
  }

  private static BigInteger bigInteger(JsonElement value, String path) {
    if (value instanceof JsonPrimitive primitive
        && primitive.isNumber()
        && INTEGER.matcher(primitive.getAsString()).matches()) {
      return new BigInteger(primitive.getAsString());
    }
    throw expected("an integer", value, path);
  }

  private static ByteString bytes(JsonElement value, String path) {
    try {
      return ByteString.copyFrom(Base64.getDecoder().decode(string(value, path)));
    } catch (IllegalArgumentException e) {
      // The value may be a secret.
      throw badRequest(path + ": expected base64");
    }
  }

  private static @Nullable Object constant(FieldDescriptor field, JsonElement value, String path) {
    var text = string(value, path);
    if (text.isEmpty()) {
      return null;
    }
    var values = MessageShape.of(field.getEnumType()).values();
    var constant = values.get(LetterCase.lower(text));
    if (constant == null) {
      throw badRequest(
          "%s: invalid value %s, expected %s"
              .formatted(path, shown(value), String.join(", ", values.keySet())));
    }
    return constant;
  }

  private static Timestamp timestamp(JsonElement value, String path) {
    try {
      return Times.timestamp(OffsetDateTime.parse(string(value, path)).toInstant());
    } catch (DateTimeException e) {
      throw expected("a time as in 2006-01-02T15:04:05Z", value, path);
    }
  }

  private static ApiException expected(String what, JsonElement value, String path) {
    return badRequest(path + ": expected " + what + ", got " + shown(value));
  }

  private static String shown(JsonElement value) {
    return switch (value) {
      case JsonArray array -> "a list of " + array.size();
      case JsonObject object -> "an object of " + object.size() + " fields";
      default -> shortened(value.toString());
    };
  }

  private static String shortened(String text) {
    return text.length() <= MAX_SHOWN_CHARS ? text : text.substring(0, MAX_SHOWN_CHARS) + "…";
  }
}
