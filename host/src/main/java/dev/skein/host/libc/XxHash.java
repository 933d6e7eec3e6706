package dev.skein.host.libc;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.util.NoSuchElementException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The checksum XXH3 of the system's libxxhash, which rsync uses too. Without the optimizing
/// compiler, the JDK's digests are slower than a network. Thread-safe.
@SuppressWarnings("restricted") // Calling a C function is what this class is for.
public final class XxHash {
  private static final @Nullable MethodHandle FUNCTION = find();

  private XxHash() {}

  private static @Nullable MethodHandle find() {
    try {
      var library = SymbolLookup.libraryLookup("libxxhash.so.0", Arena.global());
      // This variant gives the same checksums with the processor's widest instructions.
      var widest = library.find("XXH3_64bits_withSeed_dispatch");
      return Linker.nativeLinker()
          .downcallHandle(
              widest.orElseGet(() -> library.findOrThrow("XXH3_64bits_withSeed")),
              FunctionDescriptor.of(JAVA_LONG, ADDRESS, JAVA_LONG, JAVA_LONG));
    } catch (IllegalArgumentException | NoSuchElementException _) {
      return null;
    }
  }

  /// Whether this machine has the library.
  public static boolean isAvailable() {
    return FUNCTION != null;
  }

  /// The checksum of native memory. The library must be [available][#isAvailable].
  public static long of(MemorySegment bytes, long seed) {
    try {
      return (long) Objects.requireNonNull(FUNCTION).invokeExact(bytes, bytes.byteSize(), seed);
    } catch (Throwable e) {
      throw new IllegalStateException("XXH3 threw", e);
    }
  }
}
