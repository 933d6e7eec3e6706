package dev.skein.overlay.tunnel;

import dev.skein.overlay.tunnel.TunnelLink.Session;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// What this node knows of the way to one peer. It has no effects. Only [#answered] is thread-safe.
///
/// The way is direct while WireGuard has a session, which both ends see alike. A session that has
/// gone silent is ended, so that the next handshake proves the way anew.
final class PeerPath {

  /// WireGuard pads packets to multiples of 16 bytes.
  private static final int[] SIZES = {
    576, 1024, 1136, 1216, 1280, 1312, 1344, 1360, 1376, 1392, 1408, 1424
  };

  /// Rounds without an answer of the present size, after which a smaller one counts.
  private static final int MISSES_TO_NARROW = 3;

  /// Rounds without any answer, after which a silent session ends.
  private static final int MISSES_TO_END = 10;

  /// The peer's handshakes, which come every 5 seconds, must not pass for traffic.
  private static final Duration SILENCE = Duration.ofSeconds(3);

  /// Allows for WireGuard's second attempt.
  private static final Duration HANDSHAKE_PATIENCE = Duration.ofSeconds(7);

  private static final Duration RETRY = Duration.ofSeconds(5);

  private final AtomicInteger largest = new AtomicInteger();
  private int misses;
  private int mtu;
  private boolean probing;
  private boolean greeted;
  private boolean indirect;
  private long received;
  private long heardAt;
  private long directAt;
  private long reachedAt;
  private long dueAt;

  /// @param inherited what an earlier daemon has left in the link
  /// @param first whether this end begins; two handshakes that cross each other both fail
  PeerPath(@Nullable Session inherited, boolean first, long now) {
    indirect = inherited != null && inherited.peer().addresses().isEmpty();
    heardAt = now;
    directAt = now;
    reachedAt = now;
    dueAt = first ? now : now + Tunnel.TICK.toNanos();
  }

  void answered(int bytes) {
    largest.accumulateAndGet(bytes, Math::max);
  }

  /// Takes in the link's state and the answers. Returns whether the session must end.
  ///
  /// @param period between two rounds of probes while all is well
  boolean step(@Nullable Session session, Duration period, long now) {
    if (probing && now - dueAt >= 0) {
      endRound(period, now);
    }
    if (session != null && session.received() != received) {
      received = session.received();
      heardAt = now;
    }
    var wasGreeted = greeted;
    greeted = session != null && session.greeted();
    var silent =
        wasGreeted && greeted && misses >= MISSES_TO_END && now - heardAt >= SILENCE.toNanos();
    if (greeted != wasGreeted) {
      probeAt(now);
    }
    if (greeted) {
      directAt = now;
    }
    indirect = !greeted && (indirect || now - directAt >= HANDSHAKE_PATIENCE.toNanos());
    if (isReached()) {
      reachedAt = now;
    }
    return silent;
  }

  private void endRound(Duration period, long now) {
    probing = false;
    var best = largest.getAndSet(0);
    misses++;
    if (best > 0 && (best >= mtu || misses >= MISSES_TO_NARROW)) {
      mtu = best;
      misses = 0;
    }
    dueAt =
        now + (misses == 0 ? period : misses <= MISSES_TO_END ? Duration.ZERO : RETRY).toNanos();
  }

  /// Brings the next round forward.
  void probeAt(long now) {
    if (!probing) {
      dueAt = now;
    }
  }

  /// Begins a round, and returns the sizes of its probes in ascending order. UDP offloading (GSO,
  /// GRO) joins a datagram to a larger one before it, and a narrow hop would then drop both.
  IntStream beginRound(int ceiling, long now) {
    probing = true;
    dueAt = now + Tunnel.TICK.toNanos();
    return IntStream.concat(IntStream.of(SIZES).filter(it -> it < ceiling), IntStream.of(ceiling));
  }

  /// When the present round ends, or the next begins.
  long dueAt() {
    return dueAt;
  }

  /// 0 until it is measured.
  int mtu() {
    return mtu;
  }

  /// Whether a manager should carry the traffic.
  boolean isIndirect() {
    return indirect;
  }

  /// A session is enough, because the peer's daemon may be restarting.
  boolean isReached() {
    return greeted || (indirect && mtu > 0 && misses < MISSES_TO_NARROW);
  }

  long unreachedNanos(long now) {
    return now - reachedAt;
  }
}
