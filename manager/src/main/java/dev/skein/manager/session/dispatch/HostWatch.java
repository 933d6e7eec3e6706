package dev.skein.manager.session.dispatch;

import dev.skein.model.service.Defaults;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Probes the hosts of nodes that have lost their session, for as long as the hosts answer.
///
/// It counts missed probes and not time, so a leader that is late takes no host for dead. Not
/// thread-safe.
final class HostWatch {
  private final Map<String, Host> hosts = new TreeMap<>();
  private final Consumer<String> probe;
  private Instant probeAt = Instant.MIN;

  private static final class Host {
    private boolean hasAnswered;
    private int unanswered;
  }

  /// @param probe takes the id of a node whose host is to be probed
  HostWatch(Consumer<String> probe) {
    this.probe = probe;
  }

  /// Begins to probe a node's host, unless that is under way.
  void watch(String nodeId, Duration period, Instant now) {
    if (hosts.isEmpty()) {
      probeAt = now.plus(period);
    }
    if (hosts.putIfAbsent(nodeId, new Host()) == null) {
      probe.accept(nodeId);
    }
  }

  void forget(String nodeId) {
    hosts.remove(nodeId);
  }

  /// Records an answer, and returns whether it is the first one.
  boolean answered(String nodeId) {
    var host = hosts.get(nodeId);
    if (host == null) {
      return false;
    }
    var isFirst = !host.hasAnswered;
    host.hasAnswered = true;
    host.unanswered = 0;
    return isFirst;
  }

  boolean answers(String nodeId) {
    var host = hosts.get(nodeId);
    return host != null && host.hasAnswered;
  }

  /// Sends the probes that are due. Returns the nodes whose hosts it has given up.
  List<String> tick(Duration period, Instant now) {
    var silent = new ArrayList<String>();
    if (hosts.isEmpty() || now.isBefore(probeAt)) {
      return silent;
    }
    probeAt = now.plus(period);
    hosts.forEach((nodeId, host) -> {
      host.unanswered++;
      if (host.unanswered <= Defaults.HEARTBEATS_MISSED) {
        probe.accept(nodeId);
      } else {
        silent.add(nodeId);
      }
    });
    silent.forEach(hosts::remove);
    return silent;
  }

  @Nullable Instant wakeAt() {
    return hosts.isEmpty() ? null : probeAt;
  }
}
