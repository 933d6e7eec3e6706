package dev.skein.api.json;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.GenericDescriptor;
import dev.skein.proto.v1.Added;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;

/// Describes the JSON of [ProtoJson] in JSON Schema, as the components of an OpenAPI document.
/// Collects the types that it is asked for, and all that those refer to. Owned by one thread.
public final class JsonSchemas {
  private final Map<String, Map<String, ?>> components = new TreeMap<>();

  /// The schemas by name.
  public Map<String, Map<String, ?>> components() {
    return components;
  }

  /// The schema of a message, usually a reference.
  public Map<String, ?> of(Descriptor message) {
    var elements = MessageShape.elements(message);
    return switch (message.getFullName()) {
      case "google.protobuf.Timestamp" -> Map.of("type", "string", "format", "date-time");
      case "google.protobuf.Duration" -> Map.of("type", "integer", "description", "Nanoseconds.");
      case "google.protobuf.StringValue" -> Map.of("type", "string");
      case "google.protobuf.Empty", "google.protobuf.Struct" ->
          Map.of("type", "object", "additionalProperties", true);
      default ->
          elements == null ? component(message, () -> object(message)) : of(elements.descriptor());
    };
  }

  private Map<String, ?> component(GenericDescriptor type, Supplier<Map<String, ?>> schema) {
    var name = type.getFullName().substring(type.getFile().getPackage().length() + 1);
    // The placeholder ends the recursion of a type that contains itself.
    if (components.putIfAbsent(name, Map.of()) == null) {
      components.put(name, schema.get());
    }
    return Map.of("$ref", "#/components/schemas/" + name);
  }

  private Map<String, ?> object(Descriptor message) {
    var fields = new ArrayList<>(MessageShape.of(message).fields());
    var added = Added.getDescriptor().findNestedTypeByName(message.getName());
    if (added != null && message.getContainingType() == null) {
      fields.addAll(MessageShape.of(added).fields());
    }
    var properties = new TreeMap<String, Map<String, ?>>();
    var required = new ArrayList<String>();
    // Other messages are in requests too, where any field may be left out.
    var isAnswer = MessageShape.isOfApi(message) && !message.getFullName().contains(".Added.");
    for (var field : fields) {
      var schema = of(field.descriptor());
      properties.put(
          field.name(),
          field.nullable() ? Map.of("oneOf", List.of(schema, Map.of("type", "null"))) : schema);
      if (isAnswer && field.always() && !field.descriptor().hasPresence()) {
        required.add(field.name());
      }
    }
    return Map.of("type", "object", "properties", properties, "required", required);
  }

  private Map<String, ?> of(FieldDescriptor field) {
    if (field.isMapField()) {
      var values = of(field.getMessageType().findFieldByName("value"));
      return Map.of("type", "object", "additionalProperties", values);
    }
    Map<String, ?> one =
        switch (field.getJavaType()) {
          case STRING -> Map.of("type", "string");
          case BYTE_STRING -> Map.of("type", "string", "contentEncoding", "base64");
          case BOOLEAN -> Map.of("type", "boolean");
          case INT, LONG -> Map.of("type", "integer");
          case FLOAT, DOUBLE -> Map.of("type", "number");
          case ENUM -> component(field.getEnumType(), () -> choice(field.getEnumType()));
          case MESSAGE -> of(field.getMessageType());
        };
    return field.isRepeated() ? Map.of("type", "array", "items", one) : one;
  }

  private static Map<String, ?> choice(EnumDescriptor type) {
    return Map.of("type", "string", "enum", List.copyOf(MessageShape.of(type).values().keySet()));
  }
}
