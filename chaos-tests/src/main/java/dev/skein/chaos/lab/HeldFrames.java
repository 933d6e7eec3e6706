package dev.skein.chaos.lab;

import java.util.PriorityQueue;
import java.util.random.RandomGenerator;

/// Network frames that are held back. All have the same delay, plus or minus a jitter, so frames
/// may overtake each other. Frames that don't fit are dropped, as in a network. Used by one thread.
final class HeldFrames {

  /// Maximum number of held frames.
  static final int FRAMES_MAX = 8192;

  /// Maximum size of all held frames, in bytes.
  static final int BYTES_MAX = 64 << 20;

  @SuppressWarnings("ArrayRecordComponent") // Frames are never compared.
  private record Held(long due, long number, byte[] frame) {}

  private final PriorityQueue<Held> frames =
      new PriorityQueue<>((one, other) ->
          one.due != other.due
              ? Long.signum(one.due - other.due)
              : Long.compare(one.number, other.number));
  private final long delayNanos;
  private final long jitterNanos;
  private final RandomGenerator random;
  private long count;
  private int bytes;

  /// @param delayNanos how long to hold a frame
  /// @param jitterNanos maximum deviation from the delay; not more than the delay
  HeldFrames(long delayNanos, long jitterNanos, RandomGenerator random) {
    this.delayNanos = delayNanos;
    this.jitterNanos = jitterNanos;
    this.random = random;
  }

  /// Holds a frame that arrived at `now`.
  ///
  /// @return whether there was room for it
  boolean hold(byte[] frame, long now) {
    if (frames.size() >= FRAMES_MAX || bytes + frame.length > BYTES_MAX) {
      return false;
    }
    var jitter = jitterNanos == 0 ? 0 : random.nextLong(-jitterNanos, jitterNanos + 1);
    frames.add(new Held(now + delayNanos + jitter, count++, frame));
    bytes += frame.length;
    return true;
  }

  /// Whether a frame is due at `now`.
  boolean isDue(long now) {
    var first = frames.peek();
    return first != null && first.due - now <= 0;
  }

  /// Takes the frame that is due first.
  ///
  /// @throws java.util.NoSuchElementException if no frame is held
  byte[] take() {
    var first = frames.remove();
    bytes -= first.frame.length;
    return first.frame;
  }

  /// The time from `now` until a frame is due; at most `longest`.
  long nanosToNext(long now, long longest) {
    var first = frames.peek();
    return first == null ? longest : Math.clamp(first.due - now, 0, longest);
  }
}
