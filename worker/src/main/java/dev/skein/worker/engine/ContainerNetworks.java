package dev.skein.worker.engine;

import static dev.skein.worker.engine.RunOptions.require;
import static java.util.Objects.requireNonNullElse;

import dev.skein.model.Networks;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Attachment;
import dev.skein.overlay.NodeNetworks;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ContainerAttachment;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.ContainerConnection;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerNetwork;
import dev.skein.proto.v1.EndpointSettings;
import dev.skein.proto.v1.HostConfig;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.proto.v1.Node;
import dev.skein.worker.local.Calls;
import dev.skein.worker.runtime.ContainerOptions;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The networks of containers. A one-off container gets its addresses in overlay networks from the
/// managers: the node asks in its description, and finds the answers in its own object.
/// Thread-safe.
public final class ContainerNetworks {
  private static final int ANSWER_SECONDS = 30;
  private static final int ALIASES_MAX = 15;

  private final NodeNetworks networks;
  private final Runnable describe;
  private final Map<String, List<ContainerNetwork>> asked = new ConcurrentSkipListMap<>();
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition answered = lock.newCondition();
  private volatile List<ContainerAttachment> answers = List.of();

  /// @param network null for the node's own
  record Joined(NetworkSettings settings, ContainerOptions.@Nullable Network network) {}

  /// Uses the node's networks.
  ///
  /// @param describe sends the node's description, with [#requests], to the managers
  public ContainerNetworks(NodeNetworks networks, Runnable describe) {
    this.networks = networks;
    this.describe = describe;
  }

  /// What this node asks of the managers now.
  public List<ContainerNetwork> requests() {
    return asked.values().stream().flatMap(List::stream).toList();
  }

  /// Takes the managers' answers.
  public void nodeChanged(Node node) {
    lock.lock();
    try {
      answers = node.getContainerAttachmentsList();
      answered.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /// The networks that a new container names, without addresses.
  static NetworkSettings wanted(ContainerConfig config) {
    var settings =
        NetworkSettings.newBuilder()
            .putNetworks(
                name(config.getHostConfig().getNetworkMode()),
                EndpointSettings.getDefaultInstance());
    config
        .getNetworkingConfig()
        .getEndpointsConfigMap()
        .forEach(
            (network, endpoint) ->
                settings.putNetworks(name(network), unaddressed(endpoint.getAliasesList())));
    return checked(settings.build(), config.getHostConfig());
  }

  /// A container's networks with one more.
  static NetworkSettings with(ContainerInfo container, ContainerConnection connection) {
    var before = container.getNetworkSettings();
    if (key(before, connection.getNetwork()).isPresent()) {
      throw Calls.conflict("the container is in network " + connection.getNetwork() + " already");
    }
    var endpoint = unaddressed(connection.getEndpointConfig().getAliasesList());
    return checked(
        before.toBuilder().putNetworks(connection.getNetwork(), endpoint).build(),
        container.getHostConfig());
  }

  /// A container's networks without one.
  static NetworkSettings without(ContainerInfo container, String network) {
    var before = container.getNetworkSettings();
    return before.toBuilder()
        .removeNetworks(
            key(before, network)
                .orElseThrow(() -> Calls.conflict("the container is not in network " + network)))
        .build();
  }

  private static Optional<String> key(NetworkSettings settings, String network) {
    return settings.getNetworksMap().keySet().stream()
        .filter(
            key ->
                key.equals(network)
                    || settings.getNetworksOrThrow(key).getNetworkId().equals(network))
        .findFirst();
  }

  private static String name(String mode) {
    return mode.isEmpty() || mode.equals("default") ? Networks.BRIDGE : mode;
  }

  private static EndpointSettings unaddressed(List<String> aliases) {
    return EndpointSettings.newBuilder().addAllAliases(aliases).build();
  }

  private static NetworkSettings checked(NetworkSettings settings, HostConfig host) {
    settings
        .getNetworksMap()
        .forEach(
            (network, endpoint) -> {
              require(isName(network), "the network " + network + " is not supported");
              require(
                  endpoint.getAliasesCount() == 0 || !Networks.isLocal(network),
                  "only overlay networks have aliases");
              require(
                  endpoint.getAliasesCount() <= ALIASES_MAX
                      && endpoint.getAliasesList().stream().allMatch(ContainerNetworks::isName),
                  "aliases must be up to " + ALIASES_MAX + " host names");
            });
    var alone =
        RunOptions.ports(host.getPortBindingsMap()).isEmpty() && settings.getNetworksCount() == 1;
    require(
        alone || mode(settings) == Mode.BRIDGE || mode(settings) == Mode.OVERLAY,
        "a container on \"host\" or \"none\" can neither publish ports nor join other networks");
    return settings;
  }

  private static boolean isName(String text) {
    return text.matches("[\\w.-]{1,128}");
  }

  private static Mode mode(NetworkSettings settings) {
    if (settings.containsNetworks(Networks.HOST)) {
      return Mode.HOST;
    } else if (settings.containsNetworks(Networks.NONE)) {
      return Mode.NONE;
    }
    return settings.containsNetworks(Networks.BRIDGE) ? Mode.BRIDGE : Mode.OVERLAY;
  }

  /// Keeps what a container had under an earlier daemon.
  void adopt(ContainerInfo container) {
    asked.put(container.getId(), overlays(container, container.getNetworkSettings()));
    networks.adopt(
        container.getId(), RunOptions.ports(container.getNetworkSettings().getPortsMap()));
  }

  /// Makes the network of a container that is about to start. Call [#leave] if this fails.
  Joined join(ContainerInfo container) throws IOException, InterruptedException {
    var id = container.getId();
    var wanted = container.getNetworkSettings();
    var host = container.getHostConfig();
    var overlays = obtain(container, wanted);
    // A container that restarts has its namespace still.
    var attached = networks.ownNetwork(id).orElse(null);
    if (attached == null) {
      networks.detach(id);
      attached =
          networks.attach(
              new AttachRequest(
                  id,
                  mode(wanted),
                  List.copyOf(overlays.values()),
                  RunOptions.ports(host.getPortBindingsMap()),
                  false,
                  host.getDnsList()));
    }
    var namespace = attached.namespace();
    return new Joined(
        addressed(wanted, overlays, attached),
        namespace == null
            ? null
            : new ContainerOptions.Network(
                namespace, attached.nameServers(), attached.addresses()));
  }

  /// Changes the overlay networks of a running container.
  NetworkSettings rejoin(ContainerInfo container, NetworkSettings wanted)
      throws IOException, InterruptedException {
    var kept = container.getNetworkSettings();
    require(
        mode(wanted) == mode(kept), "a running container can join and leave only overlay networks");
    try {
      var overlays = obtain(container, wanted);
      kept =
          addressed(
              wanted,
              overlays,
              networks.reconnect(container.getId(), List.copyOf(overlays.values())));
      return kept;
    } finally {
      ask(container.getId(), overlays(container, kept));
    }
  }

  /// Frees a container's addresses and ports, and returns its settings without them.
  NetworkSettings leave(ContainerInfo container) {
    networks.detach(container.getId());
    ask(container.getId(), List.of());
    var settings = NetworkSettings.newBuilder();
    container
        .getNetworkSettings()
        .getNetworksMap()
        .forEach(
            (network, endpoint) ->
                settings.putNetworks(network, unaddressed(endpoint.getAliasesList())));
    return settings.build();
  }

  private static List<ContainerNetwork> overlays(
      ContainerInfo container, NetworkSettings settings) {
    return settings.getNetworksMap().keySet().stream()
        .filter(network -> !Networks.isLocal(network))
        .map(
            network ->
                ContainerNetwork.newBuilder()
                    .setContainerId(container.getId())
                    .setTarget(network)
                    .addNames(container.getName().substring(1))
                    .addAllNames(settings.getNetworksOrThrow(network).getAliasesList())
                    .build())
        .toList();
  }

  private void ask(String id, List<ContainerNetwork> requests) {
    var before = requests.isEmpty() ? asked.remove(id) : asked.put(id, requests);
    if (!requests.equals(requireNonNullElse(before, List.of()))) {
      describe.run();
    }
  }

  /// The managers would leave too many requests unanswered, and might drop those of others.
  private synchronized void askMore(String id, List<ContainerNetwork> wanted) {
    require(
        Networks.canAnswer(Stream.concat(requests().stream(), wanted.stream()).distinct().toList()),
        "this node's one-off containers have too many networks and aliases (the limit is %d KiB): use fewer, or another node"
            .formatted(Networks.CONTAINER_BYTES_PER_NODE >> 10));
    ask(id, wanted);
  }

  /// The container's addresses in the wanted overlay networks. It keeps those that it has.
  private Map<String, NetworkAttachment> obtain(ContainerInfo container, NetworkSettings wanted)
      throws IOException, InterruptedException {
    var requests = overlays(container, wanted);
    var held = asked.getOrDefault(container.getId(), List.of());
    // The answer to a withdrawn request names an address that is about to be freed.
    await(
        () ->
            requests.stream()
                .allMatch(request -> held.contains(request) || answer(request).isEmpty()));
    if (!held.containsAll(requests)) {
      askMore(
          container.getId(), Stream.concat(held.stream(), requests.stream()).distinct().toList());
    }
    await(() -> requests.stream().allMatch(request -> answer(request).isPresent()));
    var obtained = new LinkedHashMap<String, NetworkAttachment>();
    for (var request : requests) {
      var answer =
          answer(request)
              .orElseThrow(() -> new IOException("the managers took the address back: try again"));
      require(answer.hasAttachment(), answer.getRefusal());
      obtained.put(request.getTarget(), answer.getAttachment());
    }
    return obtained;
  }

  private Optional<ContainerAttachment> answer(ContainerNetwork request) {
    return answers.stream()
        .filter(
            answer ->
                answer.getRequest().getContainerId().equals(request.getContainerId())
                    && answer.getRequest().getTarget().equals(request.getTarget()))
        .findFirst();
  }

  private void await(BooleanSupplier condition) throws IOException, InterruptedException {
    lock.lock();
    try {
      for (var left = TimeUnit.SECONDS.toNanos(ANSWER_SECONDS);
          !condition.getAsBoolean();
          left = answered.awaitNanos(left)) {
        if (left <= 0) {
          throw new IOException(
              "the managers gave the container no address within " + ANSWER_SECONDS + " s");
        }
      }
    } finally {
      lock.unlock();
    }
  }

  /// The networks of a running task.
  NetworkSettings ofTask(AssignedTask assigned) {
    var task = assigned.getTask();
    var attached =
        networks
            .ownNetwork(task.getId())
            .orElseGet(() -> new Attachment("", task.getStatus().getPortsList()));
    var wanted = NetworkSettings.newBuilder();
    var overlays = new HashMap<String, NetworkAttachment>();
    for (var config : assigned.getSpec().getNetworksList()) {
      var overlay = networks.table().networks().get(config.getTarget());
      var name = overlay == null ? config.getTarget() : overlay.network().getSpec().getName();
      wanted.putNetworks(name, unaddressed(config.getAliasesList()));
      task.getAttachmentsList().stream()
          .filter(each -> each.getNetworkId().equals(config.getTarget()))
          .forEach(each -> overlays.put(name, each));
    }
    if (wanted.getNetworksCount() == 0) {
      wanted.putNetworks(
          attached.namespace() == null ? Networks.HOST : Networks.BRIDGE,
          EndpointSettings.getDefaultInstance());
    }
    return addressed(wanted.build(), overlays, attached);
  }

  private static NetworkSettings addressed(
      NetworkSettings wanted, Map<String, NetworkAttachment> overlays, Attachment attached) {
    var settings =
        NetworkSettings.newBuilder().putAllPorts(ContainerInfos.bindings(attached.ports()));
    wanted
        .getNetworksMap()
        .forEach(
            (network, plain) -> {
              var endpoint = plain.toBuilder().setNetworkId(network);
              var overlay = overlays.get(network);
              if (overlay != null) {
                var address = overlay.getAddresses(0).split("/", 2);
                endpoint
                    .setNetworkId(overlay.getNetworkId())
                    .setIpAddress(address[0])
                    .setIpPrefixLen(Integer.parseInt(address[1]));
              } else if (network.equals(Networks.BRIDGE) && !attached.addresses().isEmpty()) {
                endpoint.setIpAddress(attached.addresses().getLast()).setIpPrefixLen(Integer.SIZE);
              }
              settings.putNetworks(network, endpoint.build());
            });
    return settings.build();
  }
}
