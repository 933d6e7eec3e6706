package dev.skein.host.process;

/// Measures the memory of a process at each call. A measure is 0 if the process has ended or the
/// kernel doesn't report it.
public record MemoryUse(long pid) {
  /// This process.
  public static final MemoryUse SELF = new MemoryUse(ProcessHandle.current().pid());

  /// The memory that no file backs, so that the kernel can't drop it.
  public long anonymousBytes() {
    return bytes("status", "RssAnon");
  }

  /// The proportional set size: all pages in memory, each divided among the processes that map it.
  /// The kernel walks the page tables for it, which takes milliseconds.
  public long proportionalBytes() {
    return bytes("smaps_rollup", "Pss");
  }

  /// All pages in memory. Pages of files count in full, however many processes share them.
  public long residentBytes() {
    return bytes("status", "VmRSS");
  }

  private long bytes(String file, String field) {
    var kibibytes = ProcFs.fields(pid, file).getOrDefault(field, "0");
    return Long.parseLong(kibibytes.replaceAll("\\D", "")) << 10;
  }
}
