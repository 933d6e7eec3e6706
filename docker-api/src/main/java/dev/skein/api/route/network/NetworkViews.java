package dev.skein.api.route.network;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.model.Cidr;
import dev.skein.model.Networks;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkService;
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

  static JsonObject summary(Network network) {
    var spec = network.getSpec();
    var json = new JsonObject();
    json.addProperty("Name", spec.getName());
    json.addProperty("Id", network.getId());
    json.addProperty("Created", ProtoJson.rfc3339(network.getCreatedAt()));
    json.addProperty("Scope", scope(network));
    json.addProperty("Driver", spec.getDriver());
    json.addProperty("EnableIPv4", true);
    json.addProperty("EnableIPv6", spec.getEnableIpv6());
    var ipam = object(Map.of("Driver", "default"));
    ipam.add("Config", subnets(network));
    json.add("IPAM", ipam);
    json.addProperty("Internal", spec.getInternal());
    json.addProperty("Attachable", spec.getAttachable());
    json.addProperty("Ingress", spec.getIngress());
    json.add("ConfigFrom", object(Map.of("Network", "")));
    json.addProperty("ConfigOnly", false);
    json.add("Containers", new JsonObject());
    json.add("Options", options(network));
    json.add("Labels", object(spec.getLabelsMap()));
    return json;
  }

  /// Adds this node's endpoints and the network's nodes; if verbose, all services with their tasks.
  static JsonObject inspected(NetworkDelta detail, String nodeId, boolean verbose) {
    var json = summary(detail.getNetwork());
    var bridge = isBridge(detail.getNetwork());
    var nodes = new TreeMap<String, String>();
    for (var endpoint : detail.getEndpointsList()) {
      nodes.put(endpoint.getNodeId(), endpoint.getNodeAddr());
      if (bridge || endpoint.getNodeId().equals(nodeId)) {
        var container = endpoint(endpoint);
        container.addProperty("IPv4Address", address(detail.getNetwork(), endpoint, 0));
        container.addProperty("IPv6Address", address(detail.getNetwork(), endpoint, 1));
        json.getAsJsonObject("Containers").add(endpoint.getId(), container);
      }
    }
    if (bridge) {
      return json;
    }
    var peers = new JsonArray();
    nodes.forEach((id, address) -> peers.add(object(Map.of("Name", id, "IP", address))));
    json.add("Peers", peers);
    if (verbose) {
      var services = new JsonObject();
      detail
          .getServicesList()
          .forEach(each -> services.add(each.getNames(0), service(each, detail)));
      json.add("Services", services);
    }
    return json;
  }

  private static JsonObject service(NetworkService service, NetworkDelta detail) {
    var json = object(Map.of("VIP", first(service.getVirtualIpsList())));
    var ports = new JsonArray();
    for (var port : service.getPortsList()) {
      ports.add("Target: %d, Publish: %d".formatted(port.getTargetPort(), port.getPublishedPort()));
    }
    json.add("Ports", ports);
    var tasks = new JsonArray();
    for (var endpoint : detail.getEndpointsList()) {
      if (endpoint.getServiceId().equals(service.getServiceId())) {
        var task = endpoint(endpoint);
        task.addProperty("EndpointIP", endpoint.getAddresses(0));
        task.add(
            "Info",
            object(
                Map.of(
                    "Host IP",
                    endpoint.getNodeAddr(),
                    "Ready",
                    String.valueOf(endpoint.getReady()))));
        tasks.add(task);
      }
    }
    json.add("Tasks", tasks);
    return json;
  }

  private static JsonObject endpoint(NetworkEndpoint endpoint) {
    return object(Map.of("Name", first(endpoint.getNamesList()), "EndpointID", endpoint.getId()));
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
    var json = ProtoJson.toJson(shown.build());
    var driver = object(Map.of("Name", network.getSpec().getDriver()));
    driver.add("Options", options(network));
    json.getAsJsonObject("Spec").add("DriverConfiguration", driver);
    json.getAsJsonObject("Spec").addProperty("Scope", scope(network));
    json.add("DriverState", driver);
    var ipam = new JsonObject();
    ipam.add("Driver", object(Map.of("Name", "default")));
    ipam.add("Configs", subnets(network));
    json.add("IPAMOptions", ipam);
    return json;
  }

  private static JsonObject options(Network network) {
    var options = object(network.getSpec().getOptionsMap());
    if (network.getVni() != 0) {
      options.addProperty(VNI_OPTION, Integer.toString(network.getVni()));
    }
    return options;
  }

  private static JsonArray subnets(Network network) {
    var json = new JsonArray();
    network.getSubnetsList().forEach(subnet -> json.add(ProtoJson.toJson(subnet)));
    return json;
  }

  private static JsonObject object(Map<String, String> texts) {
    var json = new JsonObject();
    new TreeMap<>(texts).forEach(json::addProperty);
    return json;
  }

  private static String first(List<String> texts) {
    return texts.isEmpty() ? "" : texts.getFirst();
  }
}
