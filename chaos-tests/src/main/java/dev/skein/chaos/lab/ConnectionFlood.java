package dev.skein.chaos.lab;

import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/// Clients that open as many connections as they can, send nothing, and try again when refused. The
/// connections end when this is closed, when its time is over, or with this process.
///
/// Thread-safe.
@RealTime
public final class ConnectionFlood implements AutoCloseable {

  /// Connections to open before looking for ended ones.
  private static final int OPENED_AT_ONCE = 20;

  private static final int CONNECT_MS_MAX = 1_000;
  private static final Duration PAUSE = Duration.ofMillis(100);

  private final InetSocketAddress address;
  private final int clients;
  private final long endNanos;
  private final Thread thread;
  private final AtomicInteger held = new AtomicInteger();
  private final AtomicInteger refused = new AtomicInteger();
  private volatile boolean stopped;

  /// Starts to connect.
  ///
  /// @param network the clients' network namespace
  /// @param clients number of connections to hold
  /// @param atMost time after which the connections end by themselves
  public ConnectionFlood(
      Namespace network, InetSocketAddress address, int clients, Duration atMost) {
    this.address = address;
    this.clients = clients;
    endNanos = System.nanoTime() + atMost.toNanos();
    thread = Thread.ofPlatform().daemon().name("flood").start(() -> run(network));
  }

  /// The number of open connections.
  public int held() {
    return held.get();
  }

  /// The number of connections refused or lost so far.
  public int refused() {
    return refused.get();
  }

  private void run(Namespace network) {
    try (var selector = Selector.open()) {
      try {
        network.call(() -> flood(selector));
      } finally {
        for (var key : selector.keys()) {
          key.channel().close();
        }
        held.set(0);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("the flood is gone", e);
    }
  }

  private Selector flood(Selector selector) throws IOException {
    while (!stopped && System.nanoTime() - endNanos < 0) {
      var before = refused.get();
      open(selector);
      dropEnded(selector);
      if (refused.get() != before || held.get() >= clients) {
        Wait.pauseUninterruptibly(PAUSE);
      }
    }
    return selector;
  }

  private void open(Selector selector) throws IOException {
    for (var i = 0; i < OPENED_AT_ONCE && held.get() < clients && !stopped; i++) {
      SocketChannel channel;
      try {
        channel = SocketChannel.open();
      } catch (IOException e) {
        // This process can open no more files: the flood is at its maximum.
        refused.incrementAndGet();
        return;
      }
      try {
        // Connections end with a reset, even if this process dies: a replica that hangs would not
        // close its side.
        channel.setOption(StandardSocketOptions.SO_LINGER, 0);
        channel.socket().connect(address, CONNECT_MS_MAX);
        channel.configureBlocking(false);
        channel.register(selector, SelectionKey.OP_READ);
        held.incrementAndGet();
      } catch (IOException e) {
        channel.close();
        refused.incrementAndGet();
        return;
      }
    }
  }

  private void dropEnded(Selector selector) throws IOException {
    var bytes = ByteBuffer.allocate(1024);
    selector.selectNow(key -> {
      try {
        if (((SocketChannel) key.channel()).read(bytes.clear()) >= 0) {
          return;
        }
      } catch (IOException e) {
        // A full port resets connections.
      }
      drop(key);
    });
  }

  private void drop(SelectionKey key) {
    try {
      key.channel().close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    held.decrementAndGet();
    refused.incrementAndGet();
  }

  /// Closes all connections, and returns when that is done.
  @Override
  public void close() throws IOException {
    stopped = true;
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
  }
}
