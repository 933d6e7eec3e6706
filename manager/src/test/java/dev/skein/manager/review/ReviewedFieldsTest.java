package dev.skein.manager.review;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.ServiceSpec;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/// `reviewed-fields.txt` says for each field of a service's spec which loss its change can be.
class ReviewedFieldsTest {
  private static List<String[]> lines() throws IOException {
    try (var file = ReviewedFieldsTest.class.getResourceAsStream("reviewed-fields.txt")) {
      return new String(file.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> !line.isBlank() && !line.startsWith("#"))
          .map(line -> line.split(" +"))
          .toList();
    }
  }

  private static void addFields(Descriptor message, Set<String> fields) {
    for (var field : message.getFields()) {
      if (fields.add(message.getName() + "." + field.getName())
          && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
          && !field.isMapField()
          && field.getMessageType().getFullName().startsWith("skein.")) {
        addFields(field.getMessageType(), fields);
      }
    }
  }

  @Test
  void eachFieldOfASpecIsClassified() throws IOException {
    var fields = new TreeSet<String>();
    addFields(ServiceSpec.getDescriptor(), fields);
    var classified = new TreeSet<String>();
    for (var words : lines()) {
      Arrays.stream(words).skip(2).forEach(field -> classified.add(words[1] + "." + field));
    }

    assertThat(classified)
        .as("decide whether a change of the field takes something away, and teach ChangeReview")
        .containsExactlyInAnyOrderElementsOf(fields);
  }

  @Test
  void eachClassIsALossOrNone() throws IOException {
    assertThat(lines())
        .map(words -> words[0])
        .filteredOn(word -> !word.equals("none"))
        .map(word -> "LOSS_TYPE_" + word)
        .isSubsetOf(Arrays.stream(LossType.values()).map(LossType::name).toList());
  }
}
