package dev.skein.worker.vm;

import dev.skein.host.cgroup.CgroupFeature;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmSupport;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// The hardware for which a node needs packages besides QEMU. Nothing is cached, so a package
/// counts as soon as it is installed.
final class VmFeatures {
  private static final String OVMF = "install the package ovmf";
  private static final String SWTPM = "install the package swtpm";

  private VmFeatures() {}

  /// Returns the node's capabilities.
  static List<CgroupFeature> of(VmSupport node) throws IOException {
    var features = new ArrayList<CgroupFeature>();
    if (!node.getUefi()) {
      features.add(feature("UEFI", false, OVMF));
    }
    features.add(feature(Vms.SECURE_BOOT, !UefiFirmware.installed(true).isEmpty(), OVMF));
    features.add(feature(Vms.TPM, Swtpm.isInstalled(), SWTPM));
    return features;
  }

  private static CgroupFeature feature(String name, boolean available, String repair) {
    return new CgroupFeature(name, available, available ? "" : repair);
  }

  /// Rejects a TPM or Secure Boot that the node lacks. The scheduler does not know what the labels
  /// of a registry's image ask for.
  static void require(VmSpec hardware) throws IOException, RuntimeRejection {
    if (hardware.getTpm() && !Swtpm.isInstalled()) {
      throw new RuntimeRejection("this node offers no TPM: " + SWTPM);
    }
    if (hardware.getSecureBoot() && UefiFirmware.installed(true).isEmpty()) {
      throw new RuntimeRejection("this node has no firmware with Secure Boot: " + OVMF);
    }
  }
}
