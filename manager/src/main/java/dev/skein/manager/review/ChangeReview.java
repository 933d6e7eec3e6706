package dev.skein.manager.review;

import dev.skein.manager.vm.admission.DiskWarnings;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/// Lists what a change takes away or exposes. Pure.
public final class ChangeReview {
  private ChangeReview() {}

  /// Compares the state before a change with the state after it. All losses are advisory.
  public static List<Loss> of(ClusterState before, ClusterState after) {
    return Losses.advisory(needingConsent(before, after, Map.of(), List.of()));
  }

  /// Compares the states around new cluster settings. Only a bypass needs consent.
  public static List<Loss> ofSettings(ClusterState before, ClusterState after) {
    var losses = new ArrayList<>(of(before, after));
    losses.addAll(requireConsent(before, BypassLosses.ofSettings(before, after)));
    return losses;
  }

  /// Reviews the removal of a secret. Nobody else has the value of a generated one.
  public static List<Loss> ofSecretRemoval(ClusterState state, Config secret) {
    return requireConsent(state, SecretLosses.ofRemoval(state, secret));
  }

  /// Compares the states around a user's rollback. Only a return to the host network that bypasses
  /// access control needs consent.
  ///
  /// @param dependencies the names of the services that each service waits for
  public static List<Loss> ofRollback(
      ClusterState before, ClusterState after, Map<String, Set<String>> dependencies) {
    var bypasses =
        ChangedService.between(before, after).stream()
            .flatMap(service -> BypassLosses.ofRollback(after, service).stream())
            .toList();
    var losses =
        new ArrayList<>(Losses.advisory(needingConsent(before, after, dependencies, List.of())));
    losses.removeAll(bypasses);
    losses.addAll(requireConsent(before, bypasses));
    return losses;
  }

  /// Compares the states around new specs from a user, and marks the losses that need consent.
  ///
  /// @param dependencies the names of the services that each service waits for
  /// @param pruned the names of the services that `--prune` removes
  public static List<Loss> needingConsent(
      ClusterState before,
      ClusterState after,
      Map<String, Set<String>> dependencies,
      List<String> pruned) {
    var changed = ChangedService.between(before, after);
    var losses = new ArrayList<>(RouteLosses.of(before, after, changed));
    changed.forEach(service -> losses.addAll(ServiceLosses.of(after, service)));
    losses.addAll(CookieLosses.of(before, after, changed));
    changed.forEach(service -> losses.addAll(VolumeOwnerLosses.of(before, service)));
    changed.forEach(service -> losses.addAll(BypassLosses.of(before, after, service)));
    changed.forEach(service -> losses.addAll(VolumeChoiceLosses.of(before, after, service)));
    PruneLosses.of(before, after, pruned)
        .forEach(loss -> losses.add(ConsentLabels.require(loss, changed)));
    losses.addAll(SuccessorLosses.of(after, changed, dependencies));
    losses.addAll(SecretLosses.of(before, after, changed));
    var services = changed.stream().map(ChangedService::is).toList();
    Stream.concat(
            VolumeWarnings.parted(before, after, services).stream(),
            DiskWarnings.between(before, after).stream())
        .forEach(text -> losses.add(Losses.of(LossType.LOSS_TYPE_DATA, "", "%s", text)));
    var distinct = losses.stream().distinct().toList();
    return canRefuse(before) ? distinct : Losses.advisory(distinct);
  }

  /// Marks a loss of a service as needing consent, unless a label that the spec adds gives it.
  public static Loss requireConsent(ClusterState state, ServiceSpec spec, Loss loss) {
    var is = Service.newBuilder().setSpec(spec).build();
    var changed = new ChangedService(state.serviceByName(spec.getName()), is);
    return canRefuse(state) ? ConsentLabels.require(loss, List.of(changed)) : loss;
  }

  /// Whether consent is required yet. A manager of the previous release can't pass on all its
  /// forms.
  public static boolean canRefuse(ClusterState state) {
    return FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS.getNumber();
  }

  /// Marks losses of a request, for which no service label can give consent.
  public static List<Loss> requireConsent(ClusterState state, List<Loss> losses) {
    return !canRefuse(state)
        ? losses
        : losses.stream().map(loss -> loss.toBuilder().setNeedsConsent(true).build()).toList();
  }
}
