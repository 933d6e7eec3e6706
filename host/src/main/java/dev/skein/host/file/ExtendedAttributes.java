package dev.skein.host.file;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.lang.foreign.Arena;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The extended attributes of a pinned file of any type, in all namespaces. Each character of a
/// name stands for one byte.
public final class ExtendedAttributes {
  /// Linux's limit for a value, and for the list of names.
  private static final int BYTES_MAX = 64 << 10;

  private static final int ENODATA = 61;
  private static final int EOPNOTSUPP = 95;

  private ExtendedAttributes() {}

  public static List<String> names(PathHandle file) throws SystemCallException {
    var size = Libc.attempt("listxattr", file.path(), 0, 0);
    if (size == 0 || size == -EOPNOTSUPP) {
      return List.of();
    }
    try (var arena = Arena.ofConfined()) {
      var list = arena.allocate(BYTES_MAX);
      var filled = list.asSlice(0, Libc.call("listxattr", file.path(), list, BYTES_MAX));
      return List.of(new String(filled.toArray(JAVA_BYTE), ISO_8859_1).split("\0", 0));
    }
  }

  /// Returns null if the file has no such attribute.
  public static byte @Nullable [] get(PathHandle file, String name) throws SystemCallException {
    try (var arena = Arena.ofConfined()) {
      var value = arena.allocate(BYTES_MAX);
      var size = Libc.call("getxattr", file.path(), name.getBytes(ISO_8859_1), value, BYTES_MAX);
      return value.asSlice(0, size).toArray(JAVA_BYTE);
    } catch (SystemCallException e) {
      if (e.errno() == ENODATA) {
        return null;
      }
      throw e;
    }
  }

  public static void set(PathHandle file, String name, byte[] value) throws SystemCallException {
    Libc.call("setxattr", file.path(), name.getBytes(ISO_8859_1), value, value.length, 0);
  }

  public static void remove(PathHandle file, String name) throws SystemCallException {
    Libc.call("removexattr", file.path(), name.getBytes(ISO_8859_1));
  }
}
