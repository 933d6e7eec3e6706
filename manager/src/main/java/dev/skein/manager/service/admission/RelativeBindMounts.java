package dev.skein.manager.service.admission;

import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/// Lets two clients deploy one file in turn. For a relative path, Docker's client binds a path of
/// the nodes and Skein's ships the content. The running service may have data in either place, so
/// it keeps the kind of mount that it has.
public final class RelativeBindMounts {
  private RelativeBindMounts() {}

  /// Returns `given` with the running mounts that correspond to its own, and without the origins of
  /// mounts that are not shipped.
  ///
  /// @param fromDocker whether the client can't ship; one that can means a bind when it sends one
  /// @param warnings gets one for each mount that stays
  public static ServiceSpec kept(
      ServiceSpec running, ServiceSpec given, boolean fromDocker, List<String> warnings) {
    if (given.getShippedFromCount() == 0) {
      return given;
    }
    var kept = given.toBuilder().clearShippedFrom();
    var container = kept.getTaskTemplateBuilder().getContainerSpecBuilder();
    for (var i = 0; i < container.getMountsCount(); i++) {
      var mount = container.getMounts(i);
      var target = mount.getTarget();
      var origin =
          given.getShippedFromMap().entrySet().stream()
              .filter(each -> isSamePath(each.getKey(), target))
              .map(Map.Entry::getValue)
              .findFirst()
              .orElse("");
      if (origin.isEmpty()) {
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
      var result = container.getMounts(i);
      if (isShipped(result) && (!fromDocker || result.getSource().equals(old.getSource()))) {
        kept.putShippedFrom(result.getTarget(), origin);
      }
    }
    return kept.build();
  }

  private static MountSpec mountAt(ServiceSpec spec, String target) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList().stream()
        .filter(mount -> isSamePath(mount.getTarget(), target))
        .findFirst()
        .orElse(MountSpec.getDefaultInstance());
  }

  /// An empty directory is shipped as a volume without a seed.
  private static boolean isShipped(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_IMAGE
        || mount.getType() == MountType.MOUNT_TYPE_VOLUME;
  }

  private static boolean isBind(MountSpec mount, String source) {
    return Mounts.type(mount) == MountType.MOUNT_TYPE_BIND && isSamePath(mount.getSource(), source);
  }

  /// Compares paths, ignoring trailing slashes, which only one of the clients keeps.
  private static boolean isSamePath(String one, String other) {
    return Arrays.equals(one.split("/", 0), other.split("/", 0));
  }
}
