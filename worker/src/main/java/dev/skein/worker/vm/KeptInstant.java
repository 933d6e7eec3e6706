package dev.skein.worker.vm;

import dev.skein.host.archive.ConfinedTree;
import dev.skein.host.archive.TarPacker;
import dev.skein.host.archive.TarUnpacker;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.OpenFile;
import dev.skein.host.file.PathHandle;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// One instant of a volume with a guest's disks. It has copies of the small files, and these:
///
/// | path in `.disks/` | holds |
/// |---|---|
/// | `diskN.qcow2` | a hard link to a layer, which the guest may still write to |
/// | `snapshot` | the name of the instant's internal snapshot in the layers |
/// | `disk.raw` or `disk.raw.qcow2` | a clone or a copy of a raw disk |
///
/// @param data stands for the volume's `_data`
record KeptInstant(Path data) {
  /// The other files of a volume are copied in the pause, through memory.
  private static final int SMALL_BYTES_MAX = 16 << 20;

  private static final String DISKS = ".disks";
  private static final String SNAPSHOT = "snapshot";

  /// The instant of one volume in a checkpoint's directory.
  static KeptInstant of(Path directory, String volume) {
    return new KeptInstant(directory.resolve(volume).resolve("_data"));
  }

  static boolean isLayer(String file) {
    return file.matches("disk[0-9]{1,2}\\.qcow2");
  }

  void begin(String snapshot) throws IOException {
    Files.createDirectories(data.resolve(DISKS));
    Files.writeString(disk(SNAPSHOT), snapshot);
  }

  Path disk(String file) {
    return data.resolve(DISKS).resolve(file);
  }

  Path copiedDisk() {
    return disk(VmDiskFiles.DATA + ".qcow2");
  }

  /// @param file the disk's name in its volume
  QemuImg.Source source(String file, ImageDisks.@Nullable Base base) throws IOException {
    if (isLayer(file)) {
      var snapshot = Files.readString(disk(SNAPSHOT));
      return new QemuImg.Source(disk(file), DiskHeader.QCOW2, snapshot, base);
    }
    return Files.exists(disk(file))
        ? new QemuImg.Source(disk(file), DiskHeader.RAW, "", null)
        : new QemuImg.Source(copiedDisk(), DiskHeader.QCOW2, "", null);
  }

  /// Makes the volume's files in an empty directory.
  void extract(Path target, QemuImg qemuImg)
      throws IOException, InterruptedException, RuntimeRejection {
    for (var kept : FileTree.list(data.resolve(DISKS))) {
      var name = kept.getFileName().toString();
      if (isLayer(name)) {
        var bytes = DiskHeader.read(kept, "the checkpoint's " + name).bytes();
        qemuImg.extract(kept, source(name, null).snapshot(), bytes, target.resolve(name));
      } else if (name.startsWith(VmDiskFiles.DATA)) {
        var source = source(VmDiskFiles.DATA, null);
        var raw = target.resolve(VmDiskFiles.DATA);
        if (!source.format().equals(DiskHeader.RAW) || !clone(kept, raw)) {
          qemuImg.convert(source, DiskHeader.RAW, raw);
        }
      }
    }
    copySmallFiles(data, List.of(DISKS), target);
  }

  /// Returns false, and leaves no file, if the file system has no reflinks.
  static boolean clone(Path file, Path clone) throws IOException {
    try (var open = new OpenFile(file)) {
      if (open.cloneTo(clone, 0, 0)) {
        return true;
      }
    }
    Files.delete(clone);
    return false;
  }

  /// Returns whether [#copySmallFiles] can copy a volume's files beside these disks.
  static boolean hasOnlySmallFiles(Path volume, List<String> disks) {
    try {
      pack(volume, disks);
      return Files.notExists(volume.resolve(DISKS), LinkOption.NOFOLLOW_LINKS);
    } catch (IOException e) {
      return false;
    }
  }

  static void copySmallFiles(Path from, List<String> omitted, Path to) throws IOException {
    try (var root = PathHandle.open(to)) {
      new TarUnpacker(new ConfinedTree(root), "/", null, true)
          .unpack(new ByteArrayInputStream(pack(from, omitted)));
    }
  }

  private static byte[] pack(Path directory, List<String> omitted) throws IOException {
    var names = new HashSet<>(Set.of("/" + DISKS));
    omitted.forEach(name -> names.add("/" + name));
    var archive = new ByteArrayOutputStream();
    try (var root = PathHandle.open(directory)) {
      TarPacker.pack(new ConfinedTree(root), "/", names, new Bounded(archive));
    }
    return archive.toByteArray();
  }

  private static final class Bounded extends FilterOutputStream {
    private long written;

    Bounded(ByteArrayOutputStream archive) {
      super(archive);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      written += length;
      if (written > SMALL_BYTES_MAX) {
        throw new IOException("a volume has more than 16 MiB of files beside the guest's disks");
      }
      out.write(bytes, offset, length);
    }
  }
}
