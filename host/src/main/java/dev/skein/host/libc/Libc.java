package dev.skein.host.libc;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout.PathElement;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// Calls the functions of the C library that take up to six numbers or pointers and return an
/// `int`. 64-bit Linux passes these in registers, and a function ignores those that it does not
/// need, so one method handle serves all functions. Thread-safe.
///
/// An argument is a number, a [MemorySegment], a `byte[]`, which is passed as a C string, or any
/// other object, whose text is passed as a C string.
@SuppressWarnings("restricted") // Calling C functions is what this class is for.
public final class Libc {
  private static final Linker LINKER = Linker.nativeLinker();
  private static final Map<String, MemorySegment> FUNCTIONS = new ConcurrentHashMap<>();
  private static final long ERRNO =
      Linker.Option.captureStateLayout().byteOffset(PathElement.groupElement("errno"));

  /// Declared as variadic, because `open`, `ioctl` and `syscall` are.
  private static final MethodHandle FUNCTION =
      LINKER.downcallHandle(
          FunctionDescriptor.of(
              JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG),
          Linker.Option.captureCallState("errno"),
          Linker.Option.firstVariadicArg(1));

  private Libc() {}

  /// Calls a function and returns its result.
  ///
  /// @throws SystemCallException if the result is negative
  public static int call(String name, Object... arguments) throws SystemCallException {
    var result = attempt(name, arguments);
    if (result < 0) {
      throw new SystemCallException("%s(%s)".formatted(name, arguments[0]), -result);
    }
    return result;
  }

  /// Calls a function and returns its result, or the negative `errno`.
  public static int attempt(String name, Object... arguments) {
    return (int) invoke(name, false, arguments);
  }

  /// Works like [#attempt], for a function that returns a `long`.
  public static long attemptLong(String name, Object... arguments) {
    return invoke(name, true, arguments);
  }

  private static long invoke(String name, boolean isLong, Object[] arguments) {
    try (var arena = Arena.ofConfined()) {
      var words = new long[6];
      for (var i = 0; i < arguments.length; i++) {
        words[i] =
            arguments[i] instanceof Number number
                ? number.longValue()
                : pointer(arguments[i], arena).address();
      }
      var state = arena.allocate(Linker.Option.captureStateLayout());
      var register =
          (long)
              FUNCTION.invokeExact(
                  find(name), state, words[0], words[1], words[2], words[3], words[4], words[5]);
      var result = isLong ? register : (int) register;
      return result < 0 ? -state.get(JAVA_INT, ERRNO) : result;
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(name + " threw", e);
    }
  }

  /// The library's description of an error's number.
  public static String describe(int errno) {
    try {
      var strerror =
          LINKER.downcallHandle(find("strerror"), FunctionDescriptor.of(ADDRESS, JAVA_INT));
      return ((MemorySegment) strerror.invokeExact(errno)).reinterpret(Long.MAX_VALUE).getString(0);
    } catch (Throwable e) {
      throw new IllegalStateException("strerror threw", e);
    }
  }

  private static MemorySegment pointer(Object argument, Arena arena) {
    if (argument instanceof byte[] bytes) {
      return arena.allocate(bytes.length + 1L).copyFrom(MemorySegment.ofArray(bytes));
    }
    return argument instanceof MemorySegment memory
        ? memory
        : arena.allocateFrom(argument.toString());
  }

  private static MemorySegment find(String name) {
    return FUNCTIONS.computeIfAbsent(name, LINKER.defaultLookup()::findOrThrow);
  }
}
