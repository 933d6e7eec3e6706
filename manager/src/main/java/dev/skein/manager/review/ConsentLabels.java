package dev.skein.manager.review;

import dev.skein.model.review.LossTypes;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.Service;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads the service labels `skein.accept-losses` and `skein.accept-losses.NAME`, with which
/// clients that have no flag for it accept types of losses. A label counts only in the change that
/// adds it or changes its value, so one that is left in place accepts nothing later. Pure.
final class ConsentLabels {
  private static final String KEY = "skein.accept-losses";

  private ConsentLabels() {}

  /// Marks the loss as needing consent, unless a label of one of these services gives it.
  static Loss require(Loss loss, List<ChangedService> services) {
    var type = LossTypes.name(loss.getType());
    return services.stream().anyMatch(service -> accepts(service, type))
        ? loss
        : loss.toBuilder().setNeedsConsent(true).setConsentLabel(unusedKey(services)).build();
  }

  private static boolean accepts(ChangedService service, String type) {
    var before = labels(service.was());
    return labels(service.is()).entrySet().stream()
        .filter(label -> label.getKey().equals(KEY) || label.getKey().startsWith(KEY + "."))
        .filter(label -> !label.getValue().equals(before.get(label.getKey())))
        .anyMatch(label -> LossTypes.split(label.getValue()).contains(type));
  }

  private static String unusedKey(List<ChangedService> services) {
    var key = KEY;
    for (var number = 2; isUsed(key, services); number++) {
      key = KEY + "." + number;
    }
    return key;
  }

  private static boolean isUsed(String key, List<ChangedService> services) {
    return services.stream()
        .anyMatch(
            each -> labels(each.was()).containsKey(key) || labels(each.is()).containsKey(key));
  }

  private static Map<String, String> labels(@Nullable Service service) {
    return service == null ? Map.of() : service.getSpec().getLabelsMap();
  }
}
