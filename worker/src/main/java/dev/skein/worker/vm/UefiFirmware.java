package dev.skein.worker.vm;

import com.google.gson.Gson;
import com.google.gson.annotations.SerializedName;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One build of UEFI on this node.
///
/// @param code the read-only part
/// @param template the variables with which a new VM begins
/// @param machines the machine types that it boots; `*` stands for any text
record UefiFirmware(Image code, Image template, List<String> machines) {
  private static final Logger LOG = LoggerFactory.getLogger(UefiFirmware.class);

  /// It comes first, because the VMs of earlier versions have it.
  private static final UefiFirmware DEBIAN =
      new UefiFirmware(
          new Image("/usr/share/OVMF/OVMF_CODE_4M.fd", DiskHeader.RAW),
          new Image("/usr/share/OVMF/OVMF_VARS_4M.fd", DiskHeader.RAW),
          List.of("*"));

  /// @param format `raw` or `qcow2`
  record Image(String filename, String format) {
    Path file() {
      return Path.of(filename);
    }

    private boolean isUsable() {
      return (format.equals(DiskHeader.RAW) || format.equals(DiskHeader.QCOW2))
          && Files.exists(file());
    }
  }

  // The parts of a descriptor, by QEMU's docs/interop/firmware.json.
  private record Descriptor(
      @SerializedName("interface-types") List<String> interfaces,
      Mapping mapping,
      List<Target> targets,
      List<String> features) {}

  private record Mapping(Image executable, @SerializedName("nvram-template") Image template) {}

  private record Target(String architecture, List<String> machines) {}

  /// Returns the node's builds, the preferred one first.
  ///
  /// @param secure whether to return the builds that enforce Secure Boot, or the others
  static List<UefiFirmware> installed(boolean secure) throws IOException {
    var all = described(secure, Path.of("/usr/share/qemu/firmware"), Path.of("/etc/qemu/firmware"));
    if (!secure && DEBIAN.isUsable()) {
      all.addFirst(DEBIAN);
    }
    return all;
  }

  /// Reads descriptors in the order of their names. A later directory's file hides an earlier
  /// one's.
  static List<UefiFirmware> described(boolean secure, Path... directories) throws IOException {
    var files = new TreeMap<String, Path>();
    for (var directory : directories) {
      FileTree.list(directory).forEach(file -> files.put(file.getFileName().toString(), file));
    }
    var all = new ArrayList<UefiFirmware>();
    for (var file : files.values()) {
      try {
        var descriptor = new Gson().fromJson(Files.readString(file), Descriptor.class);
        if (file.toString().endsWith(".json") && isUefi(descriptor, secure)) {
          descriptor.targets.stream()
              .filter(target -> target.architecture.equals("x86_64"))
              .map(target -> of(descriptor.mapping, target))
              .filter(UefiFirmware::isUsable)
              .forEach(all::add);
        }
      } catch (IOException | RuntimeException e) {
        // An empty file hides another, and firmware of other kinds has no template.
        LOG.debug("{} describes no usable firmware: {}", file, e.toString());
      }
    }
    return all;
  }

  /// A build with Secure Boot but without keys would start any loader.
  private static boolean isUefi(Descriptor descriptor, boolean secure) {
    return descriptor.interfaces.contains("uefi")
        && descriptor.features.contains("requires-smm") == secure
        && descriptor.features.contains("enrolled-keys") == secure;
  }

  private static UefiFirmware of(Mapping mapping, Target target) {
    return new UefiFirmware(mapping.executable, mapping.template, List.copyOf(target.machines));
  }

  private boolean isUsable() {
    return code.isUsable()
        && template.isUsable()
        && (template.format.equals(DiskHeader.RAW) || Programs.find("qemu-img").isPresent());
  }

  /// Chooses the build for a VM. Builds of different sizes can't read each other's variables.
  ///
  /// @param variableBytes the size of the variables that the VM has already, or 0
  static UefiFirmware choose(List<UefiFirmware> builds, String machineType, long variableBytes)
      throws IOException, RuntimeRejection {
    for (var build : builds) {
      var template = DiskHeader.read(build.template.file(), build.template.filename);
      if ((variableBytes == 0 || variableBytes == template.bytes()) && build.boots(machineType)) {
        return build;
      }
    }
    throw new RuntimeRejection(
        "this node has no UEFI firmware for the machine type %s%s: run the machine on another node"
            .formatted(
                machineType,
                variableBytes == 0 ? "" : " and its " + variableBytes + " bytes of variables"));
  }

  private boolean boots(String machineType) {
    var type = Path.of(machineType);
    return machines.stream()
        .anyMatch(glob -> type.getFileSystem().getPathMatcher("glob:" + glob).matches(type));
  }

  /// Writes the template's variables in the raw format, which every node can use.
  void writeVariables(Path file) throws IOException {
    if (template.format.equals(DiskHeader.RAW)) {
      Files.write(file, Files.readAllBytes(template.file()));
    } else {
      Programs.output("qemu-img", "convert", "-Oraw", template.filename, file.toString());
    }
  }
}
