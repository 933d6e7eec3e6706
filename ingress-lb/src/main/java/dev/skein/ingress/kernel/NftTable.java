package dev.skein.ingress.kernel;

import dev.skein.host.net.Firewall;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.NetworkChanges;
import dev.skein.host.net.NftBatch;
import dev.skein.host.net.Nftables;
import dev.skein.ingress.PortKey;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the mesh's table and tunnel in the kernel as they should be. Thread-safe.
final class NftTable implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NftTable.class);

  /// Every change makes `nft list` start again, so after this time changes wait for it.
  private static final long LIST_SECONDS_MAX = 2;

  private final Namespace host;

  private final KernelCounters traffic;

  /// Held while the tunnel changes. Taken after this object's lock, or alone.
  private final Object tunnelLock = new Object();

  /// Guarded by [#tunnelLock].
  private final NetworkChanges changes;

  /// The packet filter's version before the last repair; null if that failed.
  private @Nullable Object repairedFilter;

  /// The [#counters] before the last repair.
  private Object counted = List.of();

  /// Null while the kernel's table is missing or unknown.
  private volatile @Nullable MeshTunnel writtenFor;

  /// Differs for each table that the kernel has had.
  private final AtomicInteger generation = new AtomicInteger();

  private String frame = "";
  private volatile Map<PortKey, PortChain> written = Map.of();
  private @Nullable Nftables netlink;

  NftTable(Namespace host, KernelCounters traffic) {
    this.host = host;
    changes = MeshTunnel.changes(host);
    this.traffic = traffic;
  }

  /// Whether the last [#write] succeeded.
  boolean isWritten() {
    return writtenFor != null;
  }

  /// The tunnel of the last [#write], if that succeeded.
  @Nullable MeshTunnel tunnel() {
    return writtenFor;
  }

  /// The addresses to which the kernel's table sends clients, whichever daemon wrote it.
  Set<InetAddress> readTargets() {
    return PortChain.parseTargets(listOrNothing());
  }

  /// Writes the ports that changed, or the whole table when that is not enough.
  synchronized void write(MeshTunnel tunnel, Map<PortKey, PortChain> rules) throws IOException {
    if (tunnel.equals(writtenFor)) {
      try {
        if (netlink == null) {
          netlink = new Nftables(host);
        }
        netlink.commit(PortChain.changes(written, rules));
        written = rules;
        return;
      } catch (IOException e) {
        log.warn("writing the mesh's table anew, because a change failed: {}", e.getMessage());
      }
    }
    replace(tunnel, rules);
  }

  /// Reads the counters, and restores table and tunnel if somebody has changed them. Without
  /// traffic and without a change, it runs no program. One thread repairs.
  ///
  /// @return whether the kernel may have new connections
  boolean repair() throws IOException {
    if (!isWritten()) {
      return false;
    }
    var filter = Firewall.version(host);
    boolean suspect = hasNetworkChanged() || !filter.equals(repairedFilter);
    repairedFilter = null;
    var before = counted;
    counted = counters();
    boolean used = suspect || !counted.equals(before);
    if (used && !looksComplete()) {
      check();
    }
    synchronized (tunnelLock) {
      var tunnel = writtenFor;
      if (suspect && tunnel != null) {
        tunnel.ensure();
      }
    }
    repairedFilter = filter;
    return used;
  }

  /// Returns a value that equals an earlier one only if no packet has passed a port since.
  private Object counters() {
    var protocols = written.keySet().stream().map(PortKey::protocolName).distinct().toList();
    var elements = new ArrayList<Object>();
    if (protocols.isEmpty()) {
      return elements;
    }
    try (var kernel = new Nftables(host)) {
      for (var protocol : protocols) {
        for (var counter : KernelCounters.Counter.values()) {
          elements.add(kernel.elements(NftBatch.IP, MeshRuleset.NAME, protocol + "_" + counter));
        }
      }
      return elements;
    } catch (IOException e) {
      // The listing then names the reason.
      return new Object();
    }
  }

  private boolean hasNetworkChanged() throws IOException {
    synchronized (tunnelLock) {
      return changes.any();
    }
  }

  /// Lists the table while changes go on. One of them may make the answer false.
  private boolean looksComplete() {
    int listed = generation.get();
    var listing =
        CompletableFuture.supplyAsync(this::listOrNothing, Thread.ofPlatform().daemon()::start);
    listing.copy().completeOnTimeout("", LIST_SECONDS_MAX, TimeUnit.SECONDS).join();
    synchronized (this) {
      var text = listing.join();
      return isWritten() && generation.get() == listed && read(text);
    }
  }

  private String listOrNothing() {
    try {
      return list();
    } catch (IOException e) {
      // The check lists again and logs the reason.
      return "";
    }
  }

  private String list() throws IOException {
    return host.run("nft", "--handle", "--numeric", "list table " + MeshRuleset.TABLE);
  }

  /// Takes the counters from a listing, and returns whether it is complete.
  private boolean read(String listing) {
    traffic.read(listing);
    return MeshRuleset.isComplete(listing, frame, written.size());
  }

  private synchronized void check() throws IOException {
    var tunnel = writtenFor;
    if (tunnel == null) {
      return;
    }
    try {
      if (read(list())) {
        return;
      }
      log.warn("restoring the table {}: another program has changed it", MeshRuleset.TABLE);
    } catch (IOException e) {
      log.warn("restoring the table {}: {}", MeshRuleset.TABLE, e.getMessage());
    }
    replace(tunnel, written);
  }

  private void replace(MeshTunnel tunnel, Map<PortKey, PortChain> rules) throws IOException {
    try {
      // Without this program no drain would know its end.
      host.run("conntrack", "--count");
      frame = MeshRuleset.frame(tunnel, tunnel.segmentSize());
      host.nft(
          MeshRuleset.DELETE
              + frame
              + rules.values().stream().map(PortChain::script).collect(Collectors.joining()));
      // After the table, which keeps strangers out of the tunnel.
      synchronized (tunnelLock) {
        tunnel.ensure();
        writtenFor = tunnel;
      }
    } catch (IOException e) {
      // Outdated rules would send clients to stopped tasks; without any, the proxy serves them.
      delete();
      throw e;
    }
    traffic.tableReplaced();
    generation.incrementAndGet();
    written = rules;
  }

  /// Removes table and tunnel.
  synchronized void delete() throws IOException {
    writtenFor = null;
    close();
    host.nft(MeshRuleset.DELETE);
    synchronized (tunnelLock) {
      MeshTunnel.remove(host);
    }
  }

  /// Leaves the table in the kernel.
  @Override
  public synchronized void close() throws IOException {
    try (var _ = netlink) {
      netlink = null;
      synchronized (tunnelLock) {
        changes.close();
      }
    }
  }
}
