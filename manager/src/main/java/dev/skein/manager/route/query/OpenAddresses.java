package dev.skein.manager.route.query;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.route.state.Bypasses;
import dev.skein.manager.route.state.ClosedRoutePorts;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.service.state.ClosedPorts;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.route.RouteGuards;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Exposure;
import dev.skein.proto.v1.OpenAddress;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Lists what strangers can reach: the routes without a guard, and the published ports without an
/// address list. Pure.
public final class OpenAddresses {
  private static final int PAGE_ADDRESSES = 200;

  private OpenAddresses() {}

  /// Returns at least one page, by which a caller knows that the leader has this list.
  public static List<RouteList> pages(ReadScope scope) {
    var state = scope.state();
    var all =
        state.services().values().stream()
            .filter(service -> scope.sees(service) && !service.getPendingDelete())
            .flatMap(service -> of(state, service).stream());
    return Stream.concat(
            Stream.of(List.<OpenAddress>of()), all.gather(Gatherers.windowFixed(PAGE_ADDRESSES)))
        .map(page -> Exposure.newBuilder().addAllAddresses(page))
        .map(page -> RouteList.newBuilder().setExposure(page).build())
        .toList();
  }

  private static List<OpenAddress> of(ClusterState state, Service service) {
    var found = new ArrayList<OpenAddress>();
    var row = OpenAddress.newBuilder().setService(service.getSpec().getName());
    for (var route : RouteReferences.of(service)) {
      if (RouteGuards.names(route).isEmpty()) {
        row.setKind("route").setAddress(Routes.url(ClusterRoutes.config(state), route));
        var remarks = new ArrayList<>(ClosedRoutePorts.explain(state, List.of(route)));
        remarks.addFirst(remark(route));
        remarks.removeIf(String::isEmpty);
        found.add(row.setRemark(String.join("; ", remarks)).build());
      }
    }
    for (var port : publicPorts(service)) {
      var address = Ports.text(Ports.protocol(port), port.getPublishedPort());
      var bypassed = bypassed(service, port);
      var remarks = new ArrayList<>(ClosedPorts.explain(state, service, port));
      if (bypassed != null) {
        remarks.addFirst("bypasses the guard of " + Routes.address(bypassed));
      }
      row.setKind("port")
          .setAddress(
              port.getHostAddr().isEmpty() ? address : address + " at " + port.getHostAddr())
          .setRemark(String.join("; ", remarks));
      found.add(row.build());
    }
    if (Networks.isOnHost(service.getSpec().getTaskTemplate())) {
      var remark =
          Bypasses.of(state, service.getSpec()).stream()
              .filter(bypass -> bypass.port() == null)
              .map(bypass -> "; bypasses " + bypass.describeProtections())
              .collect(Collectors.joining("", "all ports on which its tasks listen", ""));
      found.add(row.setKind("network").setAddress("host").setRemark(remark).build());
    }
    return found;
  }

  private static String remark(Route route) {
    if (route.hasRedirect()) {
      return "redirects to " + route.getRedirect().getTo();
    }
    return route.hasMaintenance() ? "in maintenance" : "";
  }

  private static List<PortConfig> publicPorts(Service service) {
    return service.getEndpoint().getPortsList().stream().filter(ServicePorts::isPublic).toList();
  }

  /// Returns a guarded route to the same port of the tasks, or null. Routes that name their user to
  /// the application come first.
  private static @Nullable Route bypassed(Service service, PortConfig port) {
    var guarded =
        RouteReferences.of(service).stream()
            .filter(_ -> Ports.protocol(port) == Protocol.PROTOCOL_TCP)
            .filter(route -> route.getTargetPort() == port.getTargetPort())
            .filter(route -> !RouteGuards.names(route).isEmpty())
            .toList();
    return Stream.concat(guarded.stream().filter(Routes::namesUser), guarded.stream())
        .findFirst()
        .orElse(null);
  }
}
