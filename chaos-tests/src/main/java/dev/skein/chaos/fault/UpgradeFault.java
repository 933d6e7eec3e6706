package dev.skein.chaos.fault;

import dev.skein.chaos.fault.Fault.Option;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/// Replaces the daemon with another build.
final class UpgradeFault {

  /// Kills the daemon alone; its tasks go on.
  private static final String KILL =
      "read -r pid _ <\"$0\"; grep -qsF -e \"$1\" \"/proc/$pid/cmdline\" && kill -9 \"$pid\"";

  private UpgradeFault() {}

  static Fault fault() {
    return new Fault(
            "upgrade",
            "The daemon is temporarily replaced by another build",
            "Kills the daemon and starts another build on the same state. When the fault"
                + " ends, the original build is restored. Tasks keep running throughout, and"
                + " the state is preserved.",
            List.of(FaultRequirement.LAB),
            true,
            List.of(new Option("to", "", "/.+", "the other build's skein script")),
            UpgradeFault::replace)
        .leaving();
  }

  private static Injection replace(FaultTarget target) throws IOException {
    var process = target.node().beside("daemon.pid").toString();
    var kill = List.of("sh", "-c", KILL, process, target.node().data().toString());
    target.arm(List.of(kill, target.startCommand()));
    var former = Path.of(target.lab().launcher());
    target.node().kill();
    target.lab().useLauncher(target.node(), Path.of(target.text("to")));
    try {
      target.node().start();
    } catch (IOException e) {
      target.lab().useLauncher(target.node(), former);
      throw e;
    }
    return () -> {
      target.node().kill();
      target.lab().useLauncher(target.node(), former);
      target.restart();
    };
  }
}
