package dev.skein.manager.service.protection;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.route.RouteGuards;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import java.util.List;

/// Applies [Protections] to the route labels of a stack that has no revisions, because Docker's
/// client deploys it. When Skein's client protects such a route, a further label saves the file's
/// text. `docker service update` sends that label back, and `docker stack deploy` does not. Pure.
public final class FileRouteLabels {
  /// The key of the route's label follows.
  private static final String PREFIX = "skein.stack.file.";

  private FileRouteLabels() {}

  /// Returns the spec of an update with the protections that it keeps, and with the saved texts.
  ///
  /// @param spec has the routes of its labels
  public static ServiceSpec applied(
      ClusterState state, Service service, ServiceSpec spec, boolean byDocker, List<String> notes) {
    var before = service.getSpec();
    if (Stacks.owner(before).isEmpty() || Stacks.isInProject(state, service)) {
      return spec;
    }
    if (!byDocker) {
      return withSavedTexts(before, spec);
    }
    if (!hasSavedTexts(before) || hasSavedTexts(spec)) {
      return spec;
    }
    var file = before.toBuilder();
    before
        .getLabelsMap()
        .forEach((key, text) -> {
          if (key.startsWith(PREFIX)) {
            file.putLabels(key.substring(PREFIX.length()), text);
          }
        });
    var kept =
        Protections.ofDeployment(state, List.of(spec), List.of(), List.of(List.of(file.build())));
    notes.addAll(kept.notes());
    return withSavedTexts(spec, kept.spec(spec.getName()));
  }

  private static boolean hasSavedTexts(ServiceSpec spec) {
    return spec.getLabelsMap().keySet().stream().anyMatch(key -> key.startsWith(PREFIX));
  }

  private static boolean lacks(Route file, Route next) {
    return !RouteGuards.lost(next, file).isEmpty()
        || !KeptRoutes.replaced(next, file).isEmpty()
        || (next.hasMaintenance() && !file.hasMaintenance());
  }

  /// Saves each text of `file` whose route lacks a protection that it has in `spec`.
  private static ServiceSpec withSavedTexts(ServiceSpec file, ServiceSpec spec) {
    var saved = spec.toBuilder();
    file.getLabelsMap()
        .forEach((key, text) -> {
          var next = spec.getLabelsOrDefault(key, "");
          if (LabelRoutes.isKey(key)
              && !spec.containsLabels(PREFIX + key)
              && LabelRoutes.makesOneOf(file.getRoutesList(), text)
              && LabelRoutes.makesOneOf(spec.getRoutesList(), next)
              && lacks(LabelRoutes.route(text), LabelRoutes.route(next))) {
            saved.putLabels(PREFIX + key, text);
          }
        });
    return saved.build();
  }
}
