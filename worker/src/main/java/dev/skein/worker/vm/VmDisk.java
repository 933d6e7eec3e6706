package dev.skein.worker.vm;

/// A disk of a VM, as the guest sees it.
///
/// @param node the name of its top node in QEMU, which is the same on every node of the cluster
/// @param volume the volume that has its file, or "" if the file ends with the task
/// @param file the file's name, which in a volume is below `_data`
/// @param bytes its size for the guest
/// @param layer whether the file is a qcow2 layer on a disk of the image; other files are raw
public record VmDisk(
    String node, String volume, String file, long bytes, boolean layer, boolean readOnly) {
  /// The node of the flash memory with UEFI's variables.
  static final String VARIABLES = "vars";

  /// The node of cloud-init's disk.
  static final String SEED = "seed";
}
