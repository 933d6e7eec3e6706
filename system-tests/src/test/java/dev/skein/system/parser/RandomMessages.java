package dev.skein.system.parser;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Duration;
import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import dev.skein.proto.v1.Options;
import java.util.List;
import java.util.Random;

/// Fills messages with random values that the API's JSON can hold.
record RandomMessages(Random random) {
  private static final List<String> TEXTS = List.of("", "web", "a \"b\"\\\n", "ü😀");
  private static final List<Long> NUMBERS =
      List.of(0L, 1L, -1L, 80L, 1L << 31, (1L << 31) - 1, Long.MIN_VALUE, Long.MAX_VALUE);

  /// A message of the prototype's type, with about a third of its fields set.
  Message like(Message prototype) {
    return filled(prototype.newBuilderForType());
  }

  private Message filled(Message.Builder builder) {
    int nanos = random.nextInt(1_000_000_000);
    if (builder instanceof Timestamp.Builder time) {
      return time.setSeconds(random.nextInt()).setNanos(nanos).build();
    }
    if (builder instanceof Duration.Builder duration) {
      return duration.setSeconds(random.nextInt(Integer.MAX_VALUE)).setNanos(nanos).build();
    }
    boolean isEntry = builder.getDescriptorForType().getOptions().getMapEntry();
    for (var field : builder.getDescriptorForType().getFields()) {
      if (field.getOptions().getExtension(Options.internal)
          || (!isEntry && random.nextInt(3) > 0)) {
        continue;
      }
      if (field.isRepeated()) {
        for (int count = random.nextInt(3); count > 0; count--) {
          builder.addRepeatedField(field, value(builder, field));
        }
      } else {
        builder.setField(field, value(builder, field));
      }
    }
    return builder.build();
  }

  private Object value(Message.Builder parent, FieldDescriptor field) {
    return switch (field.getJavaType()) {
      case STRING -> oneOf(TEXTS);
      case BYTE_STRING -> ByteString.copyFromUtf8(oneOf(TEXTS));
      case BOOLEAN -> random.nextBoolean();
      case INT -> oneOf(NUMBERS).intValue();
      case LONG -> oneOf(NUMBERS);
      case FLOAT -> random.nextFloat();
      case DOUBLE -> random.nextDouble();
      case ENUM ->
          oneOf(
              field.getEnumType().getValues().stream()
                  .filter(value -> !value.getName().endsWith("_UNSPECIFIED"))
                  .toList());
      case MESSAGE -> filled(parent.newBuilderForField(field));
    };
  }

  private <T> T oneOf(List<T> values) {
    return values.get(random.nextInt(values.size()));
  }
}
