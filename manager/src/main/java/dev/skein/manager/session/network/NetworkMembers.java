package dev.skein.manager.session.network;

import dev.skein.common.text.LetterCase;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.manager.service.replica.UnattendedReplicas;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.SlotIdentities;
import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkPeer;
import dev.skein.proto.v1.NetworkService;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Describes services, tasks, containers and nodes as members of networks. Pure functions of the
/// state.
public final class NetworkMembers {
  /// Serialized bytes of the members that [#detail] lists.
  private static final int DETAIL_BYTES_MAX = ManagerChannels.MESSAGE_BYTES_MAX / 2;

  private NetworkMembers() {}

  /// A service or an endpoint in one network.
  record MemberKey(String networkId, String id) {}

  /// A service being removed has no names any more: a new one may have taken them.
  static Map<MemberKey, NetworkService> ofService(
      ClusterState state, PrivateNames privateNames, String id) {
    var service = state.service(id);
    var members = new LinkedHashMap<MemberKey, NetworkService>();
    if (service == null || service.getPendingDelete()) {
      return members;
    }
    // A stack that only Docker's client has deployed is not stored, and keeps Swarm's meaning.
    var answersEarly = state.byName(Kinds.STACK, Stacks.owner(Kinds.SERVICE, service)) != null;
    for (var joined : service.getSpec().getTaskTemplate().getNetworksList()) {
      if (Networks.isLocal(joined.getTarget())) {
        continue;
      }
      var member =
          NetworkService.newBuilder()
              .setServiceId(id)
              .addNames(service.getSpec().getName())
              .addAllNames(
                  Stream.concat(
                          joined.getAliasesList().stream(),
                          service.getSpec().getAliasesList().stream())
                      .filter(Networks::isName)
                      .distinct()
                      .toList())
              .addAllPorts(service.getEndpoint().getPortsList())
              .setAnswersEarly(answersEarly)
              .setOwnStack(Stacks.owner(Kinds.SERVICE, service))
              .setStack(privateNames.scope(service));
      member.addAllPrivateNames(privateNames.among(service, member.getNamesList()));
      for (var ip : service.getEndpoint().getVirtualIpsList()) {
        if (ip.getNetworkId().equals(joined.getTarget())) {
          member.addVirtualIps(Networks.bare(ip.getAddr()));
        }
      }
      members.put(new MemberKey(joined.getTarget(), id), member.build());
    }
    return members;
  }

  /// The endpoints of a task, or of a node's one-off containers.
  static Map<MemberKey, NetworkEndpoint> ofHolder(
      ClusterState state, PrivateNames privateNames, String id) {
    var members = new LinkedHashMap<MemberKey, NetworkEndpoint>();
    var task = state.task(id);
    var node = state.node(task == null ? id : task.getNodeId());
    if (node == null) {
      return members;
    }
    if (task == null) {
      for (var container : node.getContainerAttachmentsList()) {
        if (container.hasAttachment()) {
          var endpoint =
              NetworkEndpoint.newBuilder()
                  .setId(container.getRequest().getContainerId())
                  .addAllNames(container.getRequest().getNamesList())
                  .setReady(!NodeStates.isDown(node));
          add(members, endpoint, node, container.getAttachment());
        }
      }
    } else if (!SlotHistory.wasNeverAssigned(task)
        && !TaskStates.isTerminal(task.getStatus().getState())) {
      task.getAttachmentsList()
          .forEach(each -> add(members, endpoint(state, privateNames, task, node), node, each));
    }
    return members;
  }

  private static NetworkEndpoint.Builder endpoint(
      ClusterState state, PrivateNames privateNames, Task task, Node node) {
    var status = task.getStatus();
    var isWanted = TaskStates.wantsToRun(task) && !NodeStates.isDown(node);
    var service = Objects.requireNonNull(state.service(task.getServiceId()));
    var mayServe = isWanted && status.getHealth().getStatus() != HealthState.HEALTH_STATE_UNHEALTHY;
    var endpoint =
        NetworkEndpoint.newBuilder()
            .setId(task.getId())
            .setServiceId(task.getServiceId())
            .setOwnStack(Stacks.owner(Kinds.SERVICE, service))
            .setStack(privateNames.scope(service))
            .addNames(Slot.taskName(service.getSpec().getName(), task))
            .setReady(mayServe && status.getState() == TaskState.TASK_STATE_RUNNING)
            .setDeposed(LostTasks.isGivenUp(state, task))
            .setPreparing(TaskStates.isBefore(status.getState(), TaskState.TASK_STATE_STARTING))
            .setUnattended(UnattendedReplicas.isUnattended(state, task))
            .setStarting(
                mayServe
                    && status.getState() == TaskState.TASK_STATE_STARTING
                    && status.hasContainerStatus());
    var revision = SpecRevisions.find(service, task.getSpecVersion());
    // The slot's next task may have the same hostname. Peers must not cache a temporary address.
    if (isWanted && revision != null && !SlotIdentities.mayChangeAddresses(service, task)) {
      var inherited = SlotIdentities.hostname(service, task, revision.getTask());
      if (!inherited.isEmpty() && !inherited.equals(Networks.shortId(task.getId()))) {
        endpoint.addNames(inherited);
      }
      var template = revision.getTask().getContainerSpec().getHostname();
      var hostname = TemplateExpander.expanded(template, service, node, task);
      if (Networks.isName(hostname)) {
        endpoint.addNames(hostname);
        if (privateNames.has(service, template, hostname)) {
          endpoint.addPrivateNames(LetterCase.lower(hostname));
        }
      }
    }
    return endpoint;
  }

  private static void add(
      Map<MemberKey, NetworkEndpoint> members,
      NetworkEndpoint.Builder endpoint,
      Node node,
      NetworkAttachment attachment) {
    endpoint.setNodeId(node.getId()).setNodeAddr(dataPathAddr(node));
    attachment.getAddressesList().forEach(each -> endpoint.addAddresses(Networks.bare(each)));
    members.put(new MemberKey(attachment.getNetworkId(), endpoint.getId()), endpoint.build());
  }

  /// Null if the node takes no part in overlay networks.
  static @Nullable NetworkPeer peer(@Nullable Node node) {
    if (node == null || Networks.lack(node.getDescription(), Networks.OVERLAY_CAPABILITY) != null) {
      return null;
    }
    return NetworkPeer.newBuilder()
        .setNodeId(node.getId())
        .setAddr(dataPathAddr(node))
        .setAdvertiseAddr(node.getStatus().getAddr())
        .setWireguardKey(node.getDescription().getWireguardKey())
        .setHostname(node.getDescription().getHostname())
        .setRestarting(NodeStates.isRestarting(node))
        .setUnreachable(NodeStates.isDown(node) && !NodeStates.hostAnswers(node))
        .setPredatesFirewallDefaults(
            FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS_VALUE)
        .build();
  }

  public static String dataPathAddr(Node node) {
    var own = node.getDescription().getDataPathAddr();
    return own.isEmpty() ? node.getStatus().getAddr() : own;
  }

  /// A network's services and endpoints for `network inspect`, as many as fit into an answer.
  ///
  /// @param shown chooses by the id of the service, which is empty for a one-off container
  public static NetworkDelta detail(ClusterState state, String networkId, Predicate<String> shown) {
    var detail = NetworkDelta.newBuilder().setNetworkId(networkId);
    var privateNames = PrivateNames.in(state);
    var bytes = 0;
    for (var id : state.services().keys()) {
      var service = ofService(state, privateNames, id).get(new MemberKey(networkId, id));
      if (service != null && shown.test(id) && bytes < DETAIL_BYTES_MAX) {
        detail.addServices(service);
        bytes += service.getSerializedSize();
      }
    }
    for (var holder : new TreeSet<>(NetworkCatalog.holders(state, networkId))) {
      for (var member : ofHolder(state, privateNames, holder).entrySet()) {
        if (member.getKey().networkId().equals(networkId)
            && shown.test(member.getValue().getServiceId())
            && bytes < DETAIL_BYTES_MAX) {
          detail.addEndpoints(member.getValue());
          bytes += member.getValue().getSerializedSize();
        }
      }
    }
    return detail.build();
  }
}
