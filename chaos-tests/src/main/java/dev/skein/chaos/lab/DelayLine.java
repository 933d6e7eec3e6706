package dev.skein.chaos.lab;

import dev.skein.chaos.lab.FramePort.Readiness;
import dev.skein.common.time.RealTime;
import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;

/// Carries all frames between an existing link and a new one, both ways, with a delay. It works on
/// kernels without netem. If the new link takes the existing one's place on a bridge, all traffic
/// of the existing link's other end is delayed, even on open connections.
///
/// The line ends, and the new link with it, when it is closed, when the process ends, or when one
/// of the links is deleted.
@RealTime
public final class DelayLine implements AutoCloseable {

  /// Maximum time until the threads notice that the line is closed.
  private static final long LOOK_AGAIN_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /// Maximum frames to read from a link before sending those that are due.
  private static final int READ_AT_ONCE = 64;

  private final FramePort link;
  private final FramePort tap;
  private final List<Thread> threads;
  private volatile boolean closed;

  /// Opens the ports in the calling thread's network namespace.
  private DelayLine(String linkName, String tapName, HeldFrames toTap, HeldFrames toLink)
      throws IOException {
    link = FramePort.link(linkName);
    try {
      tap = FramePort.tap(tapName);
    } catch (IOException | RuntimeException | Error e) {
      link.close();
      throw e;
    }
    var daemon = Thread.ofPlatform().daemon();
    threads =
        List.of(
            daemon.name("delay-out").unstarted(() -> carry(link, tap, toTap)),
            daemon.name("delay-in").unstarted(() -> carry(tap, link, toLink)));
  }

  private static HeldFrames held(Duration delay, Duration jitter, RandomGenerator random) {
    return new HeldFrames(
        delay.toNanos(), jitter.toNanos(), new SplittableRandom(random.nextLong()));
  }

  /// Why this machine can't delay packets; empty if it can.
  public static Optional<String> missing() {
    return Files.exists(Path.of("/dev/net/tun"))
        ? Optional.empty()
        : Optional.of("/dev/net/tun is missing: modprobe tun");
  }

  /// Starts to carry frames.
  ///
  /// @param namespace the link's network namespace
  /// @param link an existing link, which should be on no bridge
  /// @param tap name of the new link
  /// @param delay of each frame
  /// @param jitter maximum deviation from the delay
  public static DelayLine open(
      Path namespace,
      String link,
      String tap,
      Duration delay,
      Duration jitter,
      RandomGenerator random)
      throws IOException {
    var toTap = held(delay, jitter, random);
    var toLink = held(delay, jitter, random);
    try {
      var line = new Namespace(namespace).call(() -> new DelayLine(link, tap, toTap, toLink));
      line.threads.forEach(Thread::start);
      return line;
    } catch (IOException | RuntimeException e) {
      throw new IOException(
          "packets of %s can't be delayed: %s".formatted(link, e.getMessage()), e);
    }
  }

  private void carry(FramePort from, FramePort to, HeldFrames held) {
    try {
      while (!closed) {
        var now = System.nanoTime();
        // Round up, to avoid a busy loop in the last millisecond.
        var millis = (held.nanosToNext(now, LOOK_AGAIN_NANOS) + 999_999) / 1_000_000;
        var readiness = from.await((int) millis);
        if (readiness == Readiness.GONE) {
          closed = true;
        } else if (readiness == Readiness.READABLE) {
          take(from, held);
        }
        now = System.nanoTime();
        while (held.isDue(now)) {
          to.write(held.take());
        }
      }
    } catch (IOException e) {
      // Like a broken wire: the network is cut until the fault is undone.
    } finally {
      // End the other thread as well.
      closed = true;
    }
  }

  private static void take(FramePort from, HeldFrames held) throws IOException {
    for (var i = 0; i < READ_AT_ONCE; i++) {
      var frame = from.read();
      if (frame.isEmpty()) {
        return;
      }
      held.hold(frame.get(), System.nanoTime());
    }
  }

  /// Whether the line still carries frames.
  public boolean isOpen() {
    return !closed;
  }

  /// Closes the line; held frames are lost.
  @Override
  public void close() throws IOException {
    closed = true;
    try {
      for (var thread : threads) {
        thread.join();
      }
    } catch (InterruptedException e) {
      // The threads still use the ports; the kernel closes them when the process ends.
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
    try {
      link.close();
    } finally {
      tap.close();
    }
  }
}
