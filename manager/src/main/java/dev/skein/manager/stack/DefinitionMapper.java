package dev.skein.manager.stack;

import dev.skein.manager.stack.state.Commits;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.HashMap;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Translates between the specs of running services and those of a [StackDefinition], which stay
/// valid when networks and external files come and go.
final class DefinitionMapper {
  private DefinitionMapper() {}

  /// Returns a definition of all the stack's objects as they run.
  static StackDefinition.Builder ofRunning(ClusterState state, String stack) {
    var definition = StackDefinition.newBuilder();
    var recorded = state.byName(Kinds.STACK, stack);
    for (var service : Stacks.members(state, Kinds.SERVICE, stack).values()) {
      var spec = withNetworkNames(state, service.getSpec());
      var commit =
          recorded == null ? service.getCommit() : Commits.ofService(state, recorded, service);
      DeploymentSource.setCommit(definition.addServicesBuilder(), commit)
          .setSpec(
              withFiles(
                  spec,
                  file -> {
                    var version = state.objects(Kinds.of(file)).get(file.id());
                    var isOwn =
                        version != null && Stacks.owner(Kinds.of(file), version).equals(stack);
                    return isOwn ? file.id() : "";
                  }));
    }
    Stacks.members(state, Kinds.NETWORK, stack)
        .values()
        .forEach(network -> definition.addNetworks(network.getSpec()));
    Stacks.members(state, Kinds.SECRET, stack)
        .values()
        .forEach(file -> definition.addSecrets(withoutData(file)));
    Stacks.members(state, Kinds.CONFIG, stack)
        .values()
        .forEach(file -> definition.addConfigs(withoutData(file)));
    return definition;
  }

  static Config withoutData(Config version) {
    return Config.newBuilder()
        .setId(version.getId())
        .setSpec(version.getSpec().toBuilder().clearData())
        .build();
  }

  static ServiceSpec withNetworkNames(ClusterState state, ServiceSpec spec) {
    var named = spec.toBuilder();
    for (var config : named.getTaskTemplateBuilder().getNetworksBuilderList()) {
      var network = state.objects(Kinds.NETWORK).get(config.getTarget());
      config.clearEncrypted().clearLan();
      if (network != null) {
        config.setTarget(network.getSpec().getName());
      }
    }
    return named.build();
  }

  /// Returns the spec with the current versions of its external secrets and configs, if they exist.
  static ServiceSpec withExternalFiles(ClusterState state, ServiceSpec spec) {
    return withFiles(
        spec,
        file -> {
          var present = file.id().isEmpty() ? state.byName(Kinds.of(file), file.name()) : null;
          return present == null ? file.id() : present.getId();
        });
  }

  /// @param version gives the id that a reference gets
  static ServiceSpec withFiles(ServiceSpec spec, Function<FileReference, String> version) {
    var changed = spec.toBuilder();
    var container = changed.getTaskTemplateBuilder().getContainerSpecBuilder();
    var ids = FileReference.of(spec.getTaskTemplate()).stream().map(version).iterator();
    container.getSecretsBuilderList().forEach(each -> each.setSecretId(ids.next()));
    container.getConfigsBuilderList().forEach(each -> each.setConfigId(ids.next()));
    container.getSecretEnvBuilderList().forEach(each -> each.setSecretId(ids.next()));
    return changed.build();
  }

  /// Returns the spec with the running image and its platforms, if that is the same image. A name
  /// without a digest means the running digest of its tag, unless the service stops using
  /// registries.
  static ServiceSpec withRunningImage(ServiceSpec spec, Service running) {
    var task = running.getSpec().getTaskTemplate();
    var present = task.getContainerSpec().getImage();
    var wanted = spec.getTaskTemplate().getContainerSpec().getImage();
    if (!ImageName.isValid(present) || !ImageName.isValid(wanted)) {
      return spec;
    }
    var was = ImageName.parse(present);
    var is = ImageName.parse(wanted);
    var leavesRegistry = PullPolicy.isNever(spec.getTaskTemplate()) && !PullPolicy.isNever(task);
    if (!(is.digest().isEmpty()
        ? was.withDigest("").equals(is) && !leavesRegistry
        : was.canonical().equals(is.canonical()))) {
      return spec;
    }
    var kept = spec.toBuilder();
    kept.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(present);
    if (spec.getTaskTemplate().getPlacement().getPlatformsCount() == 0) {
      kept.getTaskTemplateBuilder()
          .getPlacementBuilder()
          .addAllPlatforms(task.getPlacement().getPlatformsList());
    }
    return kept.build();
  }

  /// Whether both definitions deploy the same objects.
  static boolean isSame(StackDefinition a, StackDefinition b) {
    var others = new HashMap<String, StackService>();
    b.getServicesList().forEach(each -> others.put(each.getSpec().getName(), each));
    return a.getServicesCount() == b.getServicesCount()
        && a.getServicesList().stream()
            .filter(each -> !a.getUntouchedList().contains(each.getSpec().getName()))
            .allMatch(each -> isSame(each, others.get(each.getSpec().getName())));
  }

  private static boolean isSame(StackService a, @Nullable StackService b) {
    return b != null
        && Set.copyOf(a.getDependsOnList()).equals(Set.copyOf(b.getDependsOnList()))
        && SpecDiff.between(a.getSpec(), b.getSpec()).isEmpty();
  }
}
