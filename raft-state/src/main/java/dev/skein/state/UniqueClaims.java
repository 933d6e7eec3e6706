package dev.skein.state;

import com.google.protobuf.Message;
import dev.skein.model.network.Lans;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ContainerAttachment;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The things that only one object may hold at a time: addresses, VXLAN ids, subnets of the pool,
/// routes, and the volumes and the task that a job works on.
///
/// An object's claims follow from its fields, so nothing can leak. The state indexes them (see
/// [ClusterState#claims]) and refuses a change that claims something twice.
public final class UniqueClaims {
  /// The prefix of the claims of unfinished standbys, which keep no other job from their volumes.
  public static final String STANDBYS = "standby=";

  private UniqueClaims() {}

  /// The claim to an IP or MAC address, or to a member's id, in a network. With an empty `what`,
  /// the prefix of all claims in that network.
  public static String in(String networkId, String what) {
    return networkId + " " + what;
  }

  /// The claim to a VXLAN id.
  public static String vni(int vni) {
    return "vni=" + vni;
  }

  /// The prefix of the claims to all routes.
  public static final String ROUTES = "route=";

  /// The claim to a route. With an empty path, also the prefix of all claims to routes of the host.
  public static String route(String host, String path) {
    return ROUTES + host + " " + path;
  }

  /// The prefix of the claims of all volume jobs.
  public static final String VOLUMES = "volume=";

  /// The claim of a job to a node's volume.
  public static String volume(String nodeId, String name) {
    return VOLUMES + nodeId + " " + name;
  }

  /// The prefix of the claims of unfinished migrations. A task's id completes it.
  public static final String MIGRATIONS = VOLUMES + "task=";

  /// The claim of a restore to a lost node's volume. The jobs that wait for that node don't keep it
  /// from beginning.
  public static String lostVolume(String nodeId, String name) {
    return volume(nodeId, name) + " lost";
  }

  /// The prefix of the claims of a volume's standbys. The id of a standby's node completes it.
  public static String standbys(String nodeId, String name) {
    return STANDBYS + nodeId + " " + name + " ";
  }

  static List<String> of(@Nullable Message object) {
    return switch (object) {
      case Task task
          when task.getAttachmentsCount() > 0
              && !TaskStates.isTerminal(task.getStatus().getState()) ->
          task.getAttachmentsList().stream().flatMap(each -> ofTask(task, each)).toList();
      case Service service -> ofService(service);
      case Node node ->
          node.getContainerAttachmentsList().stream()
              .filter(ContainerAttachment::hasAttachment)
              .flatMap(UniqueClaims::ofContainer)
              .toList();
      case Network network -> ofNetwork(network);
      case VolumeJob job -> ofJob(job);
      case null, default -> List.of();
    };
  }

  private static List<String> ofService(Service service) {
    var claims = new ArrayList<String>();
    for (var ip : service.getEndpoint().getVirtualIpsList()) {
      claims.add(in(ip.getNetworkId(), ip.getAddr()));
    }
    if (!service.getPendingDelete()) {
      for (var route : service.getSpec().getRoutesList()) {
        claims.add(route(route.getHost(), route.getPath()));
      }
    }
    return claims;
  }

  private static Stream<String> addresses(NetworkAttachment attachment) {
    return attachment.getAddressesList().stream().map(each -> in(attachment.getNetworkId(), each));
  }

  /// A guest has no address in a LAN network, but holds the network all the same.
  private static Stream<String> ofTask(Task task, NetworkAttachment attachment) {
    var others =
        Stream.of(
                attachment.getMacAddress(), attachment.getAddressesCount() > 0 ? "" : task.getId())
            .filter(each -> !each.isEmpty())
            .map(each -> in(attachment.getNetworkId(), each));
    return Stream.concat(addresses(attachment), others);
  }

  private static Stream<String> ofContainer(ContainerAttachment container) {
    var attachment = container.getAttachment();
    var id = in(attachment.getNetworkId(), container.getRequest().getContainerId());
    return Stream.concat(addresses(attachment), Stream.of(id));
  }

  /// Overlay networks may share a subnet that the user names: they are isolated from each other.
  private static List<String> ofNetwork(Network network) {
    var claims = new ArrayList<>(List.of(vni(network.getVni())));
    var named = network.getSpec().getIpam().getConfigList();
    for (var subnet : network.getSubnetsList()) {
      if (!named.contains(subnet)) {
        claims.add("subnet=" + subnet.getSubnet());
      } else if (Lans.isLan(network.getSpec()) && !network.getPendingDelete()) {
        claims.add("lan=" + subnet.getSubnet());
      }
    }
    if (network.getSpec().getIngress() && !network.getPendingDelete()) {
      claims.add("ingress");
    }
    return claims;
  }

  /// A job that has ended while its target was away keeps the target's volumes until they are in
  /// place.
  private static List<String> ofJob(VolumeJob job) {
    var isDone = job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
    if (job.getType() == VolumeJobType.VOLUME_JOB_TYPE_STANDBY) {
      return job.getVolumesList().stream()
          .filter(_ -> !isDone)
          .map(name -> standbys(job.getSourceNodeId(), name) + job.getTargetNodeId())
          .toList();
    }
    if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED
        || (isDone
            && job.getTargetDoneValue() >= VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE)) {
      return List.of();
    }
    var claims = new LinkedHashSet<String>();
    if (!isDone && !job.getTaskId().isEmpty()) {
      claims.add(MIGRATIONS + job.getTaskId());
    }
    var source = job.getSourceNodeId();
    for (var name : job.getVolumesList()) {
      if (!isDone && !source.isEmpty()) {
        claims.add(job.getSourceLost() ? lostVolume(source, name) : volume(source, name));
      }
      if (!job.getTargetNodeId().isEmpty()) {
        claims.add(volume(job.getTargetNodeId(), name));
      }
    }
    return List.copyOf(claims);
  }
}
