package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;
import static java.util.Objects.requireNonNull;

import dev.skein.common.net.Cidr;
import dev.skein.common.time.Times;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.Quarantine;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.EndpointAddresses;
import dev.skein.proto.v1.EndpointSettings;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.worker.local.BlockingCalls;
import io.grpc.Status;
import java.io.IOException;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// The networks that users create for this node alone. Each has a file; the addresses in use follow
/// from the containers' files. Thread-safe.
final class BridgeNetworks {
  private static final int NETWORKS_MAX = 256;
  private static final int SPEC_BYTES_MAX = 16 << 10;
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][\\w .-]{0,127}");
  private static final Pattern ID = Pattern.compile("[0-9a-f]{64}");

  /// A shorter prefix of an id might be the name of an overlay network.
  private static final int PREFIX_CHARS_MIN = 12;

  /// What IPv6 needs of a link.
  private static final int MTU_MIN = 1280;

  private static final int MTU_MAX = 65_535;

  private final Path directory;
  private final Map<String, Network> networks = new TreeMap<>();

  /// The addresses by container, then by network.
  private final Map<String, Map<String, List<String>>> leases = new HashMap<>();

  BridgeNetworks(Path directory) {
    this.directory = directory;
  }

  /// Reads the files of an earlier daemon.
  synchronized void load() throws IOException {
    for (var network :
        ChecksummedFile.readAll(directory, ID.asMatchPredicate(), Network::parseFrom)) {
      networks.put(network.getId(), network);
    }
  }

  synchronized List<Network> all() {
    return List.copyOf(networks.values());
  }

  /// By name, or by an id or its beginning.
  synchronized Optional<Network> find(String ref) {
    return networks.values().stream()
        .filter(network ->
            network.getSpec().getName().equals(ref)
                || (ref.length() >= PREFIX_CHARS_MIN && network.getId().startsWith(ref)))
        .findFirst();
  }

  /// The network of a container's endpoint, if it is one of these.
  Optional<Network> of(String name, EndpointSettings endpoint) {
    return find(endpoint.getNetworkId().isEmpty() ? name : endpoint.getNetworkId());
  }

  synchronized void create(Network request, Instant now) throws IOException {
    var spec = request.getSpec();
    check(spec);
    if (Networks.isLocal(spec.getName()) || find(spec.getName()).isPresent()) {
      throw BlockingCalls.conflict("network with name " + spec.getName() + " already exists");
    }
    require(
        networks.size() < NETWORKS_MAX,
        "this node has " + NETWORKS_MAX + " bridge networks, its limit: remove some");
    var network =
        request.toBuilder()
            .setCreatedAt(Times.timestamp(now))
            .addAllSubnets(BridgeSubnets.choose(request, usedRanges()));
    network
        .getSpecBuilder()
        .setDriver(Networks.BRIDGE)
        .setEnableIpv6(network.getSubnetsCount() > 1);
    Quarantine.unlessDirectory(requireNonNull(directory.getParent()));
    Quarantine.unlessDirectory(directory);
    ChecksummedFile.write(directory.resolve(network.getId()), network.build().toByteArray(), true);
    networks.put(network.getId(), network.build());
  }

  private static void check(NetworkSpec spec) {
    require(
        NAME.matcher(spec.getName()).matches() && !spec.getName().equals("default"),
        "invalid network name '%s': use up to 128 letters, digits, spaces, _ . and -, but not 'default'"
            .formatted(spec.getName()));
    require(
        spec.getSerializedSize() <= SPEC_BYTES_MAX,
        "the network's options exceed " + SPEC_BYTES_MAX + " bytes");
    require(!spec.getIngress(), "an ingress network needs the driver overlay");
    require(
        Set.of("", "default").contains(spec.getIpam().getDriver()),
        "IPAM driver '%s' is not supported: leave it out".formatted(spec.getIpam().getDriver()));
    for (var options : List.of(spec.getOptionsMap(), spec.getIpam().getOptionsMap())) {
      for (var option : options.keySet()) {
        require(
            option.equals(Networks.MTU_OPTION),
            "the option " + option + " is not supported in a bridge network");
      }
    }
    var mtu = spec.getOptionsMap().get(Networks.MTU_OPTION);
    require(
        mtu == null
            || (mtu.matches("[0-9]{1,5}")
                && Networks.mtu(spec) >= MTU_MIN
                && Networks.mtu(spec) <= MTU_MAX),
        "invalid MTU '%s': use a number from %d to %d".formatted(mtu, MTU_MIN, MTU_MAX));
  }

  /// A container could not reach the node's own networks if its subnet covered them.
  private List<Cidr> usedRanges() throws IOException {
    var used = new ArrayList<Cidr>();
    for (var network : networks.values()) {
      network.getSubnetsList().forEach(config -> used.add(Cidr.parse(config.getSubnet())));
    }
    NetworkInterface.networkInterfaces()
        .flatMap(link -> link.getInterfaceAddresses().stream())
        .forEach(own -> used.add(new Cidr(own.getAddress(), own.getNetworkPrefixLength())));
    return used;
  }

  synchronized void remove(String id) throws IOException {
    var network = networks.get(id);
    if (network == null) {
      throw BlockingCalls.notFound("network " + id + " not found");
    }
    leases.forEach((container, held) -> {
      if (held.containsKey(id)) {
        throw Status.PERMISSION_DENIED
            .withDescription(
                "network %s has active endpoints: stop or disconnect container %s first"
                    .formatted(network.getSpec().getName(), Networks.shortId(container)))
            .asRuntimeException();
      }
    });
    Files.deleteIfExists(directory.resolve(id));
    networks.remove(id);
  }

  /// A container's addresses in a network. It keeps those that it has.
  synchronized List<String> lease(String containerId, Network network, EndpointAddresses asked) {
    var id = network.getId();
    if (!networks.containsKey(id)) {
      throw BlockingCalls.notFound("network " + network.getSpec().getName() + " not found");
    }
    var taken = new HashSet<String>();
    leases.values().forEach(held -> taken.addAll(held.getOrDefault(id, List.of())));
    return leases
        .computeIfAbsent(containerId, _ -> new HashMap<>())
        .computeIfAbsent(id, _ -> BridgeSubnets.addresses(network, asked, taken));
  }

  /// Lets a container hold exactly the addresses of these settings.
  synchronized void hold(String containerId, NetworkSettings settings) {
    var held = new HashMap<String, List<String>>();
    settings.getNetworksMap().values().stream()
        .filter(endpoint -> networks.containsKey(endpoint.getNetworkId()))
        .forEach(
            endpoint -> held.put(endpoint.getNetworkId(), ContainerEndpoints.addresses(endpoint)));
    if (held.isEmpty()) {
      leases.remove(containerId);
    } else {
      leases.put(containerId, held);
    }
  }

  /// The networks with those of the containers that have an address in them.
  NetworkUpdate withMembers(List<ContainerInfo> containers) {
    var all = NetworkUpdate.newBuilder();
    for (var network : all()) {
      var delta = all.addNetworksBuilder().setNetworkId(network.getId()).setNetwork(network);
      for (var container : containers) {
        for (var endpoint : container.getNetworkSettings().getNetworksMap().values()) {
          if (endpoint.getNetworkId().equals(network.getId())) {
            delta
                .addEndpointsBuilder()
                .setId(container.getId())
                .addNames(container.getName().substring(1))
                .addAllAddresses(
                    ContainerEndpoints.addresses(endpoint).stream().map(Networks::bare).toList());
          }
        }
      }
    }
    return all.build();
  }
}
