package dev.skein.manager.access.read;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.LocalNodeInfo;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RedactionTest {
  @Test
  void onlyListedFieldsKeepTheirText() {
    var planted = new HashSet<String>();
    var objects =
        Stream.concat(
                dev.skein.proto.v1.Object.getDescriptor().getFields().stream()
                    .map(dev.skein.proto.v1.Object.newBuilder()::newBuilderForField),
                Stream.of(LocalNodeInfo.newBuilder()))
            .map(builder -> filled(builder, planted))
            .toList();
    var redaction = new Redaction(List.of());
    var text =
        objects.stream()
            .map(redaction::apply)
            .map(TextFormat.printer()::printToString)
            .collect(Collectors.joining());

    var listed = new HashSet<>(Redaction.SHOWN);
    listed.addAll(Redaction.SCRUBBED);
    assertThat(planted).contains("skein.v1.ConfigSpec.data", "skein.v1.RegistryAuth.password");
    assertThat(planted)
        .filteredOn(field -> !field.endsWith("Entry.key") && text.contains("<" + field + ">"))
        .containsExactlyInAnyOrderElementsOf(listed);
  }

  /// Sets every text and all bytes to the name of their field.
  private static Message filled(Message.Builder builder, Set<String> planted) {
    for (var field : builder.getDescriptorForType().getFields()) {
      var mark = "<" + field.getFullName() + ">";
      Object value =
          switch (field.getJavaType()) {
            case STRING -> mark;
            case BYTE_STRING -> ByteString.copyFromUtf8(mark);
            case MESSAGE -> filled(builder.newBuilderForField(field), planted);
            default -> null;
          };
      planted.add(field.getFullName());
      if (value != null && field.isRepeated()) {
        builder.addRepeatedField(field, value);
      } else if (value != null) {
        builder.setField(field, value);
      }
    }
    return builder.build();
  }

  @Test
  void freeTextLosesWithheldValuesAndTheirParts() {
    var longer = "0123456789abcdefghijklmnopqrstuvwxyz0123456789";
    var spec = ContainerSpec.newBuilder().addEnv("DATABASE=hunter22").addArgs("--o=a,pw=" + longer);
    var secret = ConfigSpec.newBuilder().setData(ByteString.copyFromUtf8("a: 1\nb: sesame!\n"));
    var redaction = new Redaction(List.of(spec.build(), secret.build()));

    assertThat(redaction.scrub("DATABASE hunter22, " + longer + " (sesame!)"))
        .isEqualTo("DATABASE [redacted], [redacted] ([redacted])");
  }

  @Test
  void freeTextLosesTheOutputOfABackupsCommand() {
    var said = "the backup's command has ended with exit code 1: ";

    assertThat(new Redaction(List.of()).scrub((said + "no role: sesame\nnext\n").repeat(2)))
        .isEqualTo((said + "[redacted]\nnext\n").repeat(2));
  }

  @Test
  void quotesAndAtSignsHideNoPassword() {
    var redaction = new Redaction(List.of());
    assertThat(redaction.scrub("password=\"a \\\"b\" key='a b' {\"token\": \"a\"} x://me:p@w@host"))
        .isEqualTo("[redacted] [redacted] {\"[redacted]} x://[redacted]@host");
    assertThat(redaction.scrub("token=\"" + "a\\b".repeat(100_000) + "\nnext"))
        .isEqualTo("[redacted]\nnext");
  }

  @Test
  void freeTextLosesWhatLooksLikeASecret() {
    assertThat(
            new Redaction(List.of())
                .scrub("SWMTKN-1-a-b SWMKEY-1-a+/b https://me:pw@host/ o=a,Password=x,b"))
        .isEqualTo("[redacted] [redacted] https://[redacted]@host/ o=a,[redacted],b");
  }
}
