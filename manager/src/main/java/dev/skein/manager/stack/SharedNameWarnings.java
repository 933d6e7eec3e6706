package dev.skein.manager.stack;

import dev.skein.common.text.UserText;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/// Warns when a service that looks up another service of its stack, such as `db`, may get the one
/// of another stack from a shared network. The warning names other stacks, so it is only for
/// admins. Pure.
final class SharedNameWarnings {
  private static final int NAMED_MAX = 3;

  private record Name(String network, String text) {}

  private SharedNameWarnings() {}

  /// Covers the stack's own lookups, and those of other stacks that its names could answer.
  static List<String> ofStack(ClusterState state, String stack) {
    var stacks = new HashMap<String, List<Service>>();
    var own = new HashMap<Name, Service>();
    var foreign = new HashMap<Name, Service>();
    for (var service : state.services().values()) {
      if (!service.getPendingDelete()) {
        var owner = Stacks.owner(Kinds.SERVICE, service);
        stacks.computeIfAbsent(owner, _ -> new ArrayList<>()).add(service);
        for (var network : networks(service)) {
          for (var text : Networks.dnsNames(service.getSpec(), network)) {
            (owner.equals(stack) ? own : foreign).put(new Name(network, text), service);
          }
        }
      }
    }
    stacks.remove("");
    var lookups = new TreeSet<String>();
    stacks.forEach((owner, services) ->
        services.forEach(asker ->
            lookups.addAll(ambiguous(asker, services, owner.equals(stack) ? foreign : own))));
    return lookups.isEmpty()
        ? List.of()
        : List.of(
            "stacks on a shared network use the same DNS name, so %s: connect to the full name (STACK_SERVICE), or rename one of the services"
                .formatted(UserText.some(List.copyOf(lookups), NAMED_MAX)));
  }

  private static List<String> ambiguous(
      Service asker, List<Service> stack, Map<Name, Service> others) {
    var networks = networks(asker);
    var names = new TreeSet<String>();
    for (var service : stack) {
      if (!service.getId().equals(asker.getId())) {
        networks.forEach(network -> names.addAll(Networks.dnsNames(service.getSpec(), network)));
      }
    }
    var lookups = new ArrayList<String>();
    for (var network : networks) {
      for (var name : names) {
        var other = others.get(new Name(network, name));
        if (other != null) {
          lookups.add(
              "%s may reach %s as \"%s\""
                  .formatted(asker.getSpec().getName(), other.getSpec().getName(), name));
        }
      }
    }
    return lookups;
  }

  private static List<String> networks(Service service) {
    return Networks.overlays(service.getSpec().getTaskTemplate());
  }
}
