package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.value.PublishedPort;
import dev.skein.model.route.RouteGuards;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import java.util.List;
import java.util.Optional;

/// Recognizes the losses that the flags of `service update` ask for in so many words, and that
/// therefore need no further consent.
///
/// @param before the spec as it was read
/// @param after the spec that is sent
record NamedRemovals(Arguments arguments, JsonObject before, JsonObject after) {
  boolean names(Loss loss) {
    return switch (loss.getType()) {
      case LOSS_TYPE_PASSWORD, LOSS_TYPE_LOGIN, LOSS_TYPE_ADDRESS_LIST, LOSS_TYPE_TLS ->
          namesRouteOption(loss.getType(), loss.getSubject());
      case LOSS_TYPE_PUBLIC_PORT -> namesAllowLists();
      case LOSS_TYPE_STANDBY -> isTurnedOff("standby") || isTurnedOff("standby-failover");
      case LOSS_TYPE_BACKUP ->
          arguments.is("backup-rm")
              || arguments.has("backup-include-rm")
              || "".equals(arguments.text("backup-schedule"));
      case LOSS_TYPE_DATA -> arguments.texts("mount-rm").contains(loss.getSubject());
      case LOSS_TYPE_EMPTY_VARIABLE ->
          arguments.texts("env-add").stream()
              .anyMatch(variable -> variable.startsWith(loss.getSubject() + "="));
      default -> false;
    };
  }

  private boolean isTurnedOff(String flag) {
    return arguments.has(flag) && !arguments.is(flag);
  }

  /// `--route-set` changes only the options that it names, but `--route-add` also drops those that
  /// it omits.
  private boolean namesRouteOption(LossType type, String address) {
    var was = route(before, address).orElse(null);
    var is = route(after, address).orElse(null);
    if (was == null || is == null || !RouteGuards.lost(was, is).contains(type)) {
      return false;
    }
    var isReplaced =
        arguments.all("route-add", Route.class).stream()
            .anyMatch(route -> Routes.address(route).equals(address));
    return !isReplaced
        || type == LossType.LOSS_TYPE_TLS
        || (type == LossType.LOSS_TYPE_ADDRESS_LIST && is.getAllowCount() > 0);
  }

  private static Optional<Route> route(JsonObject spec, String address) {
    return ProtoJson.fromAnswer(spec, ServiceSpec.getDefaultInstance()).getRoutesList().stream()
        .filter(route -> Routes.address(route).equals(address))
        .findFirst();
  }

  /// Whether ports are opened only to the addresses that `--publish-add` lists.
  private boolean namesAllowLists() {
    return arguments.has("publish-add")
        && !arguments.has("network-add")
        && arguments.all("publish-add", List.class).stream()
            .<Object>flatMap(ports -> ((List<?>) ports).stream())
            .map(port ->
                ProtoJson.fromAnswer(
                    ((PublishedPort) port).toJson(), PortConfig.getDefaultInstance()))
            .allMatch(port -> port.getOptions().getAllowCount() > 0);
  }
}
