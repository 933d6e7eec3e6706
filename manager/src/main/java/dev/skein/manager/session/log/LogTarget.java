package dev.skein.manager.session.log;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds the service or task of a logs request: by id, service name or unique id prefix.
final class LogTarget {

  private LogTarget() {}

  static @Nullable Service service(ReadScope scope, LogsRequest asked) {
    var state = scope.state();
    var ref = asked.getRef();
    if (asked.getKind() == ObjectKind.OBJECT_KIND_TASK || ref.isEmpty()) {
      return null;
    }
    var byId = state.service(ref);
    if (scope.sees(byId)) {
      return byId;
    }
    var byName = state.serviceByName(ref);
    return scope.sees(byName)
        ? byName
        : only(state.services().valuesWithPrefix(ref).stream().filter(scope::sees));
  }

  static @Nullable Task task(ReadScope scope, LogsRequest asked) {
    var ref = asked.getRef();
    if (asked.getKind() == ObjectKind.OBJECT_KIND_SERVICE || ref.isEmpty()) {
      return null;
    }
    var byId = scope.state().task(ref);
    return byId != null && scope.sees(byId)
        ? byId
        : only(scope.state().tasks().valuesWithPrefix(ref).stream().filter(scope::sees));
  }

  private static <T> @Nullable T only(Stream<T> found) {
    var first = found.limit(2).toList();
    return first.size() == 1 ? first.getFirst() : null;
  }
}
