package dev.skein.cli.image;

import com.google.gson.JsonObject;
import dev.skein.cli.framework.FailureException;
import dev.skein.host.oci.ArchiveWriter;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.PackedImage;
import dev.skein.host.oci.Spool;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// The files of a shipment. The same content gives the same image on any machine, so its layer is
/// not compressed.
final class ShipmentFiles {
  private static final long BYTES_MAX = 100L << 20;
  private static final int FILES_MAX = 50_000;
  private static final char REPLACEMENT = 0xFFFD;

  private final Path source;
  private final List<SourceFile> files = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private long bytes;

  /// Lists the files without reading them.
  ShipmentFiles(Shipment shipment) throws IOException {
    source = shipment.source();
    var real = source.toRealPath();
    var top = SourceFile.of(real, Files.isDirectory(real) ? SourceFile.ROOT : Shipment.FILE);
    if (!top.isDirectory() && !top.isRegular()) {
      throw new FailureException("cannot ship " + source + ": it is no file or directory");
    }
    add(top);
  }

  private void add(SourceFile file) throws IOException {
    if (file.baseName().equals(".git")) {
      // Git changes it at every command, and each change would replace the tasks.
      warnings.add(file.path() + " is not shipped");
      return;
    }
    if (!file.isDirectory() && !file.isRegular() && !file.isLink()) {
      warnings.add(file.path() + " is not shipped: it is a socket, a pipe or a device");
      return;
    }
    if (file.name().indexOf(REPLACEMENT) >= 0 || file.baseName().startsWith(".wh.")) {
      throw new FailureException(
          "cannot ship %s: a name in an image must be UTF-8, and can't begin with .wh."
              .formatted(file.path()));
    }
    if (file.baseName().equals(".env") && file.isRegular()) {
      warnings.add(file.path() + " is shipped unencrypted: keep passwords in secrets");
    }
    files.add(file);
    bytes += file.isRegular() ? file.size() : 0;
    if (bytes > BYTES_MAX || files.size() > FILES_MAX) {
      throw new FailureException(
          ("cannot ship %s: it has more than %s. Copy it into the service's image with a"
                  + " Dockerfile, or use a named volume or an absolute path on the nodes")
              .formatted(
                  source, bytes > BYTES_MAX ? (BYTES_MAX >> 20) + " MiB" : FILES_MAX + " files"));
    }
    if (file.isDirectory()) {
      for (var child : file.children()) {
        add(child);
      }
    }
  }

  List<String> warnings() {
    return warnings;
  }

  String inputs(UserCache cache) throws IOException {
    var inputs = new Inputs(cache);
    inputs.add("shipment", List.of());
    inputs.addFiles("shipment\n" + source, files);
    return inputs.digest();
  }

  /// Reads the files once, so that the digest is that of the bytes which are uploaded.
  Spool pack(Path scratch) throws IOException {
    var _ = NativeCrypto.useFor(bytes);
    return Spool.written(this::write, scratch);
  }

  static PackedImage image(Spool packed) throws IOException {
    var config = new JsonObject();
    config.add("config", new JsonObject());
    var layer = Blob.hashed(Blob.LAYER, packed.content());
    return PackedImage.of(List.of(PackedImage.Manifest.ofLayers(config, List.of(layer))));
  }

  private void write(OutputStream out) throws IOException {
    var tar = new ArchiveWriter(out);
    for (var file : files) {
      if (file.isDirectory()) {
        tar.directory(file.name(), mode(file));
      } else if (file.isLink()) {
        tar.link(file.name(), file.linkTarget());
      } else {
        try {
          tar.file(file.name(), mode(file), file.size(), () -> Files.newInputStream(file.path()));
        } catch (IOException e) {
          if (e instanceof FileSystemException || Files.size(file.path()) == file.size()) {
            throw e;
          }
          throw new FailureException(file.path() + " changed while it was read: try again");
        }
      }
    }
    tar.finish();
  }

  /// The files belong to root, and the container's user is unknown: everybody may read and run what
  /// the developer may. The usual umasks then also give the same modes.
  private static int mode(SourceFile file) {
    var owner = file.mode() & 0700;
    var shared = (owner >> 6 & 05) | (file.mode() & 02);
    return owner | shared << 3 | shared | (file.mode() & 01000);
  }
}
