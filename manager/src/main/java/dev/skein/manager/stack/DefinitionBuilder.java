package dev.skein.manager.stack;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.manager.service.admission.RelativeBindMounts;
import dev.skein.manager.stack.state.GeneratedSecrets;
import dev.skein.manager.stack.state.ReplacedSecrets;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Networks;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Builds a definition from a request: the objects that it deploys, and the stack's other objects
/// that run and stay. New data becomes versions that have no name yet.
final class DefinitionBuilder {
  private static final SecureRandom RANDOM = new SecureRandom();

  private final ClusterState state;
  private final DeployStackRequest request;
  private final String name;
  private final UnaryOperator<String> ids;
  private final StackErrors problems;
  private final TrialState trial;
  private final FixedAddressRequests addresses;
  private final StackDefinition.Builder definition = StackDefinition.newBuilder();
  private final List<Change> versions = new ArrayList<>();
  private final List<String> removals = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private final List<String> generated = new ArrayList<>();
  private final List<StackDefinition> earlier;

  /// @param stack without revisions if it is new
  /// @param ids gives the same id whenever it gets the same key
  DefinitionBuilder(
      ClusterState state,
      Stack stack,
      DeployStackRequest request,
      UnaryOperator<String> ids,
      StackErrors problems,
      Instant now) {
    this.state = state;
    this.request = request;
    this.name = request.getName();
    this.ids = ids;
    this.problems = problems;
    this.trial = new TrialState(state, now);
    this.addresses = new FixedAddressRequests(state, request);
    this.earlier =
        stack.getRevisionsList().stream().map(each -> Stacks.definition(state, each)).toList();
    var content = request.getContent();
    var listed = byName(Kinds.SERVICE, content.getServicesList(), each -> each.getSpec().getName());
    var chosen = new LinkedHashMap<>(listed);
    if (request.getOnlyCount() > 0) {
      chosen.keySet().retainAll(request.getOnlyList());
      request.getOnlyList().stream()
          .filter(each -> !listed.containsKey(each))
          .forEach(each -> problems.add("service " + each, "the file has no such service"));
    }
    var users = chosen.values().stream().map(StackService::getSpec).toList();
    var running = DefinitionMapper.ofRunning(state, name).build();
    addNetworks(users.stream().map(ServiceSpec::getTaskTemplate).toList(), running);
    addFiles(Kinds.SECRET, content.getSecretsList(), users, running, definition::addSecrets);
    addFiles(Kinds.CONFIG, content.getConfigsList(), users, running, definition::addConfigs);

    var services = new LinkedHashMap<String, StackService>();
    chosen.forEach((key, each) -> services.put(key, defined(each)));
    var orphans =
        running.getServicesList().stream()
            .map(each -> each.getSpec().getName())
            .filter(key -> !listed.containsKey(key) && !OrphanedServices.isInactive(request, key))
            .toList();
    if (request.getPrune() && !orphans.isEmpty()) {
      removals.addAll(orphans);
      spareProtections(stack);
    }
    for (var each : running.getServicesList()) {
      var key = each.getSpec().getName();
      if (!chosen.containsKey(key) && !removals.contains(key)) {
        if (orphans.contains(key)) {
          reportOrphan(key, users);
        }
        services.put(key, each.toBuilder().addAllDependsOn(formerDependencies(key)).build());
        definition.addUntouched(key);
      }
    }
    var remaining = services.values().stream().map(StackService::getSpec).toList();
    removals.forEach(key -> warnings.addAll(OrphanedServices.dataLeft(state, key, remaining)));
    if (services.size() > OfflineSpecCheck.STACK_SERVICES) {
      problems.add(
          "stack " + name,
          "%d services exceed the limit of %d"
              .formatted(services.size(), OfflineSpecCheck.STACK_SERVICES));
      return;
    }
    chosen.values().forEach(each -> checkDependencies(each, services));
    var placed = new HashSet<String>();
    services.keySet().forEach(key -> place(key, services, placed, new ArrayList<>()));
  }

  /// The file's services that this request leaves alone need their logins, too.
  private void spareProtections(Stack stack) {
    var specs =
        request.getContent().getServicesList().stream()
            .map(each -> each.getSpec().toBuilder().putLabels(Stacks.LABEL, name).build())
            .toList();
    var kept = StackProtections.of(state, stack.getRevisionsList(), specs, removals);
    var known = earlier.stream().flatMap(each -> each.getServicesList().stream()).toList();
    warnings.addAll(StackProtections.spare(kept, known, removals));
  }

  private void reportOrphan(String key, List<ServiceSpec> deployed) {
    if (!request.getPrune()) {
      warnings.add("service %s is not in the file, and stays: --prune removes it".formatted(key));
    }
    var orphan = Objects.requireNonNull(state.serviceByName(key));
    for (var spec : deployed) {
      var conflict = OrphanedServices.conflict(state, orphan, spec);
      if (conflict != null) {
        problems.add("service " + spec.getName(), conflict);
      }
    }
  }

  StackDefinition.Builder definition() {
    return definition;
  }

  /// Returns the changes that create the new versions of secrets and configs.
  List<Change> versions() {
    return versions;
  }

  List<String> warnings() {
    return warnings;
  }

  /// The names of the secrets that get their first value from the leader.
  List<String> generated() {
    return generated;
  }

  /// The services that are pruned.
  List<String> removals() {
    return removals;
  }

  private <T> Map<String, T> byName(Kind<?> kind, List<T> all, Function<T, String> key) {
    var named = new LinkedHashMap<String, T>();
    var seen = new TreeSet<String>(String.CASE_INSENSITIVE_ORDER);
    for (var each : all) {
      if (seen.add(key.apply(each))) {
        named.put(key.apply(each), each);
      } else {
        problems.add(kind + " " + key.apply(each), "the stack has two of this name");
      }
    }
    return named;
  }

  private void addNetworks(List<TaskSpec> tasks, StackDefinition running) {
    var listed =
        byName(Kinds.NETWORK, request.getContent().getNetworksList(), NetworkSpec::getName);
    var networks = new TreeMap<String, NetworkSpec>(String.CASE_INSENSITIVE_ORDER);
    for (var present : running.getNetworksList()) {
      if (!request.getPrune() || listed.containsKey(present.getName())) {
        networks.put(present.getName(), present);
      }
    }
    for (var spec : listed.values()) {
      if (request.getOnlyCount() == 0
          || tasks.stream().anyMatch(task -> Networks.joins(task, spec.getName()))) {
        networks.put(spec.getName(), spec.toBuilder().putLabels(Stacks.LABEL, name).build());
      }
    }
    definition.addAllNetworks(networks.values());
  }

  private void addFiles(
      Kind<Config> kind,
      List<ConfigSpec> specs,
      List<ServiceSpec> users,
      StackDefinition running,
      Consumer<Config> add) {
    var listed = byName(kind, specs, ConfigSpec::getName);
    var files = new TreeMap<String, Config>(String.CASE_INSENSITIVE_ORDER);
    for (var present : ResourceSteps.files(running, kind)) {
      if (!request.getPrune() || listed.containsKey(present.getSpec().getName())) {
        files.put(present.getSpec().getName(), present);
      }
    }
    var used =
        users.stream()
            .flatMap(spec -> ResourceSteps.namesUsed(spec, kind))
            .collect(Collectors.toSet());
    for (var given : listed.values()) {
      if (request.getOnlyCount() == 0 || used.contains(given.getName())) {
        var spec = withValue(kind, given.toBuilder().putLabels(Stacks.LABEL, name).build());
        var version = Config.newBuilder().setId(version(kind, spec)).setSpec(spec).build();
        files.put(spec.getName(), DefinitionMapper.withoutData(version));
      }
    }
    files.values().forEach(add);
  }

  /// Gives a generated secret the value that it has had, or else a new one.
  private ConfigSpec withValue(Kind<Config> kind, ConfigSpec spec) {
    if (!spec.getGenerate() || !kind.equals(Kinds.SECRET)) {
      return spec;
    }
    problems.check(kind + " " + spec.getName(), () -> Admission.requireKnown(state, spec));
    if (!spec.getData().isEmpty()) {
      return spec;
    }
    var existing = GeneratedSecrets.findVersion(state, name, spec.getName());
    if (existing == null) {
      generated.add(spec.getName());
      // An earlier attempt of this request may have stored the value.
      existing = state.objects(kind).get(ids.apply(kind + " " + spec.getName()));
    }
    return existing == null
        ? spec.toBuilder().setData(GeneratedSecrets.newValue(RANDOM)).build()
        : withoutSettings(existing.getSpec()).toBuilder()
            .putAllLabels(spec.getLabelsMap())
            .setGenerate(true)
            .build();
  }

  /// Returns the id of a version with this data: the current version, a version that a revision
  /// keeps, or a new version. The current version also stays if it has replaced this data.
  private String version(Kind<Config> kind, ConfigSpec spec) {
    var id = ids.apply(kind + " " + spec.getName());
    var present = state.byName(kind, spec.getName());
    if (present != null
        && !spec.getGenerate()
        && Stacks.owner(kind, present).equals(name)
        && ReplacedSecrets.isReplaced(present, spec.getData())) {
      warnings.add(ReplacedSecrets.note(present));
      return version(kind, spec.toBuilder().setData(present.getSpec().getData()).build());
    }
    var kept =
        earlier.stream()
            .flatMap(each -> ResourceSteps.files(each, kind).stream())
            .map(Config::getId);
    var known =
        Stream.concat(Stream.of(present == null ? "" : present.getId(), id), kept)
            .map(state.objects(kind)::get)
            .filter(Objects::nonNull)
            .filter(each -> withoutSettings(each.getSpec()).equals(withoutSettings(spec)))
            .findFirst();
    var subject = kind + " " + spec.getName();
    if (known.isPresent()) {
      problems.check(subject, () -> Admission.requireValidLabels(kind, spec.getLabelsMap()));
      return known.get().getId();
    }
    var version = Config.newBuilder().setId(id).setSpec(spec).setSuperseded(true).build();
    problems.check(
        subject,
        () -> {
          if (present != null) {
            ResourceSteps.retire(trial, kind, present);
          }
          var creation = CreateObjectRequest.newBuilder().setObject(kind.wrap(version));
          trial.admit(new Mutation.CreateObject(creation.build(), id));
        });
    versions.add(ChangeSets.create(kind, version));
    return id;
  }

  /// Clears the fields that can change without a new version.
  private static ConfigSpec withoutSettings(ConfigSpec spec) {
    return spec.toBuilder().clearLabels().clearGenerate().build();
  }

  private StackService defined(StackService given) {
    var labelled =
        OfflineSpecCheck.tidied(given.getSpec()).toBuilder().putLabels(Stacks.LABEL, name);
    labelled.getTaskTemplateBuilder().clearForceUpdate();
    var own = definition.build();
    var spec =
        DefinitionMapper.withFiles(
            addresses.granted(DefinitionMapper.withNetworkNames(state, labelled.build()), problems),
            file ->
                ResourceSteps.files(own, Kinds.of(file)).stream()
                    .filter(each -> each.getSpec().getName().equals(file.name()))
                    .map(Config::getId)
                    .findFirst()
                    .orElse(""));
    var running = state.serviceByName(spec.getName());
    if (running != null) {
      var kept = new ArrayList<String>();
      spec = RelativeBindMounts.kept(running.getSpec(), spec, false, kept);
      spec = DefinitionMapper.withRunningImage(spec, running);
      kept.forEach(each -> warnings.add("service " + labelled.getName() + ": " + each));
    }
    return given.toBuilder().setSpec(spec).build();
  }

  /// A rollback needs the order of the services that this request leaves alone, too.
  private List<Dependency> formerDependencies(String service) {
    return earlier.stream()
        .skip(Math.max(0, earlier.size() - 1))
        .flatMap(each -> each.getServicesList().stream())
        .filter(each -> each.getSpec().getName().equals(service))
        .flatMap(each -> each.getDependsOnList().stream())
        .toList();
  }

  private void checkDependencies(StackService service, Map<String, StackService> services) {
    var subject = "service " + service.getSpec().getName();
    for (var dependency : service.getDependsOnList()) {
      var other = services.get(dependency.getService());
      if (other == null && !dependency.getOptional()) {
        problems.add(
            subject,
            "it depends on %s, which is neither deployed with it nor runs in this stack"
                .formatted(dependency.getService()));
      } else if (isStopped(dependency)) {
        problems.add(
            subject,
            "it depends on %s, which is stopped: start that first"
                .formatted(dependency.getService()));
      } else if (other != null
          && dependency.getCondition() == DependencyCondition.DEPENDENCY_CONDITION_COMPLETED
          && !Mode.of(other.getSpec()).isJob()
          && Defaults.restartCondition(other.getSpec().getTaskTemplate().getRestartPolicy())
              == RestartCondition.RESTART_CONDITION_ANY) {
        problems.add(
            subject,
            "it waits for %s to complete, which is always restarted: make that a job"
                .formatted(dependency.getService()));
      }
    }
  }

  private boolean isStopped(Dependency dependency) {
    var other = state.serviceByName(dependency.getService());
    return other != null
        && other.getStopped()
        && !dependency.getOptional()
        && definition.getUntouchedList().contains(dependency.getService());
  }

  /// Adds a service to the definition after those that it depends on.
  ///
  /// @param path the services that wait for this one
  private void place(
      String key, Map<String, StackService> services, Set<String> placed, List<String> path) {
    var service = services.get(key);
    if (service == null || !placed.add(key)) {
      return;
    }
    path.add(key);
    var kept = service.toBuilder().clearDependsOn();
    for (var dependency : service.getDependsOnList()) {
      var other = dependency.getService();
      if (path.contains(other)) {
        var circle = path.subList(path.indexOf(other), path.size());
        // Dependencies that the file has dropped are no error.
        if (circle.stream().noneMatch(definition.getUntouchedList()::contains)) {
          problems.add(
              "service " + other,
              "its dependencies form a circle: %s -> %s"
                  .formatted(String.join(" -> ", circle), other));
        }
      } else if (services.containsKey(other)) {
        place(other, services, placed, path);
        kept.addDependsOn(dependency);
      }
    }
    path.removeLast();
    definition.addServices(kept);
  }
}
