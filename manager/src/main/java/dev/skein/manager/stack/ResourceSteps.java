package dev.skein.manager.stack;

import static dev.skein.manager.rpc.Rejection.invalid;

import com.google.protobuf.Message;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ClusterSecrets;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.SecretVariableRules;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.stack.state.GeneratedSecrets;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.Routes;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// The steps for a stack's networks, secrets and configs. Each step is idempotent.
final class ResourceSteps {
  static final List<Kind<Config>> FILES = List.of(Kinds.SECRET, Kinds.CONFIG);

  private ResourceSteps() {}

  static List<Config> files(StackDefinition definition, Kind<Config> kind) {
    return kind.equals(Kinds.SECRET) ? definition.getSecretsList() : definition.getConfigsList();
  }

  /// The names of the secrets or configs that a service's tasks and routes use.
  static Stream<String> namesUsed(ServiceSpec spec, Kind<Config> kind) {
    var routes = kind.equals(Kinds.SECRET) ? spec.getRoutesList() : List.<Route>of();
    return Stream.concat(
        FileReference.of(spec.getTaskTemplate()).stream()
            .filter(file -> Kinds.of(file).equals(kind))
            .map(FileReference::name),
        routes.stream().flatMap(each -> Routes.secrets(each).stream()));
  }

  static <M extends Message> void requireOwn(Kind<M> kind, M object, String stack)
      throws Rejection {
    var owner = Stacks.owner(kind, object);
    if (!owner.equals(stack)) {
      throw invalid(
          "a %s of this name exists and belongs to %s: %s",
          kind,
          owner.isEmpty() ? "no stack" : "the stack " + owner,
          kind.equals(Kinds.SERVICE)
              ? "remove it, or choose another name"
              : "declare it as external, or choose another name");
    }
  }

  /// Creates the network unless it exists.
  ///
  /// @return warnings for the user
  static List<String> createNetwork(TrialState trial, String stack, NetworkSpec spec, String id)
      throws Rejection {
    var present = trial.state().byName(Kinds.NETWORK, spec.getName());
    if (present != null) {
      requireOwn(Kinds.NETWORK, present, stack);
      return List.of();
    }
    var network = Kinds.NETWORK.wrap(Network.newBuilder().setSpec(spec).build());
    return trial.admit(
        new Mutation.CreateObject(CreateObjectRequest.newBuilder().setObject(network).build(), id));
  }

  /// Gives the services outside the stack the versions that are about to take over their names, as
  /// for any new version. The stack's own services get these versions with their specs.
  ///
  /// @return the services that were changed
  static List<Service> rotateOthers(TrialState trial, String stack, StackDefinition definition)
      throws Rejection {
    var state = trial.state();
    var successors = new HashMap<String, String>();
    for (var kind : FILES) {
      for (var file : files(definition, kind)) {
        var present = state.byName(kind, file.getSpec().getName());
        if (present != null && !present.getId().equals(file.getId())) {
          requireOwn(kind, present, stack);
          successors.put(present.getId(), file.getId());
        }
      }
    }
    var rotated = new ArrayList<Service>();
    for (var service : successors.isEmpty() ? List.<Service>of() : state.services().values()) {
      var task = service.getSpec().getTaskTemplate();
      for (var file : FileReference.of(task)) {
        var successor = successors.get(file.id());
        task =
            successor == null ? task : FileReference.redirect(task, Set.of(file.id()), successor);
      }
      if (task.equals(service.getSpec().getTaskTemplate())
          || service.getPendingDelete()
          || Stacks.owner(Kinds.SERVICE, service).equals(stack)) {
        continue;
      }
      var spec = service.getSpec().toBuilder().setTaskTemplate(task);
      if (JobRuns.isJob(service)) {
        SecretVariableRules.checkValues(spec.getName(), task, state.objects(Kinds.SECRET)::get);
        trial.update(Kinds.SERVICE, service.toBuilder().setSpec(spec).build());
      } else {
        var update = UpdateServiceRequest.newBuilder().setRef(service.getId()).setSpec(spec);
        trial.admit(new Mutation.UpdateService(update.build(), trial.now()));
      }
      rotated.add(service);
    }
    return rotated;
  }

  /// The version, with its data, that a definition names.
  static Config version(ClusterState state, Kind<Config> kind, Config file) throws Rejection {
    var version = state.objects(kind).get(file.getId());
    if (version == null) {
      throw invalid("the version that this revision needs was removed: deploy its file again");
    }
    return version;
  }

  /// Lets a version take over its name, with the definition's labels and `generate`.
  static void promote(TrialState trial, String stack, Kind<Config> kind, Config file)
      throws Rejection {
    var version = version(trial.state(), kind, file);
    var present = trial.state().byName(kind, file.getSpec().getName());
    if (present != null && !present.getId().equals(version.getId())) {
      requireOwn(kind, present, stack);
      retire(trial, kind, present);
    }
    var promoted = version.toBuilder().setSuperseded(false);
    promoted.getSpecBuilder().clearLabels().putAllLabels(file.getSpec().getLabelsMap());
    promoted.getSpecBuilder().setGenerate(file.getSpec().getGenerate());
    if (present != null) {
      GeneratedSecrets.keepDataRecords(present, promoted);
    }
    if (!promoted.build().equals(version)) {
      trial.update(kind, promoted.build());
    }
  }

  /// Takes the name from a version. The version stays as long as a revision or a task needs it.
  static void retire(TrialState trial, Kind<Config> kind, Config version) throws Rejection {
    trial.update(kind, version.toBuilder().clearSpec().setSuperseded(true).build());
  }

  /// Removes the stack's networks, secrets and configs that the definition lacks and nothing uses.
  /// Generated secrets stay, for [GeneratedSecretSweeper].
  ///
  /// @return for each one that stays although the definition lacks it, the reason
  static List<String> prune(TrialState trial, String stack, StackDefinition definition) {
    var reasons = new ArrayList<String>();
    var networks = Stacks.members(trial.state(), Kinds.NETWORK, stack);
    definition.getNetworksList().forEach(spec -> networks.remove(spec.getName()));
    for (var network : networks.values()) {
      try {
        trial.admit(removal(Kinds.NETWORK, network.getId()));
      } catch (Rejection used) {
        reasons.add(used.getMessage() + ", so it stays");
      }
    }
    for (var kind : FILES) {
      var files = Stacks.members(trial.state(), kind, stack);
      files(definition, kind).forEach(file -> files.remove(file.getSpec().getName()));
      files.values().removeIf(file -> file.getSpec().getGenerate());
      for (var file : files.values()) {
        try {
          requireUnused(trial.state(), kind, file);
          retire(trial, kind, file);
        } catch (Rejection used) {
          reasons.add(used.getMessage() + ", so it stays");
        }
      }
    }
    return reasons;
  }

  /// Tells the user of the stack's generated secrets that stay although they are not listed.
  static List<String> generatedLeft(ClusterState state, String stack, List<Config> listed) {
    var left = Stacks.members(state, Kinds.SECRET, stack);
    listed.forEach(file -> left.remove(file.getSpec().getName()));
    return left.values().stream()
        .filter(file -> file.getSpec().getGenerate())
        .map(file ->
            "generated secret %s stays as long as the stack's data, including retained copies and backups"
                .formatted(file.getSpec().getName()))
        .toList();
  }

  /// A service that may yet roll back keeps the version alive without its name.
  private static void requireUnused(ClusterState state, Kind<Config> kind, Config file)
      throws Rejection {
    var name = file.getSpec().getName();
    var settings = ClusterSecrets.users(state, name);
    if (kind.equals(Kinds.SECRET) && settings != null) {
      throw invalid("secret %s is in use by %s", name, settings);
    }
    for (var service : state.services().values()) {
      if (!service.getPendingDelete()
          && namesUsed(service.getSpec(), kind).anyMatch(name::equals)) {
        throw invalid("%s %s is in use by service %s", kind, name, service.getSpec().getName());
      }
    }
  }

  private static Mutation removal(Kind<?> kind, String id) {
    return new Mutation.RemoveObject(
        RemoveObjectRequest.newBuilder().setKindValue(kind.number()).setRef(id).build());
  }

  /// Removes all objects of the stack, and returns the reasons for those that stay.
  static List<String> removeAll(TrialState trial, String stack) throws Rejection {
    for (var service : trial.state().services().values()) {
      removeService(trial, stack, service.getSpec().getName());
    }
    return prune(trial, stack, StackDefinition.getDefaultInstance());
  }

  /// Removes the service if it is still the stack's.
  static void removeService(TrialState trial, String stack, String name) throws Rejection {
    var service = trial.state().serviceByName(name);
    if (service != null && Stacks.owner(Kinds.SERVICE, service).equals(stack)) {
      trial.update(Kinds.SERVICE, service.toBuilder().setPendingDelete(true).build());
    }
  }
}
