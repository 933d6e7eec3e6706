package dev.skein.worker.vm;

import dev.skein.common.text.UserText;
import dev.skein.host.file.PathHandle;
import dev.skein.host.libc.Libc;
import dev.skein.model.vm.Vms;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;

/// Finds the disks among an image's files, which are untrusted.
final class ImageDisks {
  private static final int ENTRIES_MAX = 1000;

  private ImageDisks() {}

  /// A disk of an image. Machines only read it.
  record Base(Path file, DiskHeader header) {}

  /// The disk to boot from, and then the others.
  ///
  /// @param layers the image's unpacked layers, the highest first
  static List<Base> find(String image, List<Path> layers) throws IOException, RuntimeRejection {
    var files = new ArrayList<>(files(layers, Vms.BOOT_DIRECTORY));
    if (files.size() != 1) {
      throw new RuntimeRejection(
          "%s is no image of a virtual machine: it has %d files in /%s instead of one disk; make one with \"skein image import\""
              .formatted(image, files.size(), Vms.BOOT_DIRECTORY));
    }
    files.addAll(files(layers, Vms.DISKS_DIRECTORY));
    var bases = new ArrayList<Base>();
    for (var file : files) {
      var name = file.subpath(file.getNameCount() - 2, file.getNameCount());
      var what = "the file /%s of %s".formatted(UserText.oneLine(name.toString()), image);
      if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
        throw new RuntimeRejection(what + " is no regular file");
      }
      bases.add(new Base(file, DiskHeader.read(file, what)));
    }
    return bases;
  }

  /// The entries of a top directory as overlayfs would show them, sorted by name.
  private static List<Path> files(List<Path> layers, String name) throws IOException {
    var found = new TreeMap<String, Path>();
    for (var layer : layers) {
      var directory = layer.resolve(name);
      if (Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
        try (var entries = Files.list(directory)) {
          entries
              .limit(ENTRIES_MAX)
              .forEach(entry -> found.putIfAbsent(entry.getFileName().toString(), entry));
        }
        if (Libc.attempt("lgetxattr", directory, "trusted.overlay.opaque", 0, 0) > 0) {
          break;
        }
      } else if (Files.exists(directory, LinkOption.NOFOLLOW_LINKS)) {
        break;
      }
    }
    var files = new ArrayList<Path>();
    for (var file : found.values()) {
      if (!isWhiteout(file)) {
        files.add(file);
      }
    }
    return files;
  }

  private static boolean isWhiteout(Path file) throws IOException {
    try (var directory = PathHandle.open(Objects.requireNonNull(file.getParent()));
        var entry = directory.child(file.getFileName().toString())) {
      var stat = entry.stat();
      return stat.type() == PathHandle.Type.CHARACTER_DEVICE && stat.device() == 0;
    }
  }
}
