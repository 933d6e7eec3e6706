package dev.skein.manager.vm.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.rpc.Rejection;
import dev.skein.model.image.ImageName;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VmSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.StoredImages;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The rules for a VM's image, which determines its hardware and the base of its kept disk.
public final class VmImageRules {
  private static final Pattern FOR_CLOUD_INIT =
      Pattern.compile("(?i)\\s*+(\\z|#|content-type:|mime-version:)");

  /// The user data of Ignition and Cloudbase-Init.
  private static final Pattern FOR_OTHER_AGENTS = Pattern.compile("(?i)\\s*+([{<]|rem cmd)");

  private VmImageRules() {}

  /// Returns whether user data lacks the beginning by which a guest knows its format.
  public static boolean isUnreadable(String userData) {
    return !FOR_CLOUD_INIT.matcher(userData).lookingAt()
        && !FOR_OTHER_AGENTS.matcher(userData).lookingAt();
  }

  /// Returns the spec with the hardware that its image names, and with its discs' digests. The
  /// record always has the memory, so that the guest gets what the scheduler has reserved.
  public static ServiceSpec filled(ClusterState state, ServiceSpec before, ServiceSpec spec) {
    if (!Vms.isVm(spec.getTaskTemplate())) {
      return spec;
    }
    var labels = before.getTaskTemplate().getVm().getImageLabelsMap();
    if (labels.isEmpty() || !image(before).equals(image(spec))) {
      var hardware = VmSpec.getDefaultInstance();
      try {
        hardware = Vms.ofLabels(labels(state, spec));
      } catch (IllegalArgumentException _) {
        // `check` refuses the image.
      }
      var memory = Vms.filled(hardware, Map.of()).getMemoryBytes();
      labels = Vms.labels(hardware.toBuilder().setMemoryBytes(memory).build());
    }
    var filled = spec.toBuilder();
    filled.getTaskTemplateBuilder().getVmBuilder().clearImageLabels().putAllImageLabels(labels);
    DiscRules.pin(state, filled.getTaskTemplateBuilder());
    return filled.build();
  }

  /// Checks a new or changed service.
  public static void check(
      ClusterState state, ServiceSpec before, ServiceSpec spec, List<String> warnings)
      throws Rejection {
    var task = spec.getTaskTemplate();
    if (FOR_OTHER_AGENTS.matcher(task.getVm().getUserData()).lookingAt()) {
      warnings.add("cloud-init ignores the user data: begin it with #cloud-config or #!");
    }
    checkKept(before, spec);
    DefaultDiskRules.check(state, before, spec);
    if (image(before).equals(image(spec))) {
      return;
    }
    var labels = labels(state, spec);
    if (RuntimeKind.of(task) == RuntimeKind.CONTAINER
        && labels.keySet().stream().anyMatch(name -> name.startsWith(Vms.LABEL))) {
      throw invalid(
          "the image %s holds a virtual machine: run it with --vm, or with x-skein.vm in a Compose"
              + " file",
          image(spec).replaceFirst("@.*", ""));
    }
    if (!Vms.isVm(task)) {
      return;
    }
    Rejection.validate(() -> Vms.ofLabels(labels));
    if (task.getVm().getMemoryBytes() == 0 && stored(state, spec) == null) {
      warnings.add(
          "the guest gets %d MiB, because only the cluster's own images can name their memory: set it with --memory"
              .formatted(Vms.hardware(task).getMemoryBytes() >> 20));
    }
  }

  private static void checkKept(ServiceSpec before, ServiceSpec spec) throws Rejection {
    var kept = keptVolume(before);
    if (!kept.isEmpty() && kept.equals(keptVolume(spec)) && !isSame(image(before), image(spec))) {
      throw invalid(
          "service %s can't change its image: the volume %s holds only the guest's changes to %s."
              + " Upgrade inside the guest, or begin anew from the new image with another volume"
              + " (--keep-disk) or with none (--keep-disk-rm)",
          spec.getName(), kept, image(before));
    }
  }

  /// The digests decide if both names have one. Otherwise the node compares the disks.
  static boolean isSame(String one, String other) {
    var a = ImageName.parse(one);
    var b = ImageName.parse(other);
    return (a.digest().isEmpty() || b.digest().isEmpty())
        ? ImageName.parse(one.replaceFirst("@.*", ""))
            .equals(ImageName.parse(other.replaceFirst("@.*", "")))
        : a.digest().equals(b.digest());
  }

  private static String keptVolume(ServiceSpec spec) {
    return Vms.keptVolume(spec.getTaskTemplate().getContainerSpec());
  }

  private static Map<String, String> labels(ClusterState state, ServiceSpec spec) {
    var image = stored(state, spec);
    return image == null ? Map.of() : image.getLabelsMap();
  }

  private static @Nullable Image stored(ClusterState state, ServiceSpec spec) {
    var name = image(spec);
    return ImageName.isValid(name) ? StoredImages.find(state, ImageName.parse(name)) : null;
  }

  private static String image(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getImage();
  }
}
