package dev.skein.state;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.SnapshotHeader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayDeque;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/// Fixes the fields and values that messages of the log and the snapshot have at each feature
/// level.
class FeatureSchemaTest {
  /// One line per level since the previous release, with the digest of its fields and values.
  private static final String RECORDED = "features.txt";

  @Test
  void whatIsNewInTheStateHasAFeature() throws IOException {
    var now = new LinkedHashMap<String, String>();
    for (var level = FeatureLevels.OLDEST_PEER; level <= FeatureLevels.PROGRAM; level++) {
      now.put(
          Integer.toString(level),
          digest(elements(level, ChangeSet.getDescriptor(), SnapshotHeader.getDescriptor())));
    }
    assertThat(now)
        .withFailMessage(
            """
            The messages of the log or the snapshot have changed, and managers with an earlier \
            program would not know what is new.
            - Use the last value of `Feature` in options.proto, or add one if that is released.
            - Mark each new field (or kind) with `[(needs) = FEATURE_X]`, each new value of an enum \
            with `[(value_needs) = FEATURE_X]`.
            - What the leader sets by itself it may set only if `FeatureLevels.level` is that high.
            - Update the last line of %s. The line of the previous release stays as it is.
            Now the lines are:
            %s
            """,
            RECORDED, lines(now))
        .isEqualTo(recorded());
  }

  private static Map<String, String> recorded() throws IOException {
    try (var in = FeatureSchemaTest.class.getResourceAsStream(RECORDED)) {
      assertThat(in).as(RECORDED).isNotNull();
      var lines = new LinkedHashMap<String, String>();
      new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .map(line -> line.split(" ", 2))
          .forEach(words -> lines.put(words[0], words[1]));
      return lines;
    }
  }

  private static String lines(Map<String, String> digests) {
    var lines = new StringBuilder();
    digests.forEach((name, digest) -> lines.append(name).append(' ').append(digest).append('\n'));
    return lines.toString();
  }

  /// All fields and values of a message and its nested messages at a level.
  private static SortedSet<String> elements(int level, Descriptor... roots) {
    var elements = new TreeSet<String>();
    var queue = new ArrayDeque<>(List.of(roots));
    while (!queue.isEmpty()) {
      for (var field : queue.remove().getFields()) {
        if (FeatureLevels.needs(field) <= level && elements.add(element(field))) {
          switch (field.getJavaType()) {
            case MESSAGE -> queue.add(field.getMessageType());
            case ENUM ->
                field.getEnumType().getValues().stream()
                    .filter(value -> FeatureLevels.needs(value) <= level)
                    .forEach(value -> elements.add(value.getFullName() + value.getNumber()));
            default -> {}
          }
        }
      }
    }
    return elements;
  }

  private static String element(FieldDescriptor field) {
    var type =
        switch (field.getJavaType()) {
          case MESSAGE -> field.getMessageType().getFullName();
          case ENUM -> field.getEnumType().getFullName();
          default -> field.getType().name();
        };
    return "%s %d %s%s"
        .formatted(
            field.getContainingType().getFullName(),
            field.getNumber(),
            field.isRepeated() ? "repeated " : "",
            type);
  }

  private static String digest(SortedSet<String> elements) {
    try {
      var sha256 = MessageDigest.getInstance("SHA-256");
      sha256.update(String.join("\n", elements).getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(sha256.digest(), 0, 16);
    } catch (NoSuchAlgorithmException missing) {
      throw new IllegalStateException(missing);
    }
  }
}
