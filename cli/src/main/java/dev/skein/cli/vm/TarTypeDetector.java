package dev.skein.cli.vm;

import dev.skein.host.oci.SpoolFile;
import dev.skein.host.oci.TarEntries;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Detects by the names in a tar archive whether it is an OVA, an export of LXC or Incus, or a
/// plain root file system.
final class TarTypeDetector {
  private static final int MEMBERS_MAX = 10_000;
  private static final String BACKUP = "backup/container/rootfs/";
  private static final Set<String> BESIDE_ROOTFS =
      Set.of("", ".", "rootfs", "metadata.yaml", "templates", "config", "backup", "rootfs.img");
  private static final Set<String> MARKS =
      Set.of(
          "ova.xml",
          "metadata.yaml",
          "config",
          "rootfs",
          "rootfs.img",
          "backup/index.yaml",
          "backup/container/rootfs",
          "etc/vzdump/pct.conf",
          "etc/vzdump/vps.conf");

  private final FileSlice archive;
  private final Map<String, FileSlice> members = new HashMap<>();
  private final Set<String> marks = new HashSet<>();
  private final Set<String> directories = new HashSet<>();
  private boolean hasOtherFiles;
  private long count;

  TarTypeDetector(FileSlice archive) throws IOException {
    this.archive = archive;
    try (var tar = SpoolFile.inPlace(archive.file())) {
      var entries = new TarEntries(tar, Integer.MAX_VALUE);
      for (TarEntries.Entry entry; (entry = entries.next()) != null; count++) {
        var name = entry.name();
        MARKS.stream()
            .filter(mark -> name.equals(mark) || name.startsWith(mark + "/"))
            .forEach(marks::add);
        hasOtherFiles |= !BESIDE_ROOTFS.contains(name.split("/", 2)[0]);
        var base = name.substring(name.lastIndexOf('/') + 1);
        // macOS adds a file `._NAME` for each file.
        if (count < MEMBERS_MAX
            && name.length() < 512
            && !base.isEmpty()
            && !base.startsWith("._")) {
          directories.add(name.substring(0, name.length() - base.length()));
          if (entry.isPlain()) {
            members.put(base, new FileSlice(base, archive.file(), entry.offset(), entry.size()));
          }
        }
      }
    }
    if (marks.contains("ova.xml")
        && directories.stream().anyMatch(name -> name.startsWith("Ref:"))) {
      throw archive.refusal("it is an XVA: export the machine as an OVA, or its disk as a vhd");
    }
    var isBackup =
        marks.contains("backup/index.yaml") && !marks.contains("backup/container/rootfs");
    if (!hasOtherFiles && (isBackup || marks.containsAll(List.of("metadata.yaml", "rootfs.img")))) {
      throw archive.refusal(
          "it is an export of Incus or LXD without a container's files: export without"
              + " --optimized-storage, or unpack it and import the machine's disk");
    }
  }

  /// The descriptor, if this is an OVA: one directory with an OVF.
  @Nullable FileSlice descriptor() throws IOException {
    var found =
        members.values().stream().filter(file -> file.name().matches("(?i).*\\.ovf")).toList();
    if (found.isEmpty()
        || directories.stream().filter(name -> !name.matches("/|.*\\.\\./")).count() > 1) {
      return null;
    }
    if (found.size() > 1 || count > MEMBERS_MAX) {
      throw archive.refusal("an OVA may have one OVF and " + MEMBERS_MAX + " entries");
    }
    if (directories.stream().anyMatch(name -> name.matches("/.*|(.*/)?\\.\\./.*"))) {
      throw archive.refusal("it has a path that leads out of it");
    }
    return found.getFirst();
  }

  Map<String, FileSlice> members() {
    return members;
  }

  /// The directory that has the root file system; "" for the whole archive.
  String root() {
    if (!hasOtherFiles && marks.contains("backup/container/rootfs")) {
      return BACKUP;
    }
    var isDescribed = marks.contains("metadata.yaml") || marks.contains("config");
    return marks.contains("rootfs") && isDescribed && !hasOtherFiles ? "rootfs/" : "";
  }

  boolean isLxc() {
    return !root().isEmpty() || marks.stream().anyMatch(mark -> mark.startsWith("etc/vzdump"));
  }
}
