package dev.skein.manager.access.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.state.ClusterState;
import java.util.stream.Stream;

/// Validates the settings of the managers' API port.
public final class ApiPortRules {
  /// The maximum number of names, which every token carries.
  private static final int NAMES_MAX = 8;

  private ApiPortRules() {}

  public static void check(ClusterSpec spec) throws Rejection {
    var api = spec.getApi();
    var port = api.getPort();
    if (port < 0 || port > RouteCheck.PORT_MAX) {
      throw invalid(
          "invalid api-port %s: must be between 1 and %d, or 0 for none",
          Integer.toUnsignedString(port), RouteCheck.PORT_MAX);
    }
    if (port == Routes.httpPort(spec.getRouting()) || port == Routes.httpsPort(spec.getRouting())) {
      throw invalid(
          "api-port %d is a port of the routes: choose another one, and serve the API there with"
              + " --api-route HOST",
          port);
    }
    SpecLimits.checkCount(api.getNamesCount(), "names of the API", NAMES_MAX);
    for (var name : api.getNamesList()) {
      if (name.startsWith("[") || NumericAddress.parse(name).isEmpty()) {
        checkHost("api-name", name);
      }
    }
    if (!api.getRoute().isEmpty()) {
      checkHost("api-route", api.getRoute());
      if (port == 0) {
        throw invalid("api-route leads to the managers' API port: also give --api-port 7443");
      }
    }
  }

  private static void checkHost(String setting, String name) throws Rejection {
    try {
      var canonical = RouteCheck.host(name);
      if (Routes.isWildcard(name)) {
        throw invalid("%s can't be a wildcard", setting);
      }
      if (name.contains("_")) {
        throw invalid("%s can't have an underscore, because clients refuse such a name", setting);
      }
      if (!canonical.equals(name)) {
        throw invalid("write %s '%s' as %s", setting, UserText.oneLine(name), canonical);
      }
    } catch (IllegalArgumentException wrong) {
      throw invalid("%s: %s", setting, String.valueOf(wrong.getMessage()));
    }
  }

  /// Checks that the API takes no port or host name from a service.
  public static void checkChange(ClusterState state, ClusterSpec spec) throws Rejection {
    var api = spec.getApi();
    if (api.equals(ApiPortSettings.settings(state))) {
      return;
    }
    for (var manager : state.managers()) {
      var status = manager.getManagerStatus();
      if (Stream.of(status.getAddr(), status.getRaftAddr())
          .anyMatch(each -> each.endsWith(":" + api.getPort()))) {
        throw invalid("api-port %d is a port for the nodes: choose another one", api.getPort());
      }
    }
    for (var service : state.services().values()) {
      var name = service.getSpec().getName();
      if (ServicePorts.askedAndHeld(service).anyMatch(port -> ApiPortSettings.needs(api, port))) {
        throw invalid("api-port %d is already in use by service '%s'", api.getPort(), name);
      }
      if (RouteReferences.of(service).stream()
          .anyMatch(each -> each.getHost().equals(api.getRoute()))) {
        throw invalid("host %s is already in use by service '%s'", api.getRoute(), name);
      }
    }
    var publisher = ClusterRoutes.publisher(state, spec.getRouting(), "");
    if (publisher != null && !api.getRoute().isEmpty()) {
      throw invalid("%s: free it, or set --http-port and --https-port", publisher);
    }
  }
}
