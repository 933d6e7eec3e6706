package dev.skein.api.json;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Duration;
import com.google.protobuf.Message;
import dev.skein.proto.v1.Options;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/// Names the fields in which two specs differ, by their paths in JSON. Shows the values of numbers,
/// switches and choices, and of images; other text may be secret. Pure.
public final class ChangedSpecFields {
  private final List<String> changes = new ArrayList<>();
  private final boolean keepsOwn;

  private ChangedSpecFields(boolean keepsOwn) {
    this.keepsOwn = keepsOwn;
  }

  /// For example `Mode.Replicated.Replicas=3` and `TaskTemplate.ContainerSpec.Env`.
  ///
  /// @param keepsOwn whether Skein's own fields keep their values where `after` leaves them out
  public static <M extends Message> List<String> between(M before, M after, boolean keepsOwn) {
    var found = new ChangedSpecFields(keepsOwn);
    found.compare("", before, after);
    return found.changes;
  }

  private void compare(String prefix, Message before, Message after) {
    for (var shape : MessageShape.of(after.getDescriptorForType()).fields()) {
      var field = shape.descriptor();
      var was = before.getField(field);
      var is = after.getField(field);
      var same =
          field.isMapField()
              ? Set.copyOf((List<?>) was).equals(Set.copyOf((List<?>) is))
              : was.equals(is);
      if (same || isKept(field, after)) {
        continue;
      }
      var path = prefix + shape.name();
      if (is instanceof Message inner && !(is instanceof Duration)) {
        compare(path + ".", (Message) was, inner);
      } else if (is instanceof EnumValueDescriptor choice) {
        changes.add(
            path + "=" + Objects.toString(MessageShape.of(choice.getType()).text(choice), ""));
      } else {
        var shown = is instanceof Number || is instanceof Boolean || shape.name().equals("Image");
        changes.add(shown ? path + "=" + is : path);
      }
    }
  }

  private boolean isKept(FieldDescriptor field, Message after) {
    return keepsOwn
        && field.getOptions().getExtension(Options.beyondDocker)
        && !after.getAllFields().containsKey(field);
  }
}
