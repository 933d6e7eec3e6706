package dev.skein.model.service;

import dev.skein.proto.v1.NamespaceOwners;
import dev.skein.proto.v1.ServiceSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;

/// Relates the services that share a network, PID or IPC namespace. An owner has the namespace, and
/// a joiner runs in it.
public final class SharedNamespaces {
  private SharedNamespaces() {}

  /// The distinct owners: names of services in a spec, and ids of tasks in a task.
  public static List<String> owners(NamespaceOwners owners) {
    return Stream.of(owners.getNetwork(), owners.getPid(), owners.getIpc())
        .filter(owner -> !owner.isEmpty())
        .distinct()
        .toList();
  }

  /// The names of the services that a service joins.
  public static List<String> owners(ServiceSpec spec) {
    return owners(spec.getTaskTemplate().getContainerSpec().getNamespaceOwners());
  }

  /// The services among `all` that are linked with this one, directly or through others.
  public static List<ServiceSpec> linked(ServiceSpec spec, Collection<ServiceSpec> all) {
    var found = new ArrayList<>(List.of(spec));
    for (var i = 0; i < found.size(); i++) {
      var known = found.get(i);
      for (var other : all) {
        if ((owners(known).contains(other.getName()) || owners(other).contains(known.getName()))
            && found.stream().noneMatch(each -> each.getName().equals(other.getName()))) {
          found.add(other);
        }
      }
    }
    return found.subList(1, found.size());
  }
}
