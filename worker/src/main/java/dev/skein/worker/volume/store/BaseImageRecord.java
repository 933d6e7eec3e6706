package dev.skein.worker.volume.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import dev.skein.host.file.PathHandle;
import dev.skein.host.libc.Libc;
import dev.skein.model.image.ImageName;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// The image on which a VM's disk or a system container's root lies. The record travels with the
/// files: a VM has it in a file, and a root in an attribute that no container can change.
///
/// @param image the image's full name, with its digest
/// @param files the digest of the image's files, which other labels or names don't change
public record BaseImageRecord(String image, String files) {
  public static final String FILE = "machine.json";
  private static final String ATTRIBUTE = "trusted.skein.base";
  private static final int BYTES_MAX = 4096;

  /// Reads the record of a directory. Returns null if the directory has no valid record.
  public static @Nullable BaseImageRecord of(Path data) {
    try (var arena = Arena.ofConfined()) {
      var value = arena.allocate(BYTES_MAX);
      var length = Libc.attempt("lgetxattr", data, ATTRIBUTE, value, BYTES_MAX);
      var bytes =
          length > 0
              ? value.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE)
              : PathHandle.read(data, FILE, BYTES_MAX);
      var base = new Gson().fromJson(new String(bytes, UTF_8), BaseImageRecord.class);
      return base != null
              && base.image != null
              && base.files != null
              && ImageName.isValid(base.image)
          ? base
          : null;
    } catch (IOException | JsonParseException e) {
      return null;
    }
  }

  /// Writes this record to a container's root.
  public void mark(Path root) throws IOException {
    var text = new Gson().toJson(this);
    Libc.call("lsetxattr", root, ATTRIBUTE, text, text.getBytes(UTF_8).length, 0);
  }

  /// Returns the reason why the volume with this base can't lie on another image.
  public String conflict(String volume, String other) {
    return "volume %s keeps changes to the image %s, which would be corrupt on %s: use that image, or another volume"
        .formatted(volume, image, other);
  }
}
