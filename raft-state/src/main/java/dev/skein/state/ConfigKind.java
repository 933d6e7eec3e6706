package dev.skein.state;

import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.Service;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Configs or secrets: small files. A name belongs to its latest version.
final class ConfigKind extends Kind<Config> {
  ConfigKind(int number) {
    super(
        Config.getDefaultInstance(),
        StateLimits.CONFIGS,
        Object.getDescriptor().findFieldByNumber(number));
  }

  @Override
  public @Nullable String name(Config config) {
    return config.getSuperseded() ? null : config.getSpec().getName();
  }

  @Override
  public Map<String, String> labels(Config config) {
    return config.getSpec().getLabelsMap();
  }

  @Override
  int bytes() {
    return StateLimits.BYTES_PER_SET;
  }

  /// The change that supersedes a version leaves its spec out: two would not fit into a change set.
  @Override
  Config stamped(@Nullable Config before, Config after, StateEditor editor) {
    var whole =
        before != null && after.getSuperseded()
            ? after.toBuilder().setSpec(before.getSpec()).build()
            : after;
    return super.stamped(before, whole, editor);
  }

  /// A service may have begun to use the version since its removal was admitted.
  @Override
  @Nullable String refusal(@Nullable Config before, @Nullable Config after, StateEditor editor) {
    if (before == null || after != null) {
      return null;
    }
    for (var service : editor.values(Kinds.SERVICE)) {
      for (var reference : FileReference.of(service.getSpec().getTaskTemplate())) {
        if (!service.getPendingDelete() && reference.id().equals(before.getId())) {
          return "%s is in use by service %s".formatted(reference, service.getId());
        }
      }
    }
    return null;
  }

  /// Refuses a service's new reference to a version that was removed since it was admitted; null if
  /// there is none.
  static @Nullable String dangling(@Nullable Service before, Service after, StateEditor editor) {
    for (var reference : FileReference.of(after.getSpec().getTaskTemplate())) {
      if (editor.get(Kinds.of(reference), reference.id()) == null
          && (before == null || !had(before, reference))) {
        return reference + " does not exist";
      }
    }
    return null;
  }

  private static boolean had(Service service, FileReference reference) {
    return Stream.of(service.getSpec(), service.getPreviousSpec())
        .anyMatch(spec -> FileReference.of(spec.getTaskTemplate()).contains(reference));
  }
}
