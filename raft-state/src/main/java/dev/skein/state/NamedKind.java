package dev.skein.state;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.MapEntry;
import com.google.protobuf.Message;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A kind whose `spec` has a `name` and `labels`. If its message has `pending_delete`, an object
/// that is being removed gives up its name.
final class NamedKind<M extends Message> extends Kind<M> {
  private final FieldDescriptor spec;
  private final FieldDescriptor name;
  private final FieldDescriptor labels;
  private final @Nullable FieldDescriptor pendingDelete;

  NamedKind(M none, int limit) {
    super(none, limit);
    spec = field(none.getDescriptorForType(), "spec");
    name = field(spec.getMessageType(), "name");
    labels = field(spec.getMessageType(), "labels");
    pendingDelete = none.getDescriptorForType().findFieldByName("pending_delete");
  }

  @Override
  public @Nullable String name(M object) {
    var isLeaving = pendingDelete != null && (boolean) object.getField(pendingDelete);
    return isLeaving ? null : (String) ((Message) object.getField(spec)).getField(name);
  }

  @Override
  public Map<String, String> labels(M object) {
    var all = new LinkedHashMap<String, String>();
    for (var each : (List<?>) ((Message) object.getField(spec)).getField(labels)) {
      var entry = (MapEntry<?, ?>) each;
      all.put((String) entry.getKey(), (String) entry.getValue());
    }
    return all;
  }
}
