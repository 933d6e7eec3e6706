package dev.skein.cli.compose.convert;

import dev.skein.model.Networks;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.ServiceSpec;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/// Maps what services say about each other: `depends_on`, `links`, and the names that they use.
final class ServiceLinks {
  private final String stack;
  private final Setting services;

  ServiceLinks(String stack, Setting services) {
    this.stack = stack;
    this.services = services;
  }

  /// Whether another service waits until this one has completed.
  boolean isAwaited(Setting service) {
    return services.entries().stream()
        .map(other -> other.get("depends_on").get(service.name()))
        .anyMatch(each -> condition(each) == DependencyCondition.DEPENDENCY_CONDITION_COMPLETED);
  }

  private static DependencyCondition condition(Setting dependency) {
    return switch (dependency.get("condition").text()) {
      case "service_healthy" -> DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
      case "service_completed_successfully" -> DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
      default -> DependencyCondition.DEPENDENCY_CONDITION_STARTED;
    };
  }

  /// A project's `depends_on` includes the services that `links` and `volumes_from` name.
  List<Dependency> dependencies(Setting service) {
    return service.get("depends_on").entries().stream()
        .map(
            given ->
                Dependency.newBuilder()
                    .setService(Conversion.serviceName(stack, given.name()))
                    .setCondition(condition(given))
                    .setOptional(given.get("required").isFalse())
                    .setRestart(given.get("restart").isTrue())
                    .build())
        .toList();
  }

  /// Gives services their container names, and the names under which others link to them. A host
  /// name needs no alias: it resolves to its task.
  ///
  /// @param specs by the services' keys
  void addAliases(Map<String, ServiceSpec.Builder> specs) {
    for (var service : services.entries()) {
      var name = service.get("container_name");
      addAlias(name, name.text(), service.name(), specs);
      for (var link : service.get("links").items()) {
        var parts = link.text().split(":", 2);
        addAlias(link, parts[parts.length - 1], parts[0], specs);
      }
    }
  }

  private static void addAlias(
      Setting written, String alias, String owner, Map<String, ServiceSpec.Builder> specs) {
    var spec = specs.get(owner);
    if (spec == null || alias.isEmpty() || answersTo(owner, spec, alias)) {
      return;
    }
    var networks = Networks.overlays(spec.getTaskTemplate());
    if (networks.isEmpty()) {
      written.warn("has no effect: only services in overlay networks have names");
      return;
    }
    for (var other : specs.entrySet()) {
      var theirs = Networks.overlays(other.getValue().getTaskTemplate());
      if (answersTo(other.getKey(), other.getValue(), alias)
          && !Collections.disjoint(networks, theirs)) {
        written.error(
            "%s would name both %s and %s, because a name holds in the whole network: choose another"
                .formatted(alias, owner, other.getKey()));
      }
    }
    spec.addAliases(alias);
  }

  private static boolean answersTo(String key, ServiceSpec.Builder spec, String name) {
    return name.equals(key) || name.equals(spec.getName()) || spec.getAliasesList().contains(name);
  }
}
