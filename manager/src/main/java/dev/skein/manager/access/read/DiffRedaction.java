package dev.skein.manager.access.read;

import com.google.protobuf.Descriptors.Descriptor;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.StackContent;
import java.util.Set;
import java.util.TreeSet;

/// Hides in spec diffs the values that [Redaction] hides from viewers in specs.
final class DiffRedaction {
  /// The JSON names of the specs' hidden fields.
  private static final Set<String> NAMES = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);

  static {
    collect(StackContent.getDescriptor());
  }

  private DiffRedaction() {}

  private static void collect(Descriptor message) {
    for (var field : message.getFields()) {
      switch (field.getJavaType()) {
        case MESSAGE -> collect(field.getMessageType());
        case STRING, BYTE_STRING -> {
          if (!Redaction.SHOWN_TO_VIEWERS.contains(field.getFullName())) {
            NAMES.add(field.getJsonName());
          }
        }
        default -> {}
      }
    }
  }

  /// A path ends with a field's name, or with the `[key]` of a variable, a label or an option.
  static FieldChange redacted(FieldChange change) {
    var path = change.getPath();
    if (!path.endsWith("]") && !NAMES.contains(path.substring(path.lastIndexOf('.') + 1))) {
      return change;
    }
    var hidden = change.toBuilder();
    if (change.hasBefore()) {
      hidden.setBefore(Redaction.HIDDEN);
    }
    if (change.hasAfter()) {
      hidden.setAfter(Redaction.HIDDEN);
    }
    return hidden.build();
  }
}
