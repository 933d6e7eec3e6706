package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.model.network.ContainerExceptions;
import dev.skein.model.network.HostFirewalls;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.NodeNetworks;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerNetwork;
import dev.skein.proto.v1.EndpointSettings;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.proto.v1.SandboxRecord.Link;
import dev.skein.proto.v1.TaskFirewallPolicy;
import dev.skein.worker.runtime.StartResources;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Puts one-off containers into their networks. Thread-safe for different containers.
record OneOffNetworks(ContainerNetworks overlays, BridgeNetworks bridges, NodeNetworks node) {
  private static final int WARNINGS_MAX = 10;

  /// @param network null for the node's own
  record Joined(NetworkSettings settings, StartResources.@Nullable Network network) {}

  /// A container's addresses.
  ///
  /// @param all by the keys of its settings
  private record Given(
      Map<String, NetworkAttachment> all, List<NetworkAttachment> overlays, List<Link> bridges) {}

  boolean hasNamespace(String id) {
    return node.ownNetwork(id).isPresent();
  }

  /// Returns how the firewalls treat a container. The ports of one from before the upgrade stay
  /// open on `bridge`.
  static TaskFirewallPolicy policy(ContainerInfo container) {
    var policy = ContainerExceptions.policy(container).toBuilder();
    if (!container.getPredatesFirewallDefaults()) {
      var ports = DockerRunOptions.ports(container.getHostConfig().getPortBindingsMap());
      policy.addAllConfinedTargets(Ports.confinedTargets(ports));
    }
    return policy.build();
  }

  /// Keeps what a container had under an earlier daemon.
  void adopt(ContainerInfo container) {
    var settings = container.getNetworkSettings();
    node.setFirewallPolicy(container.getId(), policy(container));
    overlays.adopt(container.getId(), requests(container, settings).values());
    bridges.hold(container.getId(), settings);
    node.adopt(container.getId(), DockerRunOptions.ports(settings.getPortsMap()));
  }

  /// Says which of a container's ports the host's firewall keeps closed, and how to open them.
  List<String> closedPorts(ContainerInfo container) {
    var policy = ContainerExceptions.policy(container);
    var host = policy.hasHostFirewall() ? policy.getHostFirewall() : null;
    var isHost = container.getNetworkSettings().containsNetworks(Networks.HOST);
    return DockerRunOptions.ports(container.getHostConfig().getPortBindingsMap()).stream()
        .flatMap(port ->
            HostFirewalls.explainClosed(node.firewalls().hostFirewall(), host, port, isHost)
                .map(why -> HostFirewalls.sentence("this node", port, why))
                .stream())
        .limit(WARNINGS_MAX)
        .toList();
  }

  /// Makes the network of a container that is about to start. Call [#leave] if this fails.
  Joined join(ContainerInfo container) throws IOException, InterruptedException {
    var id = container.getId();
    var wanted = container.getNetworkSettings();
    var host = container.getHostConfig();
    var given = obtain(container, wanted);
    node.setFirewallPolicy(id, policy(container));
    // A container that restarts has its namespace still.
    var attached = node.ownNetwork(id).orElse(null);
    if (attached == null) {
      node.detach(id);
      attached =
          node.attach(
              new AttachRequest(
                  id,
                  ContainerEndpoints.mode(wanted),
                  given.overlays,
                  DockerRunOptions.ports(host.getPortBindingsMap()),
                  false,
                  host.getDnsList(),
                  given.bridges,
                  ContainerEndpoints.linkLocal(wanted),
                  null,
                  false,
                  List.of()));
    }
    var namespace = attached.namespace();
    return new Joined(
        ContainerEndpoints.addressed(wanted, given.all, attached, overlays::name),
        namespace == null
            ? null
            : new StartResources.Network(namespace, attached.nameServers(), attached.addresses()));
  }

  /// Changes the networks of a container that has joined them, and its names in bridge networks.
  NetworkSettings rejoin(ContainerInfo container, NetworkSettings wanted)
      throws IOException, InterruptedException {
    var kept = container.getNetworkSettings();
    require(
        ContainerEndpoints.mode(wanted) == ContainerEndpoints.mode(kept),
        "a running container can't join or leave \"bridge\", \"host\" or \"none\": stop it first");
    try {
      var given = obtain(container, wanted);
      var attached = node.reconnect(container.getId(), given.overlays, given.bridges);
      kept = ContainerEndpoints.addressed(wanted, given.all, attached, overlays::name);
      return kept;
    } finally {
      keepOnly(container, kept);
    }
  }

  /// Frees a container's addresses and ports, and returns its settings without them.
  NetworkSettings leave(ContainerInfo container) {
    node.detach(container.getId());
    node.forgetFirewallPolicy(container.getId());
    keepOnly(container, NetworkSettings.getDefaultInstance());
    var settings = NetworkSettings.newBuilder();
    for (var entry : container.getNetworkSettings().getNetworksMap().entrySet()) {
      settings.putNetworks(entry.getKey(), ContainerEndpoints.unaddressed(entry.getValue()));
    }
    return settings.build();
  }

  /// A container's networks without the overlay networks.
  NetworkSettings withoutOverlays(ContainerInfo container) {
    var settings = container.getNetworkSettings().toBuilder();
    requests(container, container.getNetworkSettings()).keySet().forEach(settings::removeNetworks);
    return settings.build();
  }

  private void keepOnly(ContainerInfo container, NetworkSettings settings) {
    bridges.hold(container.getId(), settings);
    overlays.keepOnly(container.getId(), List.copyOf(requests(container, settings).values()));
  }

  private Given obtain(ContainerInfo container, NetworkSettings wanted)
      throws IOException, InterruptedException {
    var all = overlays.obtain(container.getId(), requests(container, wanted));
    var given = new Given(all, List.copyOf(all.values()), new ArrayList<>());
    for (var entry : wanted.getNetworksMap().entrySet()) {
      var network = bridges.of(entry.getKey(), entry.getValue());
      if (network.isPresent()) {
        var link = link(container, network.get(), entry.getValue());
        given.bridges.add(link);
        var attachment = NetworkAttachment.newBuilder().setNetworkId(network.get().getId());
        all.put(entry.getKey(), attachment.addAllAddresses(link.getAddressesList()).build());
      }
    }
    return given;
  }

  private Link link(ContainerInfo container, Network network, EndpointSettings endpoint) {
    return Link.newBuilder()
        .setNetwork(network)
        .addAllAddresses(bridges.lease(container.getId(), network, endpoint.getIpamConfig()))
        .addNames(container.getName().substring(1))
        .addAllNames(endpoint.getAliasesList())
        .addNames(container.getConfig().getHostname())
        .addAllLinks(endpoint.getLinksList())
        .setMacAddress(endpoint.getMacAddress())
        .build();
  }

  /// What the container needs of the managers, by the keys of the settings.
  private Map<String, ContainerNetwork> requests(
      ContainerInfo container, NetworkSettings settings) {
    var requests = new LinkedHashMap<String, ContainerNetwork>();
    settings
        .getNetworksMap()
        .forEach((network, endpoint) -> {
          if (!Networks.isLocal(network) && bridges.of(network, endpoint).isEmpty()) {
            requests.put(
                network,
                ContainerNetwork.newBuilder()
                    .setContainerId(container.getId())
                    .setTarget(endpoint.getTarget().isEmpty() ? network : endpoint.getTarget())
                    .addNames(container.getName().substring(1))
                    .addAllNames(endpoint.getAliasesList())
                    .build());
          }
        });
    return requests;
  }
}
