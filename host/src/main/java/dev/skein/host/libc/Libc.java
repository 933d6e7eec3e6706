package dev.skein.host.libc;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// Calls functions of the C library that take only integers and pointers, which all travel in the
/// same registers on x86-64 and arm64. Each is linked at its first use. Thread-safe.
public final class Libc {
  private static final int ARGUMENTS_MAX = 6;
  private static final FunctionDescriptor SIGNATURE =
      FunctionDescriptor.of(
          JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG);
  private static final Map<String, MethodHandle> FUNCTIONS = new ConcurrentHashMap<>();

  private Libc() {}

  /// @throws Linux.CallFailed if the result is negative
  public static int call(String name, long... arguments) throws IOException {
    var linux =
        Linux.available()
            .orElseThrow(() -> new IOException("the daemon's JVM does not allow native calls"));
    var function =
        FUNCTIONS.computeIfAbsent(
            name,
            _ ->
                Linux.bind(
                    Linker.nativeLinker(), name, SIGNATURE, Linker.Option.firstVariadicArg(1)));
    var a = Arrays.copyOf(arguments, ARGUMENTS_MAX);
    return (int)
        linux.call(
            name, state -> (int) function.invokeExact(state, a[0], a[1], a[2], a[3], a[4], a[5]));
  }
}
