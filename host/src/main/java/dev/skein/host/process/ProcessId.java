package dev.skein.host.process;

/// Identifies a process until the machine restarts: its number may be reused, but not with the same
/// start time.
///
/// @param pid the process number
/// @param startTicks field 22 of `/proc/PID/stat`, in clock ticks since boot
public record ProcessId(long pid, long startTicks) {}
