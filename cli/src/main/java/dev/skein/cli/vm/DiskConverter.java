package dev.skein.cli.vm;

import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.image.BuildProgress;
import dev.skein.cli.image.BuilderProgram;
import dev.skein.host.file.BlobStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/// Makes qcow2 files with qemu-img, which never guesses a format and never sees a path that a disk
/// names.
final class DiskConverter {
  private static final long VIRTUAL_BYTES_MAX = 4L << 40;
  private static final String OPTIONS = "compat=1.1,cluster_size=65536";
  private static final Pattern PERCENT = Pattern.compile("\\(([0-9]+\\.[0-9]+)/100%\\)");

  private final ImportWorkspace scratch;
  private final BuildProgress activity;
  private final BuilderProgram qemuImg;

  DiskConverter(ImportWorkspace scratch, BuildProgress activity) throws IOException {
    this.scratch = scratch;
    this.activity = activity;
    qemuImg = scratch.tool("qemu-img", "qemu-utils");
  }

  Path convert(FileSlice disk, DiskFormat format, OvfPackage folder) throws IOException {
    String source;
    try {
      format.check(disk);
      if (format == DiskFormat.VMDK && disk.read(DiskFormat.SECTOR, 1)[0] == 0) {
        throw disk.refusal("it is one extent of a disk: import the descriptor that names it");
      }
      source =
          source(format == DiskFormat.VMDK_DESCRIPTOR ? rewritten(disk, folder) : disk, format);
    } catch (IllegalArgumentException e) {
      throw disk.refusal(String.valueOf(e.getMessage()));
    }
    var task = "reading " + disk.name();
    var size = number(task, "virtual-size", "info", "-f", format.driver, source);
    requireSize(disk.name(), size);
    activity.say(
        "%s: converting %s of %s"
            .formatted(
                disk.name(),
                HumanUnits.bytes(size),
                format == DiskFormat.VHD ? "vhd" : format.driver));
    if (format == DiskFormat.QCOW2 || format.driver.equals("vmdk")) {
      check(disk, format, source);
    }
    if (format == DiskFormat.QCOW2 && ByteBuffer.wrap(disk.read(60, 4)).getInt() > 0) {
      activity.warn("the snapshots in " + disk.name() + " are left out");
    }
    var needed = number(task, "required", "measure", "-f", format.driver, "-O", "qcow2", source);
    if (needed >= BlobStore.UPLOAD_BYTES_MAX) {
      throw disk.refusal(
          "it has more than " + HumanUnits.bytes(BlobStore.UPLOAD_BYTES_MAX) + " of data");
    }
    scratch.requireRoom(needed);
    var target = scratch.file();
    var errors = new ArrayList<String>();
    try {
      qemuImg.run(
          task,
          List.of(
              "convert",
              "-p",
              "-f",
              format.driver,
              "-O",
              "qcow2",
              "-o",
              OPTIONS,
              source,
              target.toString()),
          line -> {
            var percent = PERCENT.matcher(line);
            if (percent.find()) {
              var done = (long) (Double.parseDouble(percent.group(1)) / 100 * (double) needed);
              activity.progress(disk.name() + ": converting", done, needed);
            } else {
              errors.add(line);
            }
          });
    } catch (FailureException e) {
      // The exception's message is mostly progress.
      throw errors.isEmpty() ? e : disk.refusal(errors.getLast());
    }
    return target;
  }

  /// The conversion would take data beyond the end of a file for zeros.
  private void check(FileSlice disk, DiskFormat format, String source) throws IOException {
    var errors = new ArrayList<String>();
    try {
      qemuImg.run(
          "checking " + disk.name(),
          List.of("check", "-f", format.driver, source),
          line -> {
            if (errors.isEmpty() && line.matches("ERROR.*|qemu-img:.*")) {
              errors.add(line);
            }
          });
    } catch (FailureException _) {
      // Leaked clusters fail the check too, but lose nothing.
      if (!errors.isEmpty()) {
        throw disk.refusal("it is damaged or cut off (%.300s)".formatted(errors.getFirst()));
      }
    }
  }

  /// A descriptor of our own, so that qemu-img can't read the user's differently.
  private FileSlice rewritten(FileSlice descriptor, OvfPackage folder) throws IOException {
    var text =
        new StringBuilder("version=1\nCID=1\nparentCID=ffffffff\ncreateType=\"monolithicFlat\"\n");
    for (var extent : DescriptorParser.extents(descriptor.document())) {
      var file = folder.verified(extent.path());
      if (extent.isSparse()) {
        DiskFormat.VMDK.check(file);
      } else if ((extent.offset() + extent.sectors()) * DiskFormat.SECTOR > file.size()) {
        throw file.refusal(DiskFormat.CUT_OFF);
      }
      var name = scratch.named(file).getFileName();
      text.append(
          extent.isSparse()
              ? "RW %d SPARSE \"%s\"\n".formatted(extent.sectors(), name)
              : "RW %d FLAT \"%s\" %d\n".formatted(extent.sectors(), name, extent.offset()));
    }
    return FileSlice.of(descriptor.name(), Files.writeString(scratch.file(), text));
  }

  /// QEMU's name for a disk, which it reads in place even within an archive.
  private static String source(FileSlice disk, DiskFormat format) {
    var file = new JsonObject();
    file.addProperty("driver", "file");
    file.addProperty("filename", disk.file().toAbsolutePath().toString());
    var options = new JsonObject();
    options.add("file", file);
    if (disk.offset() > 0) {
      var window = options;
      window.addProperty("driver", "raw");
      window.addProperty("offset", disk.offset());
      window.addProperty("size", Math.ceilDiv(disk.size(), DiskFormat.SECTOR) * DiskFormat.SECTOR);
      options = new JsonObject();
      options.add("file", window);
    }
    if (format == DiskFormat.VHD) {
      // By its geometry, the disk may lose its last sectors.
      options.addProperty("force_size_calc", "current_size");
    } else if (format == DiskFormat.QCOW2 || format == DiskFormat.VMDK) {
      options.add("backing", JsonNull.INSTANCE);
    }
    return "json:" + options;
  }

  /// A field of the answer itself. Those of the objects in it are indented further.
  private long number(String task, String field, String... command) throws IOException {
    var arguments = new ArrayList<>(List.of(command));
    arguments.add(1, "--output=json");
    var pattern = Pattern.compile(" {4}\"" + field + "\": ([0-9]{1,18}),?");
    var value = new long[] {Long.MAX_VALUE};
    qemuImg.run(
        task,
        arguments,
        line -> {
          var match = pattern.matcher(line);
          value[0] = match.matches() ? Long.parseLong(match.group(1)) : value[0];
        });
    return value[0];
  }

  Path empty(long size) throws IOException {
    requireSize("an empty disk", size);
    var target = scratch.file();
    qemuImg.run(
        "creating a disk",
        List.of("create", "-f", "qcow2", "-o", OPTIONS, target.toString(), Long.toString(size)),
        _ -> {});
    return target;
  }

  private static void requireSize(String name, long size) throws FailureException {
    if (size == 0 || size > VIRTUAL_BYTES_MAX) {
      throw new FailureException(
          "cannot import %s: its size is %s, and a disk may have up to %s"
              .formatted(name, HumanUnits.bytes(size), HumanUnits.bytes(VIRTUAL_BYTES_MAX)));
    }
  }

  /// The first bytes that a guest reads from a converted disk.
  byte[] head(Path converted) throws IOException {
    var head = scratch.file();
    var dd = new ArrayList<>(List.of("dd", "-f", "qcow2", "-O", "raw"));
    dd.addAll(List.of("bs=" + DiskFormat.HEAD_BYTES, "count=1", "if=" + converted, "of=" + head));
    qemuImg.run("reading the partition table", dd, _ -> {});
    return FileSlice.of("", head).read(0, DiskFormat.HEAD_BYTES);
  }
}
