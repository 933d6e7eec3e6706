package dev.skein.manager.review;

import dev.skein.common.time.Times;
import dev.skein.manager.access.owner.StackData;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.TreeSet;

/// Finds the secrets whose earlier values a change brings back, for their names or for the tasks of
/// a service, and the generated secrets that it takes from their data. Pure.
final class SecretLosses {
  private SecretLosses() {}

  static List<Loss> of(ClusterState before, ClusterState after, List<ChangedService> changed) {
    var names = new TreeSet<String>();
    for (var secret : after.objects(Kinds.SECRET).values()) {
      var name = Kinds.SECRET.name(secret);
      var present = name == null ? null : before.byName(Kinds.SECRET, name);
      if (present != null && isEarlier(before, secret.getId(), present.getId())) {
        names.add(present.getSpec().getName());
      }
    }
    for (var service : changed) {
      var was = service.was();
      for (var old : was == null ? List.<FileReference>of() : secrets(was)) {
        secrets(service.is()).stream()
            .filter(next -> next.name().equals(old.name()))
            .filter(next -> isEarlier(before, next.id(), old.id()))
            .forEach(next -> names.add(next.name()));
      }
    }
    return names.stream()
        .map(name ->
            Losses.of(
                LossType.LOSS_TYPE_ROTATION,
                name,
                "secret %s gets back a value that was replaced",
                name))
        .toList();
  }

  static List<Loss> ofRemoval(ClusterState state, Config secret) {
    if (!secret.getSpec().getGenerate()) {
      return List.of();
    }
    var name = secret.getSpec().getName();
    return StackData.needing(state, secret).stream()
        .map(data ->
            Losses.of(
                LossType.LOSS_TYPE_SECRET,
                name,
                "generated secret %s is removed for good, although %s may need it",
                name,
                data))
        .toList();
  }

  private static List<FileReference> secrets(Service service) {
    return FileReference.of(service.getSpec().getTaskTemplate()).stream()
        .filter(FileReference::secret)
        .toList();
  }

  private static boolean isEarlier(ClusterState state, String id, String otherId) {
    var one = state.objects(Kinds.SECRET).get(id);
    var other = state.objects(Kinds.SECRET).get(otherId);
    return one != null
        && other != null
        && Times.compare(one.getCreatedAt(), other.getCreatedAt()) < 0;
  }
}
