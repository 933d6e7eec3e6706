package dev.skein.chaos.fault;

import dev.skein.chaos.fault.Fault.Option;
import dev.skein.chaos.lab.DetachedShell;
import dev.skein.cli.dev.FakeClocks;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;

/// Clocks that are wrong.
final class ClockFaults {

  private static final Option BY =
      new Option("by", "+30s", "[+-][1-9][0-9]{0,3}[smhd]", "how much it is off: +30s, -1h");

  /// Makes the clock jump while a file exists. The clock's file is read once a second.
  private static final String JUMPS =
      """
      while [ -e "$0" ]; do
        for by in "$2" "$3" +0s; do
          [ -e "$0" ] && echo "$by" >"$1"
          left=$4
          while [ -e "$0" ] && [ "$left" -gt 0 ]; do
            sleep 1
            left=$((left - 1))
          done
        done
      done
      echo +0s >"$1"
      """;

  private ClockFaults() {}

  static List<Fault> all() {
    return List.of(
        new Fault(
            "clock.offset",
            "The node's clock is wrong",
            "Shifts the wall clock by an offset, and restores it when the fault ends."
                + " This must not cause mass expiry or mark tasks as dead, and event order"
                + " must not depend on the clocks of different machines.",
            List.of(FaultRequirement.CLOCK),
            true,
            List.of(BY),
            ClockFaults::offset),
        new Fault(
            "clock.jump",
            "The node's clock jumps repeatedly",
            "Repeatedly sets the wall clock ahead, behind, and back to the correct time."
                + " Timers must not fire early or late, and no node may be marked as down.",
            List.of(FaultRequirement.CLOCK),
            true,
            List.of(
                new Option("by", "1h", "[1-9][0-9]{0,3}[smhd]", "how far, both ways: 30s, 1h"),
                new Option("every", "2", "[2-9]|[1-9][0-9]", "seconds between two jumps")),
            ClockFaults::jump));
  }

  private static Injection offset(FaultTarget target) throws IOException {
    var clock = target.node().beside(FakeClocks.FILE);
    var deadman = target.arm(List.of(List.of("sh", "-c", "echo +0s >\"$0\"", clock.toString())));
    Files.writeString(clock, target.text("by") + "\n");
    return () -> {
      FakeClocks.reset(clock);
      deadman.disarm();
    };
  }

  private static Injection jump(FaultTarget target) throws IOException {
    var clock = target.node().beside(FakeClocks.FILE);
    var going = target.node().beside("jumping");
    if (Files.exists(going)) {
      throw new NoTargetException("the clock of " + target.node().name() + " jumps already");
    }
    var by = target.text("by");
    Files.createFile(going);
    var deadman = target.arm(List.of(List.of("rm", "-f", going.toString())));
    // Once the file is gone, the script sets the clock right and ends.
    var jumps = DetachedShell.start(JUMPS, going, clock, "+" + by, "-" + by, target.text("every"));
    return () -> {
      Files.deleteIfExists(going);
      jumps.onExit().join();
      deadman.disarm();
    };
  }
}
