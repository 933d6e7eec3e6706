package dev.skein.system.sim;

import com.google.protobuf.Message;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Counts everything in a state that could grow. It reads the messages by reflection, so that a new
/// kind or list needs no change here.
final class StateCounts {
  private StateCounts() {}

  /// Returns the objects and the bytes of each kind, and the elements of each list and map in them.
  static Map<String, Long> of(ClusterState state) {
    var counts = new TreeMap<String, Long>();
    counts.put("claims", (long) state.claims().size());
    for (var kind : Kinds.ALL) {
      for (var object : state.objects(kind).values()) {
        counts.merge(kind.toString(), 1L, Long::sum);
        counts.merge(kind + " bytes", (long) object.getSerializedSize(), Long::sum);
        addLists(kind.toString(), object, counts);
      }
    }
    return counts;
  }

  private static void addLists(String path, Message message, Map<String, Long> counts) {
    message
        .getAllFields()
        .forEach((field, value) -> {
          var name = path + "." + field.getName();
          var values = value instanceof List<?> list ? list : List.of(value);
          if (field.isRepeated()) {
            counts.merge(name, (long) values.size(), Long::sum);
          }
          for (var each : values) {
            if (each instanceof Message inner) {
              addLists(name, inner, counts);
            }
          }
        });
  }
}
