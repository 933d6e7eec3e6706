package dev.skein.node.process;

import dev.skein.common.time.RealTime;
import java.time.InstantSource;
import java.util.function.LongSupplier;

/// The machine's clocks.
@RealTime
public final class SystemClock {

  /// Wall time.
  public static final InstantSource WALL = InstantSource.system();

  /// Monotonic nanoseconds.
  public static final LongSupplier NANOS = System::nanoTime;

  /// The wall time at startup, advanced by the monotonic clock. Changes to the machine's time don't
  /// affect it, so it can measure silence.
  public static final InstantSource STEADY = steady();

  private SystemClock() {}

  private static InstantSource steady() {
    var start = WALL.instant();
    var zero = NANOS.getAsLong();
    return () -> start.plusNanos(NANOS.getAsLong() - zero);
  }
}
