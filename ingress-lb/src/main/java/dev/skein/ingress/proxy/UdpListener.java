package dev.skein.ingress.proxy;

import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.socket.DescriptorBudget;
import dev.skein.ingress.socket.LocalAddresses;
import java.io.IOException;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// A published UDP port, on one event loop. Its clients never wait: without a replica their
/// datagrams are dropped.
///
/// Each address that it serves has its own socket. A single wildcard socket would answer from the
/// kernel's preferred address instead of the one that the client asked.
final class UdpListener extends PortListener {
  /// The shortest and the longest time between searches for idle sessions.
  private static final long SWEEP_NANOS_MIN = 10_000_000;

  private static final long SWEEP_NANOS_MAX = 1_000_000_000;

  /// How often the machine's addresses are checked for changes.
  private static final long ADDRESSES_SECONDS = 5;

  private final Map<InetAddress, UdpBinding> bindings = new HashMap<>();
  private boolean following;
  private boolean sweeping;

  UdpListener(PublishedPort port, MeshConfig config, MeshLoop loop, DescriptorBudget descriptors) {
    super(port, config, loop, descriptors);
  }

  @Override
  void bind(@Nullable Set<InetAddress> at) throws IOException {
    try {
      for (var address : keepOnly(at == null ? LocalAddresses.all() : at)) {
        open(address);
      }
    } catch (IOException | RuntimeException e) {
      unbind();
      throw e;
    }
    if (at == null && !following) {
      following = true;
      followLater();
    }
  }

  @Override
  void unbind() {
    bindings.values().forEach(UdpBinding::close);
    bindings.clear();
  }

  /// Schedules the next search for idle sessions.
  void sweepLater() {
    if (sweeping) {
      return;
    }
    sweeping = true;
    long shortest =
        Math.min(config.udp().idleTimeout().toNanos(), config.udp().drainIdleTimeout().toNanos());
    var _ =
        loop.io.schedule(
            this::sweep,
            Math.clamp(shortest / 4, SWEEP_NANOS_MIN, SWEEP_NANOS_MAX),
            TimeUnit.NANOSECONDS);
  }

  private void sweep() {
    sweeping = false;
    long now = loop.nanoTime.getAsLong();
    boolean any = false;
    for (var binding : bindings.values()) {
      for (var session : binding.all()) {
        if (session.idle(now)) {
          session.close();
        } else {
          any = true;
        }
      }
    }
    if (any) {
      sweepLater();
    }
  }

  /// Closes the sockets at other addresses, and returns the addresses that have no socket yet.
  private List<InetAddress> keepOnly(Set<InetAddress> at) {
    for (var address : Set.copyOf(bindings.keySet())) {
      if (!at.contains(address)) {
        Objects.requireNonNull(bindings.remove(address)).close();
      }
    }
    return at.stream().filter(address -> !bindings.containsKey(address)).toList();
  }

  private void open(InetAddress address) throws IOException {
    try {
      bindings.put(address, UdpBinding.open(this, address));
    } catch (IOException e) {
      throw new IOException(e.getMessage() + " (" + address.getHostAddress() + ")", e);
    }
  }

  /// Logs a failure instead of throwing it: the other addresses stay in service.
  private void openLate(InetAddress address) {
    try {
      open(address);
    } catch (IOException e) {
      warn("an address of this node is not served", e);
    }
  }

  private void followLater() {
    var _ = loop.io.schedule(this::follow, ADDRESSES_SECONDS, TimeUnit.SECONDS);
  }

  /// Serves the machine's new addresses and closes those that it has lost.
  private void follow() {
    if (isClosed()) {
      return;
    }
    // Without bindings the port is not bound, and the bind timer retries it.
    if (!bindings.isEmpty()) {
      try {
        keepOnly(LocalAddresses.all()).forEach(this::openLate);
      } catch (IOException e) {
        warn("the addresses of this node can't be listed", e);
      }
    }
    followLater();
  }
}
