package dev.skein.manager.admission;

import dev.skein.model.Mounts;
import dev.skein.model.TaskImages;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;

/// Lets two clients deploy one file in turn. For a relative path, Docker's client binds a path of
/// the nodes and Skein's ships the content. The running service may have data in either place, so
/// it keeps the kind of mount that it has.
final class ShippedMounts {
  private ShippedMounts() {}

  /// `given` with the running mounts that stand for its own, and without the origins of mounts that
  /// are not shipped.
  ///
  /// @param fromDocker whether the client can't ship; one that can means a bind when it sends one
  /// @param warnings gets one for each mount that stays
  static ServiceSpec kept(
      ServiceSpec running, ServiceSpec given, boolean fromDocker, List<String> warnings) {
    if (given.getShippedFromCount() == 0) {
      return given;
    }
    var kept = given.toBuilder().clearShippedFrom();
    var container = kept.getTaskTemplateBuilder().getContainerSpecBuilder();
    for (var i = 0; i < container.getMountsCount(); i++) {
      var mount = container.getMounts(i);
      var target = mount.getTarget();
      var origin = given.getShippedFromMap().get(target);
      if (origin == null) {
        continue;
      }
      var old = mountAt(running, target);
      if (isShipped(mount) && isBind(old, origin)) {
        container.setMounts(i, old.toBuilder().setReadOnly(mount.getReadOnly()));
        warnings.add(
            "%s stays a bind of the nodes' %s, which may hold data. To ship it instead, run \"skein service update --mount-rm %s %s\" and deploy again"
                .formatted(target, origin, target, given.getName()));
      } else if (fromDocker && isShipped(old) && isBind(mount, origin)) {
        container.setMounts(i, old.toBuilder().setReadOnly(mount.getReadOnly()));
        warnings.add(
            "%s keeps the content that was shipped from %s, and is no bind of the nodes. \"skein stack deploy\" ships changes"
                .formatted(target, origin));
      }
      if (isShipped(container.getMounts(i))) {
        kept.putShippedFrom(target, origin);
      }
    }
    return kept.build();
  }

  private static MountSpec mountAt(ServiceSpec spec, String target) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
        .filter(mount -> mount.getTarget().equals(target))
        .findFirst()
        .orElse(MountSpec.getDefaultInstance());
  }

  private static boolean isShipped(MountSpec mount) {
    return !TaskImages.of(mount).isEmpty();
  }

  private static boolean isBind(MountSpec mount, String source) {
    return Mounts.type(mount) == MountType.MOUNT_TYPE_BIND
        && !source.isEmpty()
        && mount.getSource().equals(source);
  }
}
