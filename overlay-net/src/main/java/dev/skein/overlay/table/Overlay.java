package dev.skein.overlay.table;

import static dev.skein.common.text.LetterCase.lower;

import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkService;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// One network with its services and endpoints, each ordered by id. Immutable.
public final class Overlay {

  static final Overlay EMPTY = new Overlay(Network.getDefaultInstance(), Map.of(), Map.of());

  private final Network network;
  private final Map<String, NetworkService> services;
  private final Map<String, NetworkEndpoint> endpoints;
  private final Map<String, List<NetworkService>> servicesByName = new HashMap<>();
  private final Map<String, List<NetworkEndpoint>> endpointsByName = new HashMap<>();
  private final Map<String, List<NetworkEndpoint>> readyByService = new HashMap<>();
  private final Map<String, NetworkEndpoint> endpointsByAddress = new HashMap<>();
  private final List<String> deposed = new ArrayList<>();
  private volatile @Nullable Map<InetAddress, List<InetAddress>> virtualIps;

  private Overlay(
      Network network,
      Map<String, NetworkService> services,
      Map<String, NetworkEndpoint> endpoints) {
    this.network = network;
    this.services = Collections.unmodifiableMap(services);
    this.endpoints = Collections.unmodifiableMap(endpoints);
    for (var service : services.values()) {
      service.getNamesList().forEach(name -> add(servicesByName, lower(name), service));
    }
    var starting = new HashMap<String, List<NetworkEndpoint>>();
    var unattended = new HashMap<String, List<NetworkEndpoint>>();
    for (var endpoint : endpoints.values()) {
      endpoint.getNamesList().forEach(name -> add(endpointsByName, lower(name), endpoint));
      add(endpointsByName, Networks.shortId(endpoint.getId()), endpoint);
      for (var address : endpoint.getAddressesList()) {
        endpointsByAddress.put(address, endpoint);
      }
      if (endpoint.getDeposed()) {
        deposed.addAll(endpoint.getAddressesList());
      } else if (endpoint.getReady()) {
        add(readyByService, endpoint.getServiceId(), endpoint);
      } else if (endpoint.getUnattended()) {
        add(unattended, endpoint.getServiceId(), endpoint);
      } else if (endpoint.getStarting() && answersEarly(endpoint)) {
        add(starting, endpoint.getServiceId(), endpoint);
      }
    }
    unattended.forEach(readyByService::putIfAbsent);
    starting.forEach(readyByService::putIfAbsent);
  }

  private boolean answersEarly(NetworkEndpoint endpoint) {
    var service = services.get(endpoint.getServiceId());
    return service != null && service.getAnswersEarly();
  }

  private static <T> void add(Map<String, List<T>> index, String key, T value) {
    index.computeIfAbsent(key, _ -> new ArrayList<>(1)).add(value);
  }

  Overlay with(NetworkDelta delta) {
    var newServices = new TreeMap<>(services);
    delta.getRemovedServicesList().forEach(newServices::remove);
    delta.getServicesList().forEach(service -> newServices.put(service.getServiceId(), service));
    var newEndpoints = new TreeMap<>(endpoints);
    delta.getRemovedEndpointsList().forEach(newEndpoints::remove);
    delta.getEndpointsList().forEach(endpoint -> newEndpoints.put(endpoint.getId(), endpoint));
    return new Overlay(
        delta.hasNetwork() ? delta.getNetwork() : network, newServices, newEndpoints);
  }

  /// This network with no traffic for these nodes, except for services that are nowhere else.
  ///
  /// @param nodeIds groups of nodes, the least usable first
  Overlay avoiding(List<Set<String>> nodeIds) {
    var avoiding = new Overlay(network, services, endpoints);
    for (var group : nodeIds) {
      avoiding.readyByService.replaceAll((_, all) -> {
        var rest = all.stream().filter(each -> !group.contains(each.getNodeId())).toList();
        return rest.isEmpty() ? all : rest;
      });
    }
    return avoiding.readyByService.equals(readyByService) ? this : avoiding;
  }

  NetworkDelta whole() {
    return NetworkDelta.newBuilder()
        .setNetworkId(network.getId())
        .setNetwork(network)
        .addAllServices(services())
        .addAllEndpoints(endpoints())
        .build();
  }

  /// The network's settings.
  public Network network() {
    return network;
  }

  /// The services that have joined it.
  public Collection<NetworkService> services() {
    return services.values();
  }

  /// Its tasks and containers on all nodes, ready or not.
  public Collection<NetworkEndpoint> endpoints() {
    return endpoints.values();
  }

  /// The endpoint that has an address, which is spelled as in the table.
  public @Nullable NetworkEndpoint holder(String address) {
    return endpointsByAddress.get(address);
  }

  /// The addresses of the tasks that were given up with their nodes.
  public List<InetAddress> deposed() {
    return deposed.stream().map(InetAddress::ofLiteral).toList();
  }

  /// The services with this name or alias, in any case.
  public List<NetworkService> servicesNamed(String name) {
    return List.copyOf(servicesByName.getOrDefault(lower(name), List.of()));
  }

  /// The endpoints with this name or short id, in any case.
  public List<NetworkEndpoint> endpointsNamed(String name) {
    return List.copyOf(endpointsByName.getOrDefault(lower(name), List.of()));
  }

  /// The stack of a task; empty if it has none, or is not in this network.
  public String stackOf(String taskId) {
    return endpoints.getOrDefault(taskId, NetworkEndpoint.getDefaultInstance()).getStack();
  }

  /// The stack that a task belongs to; empty if it has none, or is not in this network.
  public String ownStackOf(String taskId) {
    return endpoints.getOrDefault(taskId, NetworkEndpoint.getDefaultInstance()).getOwnStack();
  }

  /// The endpoint of a task, if that is one of this service's.
  public Optional<NetworkEndpoint> endpoint(NetworkService service, String taskId) {
    return Optional.ofNullable(endpoints.get(taskId))
        .filter(endpoint -> endpoint.getServiceId().equals(service.getServiceId()));
  }

  /// The virtual IPs of a task's service, each with the task's address of the same family.
  public Map<InetAddress, InetAddress> virtualIpsOf(String taskId) {
    var task = endpoints.getOrDefault(taskId, NetworkEndpoint.getDefaultInstance());
    var service = services.getOrDefault(task.getServiceId(), NetworkService.getDefaultInstance());
    var own = new HashMap<InetAddress, InetAddress>();
    for (var text : service.getVirtualIpsList()) {
      var vip = InetAddress.ofLiteral(text);
      task.getAddressesList().stream()
          .map(InetAddress::ofLiteral)
          .filter(vip.getClass()::isInstance)
          .forEach(address -> own.put(vip, address));
    }
    return own;
  }

  /// The endpoints that get the service's traffic. If none is ready and the service answers early,
  /// these are the ones that are starting.
  public List<NetworkEndpoint> ready(NetworkService service) {
    return List.copyOf(readyByService.getOrDefault(service.getServiceId(), List.of()));
  }

  /// Each virtual IP with the addresses of its family that get its traffic. All tasks share it.
  ///
  /// @throws IllegalArgumentException if an address is invalid
  public Map<InetAddress, List<InetAddress>> virtualIps() {
    var known = virtualIps;
    if (known == null) {
      var all = new HashMap<InetAddress, List<InetAddress>>();
      for (var service : services()) {
        for (var text : service.getVirtualIpsList()) {
          var vip = InetAddress.ofLiteral(text);
          var addresses = ready(service).stream().flatMap(each -> each.getAddressesList().stream());
          all.put(
              vip,
              addresses.map(InetAddress::ofLiteral).filter(vip.getClass()::isInstance).toList());
        }
      }
      known = Collections.unmodifiableMap(all);
      virtualIps = known;
    }
    return known;
  }
}
