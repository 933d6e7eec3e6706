package dev.skein.manager.stack.copy;

import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.route.Routes;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.CopyOrigin;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackContent;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Keeps a copy from taking its source's traffic: removes the source's routes, published ports and
/// networks from a deployment. What a service of the copy already has stays, so that a user can
/// still add any of them with `skein service update`.

public final class CopyIsolation {
  private final ClusterState state;
  private final StackKeys keys;
  private final List<ServiceSpec> sources;
  private final String owners;
  private final boolean isTemporary;
  private final boolean leavesOutAll;
  private final Set<String> hosts;
  private final Set<String> ports;
  private final Set<String> networks;
  private final Set<String> notes = new LinkedHashSet<>();
  private final Set<String> privateNetworks = new TreeSet<>();

  /// @param origin has what earlier deployments have left out
  /// @param isTemporary whether the stack expires
  public CopyIsolation(ClusterState state, String stack, CopyOrigin origin, boolean isTemporary) {
    this.state = state;
    this.keys = new StackKeys(origin.getStack(), stack);
    var lineage = keys.lineage(state);
    this.sources = lineage.stream().flatMap(each -> each.sourceSpecs(state).stream()).toList();
    this.owners = String.join(" or ", lineage.stream().map(StackKeys::source).toList());
    this.isTemporary = isTemporary;
    this.hosts = new TreeSet<>(origin.getHostsList());
    this.ports = new TreeSet<>(origin.getPortsList());
    this.networks = new TreeSet<>(origin.getNetworksList());
    // Nothing tells which addresses a removed source had, and it may be about to return.
    this.leavesOutAll =
        isTemporary
            && keys.sourceSpecs(state).isEmpty()
            && Stacks.members(state, Kinds.SERVICE, stack).isEmpty();
  }

  /// Returns the content without what belongs to the source.
  public StackContent apply(StackContent content) {
    var isolated = content.toBuilder();
    for (var service : isolated.getServicesBuilderList()) {
      var running = state.serviceByName(service.getSpec().getName());
      var present = running == null ? ServiceSpec.getDefaultInstance() : running.getSpec();
      var spec = withoutRoutes(service.getSpec(), present).toBuilder();
      removePorts(spec, present);
      replaceNetworks(spec, present);
      if (isTemporary) {
        removeProtections(spec);
      }
      service.setSpec(spec);
    }
    var own =
        content.getNetworksList().stream()
            .filter(network -> !privateNetworks.contains(network.getName()))
            .toList();
    isolated.clearNetworks().addAllNetworks(own);
    for (var shared : privateNetworks) {
      var name = privateName(shared);
      if (own.stream().noneMatch(network -> network.getName().equals(name))) {
        var original = state.byName(Kinds.NETWORK, shared);
        isolated
            .addNetworksBuilder()
            .setName(name)
            .setDriver(Networks.OVERLAY)
            .setInternal(original != null && original.getSpec().getInternal());
      }
    }
    return isolated.build();
  }

  /// Returns all that this deployment and earlier ones have left out.
  public CopyOrigin origin() {
    return CopyOrigin.newBuilder()
        .setStack(keys.source())
        .addAllHosts(hosts)
        .addAllPorts(ports)
        .addAllNetworks(networks)
        .build();
  }

  /// Returns a warning for each thing that was left out.
  public List<String> notes() {
    return List.copyOf(notes);
  }

  private ServiceSpec withoutRoutes(ServiceSpec spec, ServiceSpec present) {
    var held = present.getRoutesList().stream().map(Routes::address).toList();
    var dropped =
        routes(spec).stream()
            .filter(route -> !held.contains(Routes.address(route)))
            .filter(route -> isSourceHost(route.getHost()))
            .toList();
    if (dropped.isEmpty()) {
      return spec;
    }
    for (var route : dropped) {
      hosts.add(route.getHost());
      note(spec, "route " + Routes.address(route));
    }
    var rest = LabelRoutes.without(spec, dropped).toBuilder();
    if (routes(rest.build()).isEmpty()
        && rest.hasAutoscale()
        && rest.getAutoscale().getMin() == 0) {
      // No request could wake it.
      rest.getAutoscaleBuilder().setMin(1);
    }
    return rest.build();
  }

  private static List<Route> routes(ServiceSpec spec) {
    return RouteLabels.expected(ServiceSpec.getDefaultInstance(), spec).getRoutesList();
  }

  private boolean isSourceHost(String host) {
    return leavesOutAll
        || hosts.contains(host)
        || sources.stream()
            .flatMap(source -> routes(source).stream())
            .map(Route::getHost)
            .anyMatch(taken -> taken.equalsIgnoreCase(host) || Routes.covers(host, taken));
  }

  private void removePorts(ServiceSpec.Builder spec, ServiceSpec present) {
    var held = published(present).toList();
    var kept = new ArrayList<PortConfig>();
    for (var port : spec.getEndpointSpec().getPortsList()) {
      var text = text(port);
      var isSources =
          leavesOutAll
              || ports.contains(text)
              || sources.stream().flatMap(CopyIsolation::published).anyMatch(text::equals);
      if (port.getPublishedPort() != 0 && isSources && !held.contains(text)) {
        ports.add(text);
        note(spec.build(), "published port " + text);
      } else {
        kept.add(port);
      }
    }
    if (kept.size() < spec.getEndpointSpec().getPortsCount()) {
      spec.getEndpointSpecBuilder().clearPorts().addAllPorts(kept);
    }
  }

  private static Stream<String> published(ServiceSpec spec) {
    return spec.getEndpointSpec().getPortsList().stream().map(CopyIsolation::text);
  }

  private static String text(PortConfig port) {
    return port.getPublishedPort() + "/" + Ports.name(Ports.protocol(port));
  }

  private void note(ServiceSpec spec, String what) {
    notes.add(
        "service %s: the copy leaves out the %s, which belongs to stack %s"
            .formatted(spec.getName(), what, owners));
  }

  /// On a shared network, both stacks would answer to the same names and claim the same fixed
  /// addresses. A private network in its place keeps the copy's services in touch.
  private void replaceNetworks(ServiceSpec.Builder spec, ServiceSpec present) {
    var attachments = spec.getTaskTemplate().getNetworksList();
    for (var i = 0; i < attachments.size(); i++) {
      var name = attachments.get(i).getTarget();
      var isSources =
          (leavesOutAll && !name.startsWith(keys.target() + "_"))
              || networks.contains(name)
              || sources.stream().anyMatch(source -> joins(source, name));
      if (Networks.isLocal(name) || !isSources || joins(present, name) || isOwn(name)) {
        continue;
      }
      networks.add(name);
      privateNetworks.add(name);
      notes.add(
          "the copy joins its own network %s instead of %s, which stack %s uses"
              .formatted(privateName(name), name, owners));
      var replacement =
          NetworkAttachmentConfig.newBuilder()
              .setTarget(privateName(name))
              .addAllAliases(attachments.get(i).getAliasesList());
      spec.getTaskTemplateBuilder().setNetworks(i, replacement);
    }
  }

  private boolean isOwn(String name) {
    var network = state.byName(Kinds.NETWORK, name);
    return network != null && Stacks.owner(Kinds.NETWORK, network).equals(keys.target());
  }

  /// Stored specs have the ids of their networks, and definitions the names.
  private boolean joins(ServiceSpec spec, String name) {
    var network = state.byName(Kinds.NETWORK, name);
    return Networks.joins(spec.getTaskTemplate(), name)
        || (network != null && Networks.joins(spec.getTaskTemplate(), network.getId()));
  }

  private String privateName(String shared) {
    return keys.target() + "_private_" + shared;
  }

  /// Backups and standbys would keep the source's data beyond the expiry.
  private void removeProtections(ServiceSpec.Builder spec) {
    if (BackupSettings.isSet(spec.build()) || spec.hasStandby()) {
      var excluded = spec.getVolumeBackup().getExcludeList();
      spec.clearStandby().clearVolumeBackup();
      if (!excluded.isEmpty()) {
        spec.getVolumeBackupBuilder().addAllExclude(excluded);
      }
      notes.add("the copy expires, so it gets no backups and no standby");
    }
  }
}
