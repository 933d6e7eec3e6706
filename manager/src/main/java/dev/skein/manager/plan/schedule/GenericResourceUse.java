package dev.skein.manager.plan.schedule;

import dev.skein.proto.v1.DiscreteGenericResource;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NamedGenericResource;
import dev.skein.proto.v1.Resources;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The generic resources of a node that its tasks hold. A service asks for a number of a kind, or
/// for an item by its name; a node offers a count of the kind, or named items. Owned by its
/// [NodeReservations].
final class GenericResourceUse {
  private final Map<String, Long> counts = new HashMap<>();
  // The number of holders of each name. During a change of state, the next holder may be added
  // before the last is removed.
  private final Map<NamedGenericResource, Integer> names = new HashMap<>();

  /// Takes a task's resources or, with -1, gives them back.
  void account(List<GenericResource> had, int sign) {
    for (var resource : had) {
      if (resource.hasNamedResourceSpec()) {
        NodeReservations.add(names, resource.getNamedResourceSpec(), sign);
      } else {
        var discrete = resource.getDiscreteResourceSpec();
        counts.merge(
            discrete.getKind(),
            sign * discrete.getValue(),
            (a, b) -> a + b == 0 ? null : Long.valueOf(a + b));
      }
    }
  }

  /// The first wanted resource that is too scarce for one more task; null for none.
  @Nullable GenericResource shortOf(Resources capacity, Resources wanted) {
    for (var resource : wanted.getGenericResourcesList()) {
      var asked = resource.getDiscreteResourceSpec();
      var isFree =
          resource.hasNamedResourceSpec()
              ? capacity.getGenericResourcesList().contains(resource)
                  && !names.containsKey(resource.getNamedResourceSpec())
              : free(capacity, wanted, asked.getKind()) >= asked.getValue();
      if (!isFree) {
        return resource;
      }
    }
    return null;
  }

  /// Describes the result of [#shortOf], or returns "" if nothing is short.
  String shortage(Resources capacity, Resources wanted) {
    var scarce = shortOf(capacity, wanted);
    if (scarce == null) {
      return "";
    }
    if (scarce.hasNamedResourceSpec()) {
      var named = scarce.getNamedResourceSpec();
      return "%s=%s is %s"
          .formatted(
              named.getKind(),
              named.getValue(),
              capacity.getGenericResourcesList().contains(scarce) ? "taken" : "not on the node");
    }
    var asked = scarce.getDiscreteResourceSpec();
    return "%d of %s are free, it needs %d"
        .formatted(free(capacity, wanted, asked.getKind()), asked.getKind(), asked.getValue());
  }

  /// The number of free resources of a kind, without those that are wanted by name.
  private long free(Resources capacity, Resources wanted, String kind) {
    return freeNames(capacity, wanted, kind).size()
        + Math.max(0, count(capacity, kind) - counts.getOrDefault(kind, 0L));
  }

  /// The free resources that one more task gets: names in the node's order, then a count.
  List<GenericResource> claim(Resources capacity, Resources wanted) {
    var claimed = new ArrayList<GenericResource>(wanted.getGenericResourcesCount());
    for (var resource : wanted.getGenericResourcesList()) {
      if (resource.hasNamedResourceSpec()) {
        claimed.add(resource);
        continue;
      }
      var asked = resource.getDiscreteResourceSpec();
      var kind = asked.getKind();
      var named = freeNames(capacity, wanted, kind);
      for (var name : named.subList(0, (int) Math.min(named.size(), asked.getValue()))) {
        claimed.add(
            GenericResource.newBuilder()
                .setNamedResourceSpec(
                    NamedGenericResource.newBuilder().setKind(kind).setValue(name))
                .build());
      }
      if (named.size() < asked.getValue()) {
        claimed.add(
            GenericResource.newBuilder()
                .setDiscreteResourceSpec(
                    DiscreteGenericResource.newBuilder()
                        .setKind(kind)
                        .setValue(asked.getValue() - named.size()))
                .build());
      }
    }
    return claimed;
  }

  private static long count(Resources capacity, String kind) {
    var count = 0L;
    for (var resource : capacity.getGenericResourcesList()) {
      if (resource.hasDiscreteResourceSpec()
          && resource.getDiscreteResourceSpec().getKind().equals(kind)) {
        count += resource.getDiscreteResourceSpec().getValue();
      }
    }
    return count;
  }

  private List<String> freeNames(Resources capacity, Resources wanted, String kind) {
    var free = new ArrayList<String>(2);
    for (var resource : capacity.getGenericResourcesList()) {
      var named = resource.getNamedResourceSpec();
      if (resource.hasNamedResourceSpec()
          && named.getKind().equals(kind)
          && !names.containsKey(named)
          && !wanted.getGenericResourcesList().contains(resource)) {
        free.add(named.getValue());
      }
    }
    return free;
  }
}
