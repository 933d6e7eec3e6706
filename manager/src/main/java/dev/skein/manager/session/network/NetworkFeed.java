package dev.skein.manager.session.network;

import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.session.feed.TableHistory;
import dev.skein.manager.session.network.NetworkMembers.MemberKey;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.model.network.Networks;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkService;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.TableVersion;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Tells each node of its peers and of the networks in which it has an endpoint: what it lacks at
/// first, then the changes. A flush costs its changed members times the nodes of their networks.
///
/// The content follows from the replicated state, so a new leader's equals the old one's. Not
/// thread-safe: owned by the dispatcher's core.
public final class NetworkFeed {
  /// Pause after new peers were told, for each subscriber. The nodes that join meanwhile share the
  /// next message; otherwise a thousand joins would cost half a million messages.
  private static final Duration JOIN_PACE = Duration.ofMillis(1);

  private static final String PEERS = "peers";

  private final BiConsumer<String, DispatcherMessage.Builder> send;
  private final TableHistory peerHistory = new TableHistory(PEERS);
  private final Map<String, NetworkRoster> rosters = new TreeMap<>();
  private final Map<String, Subscriber> subscribers = new TreeMap<>();
  private final Map<String, NetworkRoster> changed = new TreeMap<>();
  // The updates being built, by node.
  private final Map<String, NetworkUpdateBuilder> updates = new TreeMap<>();
  // What the rosters hold for each service, and for each task or node.
  private final Map<String, Map<MemberKey, NetworkService>> services = new HashMap<>();
  private final Map<String, Map<MemberKey, NetworkEndpoint>> endpoints = new HashMap<>();
  // The networks of the machines that migrate, each with the source and with the target.
  private Set<MemberKey> migrating = Set.of();
  private Map<String, NetworkPeer> peers = Map.of();
  private PrivateNames privateNames = new PrivateNames(Set.of(), Map.of());
  private boolean hasJoins;
  private boolean hasPeers;
  private boolean hasIngress;
  private Instant quietUntil = Instant.EPOCH;
  private ClusterState state;

  private static final class Subscriber {
    private final Set<String> networks = new TreeSet<>();
    // Only a complete update sets it, so it is the variant of the node's version.
    private final int dataPathPort;
    private long sent;
    private long applied;

    Subscriber(int dataPathPort) {
      this.dataPathPort = dataPathPort;
    }
  }

  /// @param send takes a subscribed node's id and its next message
  public NetworkFeed(ClusterState state, BiConsumer<String, DispatcherMessage.Builder> send) {
    this.state = state;
    this.send = send;
    reset(state);
  }

  /// Starts over from a state, without subscribers.
  public void reset(ClusterState from) {
    state = from;
    privateNames = PrivateNames.in(state);
    Stream.of(rosters, changed, subscribers, services, endpoints).forEach(Map::clear);
    refreshPeers();
    state.services().keys().forEach(this::refreshService);
    new TreeSet<>(state.claims().values()).forEach(this::refreshHolder);
    migrating = Set.of();
    refreshMigrations();
    flush();
  }

  // ---- Nodes

  /// Sends a node what it lacks, and the changes from now on. Does nothing if the node is
  /// subscribed already or has no overlay networks.
  public void subscribe(String nodeId, NodeDescription description, TableVersion known) {
    flush();
    var subscriber = new Subscriber(NetworkCatalog.dataPathPort(state));
    if (Networks.lack(description, Networks.OVERLAY_CAPABILITY) != null
        || subscribers.putIfAbsent(nodeId, subscriber) != null) {
      return;
    }
    rosters.keySet().stream()
        .filter(id -> networkFor(nodeId, id) != null)
        .forEach(subscriber.networks::add);
    var missed = changesSince(known, subscriber);
    var first = update(nodeId).room(0).setIngress(ingress(state));
    if (missed == null) {
      first.setComplete(true).setDataPathPort(subscriber.dataPathPort);
    }
    var peerIds = missed == null ? peers.keySet() : missed.getFirst().getOrDefault(PEERS, Set.of());
    peerIds.forEach(id -> tellPeer(nodeId, id));
    var position = 1;
    for (var id : subscriber.networks) {
      var network = Objects.requireNonNull(networkFor(nodeId, id));
      roster(id)
          .writeFirst(network, missed == null ? null : missed.get(position++), update(nodeId));
    }
    flush();
  }

  /// The changes of each of the node's [#histories]; null unless it can resume all of them.
  private @Nullable List<Map<String, Set<String>>> changesSince(
      TableVersion known, Subscriber subscriber) {
    var histories = histories(subscriber);
    if (known.getVariant() != subscriber.dataPathPort
        || known.getDigestsCount() != histories.size()) {
      return null;
    }
    var missed = new ArrayList<Map<String, Set<String>>>();
    for (var history : histories) {
      var changes = history.changesSince(known.getDigests(missed.size()));
      if (changes == null) {
        return null;
      }
      missed.add(changes);
    }
    return missed;
  }

  private List<TableHistory> histories(Subscriber subscriber) {
    var histories = new ArrayList<>(List.of(peerHistory));
    subscriber.networks.forEach(id -> histories.add(roster(id).history));
    return histories;
  }

  private NetworkRoster roster(String networkId) {
    return Objects.requireNonNull(rosters.get(networkId));
  }

  /// The node's session has ended.
  public void unsubscribe(String nodeId) {
    subscribers.remove(nodeId);
  }

  /// The node has applied its updates up to this one.
  public void applied(String nodeId, long sequence) {
    var subscriber = subscribers.get(nodeId);
    if (subscriber != null) {
      subscriber.applied = Math.min(sequence, subscriber.sent);
    }
  }

  /// The nodes of the task's networks that may not know its present state yet, each with the
  /// sequence of the update that tells it. A node without a session learns it by its next first.
  public Map<String, Long> unaware(Task task) {
    flush();
    var unaware = new HashMap<String, Long>();
    for (var attachment : task.getAttachmentsList()) {
      var roster = rosters.get(attachment.getNetworkId());
      for (var nodeId : roster == null ? Set.<String>of() : roster.nodes()) {
        var subscriber = subscribers.get(nodeId);
        if (subscriber == null || subscriber.applied < subscriber.sent) {
          unaware.put(nodeId, subscriber == null ? 1 : subscriber.sent);
        }
      }
    }
    return unaware;
  }

  // ---- Commits

  /// Notes the changes of a commit for the next [#flush].
  public void committed(Commit commit) {
    state = commit.after();
    if (commit.changes().stream().anyMatch(NetworkFeed::mayChangeStacks)) {
      refreshPrivateNames();
    }
    var hasSettings = false;
    for (var change : commit.changes()) {
      if (change.object() instanceof Task task) {
        refresh(task);
        hasPeers |= isUnreachable(task.getNodeId());
        if (!hasPeers && hasNoPlace(change.before()) != hasNoPlace(change.after())) {
          // Its predecessor may be the last replica that a node waits for.
          hasPeers = peers.values().stream().anyMatch(NetworkPeer::getUnreachable);
        }
      } else if (change.is(Kinds.SERVICE)) {
        refreshService(change.id());
        if (change.before() instanceof Service was
            && change.after() instanceof Service is
            && !(stack(was).equals(stack(is))
                && was.getDeployerNames().equals(is.getDeployerNames()))) {
          state.tasksOfService(change.id()).forEach(this::refresh);
        }
      } else if (change.object() instanceof Stack stack) {
        if (change.before() == null || change.after() == null) {
          Stacks.members(state, Kinds.SERVICE, stack.getSpec().getName())
              .values()
              .forEach(service -> refreshService(service.getId()));
        }
      } else if (change.is(Kinds.NODE)) {
        refreshNode(change.id());
        var before = commit.before().node(change.id());
        if (changesPeers(before, state.node(change.id()))) {
          var isNew = NetworkMembers.peer(before) == null;
          hasJoins |= isNew;
          hasPeers |= !isNew;
        }
      } else if (change.object() instanceof VolumeJob job && job.getSourceLost()) {
        refreshNode(job.getSourceNodeId());
        hasPeers |= isUnreachable(job.getSourceNodeId());
      } else {
        hasSettings |= change.is(Kinds.NETWORK) || change.is(Kinds.CLUSTER);
      }
    }
    refreshMigrations();
    hasIngress |= hasSettings && !ingress(commit.before()).equals(ingress(state));
  }

  /// Sends the noted changes to the nodes that they concern, and new peers if that is due.
  public void flush(Instant now) {
    if (hasJoins && !now.isBefore(quietUntil)) {
      quietUntil = now.plus(JOIN_PACE.multipliedBy(subscribers.size()));
      hasPeers = true;
    }
    flush();
  }

  /// When new peers are due, or null.
  public @Nullable Instant wakeAt() {
    return hasJoins ? quietUntil : null;
  }

  private static Network ingress(ClusterState state) {
    return Objects.requireNonNullElse(NetworkCatalog.ingress(state), Network.getDefaultInstance());
  }

  private static boolean mayChangeStacks(ObjectChange<?> change) {
    return change.is(Kinds.USER) || !stack(change.before()).equals(stack(change.after()));
  }

  private static String stack(@Nullable Object object) {
    return switch (object) {
      case Service service -> Stacks.owner(Kinds.SERVICE, service);
      case Stack stack -> stack.getSpec().getName();
      case null, default -> "";
    };
  }

  private void refreshPrivateNames() {
    var before = privateNames;
    privateNames = PrivateNames.in(state);
    if (!privateNames.equals(before)) {
      for (var service : state.services().values()) {
        if (service.getDeployerNames().getNamesCount() > 0
            || !before.scope(service).equals(privateNames.scope(service))) {
          refreshService(service.getId());
          state.tasksOfService(service.getId()).forEach(this::refresh);
        }
      }
    }
  }

  private void refreshMigrations() {
    var before = migrating;
    var after = new HashSet<MemberKey>();
    for (var job : Migrations.unfinished(state)) {
      var task = Objects.requireNonNullElse(state.task(job.getTaskId()), Task.getDefaultInstance());
      for (var attachment : task.getAttachmentsList()) {
        after.add(new MemberKey(attachment.getNetworkId(), job.getSourceNodeId()));
        after.add(new MemberKey(attachment.getNetworkId(), job.getTargetNodeId()));
      }
    }
    after.stream()
        .filter(key -> !before.contains(key))
        .forEach(key -> edit(key).count(key.id(), 1));
    before.stream()
        .filter(key -> !after.contains(key))
        .forEach(key -> edit(key).count(key.id(), -1));
    migrating = after;
  }

  private void refreshNode(String id) {
    refreshHolder(id);
    if (!rosters.isEmpty()) {
      state.tasksOfNode(id).forEach(this::refresh);
    }
  }

  /// Such a node is given up with the last of its replicas.
  private boolean isUnreachable(String nodeId) {
    return peers.getOrDefault(nodeId, NetworkPeer.getDefaultInstance()).getUnreachable();
  }

  private static boolean hasNoPlace(@Nullable Object object) {
    return object instanceof Task task && LostTasks.hasNoPlace(task);
  }

  private static boolean changesPeers(@Nullable Node before, @Nullable Node after) {
    return !Objects.equals(NetworkMembers.peer(before), NetworkMembers.peer(after))
        || (before != null
            && after != null
            && NodeStates.isDown(before) != NodeStates.isDown(after));
  }

  private void refreshPeers() {
    hasJoins = false;
    hasPeers = false;
    var before = peers;
    peers = PeerAddressConflicts.peers(state);
    for (var id : peerHistory.recordAll(PEERS, before, peers)) {
      subscribers.keySet().forEach(nodeId -> tellPeer(nodeId, id));
    }
    peerHistory.checkpoint();
  }

  private void tellPeer(String nodeId, String peerId) {
    var peer = peers.get(peerId);
    if (peer == null) {
      update(nodeId).room(peerId.length()).addRemovedPeers(peerId);
    } else {
      update(nodeId).room(peer.getSerializedSize()).addPeers(peer);
    }
  }

  private void refresh(Task task) {
    // A lost task gives up its attachments when its successor needs the addresses.
    if (task.getAttachmentsCount() > 0 || endpoints.containsKey(task.getId())) {
      refreshHolder(task.getId());
    }
  }

  private void refreshService(String id) {
    var members = NetworkMembers.ofService(state, privateNames, id);
    for (var key : replace(services, id, members)) {
      edit(key).setService(key.id(), members.get(key));
    }
  }

  private void refreshHolder(String id) {
    var members = NetworkMembers.ofHolder(state, privateNames, id);
    for (var key : replace(endpoints, id, members)) {
      edit(key).setEndpoint(key.id(), members.get(key));
    }
  }

  /// Replaces an object's members, and returns those that came, went or changed.
  private static <M> Set<MemberKey> replace(
      Map<String, Map<MemberKey, M>> all, String id, Map<MemberKey, M> after) {
    var before = after.isEmpty() ? all.remove(id) : all.put(id, after);
    var keys = new HashSet<>(after.keySet());
    if (before != null) {
      keys.addAll(before.keySet());
      keys.removeIf(key -> Objects.equals(before.get(key), after.get(key)));
    }
    return keys;
  }

  private NetworkRoster edit(MemberKey key) {
    var roster = rosters.computeIfAbsent(key.networkId(), NetworkRoster::new);
    changed.put(key.networkId(), roster);
    return roster;
  }

  // ---- Sending

  private NetworkUpdateBuilder update(String nodeId) {
    return updates.computeIfAbsent(nodeId, _ -> new NetworkUpdateBuilder());
  }

  private void tell(String nodeId, String networkId, NetworkRoster roster) {
    var subscriber = subscribers.get(nodeId);
    if (subscriber == null) {
      return;
    }
    var network = networkFor(nodeId, networkId);
    if (network == null) {
      if (subscriber.networks.remove(networkId)) {
        update(nodeId).room(networkId.length()).addRemovedNetworks(networkId);
      }
    } else if (subscriber.networks.add(networkId)) {
      roster.writeFirst(network, null, update(nodeId));
    } else {
      roster.writeChanges(update(nodeId));
    }
  }

  /// The network, or null if the node is not to know it.
  private @Nullable Network networkFor(String nodeId, String networkId) {
    if (!roster(networkId).nodes().contains(nodeId)) {
      return null;
    }
    return state.objects(Kinds.NETWORK).get(networkId);
  }

  private void flush() {
    // An endpoint must not come before its node.
    if (hasPeers || (hasJoins && !changed.isEmpty())) {
      refreshPeers();
    }
    if (hasIngress) {
      hasIngress = false;
      var ingress = ingress(state);
      subscribers.keySet().forEach(nodeId -> update(nodeId).room(0).setIngress(ingress));
    }
    changed.forEach((id, roster) -> {
      roster.audience().forEach(nodeId -> tell(nodeId, id, roster));
      roster.told();
      if (roster.isEmpty()) {
        rosters.remove(id);
      }
    });
    changed.clear();
    updates.forEach((nodeId, update) -> {
      var subscriber = Objects.requireNonNull(subscribers.get(nodeId));
      var version = TableVersion.newBuilder().setVariant(subscriber.dataPathPort);
      histories(subscriber).forEach(history -> version.addDigests(history.checkpoint()));
      for (var part : update.finish(++subscriber.sent)) {
        var message = DispatcherMessage.newBuilder().setNetworks(part);
        send.accept(nodeId, part.getMore() ? message : message.setTableVersion(version));
      }
    });
    updates.clear();
  }
}
