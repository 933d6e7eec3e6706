package dev.skein.manager.session.exec;

import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.image.ImageName;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;

/// Decides whether a user who may run commands in a task may run an image beside it. Pure.
final class DebugAdmission {
  private DebugAdmission() {}

  static void check(ClusterState state, Principal principal, Task task, String image)
      throws Rejection {
    if (!ImageName.isValid(image)) {
      throw Rejection.invalid("%s is not a valid image name", image);
    }
    var service = state.service(task.getServiceId());
    var kind =
        service == null
            ? RuntimeKind.CONTAINER
            : RuntimeKind.of(service.getSpec().getTaskTemplate());
    if (kind != RuntimeKind.CONTAINER) {
      throw Rejection.precondition(
          "--image works only with containers, not with %s: run the command without it",
          kind.plural());
    }
    if (DeployerRights.limits(principal)) {
      new DeployerRights(principal, state, state).requireImage(ImageName.parse(image));
    }
  }
}
