package dev.skein.manager.stack.state;

import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.DeployerNames;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Keeps the record of the DNS names that deployers have set. A name has the author who added it to
/// the service, whoever updates the service later, and a rollback restores the author with the
/// name. Pure.
public final class NameAuthors {
  /// A dot, the end of a stack's prefix, or a placeholder that could produce either.
  private static final Pattern AMBIGUOUS = Pattern.compile("[._{]");

  private NameAuthors() {}

  /// Returns a new or changed service with its record.
  ///
  /// @param state before the change
  /// @param isDeployers asked about each name that the change adds to the spec
  public static Service recorded(
      ClusterState state, Service service, Predicate<String> isDeployers) {
    var names = names(service);
    if (names.isEmpty()) {
      return service.hasDeployerNames()
          ? service.toBuilder().clearDeployerNames().build()
          : service;
    }
    var before =
        Objects.requireNonNullElse(state.service(service.getId()), Service.getDefaultInstance());
    var known = ofDeployers(state, before);
    var added = names(service.getSpec());
    added.removeAll(names(before.getSpec()));
    names.removeIf(name -> !(added.contains(name) ? isDeployers.test(name) : known.contains(name)));
    return service.toBuilder()
        .setDeployerNames(DeployerNames.newBuilder().addAllNames(names))
        .build();
  }

  /// Returns a new definition of a stack with its record.
  ///
  /// @param isDeployers whether a deployer is the author of the names that the stack lacks so far
  public static StackDefinition recorded(
      ClusterState state, Stack stack, StackDefinition.Builder definition, boolean isDeployers) {
    var recorded = definition.clone();
    var latest =
        stack.getRevisionsCount() == 0 ? StackRevision.getDefaultInstance() : Stacks.latest(stack);
    var earlier = ofDeployers(state, Stacks.definition(state, latest));
    for (var service : definition.getServicesList()) {
      var spec = service.getSpec();
      var running =
          Objects.requireNonNullElse(
              state.serviceByName(spec.getName()), Service.getDefaultInstance());
      var present = names(running.getSpec());
      var known = ofDeployers(state, running);
      for (var name : names(spec)) {
        // An empty record says that admins have set all the names.
        var record = recorded.getDeployerNamesBuilder();
        if (present.contains(name)
            ? known.contains(name)
            : (isDeployers || earlier.contains(name))) {
          record.addNames(name);
        }
      }
    }
    return recorded.build();
  }

  /// Returns the names that deployers have given the service.
  public static Set<String> ofDeployers(ClusterState state, Service service) {
    return service.hasDeployerNames()
        ? Set.copyOf(service.getDeployerNames().getNamesList())
        : inferred(state, service.getSpec(), names(service));
  }

  /// Returns the names that deployers have given the definition's services.
  public static Set<String> ofDeployers(ClusterState state, StackDefinition definition) {
    return definition.hasDeployerNames()
        ? Set.copyOf(definition.getDeployerNames().getNamesList())
        : definition.getServicesList().stream()
            .flatMap(each -> inferred(state, each.getSpec(), names(each.getSpec())).stream())
            .collect(Collectors.toSet());
  }

  /// Without a record, the names in a deployer's stack count as the deployer's, unless the state
  /// shows that an admin has set them.
  private static Set<String> inferred(ClusterState state, ServiceSpec spec, Set<String> names) {
    var deployers =
        names.isEmpty() ? List.<String>of() : StackDeployers.of(state, Stacks.owner(spec));
    if (deployers.isEmpty()) {
      return Set.of();
    }
    var left = new TreeSet<>(names);
    left.removeAll(firstDeployedByAdmins(state, spec));
    for (var joined : spec.getTaskTemplate().getNetworksList()) {
      var network = state.objects(Kinds.NETWORK).get(joined.getTarget());
      if (network != null
          && Collections.disjoint(
              deployers, StackDeployers.of(state, Stacks.owner(Kinds.NETWORK, network)))) {
        // No deployer could ever set a name with a dot on a network of others.
        var there = spec.toBuilder();
        there.getTaskTemplateBuilder().clearNetworks().addNetworks(joined);
        names(there.build()).stream().filter(name -> name.contains(".")).forEach(left::remove);
      }
    }
    return left;
  }

  /// Returns the service's names whose oldest revision is an admin's deployment of a file.
  private static Set<String> firstDeployedByAdmins(ClusterState state, ServiceSpec spec) {
    var stack =
        Objects.requireNonNullElse(
            state.byName(Kinds.STACK, Stacks.owner(spec)), Stack.getDefaultInstance());
    var byAdmin = new HashMap<String, Boolean>();
    for (var revision : stack.getRevisionsList()) {
      var definition = Stacks.definition(state, revision);
      var isAdmins =
          isAdmin(state, revision.getUser())
              && !revision.getEdited()
              && revision.getRestores() == 0
              && !definition.getUntouchedList().contains(spec.getName());
      definition.getServicesList().stream()
          .filter(each -> each.getSpec().getName().equals(spec.getName()))
          .flatMap(each -> names(each.getSpec()).stream())
          .forEach(name -> byAdmin.putIfAbsent(name, isAdmins));
    }
    byAdmin.values().removeIf(isAdmins -> !isAdmins);
    return byAdmin.keySet();
  }

  /// @param signature `uid=0`, `tls=CN=alice`, `ops`, or `ops (alice@example.com)`
  private static boolean isAdmin(ClusterState state, String signature) {
    var name = signature.split(" ", 2)[0];
    var user = state.byName(Kinds.USER, name);
    return name.contains("=")
        || (user != null && user.getSpec().getRole() == UserRole.USER_ROLE_ADMIN);
  }

  /// Includes the names that a rollback restores, and those that older tasks still have.
  private static Set<String> names(Service service) {
    var stack = Stacks.owner(service.getSpec());
    var all =
        Stream.concat(
            Stream.of(service.getSpec(), service.getPreviousSpec()).flatMap(NameAuthors::written),
            service.getRevisionsList().stream()
                .map(revision -> revision.getTask().getContainerSpec().getHostname()));
    return ambiguous(stack, all);
  }

  private static Set<String> names(ServiceSpec spec) {
    return ambiguous(Stacks.owner(spec), written(spec));
  }

  private static Stream<String> written(ServiceSpec spec) {
    var task = spec.getTaskTemplate();
    return Stream.concat(
        Stream.concat(
            Stream.of(spec.getName(), task.getContainerSpec().getHostname()),
            spec.getAliasesList().stream()),
        task.getNetworksList().stream().flatMap(joined -> joined.getAliasesList().stream()));
  }

  /// Returns the names that could ever be mistaken for one outside the stack, in lower case. Most
  /// services have none, and so need no record.
  private static Set<String> ambiguous(String stack, Stream<String> names) {
    var prefix = LetterCase.lower(stack) + "_";
    return names
        .map(LetterCase::lower)
        .filter(name ->
            !stack.isEmpty()
                && AMBIGUOUS.matcher(name).find(name.startsWith(prefix) ? prefix.length() : 0))
        .collect(Collectors.toCollection(TreeSet::new));
  }
}
