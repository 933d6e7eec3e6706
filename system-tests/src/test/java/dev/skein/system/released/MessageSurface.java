package dev.skein.system.released;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Message;
import dev.skein.api.json.ProtoJson;
import dev.skein.proto.v1.Options;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/// Lists the protobuf fields and enum values, and the JSON that the API makes of the messages.
final class MessageSurface {
  private final List<Message> messages = new ArrayList<>();
  private final Set<FileDescriptor> files = new HashSet<>();

  /// @param classes the names of the program's classes
  MessageSurface(Collection<String> classes) throws ReflectiveOperationException {
    for (var name : classes) {
      if (name.startsWith("dev.skein.proto.") && !name.endsWith("Builder")) {
        var type = Class.forName(name, false, Message.class.getClassLoader());
        if (Message.class.isAssignableFrom(type)) {
          messages.add((Message) type.getMethod("getDefaultInstance").invoke(null));
        }
      }
    }
    for (var message : messages) {
      var file = message.getDescriptorForType().getFile();
      files.add(file);
      files.addAll(file.getDependencies());
    }
    files.removeIf(file -> !file.getPackage().startsWith("skein."));
  }

  List<String> protobuf() {
    var entries = new ArrayList<String>();
    var enums = new ArrayList<EnumDescriptor>();
    for (var message : messages) {
      var type = message.getDescriptorForType();
      enums.addAll(type.getEnumTypes());
      for (var field : type.getFields()) {
        if (field.getOptions().getExtension(Options.internal)) {
          continue;
        }
        var oneof = field.getRealContainingOneof();
        entries.add(
            "field %s = %d: %s%s"
                .formatted(
                    field.getFullName(),
                    field.getNumber(),
                    type(field),
                    oneof == null ? "" : " in " + oneof.getName()));
      }
    }
    files.forEach(file -> enums.addAll(file.getEnumTypes()));
    for (var type : enums) {
      type.getValues()
          .forEach(value -> entries.add("enum " + value.getFullName() + " = " + value.getNumber()));
    }
    return entries;
  }

  private static String type(FieldDescriptor field) {
    if (field.isMapField()) {
      var pair = field.getMessageType().getFields();
      return "map<%s, %s>".formatted(type(pair.getFirst()), type(pair.getLast()));
    }
    var label =
        field.isRepeated() ? "repeated " : field.toProto().getProto3Optional() ? "optional " : "";
    return label
        + switch (field.getType()) {
          case MESSAGE -> field.getMessageType().getName();
          case ENUM -> field.getEnumType().getName();
          default -> field.getType().name().toLowerCase(Locale.ROOT);
        };
  }

  /// Sets one field at a time, and notes what the API's writer makes of it.
  List<String> json() {
    var entries = new ArrayList<String>();
    for (var empty : messages) {
      var name = empty.getDescriptorForType().getName();
      var always = ProtoJson.toJson(empty);
      always.keySet().forEach(key -> entries.add(name + "." + key + " is never omitted"));
      for (var field : empty.getDescriptorForType().getFields()) {
        for (var sample : samples(empty, field)) {
          var message =
              empty.toBuilder().setField(field, field.isRepeated() ? List.of(sample) : sample);
          var json = ProtoJson.toJson(message.build());
          for (var key : json.keySet()) {
            var value = json.get(key);
            entries.add(name + "." + key + ": " + JsonEntries.type(value));
            if (field.getType() == FieldDescriptor.Type.ENUM && !value.equals(always.get(key))) {
              entries.add(name + "." + key + " = " + value);
            }
          }
        }
      }
    }
    return entries;
  }

  private static List<?> samples(Message message, FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case INT -> List.of(1);
      case LONG -> List.of(1L);
      case FLOAT -> List.of(1f);
      case DOUBLE -> List.of(1d);
      case BOOLEAN -> List.of(true);
      case STRING -> List.of("text");
      case BYTE_STRING -> List.of(ByteString.copyFromUtf8("bytes"));
      case ENUM -> field.getEnumType().getValues();
      case MESSAGE -> List.of(message.toBuilder().newBuilderForField(field).build());
    };
  }
}
