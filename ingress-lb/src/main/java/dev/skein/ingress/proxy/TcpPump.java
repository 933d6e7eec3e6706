package dev.skein.ingress.proxy;

import java.io.IOException;

/// Carries the bytes of a connected [TcpRelay] both ways, and closes it at their end. A side is
/// read only while the other takes its bytes. Confined to the relay's event loop.
record TcpPump(TcpRelay relay, RelaySide client, RelaySide server) {
  /// Reads of one side before other connections get their turn.
  private static final int READS_PER_TURN = 4;

  /// Moves the bytes that came while the relay was connecting.
  void start() {
    pump(client, server);
    ready(server, false);
  }

  /// Handles an event of one side's socket.
  void ready(RelaySide side, boolean writable) {
    var peer = side == client ? server : client;
    if (writable && side.pending != null) {
      flush(side, peer);
    }
    if (!relay.isClosed()) {
      pump(side, peer);
    }
  }

  /// Writes the pending bytes of `to`, then reads on from the other side.
  private void flush(RelaySide to, RelaySide from) {
    try {
      if (!to.writePending()) {
        return;
      }
    } catch (IOException e) {
      lastWords(to, from);
      return;
    }
    if (from.ended) {
      finish(to, from);
    } else if (from.readable) {
      pump(from, to);
    }
  }

  private void pump(RelaySide from, RelaySide to) {
    if (from.resuming) {
      return;
    }
    for (int reads = 0; from.readable && to.pending == null; reads++) {
      if (reads == READS_PER_TURN) {
        // An edge-triggered socket does not announce the remaining bytes again.
        from.resuming = true;
        relay.loop.execute(() -> resume(from, to));
        return;
      }
      var bytes = relay.loop.scratch();
      int asked = from.readMax;
      int count;
      try {
        count = from.socket.read(bytes, asked);
      } catch (IOException e) {
        relay.close(true);
        return;
      }
      if (count < 0) {
        from.readable = false;
        from.ended = true;
        finish(to, from);
        return;
      }
      // After a short read the socket is empty: wait for the next event. None comes if the peer
      // has already closed.
      from.readable = count > 0 && (count == asked || from.hangup);
      if (count > 0) {
        from.bytesRead.add(count);
        try {
          to.write(bytes, from);
        } catch (IOException e) {
          lastWords(to, from);
          return;
        }
      }
    }
  }

  private void resume(RelaySide from, RelaySide to) {
    from.resuming = false;
    if (!relay.isClosed()) {
      pump(from, to);
    }
  }

  /// Delivers the last answer of `to`, which takes no more bytes: it may have answered before it
  /// had read the whole request.
  private void lastWords(RelaySide to, RelaySide from) {
    boolean spoken = false;
    try {
      if (from.pending == null && !to.ended) {
        var bytes = relay.loop.scratch();
        if (to.socket.read(bytes, to.readMax) > 0) {
          to.bytesRead.add(bytes.readableBytes());
          from.socket.write(bytes);
          spoken = true;
        }
      }
    } catch (IOException e) {
      // No answer was left.
      relay.close(true);
      return;
    }
    // A reset would overtake the answer.
    relay.close(!spoken);
  }

  /// Passes the end of `from` on to `to`.
  private void finish(RelaySide to, RelaySide from) {
    if (to.pending != null || to.finished) {
      return;
    }
    to.finished = true;
    if (from.finished) {
      relay.close(false);
      return;
    }
    try {
      to.socket.shutdownOutput();
    } catch (IOException e) {
      relay.close(true);
    }
  }
}
