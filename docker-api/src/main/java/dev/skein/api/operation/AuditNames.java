package dev.skein.api.operation;

import com.google.protobuf.Message;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Finds the objects that a request refers to, and the names by which people search for them.
record AuditNames(ClusterState state) {
  /// The length of the IDs that listings show. A shorter text is more likely a name.
  private static final int SHORT_ID_CHARS = 12;

  /// Returns the object with this ID, name or short ID, or null.
  <M extends Message> @Nullable M find(Kind<M> kind, String ref) {
    var object = state.objects(kind).get(ref);
    if (object == null) {
      object = state.byName(kind, ref);
    }
    // A token has no name, so any start of its ID identifies it.
    var prefixChars = kind.equals(Kinds.TOKEN) ? 1 : SHORT_ID_CHARS;
    if (object != null || ref.length() < prefixChars) {
      return object;
    }
    var matches = state.objects(kind).valuesWithPrefix(ref);
    return matches.size() == 1 ? matches.iterator().next() : null;
  }

  /// Returns an object's name. A token is named after its user, and a job after its volumes.
  <M extends Message> String nameOf(Kind<M> kind, M object) {
    return switch (object) {
      case Node node -> node.getDescription().getHostname();
      case Token token -> token.getUser();
      case VolumeJob job -> String.join(",", job.getVolumesList());
      case Task task ->
          name(Kinds.SERVICE, task.getServiceId())
              + "."
              + (task.getSlot() == 0 ? name(Kinds.NODE, task.getNodeId()) : task.getSlot());
      default -> Objects.requireNonNullElse(kind.name(object), "");
    };
  }

  /// Returns the name of the object that `ref` refers to, or else `ref`.
  <M extends Message> String name(Kind<M> kind, String ref) {
    var object = ref.isEmpty() ? null : find(kind, ref);
    return object == null ? ref : nameOf(kind, object);
  }

  /// Returns the distinct names of several objects, separated by commas.
  String names(Kind<?> kind, List<String> refs) {
    return refs.stream()
        .filter(ref -> !ref.isEmpty())
        .map(ref -> name(kind, ref))
        .distinct()
        .collect(Collectors.joining(","));
  }
}
