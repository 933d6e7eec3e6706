package dev.skein.host.libc;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// The 64-bit checksum XXH3, from LWJGL's build of xxHash. Without the optimizing compiler, Java
/// implementations are eight times slower, which would lengthen each freeze. Thread-safe.
///
/// LWJGL's own loader would unpack the library to a predictable path in `/tmp`, where another user
/// could replace it, and which hardened machines mount `noexec`. This class loads it from memory.
@SuppressWarnings("restricted") // Calling a C function is what this class is for.
public final class XxHash {
  private static final int MFD_CLOEXEC = 1;

  /// A JNI function that ignores its environment and class, and calls `XXH3_64bits_withSeed`.
  private static final String FUNCTION =
      "Java_org_lwjgl_util_xxhash_XXHash_nXXH3_164bits_1withSeed";

  private static @Nullable XxHash loaded;

  private final MethodHandle function;

  private XxHash(SymbolLookup library) {
    var signature =
        FunctionDescriptor.of(JAVA_LONG, JAVA_LONG, JAVA_LONG, ADDRESS, JAVA_LONG, JAVA_LONG);
    var jni = Linker.nativeLinker().downcallHandle(library.findOrThrow(FUNCTION), signature);
    function = MethodHandles.insertArguments(jni, 0, 0L, 0L);
  }

  /// Loads the library, unless an earlier call has succeeded.
  public static synchronized XxHash load() throws IOException {
    if (loaded == null) {
      loaded = new XxHash(openLibrary());
    }
    return loaded;
  }

  private static SymbolLookup openLibrary() throws IOException {
    var arch = System.getProperty("os.arch", "");
    var directory = arch.replace("amd64", "x64").replace("aarch64", "arm64");
    var resource = "/linux/" + directory + "/org/lwjgl/xxhash/liblwjgl_xxhash.so";
    var fd = Libc.call("memfd_create", "xxhash", MFD_CLOEXEC);
    try (Closeable _ = () -> Libc.call("close", fd);
        var code = XxHash.class.getResourceAsStream(resource)) {
      if (code == null) {
        throw new IOException("skein has no xxHash library for the architecture " + arch);
      }
      var file = "/proc/self/fd/" + fd;
      Files.write(Path.of(file), code.readAllBytes());
      return SymbolLookup.libraryLookup(file, Arena.global());
    } catch (IllegalArgumentException e) {
      throw new IOException("cannot load skein's xxHash library: " + e.getMessage(), e);
    }
  }

  /// The checksum of native memory.
  public long of(MemorySegment bytes, long seed) {
    try {
      return (long) function.invokeExact(bytes, bytes.byteSize(), seed);
    } catch (Throwable e) {
      throw new IllegalStateException("XXH3 threw", e);
    }
  }
}
