package dev.skein.manager.capacity.stats;

import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.session.dispatch.MeasurementListener;
import dev.skein.proto.v1.NodeStats;
import dev.skein.state.StateLimits;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/// The resource usage that nodes last reported. Best effort: only the leader's memory holds it, a
/// new leader begins with nothing, and old reports count as unknown. Thread-safe.
public final class ClusterStats implements MeasurementListener, LeaderRoutine {
  /// Maximum age of a node's report; older ones are dropped.
  public static final Duration FRESH = Duration.ofSeconds(10);

  private final InstantSource clock;
  private final Map<String, Sample> nodes = new ConcurrentHashMap<>();
  private final Set<String> wanted = ConcurrentHashMap.newKeySet();
  private volatile Runnable onWanted = () -> {};
  private volatile Consumer<NodeStats> onMeasured = _ -> {};

  private record Sample(NodeStats stats, Instant at) {}

  /// @param clock the dispatcher's clock
  public ClusterStats(InstantSource clock) {
    this.clock = clock;
  }

  @Override
  public void begin() {
    nodes.clear();
    wanted.clear();
  }

  @Override
  public void end() {
    begin();
  }

  /// Sets the listener that is called when clients wait for a service. It must return quickly.
  public void onWanted(Runnable listener) {
    onWanted = listener;
  }

  /// Sets the listener that gets every report. It must return quickly.
  public void onMeasured(Consumer<NodeStats> listener) {
    onMeasured = listener;
  }

  @Override
  public void measured(String nodeId, NodeStats stats, Instant now) {
    onMeasured.accept(stats);
    nodes.put(nodeId, new Sample(stats, now));
    if (nodes.size() > StateLimits.NODES) {
      forgetOld(now);
    }
  }

  @Override
  public void wanted(List<String> serviceIds) {
    for (var id : serviceIds) {
      if (wanted.size() < StateLimits.SERVICES) {
        wanted.add(id);
      }
    }
    onWanted.run();
  }

  /// The services that clients began to wait for since the last call.
  public Set<String> takeWanted() {
    var taken = new HashSet<>(wanted);
    wanted.removeAll(taken);
    return taken;
  }

  /// The fresh reports, by node id.
  public Map<String, NodeStats> fresh() {
    var now = clock.instant();
    forgetOld(now);
    var fresh = new HashMap<String, NodeStats>();
    nodes.forEach((id, sample) -> fresh.put(id, sample.stats));
    return fresh;
  }

  private void forgetOld(Instant now) {
    nodes.values().removeIf(sample -> sample.at.plus(FRESH).isBefore(now));
  }
}
