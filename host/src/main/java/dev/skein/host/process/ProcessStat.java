package dev.skein.host.process;

/// The fields of `/proc/PID/stat` that are needed here.
///
/// @param pid the process
/// @param state one letter; `Z` and `X` are dead
/// @param parent its parent's number
/// @param session its session leader's number
/// @param cpuTicks user and system time of itself and the children it waited for
/// @param nice from -20, the first, to 19; ordinary processes have 0
/// @param startTicks when it started, in ticks since boot
/// @param residentPages its resident set
public record ProcessStat(
    long pid,
    char state,
    long parent,
    long session,
    long cpuTicks,
    int nice,
    long startTicks,
    long residentPages) {

  /// The process's identity.
  public ProcessId id() {
    return new ProcessId(pid, startTicks);
  }

  /// Whether it still runs; a zombie does not.
  public boolean alive() {
    return state != 'Z' && state != 'X';
  }

  /// Parses one line of `/proc/PID/stat`. The command's name may contain spaces and parentheses, so
  /// fields are counted from the last closing parenthesis.
  static ProcessStat parse(String line) {
    var close = line.lastIndexOf(')');
    var pid = Long.parseLong(line, 0, line.indexOf(' '), 10);
    var fields = new KernelText(line.substring(close + 2));
    return new ProcessStat(
        pid,
        fields.word(0).charAt(0),
        fields.number(0),
        fields.number(1),
        fields.number(7) + fields.number(0) + fields.number(0) + fields.number(0),
        (int) fields.number(1),
        fields.number(2),
        fields.number(1));
  }
}
