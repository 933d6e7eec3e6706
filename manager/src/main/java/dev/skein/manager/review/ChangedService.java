package dev.skein.manager.review;

import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A service that a change creates, updates or begins to remove.
///
/// @param was the service that had its name before, which a deployment may have replaced
record ChangedService(@Nullable Service was, Service is) {
  static List<ChangedService> between(ClusterState before, ClusterState after) {
    var changed = new ArrayList<ChangedService>();
    for (var service : after.services().values()) {
      var same = before.service(service.getId());
      if (!service.equals(same)) {
        var was = same != null ? same : before.serviceByName(service.getSpec().getName());
        changed.add(new ChangedService(was, service));
      }
    }
    return changed;
  }
}
