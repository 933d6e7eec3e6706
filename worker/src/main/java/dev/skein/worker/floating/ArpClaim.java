package dev.skein.worker.floating;

import dev.skein.host.net.ArpSocket;
import dev.skein.host.net.Namespace;
import dev.skein.proto.v1.FloatingOrder;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.function.LongSupplier;

/// Probes for the floating address, announces it and detects conflicts, after RFC 5227.
///
/// Probes and announcements carry the order's claim as their target's hardware address, which other
/// hosts ignore. A node that hears a later claim of its cluster gives the address up, so two
/// holders agree without a manager. Not thread-safe.
final class ArpClaim implements AutoCloseable {
  /// How long a host on the LAN has to answer a probe.
  static final Duration ROUND = Duration.ofMillis(250);

  /// A former holder whose daemon is dead answers until its address expires.
  private static final Duration PATIENCE = NodeFloatingAddress.LIFETIME.plusSeconds(3);

  private static final int UNANSWERED_PROBES = 2;

  private static final int ROUNDS_PER_ANNOUNCEMENT = 4;

  private final FloatingOrder order;
  private final FloatingLink link;
  private final int address;
  private final LongSupplier nanoTime;
  private final ArpSocket socket;
  private int answered;
  private int unanswered;
  private long roundsHeld;

  /// Another node of the cluster has a later order.
  static final class Superseded extends IOException {
    Superseded() {
      super("another node has announced it");
    }
  }

  ArpClaim(Namespace host, FloatingOrder order, FloatingLink link, LongSupplier nanoTime)
      throws IOException {
    this.order = order;
    this.link = link;
    this.nanoTime = nanoTime;
    address = FloatingLink.number(InetAddress.ofLiteral(order.getAddress()));
    socket = new ArpSocket(host, link.link().getIndex());
  }

  /// Whether no other machine answers for the address. The caller must then set the address before
  /// the next round, which announces it.
  boolean isWon() {
    return unanswered >= UNANSWERED_PROBES;
  }

  /// Sends what is due, and listens for one [#ROUND]. A conflict leads back to the probes, which
  /// end an earlier claim.
  ///
  /// @throws IOException if the address belongs to another machine
  void round() throws IOException {
    if (!isWon()) {
      send(0);
    } else {
      if (roundsHeld++ % ROUNDS_PER_ANNOUNCEMENT == 0) {
        send(address);
      }
      answered = 0;
    }
    var rival = listen();
    if (rival == 0) {
      unanswered = Math.min(unanswered + 1, UNANSWERED_PROBES);
      return;
    }
    unanswered = 0;
    roundsHeld = 0;
    if (++answered > PATIENCE.dividedBy(ROUND)) {
      throw new IOException("the machine " + ArpSocket.text(rival) + " on the LAN has it already");
    }
  }

  private void send(int from) {
    socket.send(new ArpSocket.Packet(link.mac(), from, order.getClaim(), address));
  }

  /// Returns the hardware address of another machine that has used the address, or 0.
  private long listen() throws Superseded {
    var rival = 0L;
    var end = nanoTime.getAsLong() + ROUND.toNanos();
    for (var left = ROUND.toNanos(); left > 0; left = end - nanoTime.getAsLong()) {
      var packet = socket.receive((int) Duration.ofNanos(left).toMillis() + 1).orElse(null);
      if (packet == null || link.localMacs().contains(packet.senderMac())) {
        continue;
      }
      var isOurs =
          packet.targetIp() == address
              && packet.targetMac() >> Integer.SIZE == order.getClaim() >> Integer.SIZE;
      if (isOurs && packet.targetMac() > order.getClaim()) {
        throw new Superseded();
      }
      // With a job, the provider's router may answer for the address.
      if (packet.senderIp() == address && (isOurs || !order.getHasJob())) {
        rival = packet.senderMac();
      }
    }
    return rival;
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
