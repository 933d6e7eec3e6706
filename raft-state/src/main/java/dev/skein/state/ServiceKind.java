package dev.skein.state;

import dev.skein.proto.v1.Service;
import org.jspecify.annotations.Nullable;

/// A service being removed gives up its name, and stays until its last task is gone.
final class ServiceKind extends Kind<Service> {
  ServiceKind() {
    super(Service.getDefaultInstance(), Limits.SERVICES);
  }

  @Override
  public @Nullable String name(Service service) {
    return service.getPendingDelete() ? null : service.getSpec().getName();
  }

  @Override
  @Nullable String refusal(@Nullable Service before, @Nullable Service after, StateEditor editor) {
    var dangling = after == null ? null : ConfigKind.dangling(before, after, editor);
    if (before == null || dangling != null) {
      return dangling;
    }
    var id = before.getId();
    if (after == null) {
      var tasks = editor.taskCountOfService(id);
      return tasks == 0 ? null : "service %s still has %d tasks".formatted(id, tasks);
    }
    return before.getPendingDelete() && !after.getPendingDelete()
        ? "service " + id + " is being removed"
        : null;
  }
}
