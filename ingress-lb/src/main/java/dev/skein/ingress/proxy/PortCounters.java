package dev.skein.ingress.proxy;

import dev.skein.ingress.MeshStats;
import dev.skein.ingress.PortKey;
import dev.skein.metrics.Latency;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;

/// The counters of one port. Event loops add; any thread may read.
final class PortCounters {
  final AtomicInteger open = new AtomicInteger();
  final AtomicInteger held = new AtomicInteger();
  final LongAdder total = new LongAdder();
  final LongAdder bytesFromClients = new LongAdder();
  final LongAdder bytesToClients = new LongAdder();
  final LongAdder retries = new LongAdder();
  final LongAdder refused = new LongAdder();
  final Latency latency = new Latency();

  MeshStats.Port snapshot(String serviceId, PortKey key) {
    return new MeshStats.Port(
        serviceId,
        key,
        open.get(),
        held.get(),
        total.sum(),
        bytesFromClients.sum(),
        bytesToClients.sum(),
        retries.sum(),
        refused.sum(),
        latency);
  }
}
