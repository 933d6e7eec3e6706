package dev.skein.manager.plan.loop;

import dev.skein.manager.plan.FairShare;
import dev.skein.manager.service.state.Slot;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Slots waiting to be examined. Each round takes a bounded number, some of every service. Owned by
/// the planning thread.
final class SlotBacklog {
  private final Map<String, Set<Slot>> services = new LinkedHashMap<>();

  void addAll(Collection<Slot> slots) {
    for (var slot : slots) {
      services.computeIfAbsent(slot.serviceId(), id -> new LinkedHashSet<>()).add(slot);
    }
  }

  boolean isEmpty() {
    return services.isEmpty();
  }

  void clear() {
    services.clear();
  }

  /// Removes and returns at most `max` slots, each service's oldest first.
  Set<Slot> take(int max) {
    var taken = new LinkedHashSet<Slot>();
    var shares = new FairShare(max, services.size());
    for (var id : List.copyOf(services.keySet())) {
      if (taken.size() >= max) {
        break;
      }
      var waiting = services.remove(id);
      if (waiting == null) {
        continue;
      }
      var share = shares.next();
      var before = taken.size();
      for (var each = waiting.iterator(); each.hasNext() && taken.size() - before < share; ) {
        taken.add(each.next());
        each.remove();
      }
      shares.used(taken.size() - before);
      if (!waiting.isEmpty()) {
        // Behind the services that were not served yet.
        services.put(id, waiting);
      }
    }
    return taken;
  }
}
