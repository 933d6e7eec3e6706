package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.ServiceSpec;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/// Maps what services say about each other: `depends_on`, `links`, and the names that they use.
final class ServiceDependencies {
  private static final List<String> NAMESPACES = List.of("network_mode", "pid", "ipc");

  private final String stack;
  private final ComposeKey services;

  ServiceDependencies(String stack, ComposeKey services) {
    this.stack = stack;
    this.services = services;
  }

  /// Whether another service waits until this one has completed.
  boolean isAwaited(ComposeKey service) {
    return services.entries().stream()
        .map(other -> other.get("depends_on").get(service.name()))
        .anyMatch(each -> condition(each) == DependencyCondition.DEPENDENCY_CONDITION_COMPLETED);
  }

  private static DependencyCondition condition(ComposeKey dependency) {
    return switch (dependency.get("condition").text()) {
      case "service_healthy" -> DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
      case "service_completed_successfully" -> DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
      default -> DependencyCondition.DEPENDENCY_CONDITION_STARTED;
    };
  }

  /// A project's `depends_on` includes the services that `links` and `volumes_from` name.
  List<Dependency> dependencies(ComposeKey service) {
    var written = service.get("depends_on");
    var owners =
        NAMESPACES.stream()
            .map(key -> owner(service.get(key)))
            .filter(owner -> !owner.isEmpty() && !written.has(owner))
            .distinct()
            .map(written::get);
    return Stream.concat(written.entries().stream(), owners)
        .map(given ->
            Dependency.newBuilder()
                .setService(ConvertedStack.serviceName(stack, given.name()))
                .setCondition(condition(given))
                .setOptional(given.get("required").isFalse())
                .setRestart(given.get("restart").isTrue())
                .build())
        .toList();
  }

  /// Whether `network_mode`, `pid` or `ipc` names another service or container.
  static boolean isShared(ComposeKey mode) {
    return mode.text().matches("(service|container):.*");
  }

  /// The key of the service whose namespace a setting names; empty if it names none of the file.
  private String owner(ComposeKey mode) {
    if (!isShared(mode)) {
      return "";
    }
    var text = mode.text();
    return services.entries().stream()
        .filter(each ->
            text.equals("service:" + each.name())
                || text.equals("container:" + each.get("container_name").textOr(" ")))
        .map(ComposeKey::name)
        .findFirst()
        .orElse("");
  }

  /// Maps the namespaces that services share. An owner's IPC namespace is shareable if it is
  /// joined.
  ///
  /// @param specs by the services' keys
  void addOwners(Map<String, ServiceSpec.Builder> specs) {
    for (var service : services.entries()) {
      setOwners(service, container(specs, service.name()));
      shareIpc(service, specs);
      service.get("pre_start").items().forEach(step -> shareIpc(step, specs));
    }
  }

  void setOwners(ComposeKey service, ContainerSpec.Builder container) {
    if (NAMESPACES.stream().map(service::get).anyMatch(ServiceDependencies::isShared)) {
      container
          .getNamespaceOwnersBuilder()
          .setNetwork(ownerName(service.get("network_mode")))
          .setPid(ownerName(service.get("pid")))
          .setIpc(ownerName(service.get("ipc")));
    }
  }

  private void shareIpc(ComposeKey joiner, Map<String, ServiceSpec.Builder> specs) {
    var owner = owner(joiner.get("ipc"));
    if (!owner.isEmpty()) {
      container(specs, owner).setIpcShareable(true);
    }
  }

  private static ContainerSpec.Builder container(
      Map<String, ServiceSpec.Builder> specs, String key) {
    return Objects.requireNonNull(specs.get(key))
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder();
  }

  private String ownerName(ComposeKey mode) {
    var owner = owner(mode);
    if (owner.isEmpty() && isShared(mode)) {
      mode.error("only the services of this project can be joined: write service:NAME");
    }
    return owner.isEmpty() ? "" : ConvertedStack.serviceName(stack, owner);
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
        if (parts[parts.length - 1].equals(parts[0]) && hidesItsName(parts[0], service)) {
          link.error(
              "%1$s has use_service_name_alias: false, and a name holds in the whole network: write %1$s:ALIAS"
                  .formatted(parts[0]));
        }
      }
    }
  }

  /// Whether a service has its name in none of the networks that it shares with a client.
  private boolean hidesItsName(String key, ComposeKey client) {
    var shared =
        services.get(key).get("networks").entries().stream()
            .filter(network -> client.get("networks").has(network.name()))
            .toList();
    return !shared.isEmpty()
        && shared.stream().allMatch(network -> network.get(StackNetworks.OWN_ALIAS).isFalse());
  }

  private static void addAlias(
      ComposeKey written, String alias, String owner, Map<String, ServiceSpec.Builder> specs) {
    var spec = specs.get(owner);
    if (spec == null || alias.isEmpty() || answersTo(owner, spec, alias)) {
      return;
    }
    var networks = Networks.overlays(spec.getTaskTemplate());
    if (!spec.getTaskTemplate().getContainerSpec().getNamespaceOwners().getNetwork().isEmpty()) {
      // As in Docker, only the owner of a network has names in it.
      return;
    }
    if (networks.isEmpty()) {
      if (written.name().equals("links")) {
        written.error(owner + " is in no network that has names: let both services join one");
      } else {
        written.warn("has no effect: only services in overlay networks have names");
      }
      return;
    }
    written.spend((long) networks.size() * (alias.length() + Long.BYTES));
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
