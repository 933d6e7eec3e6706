package dev.skein.worker.floating;

import dev.skein.common.file.DurableFile;
import dev.skein.common.time.Times;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.Netlink;
import dev.skein.proto.v1.FloatingOrder;
import dev.skein.proto.v1.NodeFloating;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Follows the leader's last order for the floating address, also without managers and after a
/// restart. Its thread begins with the first address. Thread-safe.
public final class NodeFloatingAddress {
  /// The kernel removes the address this long after the daemon has died.
  static final Duration LIFETIME = Duration.ofSeconds(5);

  private static final Duration RENEW_PERIOD = Duration.ofSeconds(1);

  /// How long a refusal lasts, and how often a node without the address looks at its interfaces.
  private static final Duration CHECK_PERIOD = Duration.ofSeconds(15);

  private static final Logger LOG = LoggerFactory.getLogger(NodeFloatingAddress.class);

  private final Namespace host;
  private final Path file;
  private final String obstacle;
  private final LongSupplier nanoTime;
  private final Runnable changed;
  private final ExecutorService thread =
      Executors.newSingleThreadExecutor(
          Thread.ofPlatform().name("floating-address").daemon().factory());
  private volatile FloatingOrder wanted = FloatingOrder.getDefaultInstance();
  private volatile NodeFloating report = NodeFloating.getDefaultInstance();
  private volatile boolean closed;
  private @Nullable Lease lease;

  /// An address that this node has set.
  private record Lease(String link, InetAddress address) {}

  /// Reads the stored order; [#start] follows it.
  ///
  /// @param obstacle why this node can hold no address at all, as a clause; empty if it can
  /// @param changed is called when [#report] has news
  public NodeFloatingAddress(
      Namespace host, Path file, String obstacle, LongSupplier nanoTime, Runnable changed) {
    this.host = host;
    this.file = file;
    this.obstacle = obstacle;
    this.nanoTime = nanoTime;
    this.changed = changed;
    try {
      var stored = Files.exists(file) ? FloatingOrder.parseFrom(Files.readAllBytes(file)) : wanted;
      if (stored.getClaim() != 0) {
        var address = InetAddress.ofLiteral(stored.getAddress());
        var link = host.call(() -> NetworkInterface.getByInetAddress(address));
        lease = link == null ? null : new Lease(link.getName(), address);
      }
      wanted = stored;
      report = report.toBuilder().setAddress(stored.getAddress()).setHeld(lease != null).build();
    } catch (IOException | IllegalArgumentException e) {
      LOG.warn(
          "{} can't be read, so the floating address waits for the leader: {}", file, e.toString());
    }
  }

  public synchronized void start() {
    var stored = wanted;
    if (!stored.getAddress().isEmpty()) {
      thread.execute(() -> pursue(stored));
    }
  }

  /// Returns at once.
  public synchronized void follow(FloatingOrder order) {
    if (!closed && !order.equals(wanted)) {
      wanted = order;
      notifyAll();
      thread.execute(() -> change(order));
    }
  }

  /// Empty while the cluster has no floating address.
  public Optional<NodeFloating> report() {
    return Optional.of(report).filter(each -> !each.getAddress().isEmpty());
  }

  private void change(FloatingOrder order) {
    if (order.getClaim() == 0 || !order.getAddress().equals(report.getAddress())) {
      release();
    }
    try {
      DurableFile.write(file, order.toByteArray());
    } catch (IOException e) {
      LOG.warn("the order for the floating address can't be stored: {}", e.toString());
    }
    if (order.getAddress().isEmpty()) {
      tell(order, "");
    } else {
      pursue(order);
    }
  }

  private void pursue(FloatingOrder order) {
    while (stands(order)) {
      try {
        var address = InetAddress.ofLiteral(order.getAddress());
        var link = host.call(() -> place(order, address)).orElse(null);
        tell(order, "");
        if (order.getClaim() == 0) {
          pause(CHECK_PERIOD, () -> stands(order));
        } else {
          hold(order, address, link);
        }
      } catch (IOException e) {
        release();
        tell(order, String.valueOf(e.getMessage()));
        // The leader answers a refusal with another order, and must not choose this node again at
        // once. A superseded order only waits for its successor.
        var isSuperseded = e instanceof ArpClaim.Superseded;
        pause(CHECK_PERIOD, () -> isSuperseded ? stands(order) : hasSameSettings(order));
      }
    }
  }

  /// Returns the interface for the address, which only a job can do without.
  private Optional<FloatingLink> place(FloatingOrder order, InetAddress address)
      throws IOException {
    if (!obstacle.isEmpty()) {
      throw new IOException(obstacle);
    }
    if (lease == null && NetworkInterface.getByInetAddress(address) != null) {
      throw new IOException("its machine has it already; remove it there");
    }
    var link = FloatingLink.find(address);
    if (link.isEmpty() && !order.getHasJob()) {
      throw new IOException("it has no interface in that subnet");
    }
    return link;
  }

  private void hold(FloatingOrder order, InetAddress address, @Nullable FloatingLink link)
      throws IOException {
    var place = new Lease(link == null ? "lo" : link.link().getName(), address);
    if (!place.equals(lease)) {
      release();
    }
    try (var claim = link == null ? null : new ArpClaim(host, order, link, nanoTime)) {
      var renewed = nanoTime.getAsLong() - RENEW_PERIOD.toNanos();
      while (stands(order)) {
        var age = Duration.ofNanos(nanoTime.getAsLong() - renewed);
        if (age.compareTo(LIFETIME) > 0 && lease != null) {
          // The daemon was paused, and another node may have taken over: begin with the probes.
          release();
          return;
        }
        var mayHold = lease != null || claim == null || claim.isWon();
        if (mayHold && age.compareTo(RENEW_PERIOD) >= 0) {
          if (link != null && !host.call(link.link()::isUp)) {
            throw new IOException("its interface " + place.link + " is down");
          }
          set(place, LIFETIME);
          renewed = nanoTime.getAsLong();
          if (lease == null) {
            LOG.info("this node holds the floating address {}", order.getAddress());
            lease = place;
            tell(order, "");
          }
        }
        if (claim == null) {
          pause(RENEW_PERIOD, () -> stands(order));
        } else {
          claim.round();
        }
      }
    }
  }

  private void set(Lease place, Duration lifetime) throws IOException {
    try (var netlink = new Netlink(host)) {
      netlink.lease(place.link, place.address, (int) lifetime.toSeconds());
    }
  }

  private void release() {
    var present = lease;
    lease = null;
    if (present != null) {
      LOG.info("this node gives up the floating address {}", present.address.getHostAddress());
      try (var netlink = new Netlink(host)) {
        netlink.release(present.link, present.address);
      } catch (IOException e) {
        LOG.debug("the floating address is gone already, or will expire", e);
      }
    }
  }

  private void tell(FloatingOrder order, String refusal) {
    var told = NodeFloating.newBuilder().setAddress(order.getAddress());
    var next = told.setHeld(lease != null).setRefusal(refusal).build();
    if (!next.equals(report)) {
      report = next;
      changed.run();
    }
  }

  private boolean stands(FloatingOrder order) {
    return !closed && order.equals(wanted);
  }

  private boolean hasSameSettings(FloatingOrder order) {
    var now = wanted;
    return !closed
        && now.getAddress().equals(order.getAddress())
        && now.getHasJob() == order.getHasJob();
  }

  private synchronized void pause(Duration longest, BooleanSupplier lasts) {
    var end = nanoTime.getAsLong() + longest.toNanos();
    try {
      for (var left = longest.toNanos();
          left > 0 && lasts.getAsBoolean();
          left = end - nanoTime.getAsLong()) {
        TimeUnit.NANOSECONDS.timedWait(this, left);
      }
    } catch (InterruptedException e) {
      closed = true;
      Thread.currentThread().interrupt();
    }
  }

  /// Ends the thread.
  ///
  /// @param restarts whether the address stays for the next daemon, for the order's restart timeout
  public void close(boolean restarts) {
    synchronized (this) {
      closed = true;
      notifyAll();
    }
    thread.close();
    if (!restarts) {
      release();
    } else if (lease != null) {
      try {
        set(lease, Collections.max(List.of(LIFETIME, Times.duration(wanted.getRestartTimeout()))));
      } catch (IOException e) {
        LOG.warn("the floating address can't be kept during the restart: {}", e.getMessage());
      }
    }
  }
}
