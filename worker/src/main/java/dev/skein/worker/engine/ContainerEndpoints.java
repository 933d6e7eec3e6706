package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;
import static java.util.Objects.requireNonNullElse;

import dev.skein.common.net.Cidr;
import dev.skein.model.network.Networks;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.TaskAddressAndPorts;
import dev.skein.overlay.wiring.Uplinks;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.ContainerConnection;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.EndpointConfig;
import dev.skein.proto.v1.EndpointSettings;
import dev.skein.proto.v1.HostConfig;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.worker.local.BlockingCalls;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What containers ask of their networks. Pure. Whatever a container can't have is refused with an
/// [IllegalArgumentException].
final class ContainerEndpoints {
  private static final int ALIASES_MAX = 15;
  private static final int LINKS_MAX = 256;
  private static final String NAME = "[\\w.-]{1,128}";

  /// The lowest bit of the first byte marks multicast.
  private static final Pattern MAC =
      Pattern.compile("\\p{XDigit}[02468aceACE](:\\p{XDigit}{2}){5}");

  /// The driver options that have an effect in Docker begin like this.
  private static final String EFFECTIVE_OPTION = "com.docker.network.endpoint.";

  private ContainerEndpoints() {}

  /// The networks that a new container names, without addresses.
  static NetworkSettings wanted(ContainerConfig config, BridgeNetworks bridges) {
    var first = name(config.getHostConfig().getNetworkMode(), bridges);
    var settings =
        NetworkSettings.newBuilder().putNetworks(first, EndpointSettings.getDefaultInstance());
    config
        .getNetworkingConfig()
        .getEndpointsConfigMap()
        .forEach((network, asked) -> settings.putNetworks(name(network, bridges), of(asked)));
    var endpoint = settings.getNetworksOrThrow(first).toBuilder();
    if (endpoint.getLinksCount() == 0) {
      settings.putNetworks(
          first, endpoint.addAllLinks(config.getHostConfig().getLinksList()).build());
    }
    return checked(settings.build(), config.getHostConfig(), bridges);
  }

  /// A container's networks with one more.
  static NetworkSettings with(
      ContainerInfo container, ContainerConnection connection, BridgeNetworks bridges) {
    var before = container.getNetworkSettings();
    var network = name(connection.getNetwork(), bridges);
    if (key(before, network).isPresent()) {
      throw BlockingCalls.conflict("the container is in network " + network + " already");
    }
    return checked(
        before.toBuilder().putNetworks(network, of(connection.getEndpointConfig())).build(),
        container.getHostConfig(),
        bridges);
  }

  /// A container's networks without one.
  static NetworkSettings without(ContainerInfo container, String network, BridgeNetworks bridges) {
    var before = container.getNetworkSettings();
    return before.toBuilder()
        .removeNetworks(
            key(before, name(network, bridges))
                .orElseThrow(
                    () -> BlockingCalls.conflict("the container is not in network " + network)))
        .build();
  }

  private static Optional<String> key(NetworkSettings settings, String network) {
    return settings.getNetworksMap().keySet().stream()
        .filter(key ->
            key.equals(network) || settings.getNetworksOrThrow(key).getNetworkId().equals(network))
        .findFirst();
  }

  private static String name(String ref, BridgeNetworks bridges) {
    return ref.isEmpty() || ref.equals("default")
        ? Networks.BRIDGE
        : bridges.find(ref).map(network -> network.getSpec().getName()).orElse(ref);
  }

  private static EndpointSettings of(EndpointConfig config) {
    var endpoint =
        EndpointSettings.newBuilder()
            .addAllAliases(config.getAliasesList().stream().distinct().toList())
            .addAllLinks(config.getLinksList())
            .setMacAddress(config.getMacAddress())
            .putAllDriverOpts(config.getDriverOptsMap());
    if (config.getIpamConfig().getSerializedSize() > 0) {
      endpoint.setIpamConfig(config.getIpamConfig());
    }
    return endpoint.build();
  }

  /// An endpoint with only what the container has asked for.
  static EndpointSettings unaddressed(EndpointSettings endpoint) {
    return endpoint.toBuilder()
        .clearNetworkId()
        .clearTarget()
        .clearIpAddress()
        .clearIpPrefixLen()
        .clearGlobalIpv6Address()
        .clearGlobalIpv6PrefixLen()
        .build();
  }

  private static NetworkSettings checked(
      NetworkSettings settings, HostConfig host, BridgeNetworks bridges) {
    for (var entry : settings.getNetworksMap().entrySet()) {
      var network = entry.getKey();
      var endpoint = entry.getValue();
      check(network, endpoint);
      var bridge = bridges.of(network, endpoint);
      if (bridge.isPresent()) {
        BridgeSubnets.check(bridge.get(), endpoint.getIpamConfig());
      } else {
        checkUnbridged(network, endpoint);
      }
    }
    var alone =
        DockerRunOptions.ports(host.getPortBindingsMap()).isEmpty()
            && settings.getNetworksCount() == 1;
    require(
        alone || mode(settings) == Mode.BRIDGE || mode(settings) == Mode.OVERLAY,
        "a container on \"host\" or \"none\" can neither publish ports nor join other networks");
    return settings;
  }

  private static void check(String network, EndpointSettings endpoint) {
    require(
        endpoint.getAliasesCount() == 0 || !Networks.isLocal(network),
        "the network " + network + " has no aliases: create a network, and use that");
    require(
        endpoint.getAliasesCount() <= ALIASES_MAX
            && endpoint.getAliasesList().stream().allMatch(alias -> alias.matches(NAME)),
        "aliases must be up to " + ALIASES_MAX + " host names");
    require(
        endpoint.getLinksCount() <= LINKS_MAX
            && endpoint.getLinksList().stream()
                .allMatch(link -> link.matches(NAME + "(:" + NAME + ")?")),
        "links must be up to " + LINKS_MAX + " of CONTAINER:ALIAS");
    require(
        endpoint.getMacAddress().isEmpty() || MAC.matcher(endpoint.getMacAddress()).matches(),
        "invalid MAC address " + endpoint.getMacAddress() + ": use one like 02:42:ac:11:00:02");
    for (var address : endpoint.getIpamConfig().getLinkLocalIpsList()) {
      require(
          network.equals(Networks.BRIDGE),
          "link-local addresses are supported only in the network \"bridge\"");
      require(
          Uplinks.isLinkLocal(address),
          "the link-local address "
              + address
              + " is reserved or not supported: use one like 169.254.8.8");
    }
    for (var option : endpoint.getDriverOptsMap().keySet()) {
      require(
          !option.startsWith(EFFECTIVE_OPTION),
          "the driver option " + option + " is not supported");
    }
  }

  private static void checkUnbridged(String network, EndpointSettings endpoint) {
    require(network.matches(NAME), "the network " + network + " is not supported");
    require(
        endpoint.getIpamConfig().getIpv4Address().isEmpty()
            && endpoint.getIpamConfig().getIpv6Address().isEmpty()
            && endpoint.getLinksCount() == 0
            && endpoint.getMacAddress().isEmpty(),
        "fixed addresses and links are not supported in network "
            + network
            + ": create a network with the driver bridge, and use that");
  }

  static List<String> linkLocal(NetworkSettings settings) {
    return settings
        .getNetworksOrDefault(Networks.BRIDGE, EndpointSettings.getDefaultInstance())
        .getIpamConfig()
        .getLinkLocalIpsList();
  }

  static Mode mode(NetworkSettings settings) {
    if (settings.containsNetworks(Networks.HOST)) {
      return Mode.HOST;
    } else if (settings.containsNetworks(Networks.NONE)) {
      return Mode.NONE;
    }
    return settings.containsNetworks(Networks.BRIDGE) ? Mode.BRIDGE : Mode.OVERLAY;
  }

  /// The wanted networks with what a running container has got.
  ///
  /// @param given by the keys of `wanted`
  /// @param names gives the name of a network by its id, or null
  static NetworkSettings addressed(
      NetworkSettings wanted,
      Map<String, NetworkAttachment> given,
      TaskAddressAndPorts attached,
      Function<String, @Nullable String> names) {
    var settings =
        NetworkSettings.newBuilder().putAllPorts(ContainerInfos.bindings(attached.ports()));
    wanted
        .getNetworksMap()
        .forEach((network, plain) -> {
          var endpoint = plain.toBuilder().setNetworkId(network);
          var attachment = given.get(network);
          if (attachment != null) {
            endpoint.setNetworkId(attachment.getNetworkId());
            attachment.getAddressesList().forEach(address -> setAddress(endpoint, address));
          } else if (network.equals(Networks.BRIDGE) && !attached.addresses().isEmpty()) {
            endpoint.setIpAddress(attached.addresses().getLast()).setIpPrefixLen(Integer.SIZE);
            settings.setIpAddress(endpoint.getIpAddress()).setIpPrefixLen(Integer.SIZE);
          }
          var name = requireNonNullElse(names.apply(endpoint.getNetworkId()), network);
          if (!name.equals(network)) {
            endpoint.setTarget(network);
          }
          settings.putNetworks(name, endpoint.build());
        });
    return settings.build();
  }

  private static void setAddress(EndpointSettings.Builder endpoint, String address) {
    var cidr = Cidr.parse(address);
    if (cidr.isIpv4()) {
      endpoint.setIpAddress(Networks.bare(address)).setIpPrefixLen(cidr.prefixLength());
    } else {
      endpoint
          .setGlobalIpv6Address(Networks.bare(address))
          .setGlobalIpv6PrefixLen(cidr.prefixLength());
    }
  }

  /// The addresses of an endpoint with their prefix lengths, IPv4 first.
  static List<String> addresses(EndpointSettings endpoint) {
    return Stream.of(
            endpoint.getIpAddress() + "/" + endpoint.getIpPrefixLen(),
            endpoint.getGlobalIpv6Address() + "/" + endpoint.getGlobalIpv6PrefixLen())
        .filter(address -> !address.startsWith("/"))
        .toList();
  }
}
