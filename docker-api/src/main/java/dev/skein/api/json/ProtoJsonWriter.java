package dev.skein.api.json;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Duration;
import com.google.protobuf.Timestamp;
import com.google.protobuf.WireFormat;
import dev.skein.common.net.NumericAddress;
import java.io.IOException;
import java.math.BigInteger;
import java.util.Arrays;
import java.util.Base64;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The writing half of {@link ProtoJson}. It reads a message's bytes, which hold only the fields
/// that are set: reflection would make a slow call for every field that the type has.
final class ProtoJsonWriter {
  private static final long NANOS_PER_SECOND = 1_000_000_000;

  /// Reads as the default value of every type.
  private static final byte[] ZEROS = new byte[Long.BYTES];

  private ProtoJsonWriter() {}

  /// Reads a message up to the stream's limit.
  static JsonObject object(Descriptor type, CodedInputStream in) throws IOException {
    var values = values(type, in);
    var json = new JsonObject();
    for (var field : MessageShape.of(type).fields()) {
      var value = shown(field, values[field.descriptor().getIndex()]);
      if (value != null || field.nullable()) {
        json.add(field.name(), value);
      }
    }
    return json;
  }

  /// The fields that are set, by index. A map is a list of its keys and values in turn.
  private static @Nullable JsonElement[] values(Descriptor type, CodedInputStream in)
      throws IOException {
    var fields = MessageShape.of(type).byNumber();
    var values = new @Nullable JsonElement[type.getFields().size()];
    for (var tag = in.readTag(); tag != 0; tag = in.readTag()) {
      var shown = fields.get(WireFormat.getTagFieldNumber(tag));
      var field = shown == null ? null : shown.descriptor();
      if (field == null) {
        in.skipField(tag);
      } else if (!field.isRepeated()) {
        values[field.getIndex()] = value(field, in);
      } else {
        var list = values[field.getIndex()] instanceof JsonArray begun ? begun : new JsonArray();
        values[field.getIndex()] = list;
        addElements(field, in, list);
      }
    }
    return values;
  }

  private static void addElements(FieldDescriptor field, CodedInputStream in, JsonArray list)
      throws IOException {
    if (!field.isMapField() && !field.isPacked()) {
      list.add(value(field, in));
      return;
    }
    var outer = in.pushLimit(in.readRawVarint32());
    if (field.isMapField()) {
      Arrays.stream(values(field.getMessageType(), in)).forEach(list::add);
    }
    while (!in.isAtEnd()) {
      list.add(value(field, in));
    }
    in.popLimit(outer);
  }

  /// A field's JSON, or null to leave it out.
  ///
  /// @param set from [#values]
  private static @Nullable JsonElement shown(MessageShape.Field field, @Nullable JsonElement set)
      throws IOException {
    var value = set == null ? unset(field) : set;
    if (value.isJsonNull()) {
      return null;
    }
    var json = field.descriptor().isMapField() ? map(value.getAsJsonArray()) : value;
    return field.address() ? normalizeAddresses(json) : json;
  }

  private static JsonElement normalizeAddresses(JsonElement json) {
    switch (json) {
      case JsonArray list -> list.asList().replaceAll(ProtoJsonWriter::normalizeAddresses);
      case JsonObject map -> map.asMap().replaceAll((_, value) -> normalizeAddresses(value));
      default -> {
        return new JsonPrimitive(NumericAddress.normalize(json.getAsString()));
      }
    }
    return json;
  }

  private static JsonElement unset(MessageShape.Field field) throws IOException {
    var descriptor = field.descriptor();
    // An enum's zero may be a real state (NEW, UNKNOWN); only UNSPECIFIED has no text.
    var isEnum = descriptor.getType() == FieldDescriptor.Type.ENUM && !descriptor.isRepeated();
    if ((!field.always() && !isEnum) || descriptor.hasPresence()) {
      return JsonNull.INSTANCE;
    }
    return descriptor.isRepeated()
        ? new JsonArray()
        : value(descriptor, CodedInputStream.newInstance(ZEROS));
  }

  private static JsonObject map(JsonArray keysAndValues) {
    var sorted = new TreeMap<String, JsonElement>();
    for (var i = 0; i < keysAndValues.size(); i += 2) {
      sorted.put(keysAndValues.get(i).getAsString(), keysAndValues.get(i + 1));
    }
    var json = new JsonObject();
    sorted.forEach(json::add);
    return json;
  }

  /// Reads one value; JSON's null if it has no text.
  private static JsonElement value(FieldDescriptor field, CodedInputStream in) throws IOException {
    return switch (field.getType()) {
      case STRING -> new JsonPrimitive(in.readString());
      case BOOL -> new JsonPrimitive(in.readBool());
      case DOUBLE -> new JsonPrimitive(in.readDouble());
      case INT32 -> new JsonPrimitive(in.readInt32());
      case UINT32 -> new JsonPrimitive(Integer.toUnsignedLong(in.readUInt32()));
      case INT64 -> new JsonPrimitive(in.readInt64());
      case SINT64 -> new JsonPrimitive(in.readSInt64());
      case UINT64 -> new JsonPrimitive(unsigned(in.readUInt64()));
      case BYTES -> new JsonPrimitive(Base64.getEncoder().encodeToString(in.readByteArray()));
      case ENUM -> {
        var constant = field.getEnumType().findValueByNumber(in.readEnum());
        var text = constant == null ? null : MessageShape.of(field.getEnumType()).text(constant);
        yield text == null ? JsonNull.INSTANCE : new JsonPrimitive(text);
      }
      case MESSAGE -> {
        var outer = in.pushLimit(in.readRawVarint32());
        var message = message(field.getMessageType(), in);
        in.popLimit(outer);
        yield message;
      }
      case SINT32, FIXED32, FIXED64, SFIXED32, SFIXED64, FLOAT, GROUP ->
          throw new AssertionError("no JSON for " + field.getFullName());
    };
  }

  private static JsonElement message(Descriptor type, CodedInputStream in) throws IOException {
    if (type.equals(Timestamp.getDescriptor())) {
      return new JsonPrimitive(ProtoJson.rfc3339(Timestamp.parseFrom(in)));
    }
    if (type.equals(Duration.getDescriptor())) {
      var duration = Duration.parseFrom(in);
      return new JsonPrimitive(duration.getSeconds() * NANOS_PER_SECOND + duration.getNanos());
    }
    var json = object(type, in);
    var elements = MessageShape.elements(type);
    return elements == null
        ? json
        : Objects.requireNonNullElse(json.get(elements.name()), JsonNull.INSTANCE);
  }

  private static Number unsigned(long number) {
    return number >= 0 ? number : new BigInteger(Long.toUnsignedString(number));
  }
}
