package dev.skein.api.endpoint.network;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.common.net.Cidr;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Added;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkService;
import dev.skein.proto.v1.NetworkView;
import dev.skein.proto.v1.Task;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Networks as Docker's clients expect them. Docker has two shapes: one below `/networks`, and
/// SwarmKit's inside tasks.

public final class NetworkViews {
  private static final String VNI_OPTION = "com.docker.network.driver.overlay.vxlanid_list";

  private NetworkViews() {}

  static String scope(Network network) {
    return Networks.isLocal(network.getId()) || isBridge(network) ? "local" : "swarm";
  }

  /// Whether a user has created the network for this node alone.
  static boolean isBridge(Network network) {
    return network.getSpec().getDriver().equals(Networks.BRIDGE)
        && !Networks.isLocal(network.getId());
  }

  static NetworkView.Builder summary(Network network) {
    var spec = network.getSpec();
    return NetworkView.newBuilder()
        .setName(spec.getName())
        .setId(network.getId())
        .setCreated(network.getCreatedAt())
        .setScope(scope(network))
        .setDriver(spec.getDriver())
        .setEnableIpv4(true)
        .setEnableIpv6(spec.getEnableIpv6())
        .setIpam(
            NetworkView.Ipam.newBuilder()
                .setDriver("default")
                .addAllConfig(network.getSubnetsList()))
        .setInternal(spec.getInternal())
        .setAttachable(spec.getAttachable())
        .setIngress(spec.getIngress())
        .setConfigFrom(NetworkView.ConfigFrom.getDefaultInstance())
        .putAllOptions(options(network))
        .putAllLabels(spec.getLabelsMap());
  }

  /// Adds this node's endpoints and the network's nodes; if verbose, all services with their tasks.
  static NetworkView inspected(NetworkDelta detail, String nodeId, boolean verbose) {
    var view = summary(detail.getNetwork());
    var bridge = isBridge(detail.getNetwork());
    var nodes = new TreeMap<String, String>();
    for (var endpoint : detail.getEndpointsList()) {
      nodes.put(endpoint.getNodeId(), endpoint.getNodeAddr());
      if (bridge || endpoint.getNodeId().equals(nodeId)) {
        var container =
            NetworkView.Container.newBuilder()
                .setName(first(endpoint.getNamesList()))
                .setEndpointId(endpoint.getId())
                .setIpv4Address(address(detail.getNetwork(), endpoint, 0))
                .setIpv6Address(address(detail.getNetwork(), endpoint, 1));
        view.putContainers(endpoint.getId(), container.build());
      }
    }
    if (bridge) {
      return view.build();
    }
    var peers = view.getPeersBuilder();
    nodes.forEach((id, address) -> peers.addElementsBuilder().setName(id).setIp(address));
    if (verbose) {
      var services = view.getServicesBuilder();
      for (var service : detail.getServicesList()) {
        services.putElements(service.getNames(0), service(service, detail));
      }
    }
    return view.build();
  }

  private static NetworkView.Service service(NetworkService service, NetworkDelta detail) {
    var view = NetworkView.Service.newBuilder().setVip(first(service.getVirtualIpsList()));
    for (var port : service.getPortsList()) {
      view.addPorts(
          "Target: %d, Publish: %d".formatted(port.getTargetPort(), port.getPublishedPort()));
    }
    for (var endpoint : detail.getEndpointsList()) {
      if (endpoint.getServiceId().equals(service.getServiceId())) {
        view.addTasksBuilder()
            .setName(first(endpoint.getNamesList()))
            .setEndpointId(endpoint.getId())
            .setEndpointIp(first(endpoint.getAddressesList()))
            .putInfo("Host IP", endpoint.getNodeAddr())
            .putInfo("Ready", String.valueOf(endpoint.getReady()));
      }
    }
    return view.build();
  }

  private static String address(Network network, NetworkEndpoint endpoint, int index) {
    return index < endpoint.getAddressesCount()
        ? endpoint.getAddresses(index)
            + "/"
            + Cidr.parse(network.getSubnets(index).getSubnet()).prefixLength()
        : "";
  }

  /// A task's `NetworksAttachments`, from which proxies and monitoring take its addresses.
  public static JsonArray attachments(Task task, List<Network> networks) {
    var json = new JsonArray();
    for (var attachment : task.getAttachmentsList()) {
      for (var network : networks) {
        if (network.getId().equals(attachment.getNetworkId())) {
          var each = ProtoJson.toJson(attachment.toBuilder().clearNetworkId().build());
          each.add("Network", inTask(network));
          json.add(each);
        }
      }
    }
    return json;
  }

  private static JsonObject inTask(Network network) {
    var shown = network.toBuilder().clearSubnets().clearVni();
    shown.getSpecBuilder().clearDriver().clearOptions().clearIpam();
    var added = Added.Network.newBuilder();
    added
        .getDriverStateBuilder()
        .setName(network.getSpec().getDriver())
        .putAllOptions(options(network));
    added
        .getIpamOptionsBuilder()
        .addAllConfigs(network.getSubnetsList())
        .getDriverBuilder()
        .setName("default");
    var json = ProtoJson.toJson(shown.build());
    json.asMap().putAll(ProtoJson.toJson(added.build()).asMap());
    json.getAsJsonObject("Spec").add("DriverConfiguration", json.get("DriverState"));
    json.getAsJsonObject("Spec").addProperty("Scope", scope(network));
    return json;
  }

  private static Map<String, String> options(Network network) {
    var options = new TreeMap<>(network.getSpec().getOptionsMap());
    if (network.getVni() != 0 && !Lans.isLan(network.getSpec())) {
      options.put(VNI_OPTION, Integer.toString(network.getVni()));
    }
    return options;
  }

  private static String first(List<String> texts) {
    return texts.isEmpty() ? "" : texts.getFirst();
  }
}
