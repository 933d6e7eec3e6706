package dev.skein.host.jvm;

/// The size of this process's Java heap.
///
/// @param usedBytes garbage included; from 0 to `committedBytes`
/// @param committedBytes taken from the operating system
public record HeapUse(long usedBytes, long committedBytes) {
  /// Measures it, on any thread.
  public static HeapUse now() {
    var jvm = Runtime.getRuntime();
    long committed;
    long free;
    // The collector may resize the heap between two calls.
    do {
      committed = jvm.totalMemory();
      free = jvm.freeMemory();
    } while (committed != jvm.totalMemory());
    return new HeapUse(Math.max(0, committed - free), committed);
  }
}
