package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.value.PublishedPort;
import dev.skein.common.net.NumericAddress;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.Ipam;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.ServiceSpec;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Maps the networks of a project, and how services join them and publish ports.
final class StackNetworks {
  static final String OWN_ALIAS = "use_service_name_alias";

  private static final String DEFAULT = "default";
  private static final String MAC = "mac_address";
  private static final String NO_LAN =
      "needs a LAN network: join a macvlan network, or leave it out";

  /// The option of a bridge network that gives the address of ports without one.
  private static final String PORT_ADDRESS = "com.docker.network.bridge.host_binding_ipv4";

  private static final Comparator<PortConfig> PORT_ORDER =
      Comparator.comparingInt(PortConfig::getPublishedPort)
          .thenComparingInt(PortConfig::getTargetPort)
          .thenComparing(port -> port.getProtocol().name())
          .thenComparing(port -> port.getPublishMode().name());

  private final StackNamespace namespace;
  private final ComposeKey declared;
  private final Map<String, NetworkSpec> used = new TreeMap<>();
  private final Map<String, String> portOwners = new HashMap<>();

  StackNetworks(StackNamespace namespace, ComposeKey declared) {
    this.namespace = namespace;
    this.declared = declared;
  }

  /// The networks to create: those that services join, unless they are external.
  Collection<NetworkSpec> specs() {
    return used.values();
  }

  /// @param isNamed false for a step of `pre_start`, which must not get its service's traffic
  void map(ComposeKey service, boolean isNamed, ServiceSpec.Builder spec) {
    if (ServiceDependencies.isShared(service.get("network_mode"))) {
      join(service, spec);
      return;
    }
    var joined = joined(service);
    var attachments = new TreeMap<String, NetworkAttachmentConfig>();
    var address = "";
    var mayBeOnLan = false;
    for (var own : joined) {
      var network = declared.get(own.name());
      var name = namespace.name(network);
      if (!StackNamespace.isExternal(network) && !Networks.isLocal(name)) {
        var wanted = spec(network, name);
        if (!used.computeIfAbsent(name, _ -> wanted).equals(wanted)) {
          network.error("another one is named " + name + " too, and differs: rename one");
        }
      }
      var attachment = NetworkAttachmentConfig.newBuilder().setTarget(name);
      attachment
          .addAllAliases(own.get("aliases").texts())
          .putAllDriverOpts(own.get("driver_opts").pairs());
      if (!Networks.isLocal(name) && isNamed && !own.get(OWN_ALIAS).isFalse()) {
        attachment.addAliases(service.name());
      }
      attachment
          .setIpv4Address(own.get("ipv4_address").text())
          .setIpv6Address(own.get("ipv6_address").text());
      // Only the managers know the driver of an external network.
      if (!Networks.isLocal(name) && (StackNamespace.isExternal(network) || isLan(network))) {
        mayBeOnLan = true;
        attachment.setMacAddress(own.get(MAC).textOr(service.get(MAC).text()));
      } else if (own.get(MAC).isSet()) {
        own.get(MAC).error(NO_LAN);
      }
      attachments.put(name, attachment.build());
      address = network.get("driver_opts").get(PORT_ADDRESS).textOr(address);
    }
    if (!mayBeOnLan && service.get(MAC).isSet()) {
      service.get(MAC).error(NO_LAN);
    }
    var task = spec.getTaskTemplateBuilder().addAllNetworks(attachments.values());
    var mode = service.get("network_mode");
    if (joined.isEmpty() && Networks.isLocal(mode.text())) {
      task.addNetworksBuilder().setTarget(mode.text());
    }
    if (joined.isEmpty() && mode.text().matches("host|none")) {
      unpublished(service.get("ports"), mode.text());
    } else {
      spec.getEndpointSpecBuilder().addAllPorts(ports(service.get("ports"), address));
      claim(service, spec.getEndpointSpec());
    }
  }

  /// Ports that only repeat what a service on the node's network listens on are harmless.
  private static void unpublished(ComposeKey ports, String mode) {
    for (var port : ports.items()) {
      var target = port.get("target").text();
      if (mode.equals("host")
          && port.get("published").textOr(target).equals(target)
          && port.get("host_ip").text().matches("|0\\.0\\.0\\.0|::")) {
        ports.warn("has no effect with `network_mode: host`");
      } else {
        port.error("can't be mapped with `network_mode: " + mode + "`: remove one of the two");
      }
    }
  }

  /// A service in another's network has no way out of its own.
  private static void join(ComposeKey service, ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().addNetworksBuilder().setTarget(Networks.NONE);
    var advice =
        "`network_mode: %s`: write it under that service"
            .formatted(service.get("network_mode").text());
    var keys = "networks ports hostname dns dns_search dns_opt extra_hosts " + MAC;
    for (var key : keys.split(" ", -1)) {
      if (!service.get(key).items().isEmpty()) {
        service.get(key).error("does not go with " + advice);
      }
    }
  }

  /// A port of the routing mesh belongs to one service.
  private void claim(ComposeKey service, EndpointSpec endpoint) {
    for (var port : endpoint.getPortsList()) {
      if (port.getPublishedPort() != 0 && port.getPublishMode() != PublishMode.PUBLISH_MODE_HOST) {
        var number = Ports.text(port.getProtocol(), port.getPublishedPort());
        var owner = portOwners.computeIfAbsent(number, _ -> service.name());
        if (!owner.equals(service.name())) {
          service
              .get("ports")
              .error(owner + " also publishes " + number + ": publish another port");
        }
      }
    }
  }

  /// The service's settings for each of its networks.
  private static List<ComposeKey> joined(ComposeKey service) {
    var networks = service.get("networks");
    var listed = networks.entries();
    var mode = service.get("network_mode");
    if (!mode.text().matches("|default")) {
      if (!listed.isEmpty()) {
        mode.error("does not go with networks: keep one of the two");
        return listed;
      }
      if (!Networks.isLocal(mode.text())) {
        mode.error("use host, bridge or none, or list the network under networks");
      }
      return List.of();
    }
    if (listed.size() > 1 || (listed.size() == 1 && !networks.has(DEFAULT))) {
      return listed;
    }
    // Overlay networks need root, and processes don't.
    var isProcess =
        service.get(SkeinKeys.KEY).has("runtime") && !SkeinKeys.runtime(service).hasImage();
    return isProcess && !networks.get(DEFAULT).isSet() ? List.of() : List.of(networks.get(DEFAULT));
  }

  private static boolean isLan(ComposeKey network) {
    return List.of(Lans.MACVLAN, Lans.BRIDGE).contains(network.get("driver").text());
  }

  private NetworkSpec spec(ComposeKey network, String name) {
    var spec =
        NetworkSpec.newBuilder()
            .setName(name)
            .putAllLabels(namespace.labels(network.get("labels").pairs()))
            .setDriver(isLan(network) ? network.get("driver").text() : Networks.OVERLAY)
            .putAllOptions(network.get("driver_opts").pairs())
            .removeOptions(PORT_ADDRESS)
            .setInternal(network.get("internal").isTrue())
            .setAttachable(network.get("attachable").isTrue())
            .setEnableIpv6(network.get("enable_ipv6").isTrue());
    var given = network.get("ipam");
    var ipam = Ipam.newBuilder().setDriver(given.get("driver").text());
    if (!ipam.getDriver().matches("|default")) {
      given.get("driver").error("there are no plugins for addresses: leave it out");
    }
    ipam.putAllOptions(given.get("options").pairs());
    for (var config : given.get("config").items()) {
      ipam.addConfigBuilder()
          .setSubnet(config.get("subnet").text())
          .setIpRange(config.get("ip_range").text())
          .setGateway(config.get("gateway").text())
          .putAllAuxiliaryAddresses(config.get("aux_addresses").pairs());
    }
    return (ipam.build().getSerializedSize() == 0 ? spec : spec.setIpam(ipam)).build();
  }

  /// @param address for the ports that name none
  private static List<PortConfig> ports(ComposeKey list, String address) {
    var ports = new LinkedHashSet<PortConfig>();
    for (var given : list.items()) {
      if (ports.size() > PublishedPort.RANGE_MAX) {
        // Far more than managers take, as their rules will say.
        break;
      }
      var port =
          PortConfig.newBuilder()
              .setName(given.get("name").text())
              .setProtocol(
                  given.get("protocol").choice(Protocol.values()).orElse(Protocol.PROTOCOL_TCP))
              .setPublishMode(
                  given
                      .get("mode")
                      .choice(PublishMode.values())
                      .orElse(PublishMode.PUBLISH_MODE_INGRESS));
      given.check(() -> {
        port.setHostAddr(hostAddress(given.get("host_ip").textOr(address)));
        port.setTargetPort(PublishedPort.range(given.get("target").text(), "target")[0]);
        // As with Docker's client, each port of a range leads to the target.
        var range = PublishedPort.range(given.get("published").textOr("0"), "published");
        for (var published = range[0]; published <= range[1]; published++) {
          ports.add(port.setPublishedPort(published).build());
        }
      });
    }
    return ports.stream().sorted(PORT_ORDER).toList();
  }

  /// "" for all addresses.
  private static String hostAddress(String text) {
    var address = NumericAddress.parse(text);
    ComposeKey.require(
        text.isEmpty() || address.isPresent(), "invalid address '" + text + "': use an IP address");
    return address.isPresent() && !address.get().isAnyLocalAddress() ? text : "";
  }
}
