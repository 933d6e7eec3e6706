package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;
import static java.util.Objects.requireNonNullElse;

import dev.skein.common.time.Wait;
import dev.skein.model.network.Networks;
import dev.skein.overlay.NodeNetworks;
import dev.skein.overlay.TaskAddressAndPorts;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ContainerAttachment;
import dev.skein.proto.v1.ContainerNetwork;
import dev.skein.proto.v1.EndpointSettings;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.proto.v1.Node;
import dev.skein.worker.local.BlockingCalls;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The networks of containers. A one-off container gets its addresses in overlay networks from the
/// managers: the node asks in its description, and finds the answers in its own object.
/// Thread-safe.
public final class ContainerNetworks {
  private static final Logger LOG = LoggerFactory.getLogger(ContainerNetworks.class);
  private static final int ANSWER_SECONDS = 30;

  /// How long a container that stops or disconnects waits until the managers know.
  private static final int RELEASE_SECONDS = 5;

  private final NodeNetworks networks;
  private final Runnable describe;
  private final Map<String, List<ContainerNetwork>> asked = new ConcurrentSkipListMap<>();
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition answered = lock.newCondition();
  private volatile List<ContainerAttachment> answers = List.of();
  private volatile boolean outsideSwarm;

  /// Uses the node's networks.
  ///
  /// @param describe sends the node's description, with [#requests], to the managers
  public ContainerNetworks(NodeNetworks networks, Runnable describe) {
    this.networks = networks;
    this.describe = describe;
  }

  /// Sends the node's description to the managers.
  void describeNode() {
    describe.run();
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

  /// Says that there are no managers to ask.
  void leaveSwarm() {
    outsideSwarm = true;
  }

  boolean isOutsideSwarm() {
    return outsideSwarm;
  }

  NodeNetworks node() {
    return networks;
  }

  /// The name of an overlay network that this node has joined; else null.
  @Nullable String name(String networkId) {
    var overlay = networks.table().networks().get(networkId);
    return overlay == null ? null : overlay.network().getSpec().getName();
  }

  /// Goes on asking for what a container had under an earlier daemon.
  void adopt(String id, Collection<ContainerNetwork> requests) {
    asked.put(id, List.copyOf(requests));
  }

  /// Withdraws a container's other requests. Their networks can be removed afterwards, unless the
  /// managers are out of reach.
  void keepOnly(String id, List<ContainerNetwork> requests) {
    ask(id, requests);
    var targets = requests.stream().map(ContainerNetwork::getTarget).toList();
    try {
      await(
          RELEASE_SECONDS,
          () ->
              answers.stream()
                  .map(ContainerAttachment::getRequest)
                  .noneMatch(each ->
                      each.getContainerId().equals(id) && !targets.contains(each.getTarget())));
    } catch (IOException e) {
      LOG.info("the managers free the addresses of container {} once they hear of it", id);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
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
  Map<String, NetworkAttachment> obtain(String id, Map<String, ContainerNetwork> wanted)
      throws IOException, InterruptedException {
    if (outsideSwarm && !wanted.isEmpty()) {
      throw BlockingCalls.notFound("network " + wanted.keySet().iterator().next() + " not found");
    }
    var requests = wanted.values();
    var held = asked.getOrDefault(id, List.of());
    // The answer to a withdrawn request names an address that is about to be freed.
    await(
        ANSWER_SECONDS,
        () ->
            requests.stream()
                .allMatch(request -> held.contains(request) || answer(request).isEmpty()));
    if (!held.containsAll(requests)) {
      askMore(id, Stream.concat(held.stream(), requests.stream()).distinct().toList());
    }
    await(ANSWER_SECONDS, () -> requests.stream().allMatch(request -> answer(request).isPresent()));
    var obtained = new LinkedHashMap<String, NetworkAttachment>();
    for (var entry : wanted.entrySet()) {
      var answer =
          answer(entry.getValue())
              .orElseThrow(() -> new IOException("the managers took the address back: try again"));
      require(answer.hasAttachment(), answer.getRefusal());
      obtained.put(entry.getKey(), answer.getAttachment());
      // The managers send the network just after the address. Attaching fails if it never comes.
      var network = answer.getAttachment().getNetworkId();
      var _ = Wait.upTo(Duration.ofSeconds(ANSWER_SECONDS)).until(() -> name(network) != null);
    }
    return obtained;
  }

  private Optional<ContainerAttachment> answer(ContainerNetwork request) {
    return answers.stream()
        .filter(answer ->
            answer.getRequest().getContainerId().equals(request.getContainerId())
                && answer.getRequest().getTarget().equals(request.getTarget()))
        .findFirst();
  }

  private void await(int seconds, BooleanSupplier condition)
      throws IOException, InterruptedException {
    lock.lock();
    try {
      for (var left = TimeUnit.SECONDS.toNanos(seconds);
          !condition.getAsBoolean();
          left = answered.awaitNanos(left)) {
        if (left <= 0) {
          throw new IOException(
              "the managers gave the container no address within " + seconds + " s");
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
            .orElseGet(() -> new TaskAddressAndPorts("", task.getStatus().getPortsList()));
    var wanted = NetworkSettings.newBuilder();
    var overlays = new HashMap<String, NetworkAttachment>();
    for (var config : assigned.getSpec().getNetworksList()) {
      var name = config.getTarget();
      wanted.putNetworks(
          name, EndpointSettings.newBuilder().addAllAliases(config.getAliasesList()).build());
      task.getAttachmentsList().stream()
          .filter(each -> each.getNetworkId().equals(config.getTarget()))
          .forEach(each -> overlays.put(name, each));
    }
    if (wanted.getNetworksCount() == 0) {
      wanted.putNetworks(
          attached.namespace() == null ? Networks.HOST : Networks.BRIDGE,
          EndpointSettings.getDefaultInstance());
    }
    return ContainerEndpoints.addressed(wanted.build(), overlays, attached, this::name);
  }
}
